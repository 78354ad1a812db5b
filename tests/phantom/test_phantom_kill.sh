#!/bin/bash
# Scenario 3: a seat of four is killed with kill -9 again and again while two miners compete, and never equivocates.
# usage: test_phantom_kill.sh DIRECTORY with the programs [KILLS]
# shellcheck source=tests/phantom/devnet.sh
. "$(dirname "$0")/devnet.sh"
kills=${2:-8}
lock=79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798

start_devnet --seats 4 --unbonded --set retarget_mints=65536
await_committees
miners=()
for node in net net/nodes/3; do
    dsdn-miner --node "$(<$node/url)" --lock $lock >>mints 2>>miner.log &
    pids+=($!) miners+=($!)
done

victim=net/nodes/1
has_restarted() { [ "$(<$victim/pid)" != "$1" ] && get /health "$(<$victim/url)"; }
for ((i = 0; i < kills; i++)); do
    nap "0.$((RANDOM % 9))$((RANDOM % 10))"
    pid=$(<$victim/pid)
    is_ours "$pid" && kill -9 "$pid" || fail "the node does not run"
    await has_restarted "$pid" || fail "the node was not started again"
done

# Without another seat, nothing is certified unless the one that was killed takes part.
other=$(<net/nodes/2/pid)
kill -STOP "$other"
await reaches 0 certified $(($(shard_status 0 sequence) + 10)) || fail "the seat does not take part after its restarts"
kill -CONT "$other"

await file_has "mint 2:" mints || fail "no mints: $(<miner.log)"
kill "${miners[@]}"
[ -z "$(cut -d: -f1 mints | sort | uniq -d)" ] || fail "both miners were told that they won a mint: $(<mints)"
is_idle() { get /metrics "$1" && file_has $'\npc_node_pending_events 0\n' got; }
await is_idle "$url" && await is_idle "$(<net/nodes/3/url)" || fail "the losing solutions stay in the pool"
get /metrics && says $'\npc_node_forking_seats 0\n' got
! grep equivocated net.log net/nodes/*/log || fail "a seat equivocated"
verify_network
exit "$failed"
