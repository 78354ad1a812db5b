#!/bin/bash
# A node and a client read Celestia from their peers alone: on a chain with changing validators, after everybody was killed, and from a
# node whose coordinator has gone.  Without peers, they read a copy of the history.
# usage: test_peer_heights.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-devnet, dsdn-ingress, dsdn-node and dsdn-replay
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work

start() { # NAME COMMAND...
    rm -f "$1.out"
    "${@:2}" >"$1.out" 2>>"$1.log" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}
stop() {
    kill -KILL "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    unset "pid[$1]"
}
start devnet dsdn-devnet --listen 127.0.0.1:0 --home home --blocks every=100 --first-blocks 3 --rotate-every 7 --token-file token
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d7065657273"
succeeds dsdn-coordinator init --network test --key co.key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json \
    --feature-level 1 --account "$(dsdn key user.key)=1000"
first=127.0.0.1:$(free_port) second=127.0.0.1:$(free_port) http=127.0.0.1:$(free_port)
coordinator() { # OPTION...
    start co dsdn-coordinator --genesis genesis.json --key co.key --data co --da "$da" --token-file token.write --poll 50 --delay 50 \
        --idle "${idle:-1000}" --peers "$first" "$@"
}
node() { start node dsdn-node --join "$first" --data node --peers "$second" --http "$http" "$@"; }
has_read() { fetch "http://$http/ready" | grep -q NOT_REGISTERED; } # it has no stake
has_assurance() {
    [ "$(fetch "http://$http/status" | jq -r .peers.heights.assurance)" = "$1" ] || fail "the assurance is not $1"
}
echo "{\"type\":\"Transfer\",\"payload\":{\"to\":\"$(printf '%064d' 5)\",\"amount\":{\"asset\":0,\"units\":\"1\"},\"max_fee\":{\"asset\":0,\"units\":\"0\"}}}" >gift.json

coordinator
node
await has_read || fail "the node has not read the log: $(tail -3 node.log)"
has_assurance canonical
ends 0 dsdn init --join "$second"
ends 0 dsdn send gift.json --key user.key --timeout "$patience"

stop co
stop node
coordinator
node
await has_read || fail "the node has not read the log again: $(tail -3 node.log)"
ends 0 dsdn send gift.json --key user.key --timeout "$patience"

# The node's store has no gap, so a new client reads the whole log from it.
stop co
ends 0 dsdn init --join "$second" --home later
ends 0 dsdn list --all --home later
stop node
ends 0 dsdn list --all --home later
grep -q "no peer has a recent block" err || fail "the client does not blame its peers: $(cat err)"

# A coordinator that gets its peers late reads the earlier heights again, and serves a newcomer.
call devnet.Produce '[1100]' >/dev/null
rm -r co/proofs co/dsdn.toml # which has kept --peers
start co dsdn-coordinator --genesis genesis.json --key co.key --data co --da "$da" --token-file token.write --poll 50 --delay 50 --idle 1000 \
    --listen "$http"
ends 0 dsdn init --home direct --genesis genesis.json --da "$url" --token-file token.read --coordinator "http://$http"
ends 0 dsdn send gift.json --key user.key --timeout "$patience" --home direct
kill "${pid[co]}"
wait "${pid[co]}"
[ ! -e co/proofs ] || fail "a coordinator without peers keeps proofs"
coordinator
await grep -q "history for peers is complete" co.log || fail "the coordinator has not read its history again: $(tail -3 co.log)"
ends 0 dsdn init --join "$first" --home newcomer
ends 0 dsdn send gift.json --key user.key --timeout "$patience" --home newcomer

# A node and a home whose dsdn.toml was written by hand.  The node submits what `init --post` signs.
mkdir written written-home
echo "bootstrap.static_peers = ['$first']" | tee written/dsdn.toml >written-home/dsdn.toml
ends 0 dsdn init --home written-home
cmp written/dsdn.toml written-home/dsdn.toml || fail "init has changed dsdn.toml"
start written dsdn-node run --data written --peers 127.0.0.1:0
register=(dsdn-node init --data written --zone a --address "127.0.0.1:$(jq .port written.out)" --capacity 1 --post)
ends 0 dsdn stake --yes "$(text node written.out)" 500 --key user.key --home newcomer
ends 0 "${register[@]}" --operator-key user.key --nonce "$(($(dsdn nonce --key user.key --home newcomer) - 1))"
says '"posted":false,"queued":true' out
await grep -q "its nonce was used before" written.log || fail "no warning of a used nonce: $(tail -3 written.log)"
ends 0 "${register[@]}" --operator-key user.key --nonce "$(dsdn nonce --key user.key --home newcomer)"
await grep -q "registered at" written.log || fail "the node has not submitted its registration: $(tail -3 written.log)"
stop written
rm -r written/log written/key
refuses 2 "there is no node" dsdn-node run --data written --peers 127.0.0.1:0
stop co

# A gap of more than one range: only the newest file is left.
rm co/proofs/*-* co.log
coordinator
await grep -q "history for peers is complete" co.log || fail "the coordinator has not filled a long gap: $(tail -3 co.log)"
grep -q "reading Celestia heights up to [0-9]\{4\} again" co.log || fail "the gap had only one range: $(grep again co.log)"
ends 0 dsdn init --join "$first" --home last
ends 0 dsdn send gift.json --key user.key --timeout "$patience" --home last
ends 0 dsdn balance --key user.key --home last --json --level 3
batch=$(jq -er .audit.batch.sequence out) || fail "the balance names no batch: $(<out)"
kill "${pid[co]}"
wait "${pid[co]}"
unset "pid[co]"
stop devnet

# Neither peers nor Celestia are left.  A node that has joined, and a gateway that has not, read an export.
ends 0 dsdn-replay export co -o history.dsdn
has_batch() { (($(fetch "http://$http/metrics" | sed -n 's/^dsdn_log_next //p') + 0 > batch)); }
node --history-from history.dsdn
await has_batch || fail "the node does not read the export: $(tail -3 node.log)"
stop node
start gateway dsdn-ingress --genesis genesis.json --da "$url" --data gateway --listen "$http" --history-from history.dsdn
await has_batch || fail "the gateway does not read the export: $(tail -3 gateway.log)"
stop gateway
refuses 1 "is not a recording or an export" dsdn-ingress --genesis genesis.json --da "$url" --data gateway --history-from gift.json

# Virtual time, a week behind: the header in the genesis expires, and only the beacon shows that the log is complete.
rm -r co node home genesis.json
start devnet dsdn-devnet --listen 127.0.0.1:0 --home home --blocks submit --first-blocks 3 --time-step 3000 --skip-auth --token-file token \
    --genesis-time "$(date -u -d '-168 hours -1 minute' +%FT%TZ)"
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d7065657273"
succeeds dsdn-coordinator init --network test --key co.key --da "$da" --chain-id devnet-1 -o genesis.json \
    --feature-level 1 --account "$(dsdn key user.key)=1000"
call devnet.Produce '[420]' >/dev/null
idle=600000 # an empty batch would give the node a newer header, which the sequencer has signed
coordinator --trusted-header "423:$(header_hash 423)"
node
await has_read || fail "the node has not read an old log: $(tail -3 node.log)"
ends 0 dsdn init --join "$second" --home old
ends 0 dsdn send gift.json --key user.key --timeout "$patience" --home old
stop node
node
await has_read || fail "the node has not read an old log again: $(tail -3 node.log)"
has_assurance authorised
grep -q "rest on an expired one" node.log || fail "a restart hides the expired header"
stop node
node --trusted-header "423:$(header_hash 423)"
await has_read || fail "the node has not read an old log with a new header: $(tail -3 node.log)"
has_assurance canonical
grep -h banned ./*.log && fail "an honest peer was banned"
exit $failed
