# Runs dsdn-s3 with its OCI registry (docs/reference/s3-gateway.md#closed-networks).  Copy this directory, and add
# the data directory `data`, and tls/cert.pem and tls/key.pem.
services:
  s3:
    image: localhost/dsdn
    environment: {HEALTH_URL: "https://127.0.0.1:45875/ready"}
    command: dsdn-s3 --data data --listen 0.0.0.0:45875 --registry 0.0.0.0:45876 --tls-cert tls/cert.pem --tls-key tls/key.pem
    # Ports that Docker publishes would bypass firewall.nft.
    network_mode: host
    user: ${DSDN_USER:?set it to the UID:GID that owns the data directory}
    working_dir: /srv
    volumes:
      - ./data:/srv/data
      - ./tls:/srv/tls:ro
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    # After SIGTERM the gateway commits its spool, for at most 60 s.
    stop_grace_period: 90s
