# podman build -t hyperscale .    (or: docker build -f Containerfile -t hyperscale .)
# podman run --rm -it -v "$PWD:/plans" hyperscale run plan.yaml
FROM docker.io/library/rust:1.95-bookworm AS build
WORKDIR /source
COPY . .
RUN cargo build --release --locked && mkdir /state

# It has the C library and the authorities that `https://` needs, and nothing else.
FROM gcr.io/distroless/cc-debian12:nonroot
COPY --from=build /source/target/release/hyperscale /usr/local/bin/
# Where `serve` keeps everything; a new volume there belongs to the same user.
COPY --from=build --chown=65532:65532 /state /var/lib/hyperscale
ENV HYPERSCALE_STATE=/var/lib/hyperscale
WORKDIR /plans
ENTRYPOINT ["hyperscale"]
