#!/bin/bash
# Two seats whose keys are in signers, in the hub and a second shard.  Each shard has one seat, so it advances only while that one signs.
# usage: test_phantom_signer_seat.sh DIRECTORY with the programs
# shellcheck source=tests/phantom/devnet.sh
. "$(dirname "$0")/devnet.sh"

after_failure() {
    tail -n 8 ./*.log
    exit 1
}
is_running() { :; }
run_node() { # DIR OPTION...: sets $node
    : >"$1.out"
    phantom-node run "$@" --http 127.0.0.1:0 --peers 127.0.0.1:0 --witness-ms 100 --keep-vertices >"$1.out" 2>>"$1.log" </dev/null &
    node=$!
    pids+=("$node")
    await file_has http "$1.out" || fail "the node in $1 does not start"
}
run_first() {
    run_node first "$@"
    url=$(<first.out)
    export DSDN_PHANTOM_NODE=$url
}
serve() { start_signer serve-seat "$1.sock" --wallet "${2:-$1}-keys" --genesis first/genesis.json; }
is_unready() { ! get /ready && fetch "$url/ready" >got && file_has "$1" got; }
recovers() {
    local shard
    await get /ready || fail "not ready: $(fetch "$url/ready")"
    for shard; do await reaches "$shard" certified $(($(shard_status "$shard" certified) + 5)) || fail "shard $shard stands still"; done
}
is_attested() { [ "$(rows 0 attested_link 'any(.map_low != "0")')" = true ]; }

# ---- the first node hands its keys over
succeeds phantom-node init first --set pow=1,shards=2,seats=1,hub_seats=1,seats_least=1,epoch_anchors=30,activation_epochs=1,\
cooldown_epochs=0,link_anchors=4,attest_links=4,key_epochs=1000000,maturity=5,bond=10000000000
serve second
refuses 1 'other keys than this node' dsdn-dag-node run first --signer second.sock --http 127.0.0.1:0 --peers 127.0.0.1:0
succeeds dsdn-dag-node init other
refuses 3 'another network' dsdn-dag-node init stray --genesis other/genesis.json --signer second.sock
refuses 1 'needs --genesis' dsdn-dag-node init stray --signer second.sock
succeeds dsdn-dag-node init second --genesis first/genesis.json --signer second.sock
mkdir first-keys && mv first/*.key first-keys/
serve first
run_first --signer first.sock
first=$node
run_node second --join "$(<first/peer)"
second=$node
! compgen -G 'first/*.key' && ! compgen -G 'second/*.key' || fail "a node has a key"
recovers 0

# ---- enrolments, tickets, links and attestations
ends 0 dsdn-miner --address "$(new_wallet owner)" --count 2
wallet owner bond first --operator 1
wallet owner bond second --operator 2
await reaches 1 certified 5 || fail "the second shard does not open"
wallet owner balance --at-least 40 --timeout "$patience"
wallet owner pay "$(new_wallet payee --shard 1)" 7
wallet payee balance --at-least 7 --timeout "$patience"
await is_attested || fail "no link is attested"

# ---- a signer that hangs, is gone, or has another key
kill -STOP "$signer"
await is_unready 'did not respond' || fail "ready with a signer that hangs"
kill -CONT "$signer"
recovers 0 1
kill_signer
await is_unready 'not available' || fail "ready without a signer"
get /metrics && says $'\npc_node_ready 0' got
{ kill -9 "$first" && wait "$first"; } 2>/dev/null
run_first
await is_unready 'not available' || fail "ready after a start without a signer"
serve first stranger
await is_unready 'does not verify' || fail "ready with the signer of another seat"
kill_signer
refuses 3 'another network' dsdn-signer serve-seat first.sock --wallet first-keys --genesis other/genesis.json
serve first
recovers 0 1
[ "$(rows 0 fault length)" = 0 ] || fail "a seat was slashed"
! grep conflicts ./*.log || fail "a node asked for a conflicting signature"

kill "$node" "$second"
wait "$node" && wait "$second" || fail "a node ended with status $?"
for shard in 0 1; do ends 0 dsdn-replay --verify "first/shards/$shard" --require authorised; done

# ---- the other spelling of cache-bench
mv first pc-data
ends 0 phantom-node CacheBench --store_dir pc-data --mode headers --sample 1000 --iterations 5 --cache_hdr_cap 10000 --cache_pl_cap 0
says 'hit rate 80.0%'
printf '[node.cache]\nheader_cap = 0\npayload_cap = 2_000\n' >pc-data/node.toml
ends 0 phantom-node CacheBench --store_dir pc-data --mode headers
says 'hit rate 0.0%'
exit "$failed"
