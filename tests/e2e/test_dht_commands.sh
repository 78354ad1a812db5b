#!/bin/bash
# The DHT between real processes: `dsdn peers find`, `services` and `holders`, through a daemon and without one.
# usage: test_dht_commands.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work

launch() { # NAME COMMAND...
    : >"$1.out"
    "${@:2}" >"$1.out" 2>"$1.err" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}
prints() { dsdn peers "${@:2}" >out 2>err && grep -Eq "$1" out; } # PATTERN ARGUMENT...

launch devnet dsdn-devnet --listen 127.0.0.1:0 --blocks every=200 --first-blocks 3 --token-file token
da="celestia:$(text url devnet.out)?namespace=$(printf '%038d' 0)6473646e2d6665656473"
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json
launch coordinator dsdn-coordinator --genesis genesis.json --key key --data first --da "$da" --token-file token.write --poll 50 \
    --listen 127.0.0.1:0 --peers 127.0.0.1:0
until_says "ready at height" coordinator.err
ends 0 dsdn peers invite --data first
ticket=$(<out) port=$(free_port)
launch gateway dsdn-ingress --join "$ticket" --data gateway --peers "127.0.0.1:$port" --listen 127.0.0.1:0
gateway=$(text listening gateway.out)
await prints "^gateway .* ${gateway#http://}$" services --data first || fail "services: $(cat out err)"
key=$(awk '$1 == "gateway" { print $2 }' out)
await prints "^history +$(dsdn key key | cut -c1-64) +yes " services history --data gateway || fail "history: $(cat out err)"
ends 0 dsdn peers services network --data first --json
says '"service":"network"'
fetch "$gateway/metrics" >metrics
says "dsdn_dht_serving 1" metrics
says "bootstrap_active_peers 1" metrics

# A peer that has moved is found at its new address, by a command that joins for the lookup.
await prints "^addresses: 127.0.0.1:$port$" find "$key" --data first || fail "find: $(cat out err)"
kill "${pid[gateway]}" && wait "${pid[gateway]}"
port=$(free_port)
launch gateway dsdn-ingress --join "$ticket" --data gateway --peers "127.0.0.1:$port" --listen 127.0.0.1:0
ends 0 dsdn init --join "$ticket"
await prints "\"addresses\":\\[\"127.0.0.1:$port\"]" find "$key" --json || fail "find without a daemon: $(cat out err)"

nobody=$(printf '%064d' 7)
refuses 2 "no record of this key" dsdn peers find "$nobody" --data first
refuses 1 "64 hexadecimal digits" dsdn peers find 12 --data first
refuses 1 "the name of a service" dsdn peers services S3 --data first
refuses 2 "no public file" dsdn peers holders "$nobody" --data first --json

launch node dsdn-node --join "$ticket" --data node --peers 127.0.0.1:0
echo hello >file
ends 0 dsdn upload file --public --copies 1
hash=$(grep -Eo "[0-9a-f]{64}" out | head -1)
await prints '"chunks":1,"holders":\[\{"node_id"' holders "$hash" --data first --json || fail "holders: $(cat out err)"
