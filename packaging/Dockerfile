# Builds the container image from source, with the same files and settings as the image of a release. In the project's root:
#
#   docker build -f packaging/Dockerfile -t djdns .
#
# The compiler needs about 6 GB of memory.

FROM --platform=$BUILDPLATFORM docker.io/library/rust:1.100-bookworm AS build
RUN apt-get update && apt-get install -q -y --no-install-recommends python3-venv
WORKDIR /source
COPY . .
ARG TARGETARCH
RUN case "$TARGETARCH" in \
        amd64) target=x86_64-unknown-linux-musl ;; \
        arm64) target=aarch64-unknown-linux-musl ;; \
        arm) target=armv7-unknown-linux-musleabihf ;; \
        *) echo "there is no image for the processor $TARGETARCH" >&2; exit 1 ;; \
    esac \
    && packaging/cargo "$target" build --release --bin djdns \
    && packaging/licenses "$target" > notices.txt \
    && packaging/image --layer notices.txt "target/$target/release/djdns" > layer.tar \
    && mkdir /image && tar --extract --numeric-owner --file layer.tar --directory /image

FROM scratch
COPY --from=build /image /
# `packaging/image --instructions` prints the rest.
USER 65532:65532
ENV PATH=/usr/bin HOME=/data
WORKDIR /data
VOLUME /data
EXPOSE 5300/udp 5300/tcp 8055/tcp 31415/udp
HEALTHCHECK --interval=30s --timeout=20s --start-period=300s --retries=3 CMD ["/usr/bin/djdns", "status", "--check"]
LABEL org.opencontainers.image.title=djdns
LABEL org.opencontainers.image.licenses=MIT
ENTRYPOINT ["/usr/bin/djdns"]
CMD ["serve"]
