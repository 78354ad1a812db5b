#!/bin/bash
# The shortest commands and settings, with their default ports and directories: on the development network, then on a chain that calls
# itself celestia.
# usage: test_short_forms.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
unset DSDN_DEV DSDN_HOME RUST_LOG
export LC_ALL=C DSDN_BIN=$1 DSDN_PLAYGROUND=0
trap 'dsdn dev stop >/dev/null; clean_up "${pids[@]}"' EXIT
echo 50000 60000 >/proc/sys/net/ipv4/ip_local_port_range # no connection may take a default port

launch() { # NAME COMMAND...
    : >"$1.out"
    "${@:2}" >"$1.out" 2>"$1.log" </dev/null &
    pids[$1]=$!
}
finish() { # NAME...
    local name
    for name; do
        kill "${pids[$name]}" || fail "$name has ended: $(tail -n 3 "$name.log")"
        wait "${pids[$name]}"
        unset "pids[$name]"
    done
}
has_output() { "${@:2}" >out 2>err; file_has "$1" out; }
prints() { await has_output "$@" || fail "no \"$1\" from ${*:2}: $(cat out err)"; } # TEXT COMMAND...
ready_says() { prints "$2" fetch "http://127.0.0.1:$1/ready"; }                     # PORT TEXT

# ---- a node on the development network ----

launch mock dsdn-node node-1 mock ./data/node1 45831
until_says "dsdn node adopt" mock.log
says "dsdn dev stop" mock.log
ends 0 dsdn node adopt "$(<data/node1/adoption.code)" --yes
ready_says 45831 '"ready":true'
ends 0 dsdn dev start --json
gateway=$(text gateway out)
says 'label = "node-1"' data/node1/dsdn.toml
launch logs dsdn dev logs --follow
until_says gateway logs.out
echo "a later line" >>.dsdn-dev/gateway.log
until_says "gateway        a later line" logs.out
finish logs

# ---- files, costs and queries ----

mkdir -p files/data
seq 1000 | tee data.csv >files/data/numbers
ends 0 storage-cli put data.csv
grep -qxE '[0-9a-f]{64}' out || fail "no chunk hash: $(cat out)"
ends 0 env -C files dsdn upload ./data --encrypt
says "private bucket" err
ends 0 dsdn upload --public files/data/numbers
prints 1000 curl -s "$gateway/object/$(head -c 64 out)"
cmp out data.csv || fail "the gateway serves other bytes"
prints alive curl -s "$gateway/health"
prints "Current rate: 1 NUSA" dsdn estimate --file ./data.csv
ends 0 dsdn node stats --month december --json
says '-12"'
for call in get_stake get_node_role get_node_class get_slashing_status check_slashing_status; do
    prints summary curl -sf "$gateway/chain/$call/$(text node mock.out)"
done

# ---- projects ----

for template in web-app ai-inference data-pipeline storage-only; do ends 0 dsdn init --template $template; done
printf 'intent:\n  type: static\n  priority: high\n  visibility: public\n' >storage-only/dsdn.yaml
ends 0 env -C storage-only dsdn deploy .
prints "<title>" curl -s "$(<out)"
prints storage-only dsdn status
if can_run "a web app" wasi; then
    printf 'intent:\n  type: web_app\n  priority: low\n  visibility: public\n' >web-app/dsdn.yaml
    ends 0 env -C web-app dsdn dev deploy
    prints 2 curl -sf "$(<out)api/count" -d "one two"
    prints "counted 2 words" dsdn logs web-app
    ends 0 dsdn exec web-app -- bash
    says "only a service has a shell" err
fi

# ---- peers ----

"$lab" host hub=203.0.113.50 storage validator coordinator bootstrap && "$lab" name seed4.lab hub || fail "cannot add the hosts"
mkdir hub
start hub env -C hub dsdn-node --mode bootstrap --listen 0.0.0.0:45831 --network mainnet
wait_line hub.out
prints CONNECTED dsdn-agent peers list
for role in storage-compute validator coordinator; do prints " $role " dsdn-agent peers list --role $role; done
prints reguler dsdn-agent peers list --role storage-compute --class reguler
! grep -q datacenter out || fail "a DataCenter node is listed: $(cat out)"
prints datacenter dsdn-agent peers list --role storage-compute --class datacenter
[ "$(wc -l <out)" = 2 ] || fail "only node 4 is of class DataCenter: $(cat out)"
ends 0 dsdn-agent peers add 203.0.113.50
ends 0 dsdn-agent peers add 203.0.113.50:45831
ends 0 dsdn-agent peers add-seed seed4.lab
prints 203.0.113.50 dsdn-agent peers list --role bootstrap
prints "Validator: 3" dsdn-agent peers stats
prints "looking for peers again" dsdn-agent peers reset
prints "My role: StorageCompute (Reguler)" dsdn dev shell -- dsdn-agent peers roles
finish mock
ends 0 dsdn dev clean
rm -r data

