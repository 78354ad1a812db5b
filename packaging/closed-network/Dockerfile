# The image for compose.yaml.  The base must be the distribution on which the package was built.
FROM debian:12-slim
COPY dsdn_*.deb /tmp/
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates /tmp/dsdn_*.deb && rm -rf /var/lib/apt/lists/* /tmp/*.deb
