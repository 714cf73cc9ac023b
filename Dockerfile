# One Decree node, built from this checkout:
#   docker build -t decree .
#   docker run --rm -v decree:/var/lib/decree decree --insecure --init    (once, for a new cluster)
#   docker run -p 127.0.0.1:4740:4740 -p 127.0.0.1:4780:4780 -v decree:/var/lib/decree \
#     decree --insecure
FROM mambaorg/micromamba:2 AS build
USER root
COPY environment.yml /source/
RUN micromamba create -y -p /opt/build -f /source/environment.yml
COPY . /source/
RUN micromamba run -p /opt/build /source/scripts/package.sh /dist \
 && mkdir /opt/decree \
 && tar -xzf /dist/decree-*.tar.gz -C /opt/decree --strip-components=1

FROM debian:13-slim
COPY --from=build /opt/decree /opt/decree/
RUN ln -s /opt/decree/bin/* /usr/local/bin/ \
 && useradd --system --uid 4740 --create-home --home-dir /var/lib/decree decree \
 && apt-get update \
 && apt-get install -y --no-install-recommends curl \
 && rm -rf /var/lib/apt/lists/*
USER 4740
VOLUME /var/lib/decree
EXPOSE 4740 4780
# The node starts only with TLS and authentication (docs/security.md), or with --insecure, which
# gives full access to whoever can reach the container. In a cluster, set
# DECREE_JOIN, and set DECREE_ADVERTISE and DECREE_ADVERTISE_HTTP to addresses that peers can reach.
# HTTP clients may use IP addresses, localhost, and the host names in DECREE_ALLOWED_HOSTS.
ENV DECREE_DATA=/var/lib/decree/data DECREE_ALLOWED_HOSTS=decree \
    DECREE_LISTEN=0.0.0.0:4740 DECREE_ADVERTISE=localhost:4740 \
    DECREE_HTTP=0.0.0.0:4780 DECREE_ADVERTISE_HTTP=localhost:4780
HEALTHCHECK --start-period=60s CMD curl -fsS http://localhost:4780/readyz
ENTRYPOINT ["decreed"]
