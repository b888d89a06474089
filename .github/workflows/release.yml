# A tag `v*` becomes a draft of a release, with binaries for x86-64 and arm64 and their SBOM.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # A binary needs a C library no older than the one it was built with. This is the oldest that
    # loads packed relocations, without which it has more than 20 MB.
    container: rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v5
      - run: cargo run --release --locked -- run bins/examples/quickstart.yaml
      - run: .ci/package target
      - uses: actions/upload-artifact@v5
        with:
          name: ${{ matrix.runner }}
          path: target/hyperscale-*.tar.gz

  # Also the advisories, which need the internet and so are no part of .ci/run.
  dependencies:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - run: rustup default 1.95
      - run: cargo install --locked cargo-deny@0.19.0
      - run: cargo deny --locked check
      - run: .ci/sbom "$RUNNER_TEMP/hyperscale.cdx.json"
      - uses: actions/upload-artifact@v5
        with:
          name: sbom
          path: ${{ runner.temp }}/hyperscale.cdx.json

  publish:
    needs: [build, dependencies]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v6
        with:
          merge-multiple: true
      - run: |
          sha256sum hyperscale* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --generate-notes hyperscale* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
