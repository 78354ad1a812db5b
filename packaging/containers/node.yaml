# A storage node that joins a network (docs/reference/containers.md).
name: dsdn-node
services:
  node:
    image: localhost/dsdn
    command: dsdn-node --data node
    environment:
      DSDN_JOIN: ${DSDN_JOIN:?set it to a ticket, or to the address of a peer}
    # The node must see the host's addresses, and those of its peers.
    network_mode: host
    volumes: ["data:/data"]
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    stop_grace_period: 90s
volumes:
  data:
