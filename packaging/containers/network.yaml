# A development network without tokens: a devnet in place of Celestia, a coordinator, three storage nodes and a gateway
# (docs/reference/containers.md).  Addresses are fixed because the log records those of the nodes.
name: dsdn-network
x-program: &program
  image: localhost/dsdn
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
services:
  devnet:
    <<: *program
    command: dsdn-devnet --listen 172.30.45.10:26658 --home chain --skip-auth --first-blocks 3 --blocks every=500
    networks: {default: {ipv4_address: 172.30.45.10}}
    volumes: ["devnet:/data"]
    healthcheck: {disable: true}
  genesis:
    <<: *program
    command: sh -c "test -e genesis.json || dsdn-coordinator init --network local --key key --chain-id devnet-1 -o genesis.json --da 'celestia:http://172.30.45.10:26658?namespace=000000000000000000000000000000000000006473646e2d6465762d31'"
    networks: {default: {ipv4_address: 172.30.45.11}}
    volumes: ["coordinator:/data"]
    depends_on: {devnet: {condition: service_started}}
  coordinator:
    <<: *program
    command: dsdn-coordinator --genesis genesis.json --key key --data data --da celestia:http://172.30.45.10:26658 --poll 200 --peers *:45831 --listen 127.0.0.1:45831
    networks: {default: {ipv4_address: 172.30.45.12}}
    volumes: ["coordinator:/data"]
    depends_on: {genesis: {condition: service_completed_successfully}}
  node-a:
    <<: *program
    command: dsdn-node --data node --join 172.30.45.12 --zone a --capacity 10
    networks: {default: {ipv4_address: 172.30.45.21}}
    volumes: ["node-a:/data"]
    depends_on: {coordinator: {condition: service_healthy}}
  node-b:
    <<: *program
    command: dsdn-node --data node --join 172.30.45.12 --zone b --capacity 10
    networks: {default: {ipv4_address: 172.30.45.22}}
    volumes: ["node-b:/data"]
    depends_on: {coordinator: {condition: service_healthy}}
  node-c:
    <<: *program
    command: dsdn-node --data node --join 172.30.45.12 --zone c --capacity 10
    networks: {default: {ipv4_address: 172.30.45.23}}
    volumes: ["node-c:/data"]
    depends_on: {coordinator: {condition: service_healthy}}
  gateway:
    <<: *program
    command: dsdn-ingress --data gateway --join 172.30.45.12 --listen 0.0.0.0:45850
    networks: {default: {ipv4_address: 172.30.45.30}}
    volumes: ["gateway:/data"]
    depends_on: {coordinator: {condition: service_healthy}}
    environment: {HEALTH_URL: "http://127.0.0.1:45850/ready"}
    ports: ["127.0.0.1:45850:45850"]
  client:
    <<: *program
    command: dsdn init --join 172.30.45.12
    networks: {default: {ipv4_address: 172.30.45.40}}
    volumes: ["client:/data"]
    profiles: [client]
    healthcheck: {disable: true}
networks:
  default:
    ipam: {config: [{subnet: 172.30.45.0/24}]}
volumes: {devnet: {}, coordinator: {}, node-a: {}, node-b: {}, node-c: {}, gateway: {}, client: {}}
