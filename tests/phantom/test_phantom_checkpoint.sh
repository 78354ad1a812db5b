#!/bin/bash
# A light node starts an old shard from a peer's checkpoint.  It refuses a wrong one, survives kill -9, and then serves as the shard's only seat.
# usage: test_phantom_checkpoint.sh DIRECTORY with the programs
# shellcheck source=tests/phantom/devnet.sh
. "$(dirname "$0")/devnet.sh"
shape=(--seats 1 --shards 2 --witness-ms 50 --set "epoch_anchors=20,activation_epochs=0,unbonding_anchors=4000")

start_node() { # DIR OPTION...: sets $node to its process
    rm -f "$1/url"
    dsdn-dag-node run "$@" --http 127.0.0.1:0 --peers 127.0.0.1:0 --witness-ms 50 --checkpoint-every 25 >/dev/null 2>>"$1/log" </dev/null &
    node=$!
    pids+=("$node")
    await test -s "$1/url" || fail "$1 does not start: $(<"$1/log")"
}
crash() { kill -9 "$node" && wait "$node" 2>/dev/null; }
has_reached() { [ "$(shard_status "$2" "$3" "$(<"$1/url")" || echo -1)" -ge "$4" ]; } # DIR SHARD KEY NUMBER

start_devnet "${shape[@]}"
await_committees
ends 0 dsdn-miner --node "$url" --address "$(new_wallet owner)" --count 1
await reaches 1 certified 70 || fail "shard 1 has stopped"
stop_devnet

# The liar lists the right roots, and sends a valid checkpoint of an earlier state for each.
for name in liar late; do ends 0 dsdn-dag-node init $name --genesis net/genesis.json; done
cp -r net/shards liar/
ends 0 dsdn-replay checkpoint create net/shards/1 --at seq:3 -o early
for file in liar/shards/1/checkpoints/*.checkpoint; do cp early "$file"; done
start_node liar
start_node late --light --join "$(<liar/peer)"
await has_reached late 0 certified "$(shard_status 0 certified "$(<liar/url)")" || fail "the late node does not follow the hub"
crash

# A light node follows every shard for which it has a directory.  This one also has the remains of a download.
mkdir late/shards/1
head -c 100000 /dev/urandom >late/shards/1/download
peers=$(<liar/peer),$(<net/peer)
start_node late --light --join "$peers"
until_says "from $(<liar/peer): " late/log
grep -q "cannot use the checkpoint.*root" late/log || fail "it was not refused for its root: $(<late/log)"
[ ! -e late/shards/1/durable ] || fail "a log was started from the wrong checkpoint"
start_devnet "${shape[@]}"
await has_reached late 1 first 25 || fail "the honest peer's checkpoint was not taken: $(<late/log)"
kill "${pids[1]}"

# The node is killed while it downloads, and at each step from the verified file to the log.
for step in download:fsync checkpoints:fsync genesis.bin:openat index:mkdir; do
    crash
    rm -r late/shards/1/*
    if strace -o /dev/null true 2>/dev/null; then
        ends 137 timeout "$patience" strace -o /dev/null -P "$PWD/late/shards/1/${step%:*}" -e "inject=${step#*:}:signal=KILL" \
            dsdn-dag-node run "$PWD/late" --light --join "$(<net/peer)" --http 127.0.0.1:0 --peers 127.0.0.1:0 --checkpoint-every 25 2>/dev/null
    else
        echo "[  SKIPPED ] kill -9 at $step: strace is missing or not permitted"
    fi
    start_node late --light --join "$(<net/peer)"
    await has_reached late 1 first 25 || fail "the node does not recover from $step: $(<late/log)"
done

get "/shards/1/transactions?since=0" "$(<late/url)" && fail "a scan from batch 0 was answered: $(<got)"
refuses 6 "may lack coins" dsdn-wallet balance --rescan --node "$(<late/url)" --wallet owner
says "lacks the early log of shard 1" err
refuses 6 "may lack payments" dsdn-wallet history --node "$(<late/url)" --wallet owner

# With a bond, it is drawn for the shard sooner or later.
wallet owner bond late --timeout "$patience"
is_seated() { is_running && [ "$(shard_status 1 seated "$(<late/url)")" = true ]; }
await is_seated || fail "the late node is never drawn for shard 1"
await reaches 1 epoch $(($(shard_status 1 epoch "$(<late/url)") + 1)) || fail "shard 1 stops with the late node: $(<late/log)"
get /metrics && says 'pc_node_stage_seconds_total{stage="sync"} 0.' got
! grep equivocated net.log late/log || fail "a seat equivocated"

kill "$node" && wait "$node"
mv late net/nodes/
verify_network
exit "$failed"
