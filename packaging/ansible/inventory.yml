---
# The machines and settings of a network (docs/guide/pilot.md).  Copy this file into a folder of its own, and put DSDN's package and
# celestia-node's archive beside it.  A machine's name is its public DNS name or IPv4 address.  Each machine has one role.
# /usr/share/dsdn/ansible/settings.yml lists all settings.
all:
  vars:
    ansible_user: root # or a user who may use sudo

    # These three are written into the genesis.  Changing them later has no effect.
    dsdn_network: my-pilot
    dsdn_profile: pilot
    dsdn_founders: # at least three public keys, each as `dsdn key` prints it; a majority decides
      - "KEY1"
      - "KEY2"
      - "KEY3"

    # Celestia's chain, and gRPC endpoints of its consensus nodes, each as HOST:PORT or tls://HOST:PORT.  A host uses one at a time.
    dsdn_celestia_network: mocha-5
    dsdn_celestia_endpoints:
      - tls://public-endpoint.celestia-mocha.quiknode.pro:9090
      - celestia-testnet-consensus.itrocket.net:9090
      - tls://celestia-t-grpc.noders.services:443
    dsdn_celestia_options: "" # more options of `celestia light start`

    # Where alerts go: one receiver of Prometheus's Alertmanager, without its name.  telegram_configs and webhook_configs work too.
    dsdn_alert_receiver:
      email_configs:
        - to: you@example.org
          from: alerts@example.org
          smarthost: smtp.example.org:587
          auth_username: alerts@example.org
          auth_password: 'PASSWORD'

    # More options of `dsdn-host create`.  A machine or a group takes more options of its own program in dsdn_options.
    dsdn_create_options: ""

validators:
  hosts:
    v1.example.org:
    v2.example.org:
    v3.example.org:
    v4.example.org:

spare:
  hosts:
    spare.example.org:

nodes: # nodes that can fail together have the same zone, and each zone gets an operator of its own
  hosts:
    node1.example.org: {dsdn_options: --zone zone1}
    node2.example.org: {dsdn_options: --zone zone2}
    node3.example.org: {dsdn_options: --zone zone3}
    node4.example.org: {dsdn_options: --zone zone4}

gateways: # the first one also watches all machines, and sends the alerts
  hosts:
    gateway.example.org:
