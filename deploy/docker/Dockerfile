# The Walnut node. Build context: the distribution directory (deploy/target/walnut-<version>).
#   docker build -f deploy/docker/Dockerfile -t walnut deploy/target/walnut-<version>
# Where no registry can be reached, BASE is a local image with a Java 25 runtime (base-image.sh).
# The default is a JDK, because a JRE has no jcmd to take thread dumps, heap dumps and recordings of a running node.
ARG BASE=eclipse-temurin:25.0.4_7-jdk-noble
FROM ${BASE}

RUN groupadd --system --gid 7420 walnut \
  && useradd --system --uid 7420 --gid 7420 --home-dir /var/lib/walnut --no-create-home --shell /usr/sbin/nologin walnut \
  && install --directory --owner=walnut --group=walnut --mode=0750 /var/lib/walnut
COPY --chown=root:root . /opt/walnut
# A cache fits only the JDK that made it, so one that came with the directory is useless here.
ARG AOT_CACHE=true
RUN rm -f /opt/walnut/lib/walnut.aot /opt/walnut/lib/walnut.aot.jars && if [ "$AOT_CACHE" = true ]; then /opt/walnut/bin/walnut aot-cache; fi
ENV PATH=/opt/walnut/bin:${PATH} \
    WALNUT_DATA_DIR=/var/lib/walnut/data \
    WALNUT_HEAP=auto
USER 7420:7420
VOLUME /var/lib/walnut
# clients, peers, health and metrics, Kafka clients (with WALNUT_KAFKA_PORT=7423), records over HTTP (with WALNUT_REST_PORT=7425)
EXPOSE 7420 7421 7422 7423 7425
HEALTHCHECK --interval=10s --timeout=5s --start-period=10m CMD ["walnut-ready"]
ENTRYPOINT ["walnut"]
CMD ["server"]
