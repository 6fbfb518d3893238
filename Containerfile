# A node with its dashboard. docs/cluster.md says how to run it.
FROM node:22-bookworm AS node

FROM rust:1.95-bookworm AS build
COPY --from=node /usr/local /usr/local
WORKDIR /everview
COPY . .
RUN cargo xtask page && cargo build --release --locked --package everview-server

FROM debian:bookworm-slim
COPY --from=build /everview/target/release/everview /usr/local/bin/
RUN install -d -o 65534 /data
USER 65534
VOLUME /data
EXPOSE 4300
ENTRYPOINT ["everview", "serve", "--data", "/data", "--listen", "0.0.0.0:4300"]
