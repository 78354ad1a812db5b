#!/bin/bash
# Nodes on three hosts, with the default ports.  Two of them join through the first, find each other by the names in their bonds, and go on
# without it.  They prune their old vertices.
# usage: test_phantom_hosts.sh DIRECTORY with the programs
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/../e2e/lab.sh"
patience=$((patience * 4)) # it waits for several epochs

"$lab" host first second third || fail "cannot add the hosts"
run() { # HOST OPTION...
    start "$1" dsdn-dag-node run "$1" --http "$("$lab" address "$1"):$http_port" --witness-ms 60 "${@:2}"
    until_says http:// "$1.out"
}
status_has() { # HOST FILTER
    fetch -f "$(<"$1/url")/status" >status && jq -e ".shards[0] | $2" status >/dev/null
}

ends 0 dsdn-dag-node init first --note test \
    --set pow=1,shards=1,hub_seats=2,seats_least=2,epoch_anchors=20,activation_epochs=0,cooldown_epochs=0,bond=100000000,unbonding_anchors=10
refuses 2 "already belongs to a network" dsdn-dag-node init first
refuses 2 "dsdn-dag-node init" dsdn-dag-node run second
run first
export DSDN_PHANTOM_NODE
DSDN_PHANTOM_NODE=$(<first/url)
ends 0 dsdn-wallet init
ends 0 dsdn-miner --node "$DSDN_PHANTOM_NODE" --address "$(dsdn-wallet address)" --count 1

operator=0
for host in second third; do
    ends 0 dsdn-dag-node init $host --genesis first/genesis.json
    run $host --join first.lab --address $host.lab
    ends 0 dsdn-wallet bond $host --operator $((operator++)) --timeout "$patience"
    if [ $host = second ]; then says "no committee can form yet" err; else [ ! -s err ] || fail "the last bond gave a warning: $(<err)"; fi
done
for host in second third; do
    await status_has $host '.seats == 2 and .seated' || fail "$host has no seat: $(cat status $host.log)"
done

stop first
epoch=$(jq -r '.shards[0].epoch' status)
await status_has second ".epoch | tonumber > $epoch + 1" || fail "the two seats do not go on: $(cat status second.log third.log)"
ends 0 dsdn-wallet unbond "$(jq -r .seat_key status)" --node "$(<second/url)" --timeout "$patience"
says "the bond stays locked" err
refuses 1 45840 dsdn-miner --node localhost --address "$(dsdn-wallet address)"
stop second third
ends 0 dsdn-replay --verify second/shards/0 --require authorised
refuses 6 "pruned" dsdn-replay --verify dag:second
exit "$failed"
