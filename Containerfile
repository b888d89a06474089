# podman build -t hyperscale .    (or: docker build -f Containerfile -t hyperscale .)
# podman run --rm -it -v "$PWD:/plans" hyperscale run plan.yaml
FROM docker.io/library/rust:1.95-bookworm AS build
WORKDIR /source
COPY . .
RUN cargo build --release --locked

# It has the C library and the authorities that `https://` needs, and nothing else.
FROM gcr.io/distroless/cc-debian12:nonroot
COPY --from=build /source/target/release/hyperscale /usr/local/bin/
WORKDIR /plans
ENTRYPOINT ["hyperscale"]
