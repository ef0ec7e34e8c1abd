# One Millrace node. Build from the repository's root:  docker build -f docker/Dockerfile -t millrace .
FROM docker.io/library/debian:12 AS build
WORKDIR /src
COPY --from=docker.io/mambaorg/micromamba:2.9.0 /bin/micromamba /usr/local/bin/
COPY scripts/dev/install_packages scripts/dev/install_toolchain scripts/dev/
COPY scripts/dev/packages scripts/dev/packages
RUN apt-get update && scripts/dev/install_packages build && scripts/dev/install_toolchain
COPY CMakeLists.txt CMakePresets.json LICENSE ./
COPY cmake cmake
COPY proto proto
COPY include include
COPY src src
RUN cmake --preset release -DMILLRACE_TESTS=OFF && cmake --build build/release --target millrace -j "$(nproc)"
COPY config config
COPY docs docs
COPY packaging packaging
RUN cmake --install build/release --component server --prefix /out --strip

FROM docker.io/library/debian:12-slim
COPY scripts/dev/install_packages /tmp/install/
COPY docker/launcher /usr/libexec/millrace/
COPY scripts/dev/packages/run.txt scripts/dev/packages/image.txt /tmp/install/packages/
# User id and data directory are those of Apache's and Confluent's images, so that volumes in compose files still fit.
RUN apt-get update && /tmp/install/install_packages run image && apt-get clean && rm -rf /var/lib/apt/lists/* /tmp/install \
 && useradd --no-log-init --uid 1000 --user-group --home-dir /var/lib/kafka/data --shell /usr/sbin/nologin millrace \
 && install -d -o millrace -g millrace -m 0750 /var/lib/kafka/data \
 && install -d -o millrace -g millrace /home/appuser /usr/share/confluent-hub-components \
 && /usr/libexec/millrace/launcher --link / \
 && find / -xdev -type f -perm /6000 -exec chmod a-s {} +
COPY --from=build /out /usr
COPY docker/millrace.properties /etc/millrace/millrace.properties
USER 1000:1000
VOLUME /var/lib/kafka/data
EXPOSE 8081 8082 8083 8088 9021 9092 9644
STOPSIGNAL SIGTERM
# MILLRACE_IMAGE: derive the listeners from KAFKA_* variables, as Kafka's images do (src/server/config/image_variables.h).
ENV LANG=C.UTF-8 MILLRACE_IMAGE=1
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 CMD ["/usr/bin/millrace", "health"]
ENTRYPOINT ["/usr/libexec/millrace/launcher"]
CMD ["server", "--config", "/etc/millrace/millrace.properties"]