# ---- a coordinator and two nodes from one file, which is not exported ----

launch chain dsdn-devnet --listen 0.0.0.0:26658 --chain-id celestia --blocks every=300 --first-blocks 3 --token-file token
wait_line chain.out
namespace=0102030405060708091011121314151617181920212223242526272829
url=http://localhost:26658
printf '%s\n' DA_RPC_URL=$url "DA_AUTH_TOKEN=$(<token.admin)" DA_NAMESPACE=$namespace DA_TIMEOUT_MS=30000 DA_RETRY_COUNT=3 \
    DA_RETRY_DELAY_MS=1000 RUST_LOG=info >.env.mainnet
refuses 1 "start dsdn-coordinator on this machine first" dsdn-node node-1 env ./data/node1 45831
launch co dsdn-coordinator
ready_says 45831 '"ready":true'
says "spends the TIA" co.log
launch one dsdn-node node-1 $url ./data/node1 45831
launch two env RUST_LOG=debug,dsdn=warn dsdn-node node-2 $url ./data/node2 8082
until_says "this node listens on 45832" one.log
ready_says 8082 NOT_REGISTERED
until_says "dsdn node adopt" one.log
! grep ' info ' two.log || fail "RUST_LOG has no effect"
ends 0 dsdn init http://127.0.0.1:45831 --da $url --home operator
ends 0 dsdn node adopt "$(<data/node1/adoption.code)" --home operator --yes
ready_says 45832 Pending
finish one two co
! HOME=$work/other timeout "$patience" "$tests/../scripts/run-mainnet.sh" 2>err || fail "a second network was started"
says "nothing was started" err

launch all "$tests/../scripts/run-mainnet.sh"
ready_says 45832 Pending
ready_says 8082 NOT_REGISTERED
finish all
! fetch http://127.0.0.1:8082/health && ! fetch http://127.0.0.1:45831/health || fail "the script has left its processes"

# The node keeps its port while the coordinator is down.
rm .env.mainnet
export DA_AUTH_TOKEN
DA_AUTH_TOKEN=$(<token.admin)
launch one env RUST_LOG=off DA_RPC_URL=$url DA_NAMESPACE=$namespace dsdn-node node-1 env ./data/node1 45831
prints alive fetch http://127.0.0.1:45832/health
says "the coordinator does not answer" one.log
finish one
! DA_NAMESPACE=$(printf '%058d' 4096) timeout "$patience" dsdn-node node-1 $url ./data/node1 45831 2>err || fail "another namespace is accepted"
says "DA_NAMESPACE is not the namespace" err

# ---- one dsdn.toml for every role ----

url=http://11.0.0.1:26658
ends 0 dsdn-coordinator init --network mainnet --key co.key --validator "$(dsdn key validator.key)" -o genesis.json \
    --da "celestia:$url?namespace=$(printf '%058d' 4096)"
mkdir networks
printf '[bootstrap]\ndns_seeds = ["seed4.lab"]\n[network]\ngenesis = "%s"\n' "$(text genesis out)" >networks/mainnet.toml
export DSDN_NETWORKS=$work/networks
settings() { # ROLE CLASS
    mkdir -p "$1"
    printf '%s\n' '[bootstrap]' "role = \"$1\"  # a comment" "node_class = \"$2\"" 'port = 45831' 'network_id = "mainnet"' \
        'dns_seeds = [' '    # "seed1.lab",' ']' 'static_peers = [' ']' 'peers_file = "peers.dat"' 'max_outbound_connections = 8' \
        'max_inbound_connections = 125' 'dns_resolve_timeout_secs = 10' 'peer_connect_timeout_secs = 5' >"$1/dsdn.toml"
}
settings validator datacenter
refuses 1 "has no class" dsdn-validator --data validator --key validator.key --da $url
for role in validator coordinator bootstrap; do settings $role reguler; done
settings storage-compute datacenter
start coordinator dsdn-coordinator --data coordinator --key co.key --genesis genesis.json --da "celestia:$url"
prints " coordinator " dsdn-agent peers list --data hub/node
start validator dsdn-validator --data validator --key validator.key --da $url
start bootstrap dsdn-node --data bootstrap
start storage dsdn-node --data storage-compute
prints "My role: Bootstrap" dsdn-agent peers roles --data bootstrap
prints " validator " dsdn-agent peers list --data coordinator
prints "My role: StorageCompute (DataCenter)" dsdn-agent peers roles --data storage-compute
# The hub has no log, so it shows what the node claims.  Others show no class while they are connected to a node that is not Active.
prints " datacenter " dsdn-agent peers list --data hub/node
exit $failed
