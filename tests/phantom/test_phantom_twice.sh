#!/bin/bash
# Scenario 4: one seat key runs on two nodes.  The other seats post the evidence and claim its bond, without being told.
# usage: test_phantom_twice.sh DIRECTORY with the programs
# shellcheck source=tests/phantom/devnet.sh
. "$(dirname "$0")/devnet.sh"
bond=10000000000

start_node() { # DIR OPTION...
    dsdn-dag-node run "$@" --http 127.0.0.1:0 --peers 127.0.0.1:0 --witness-ms 100 >/dev/null 2>"$1/log" </dev/null &
    pids+=($!)
    await test -s "$1/url" || fail "$1 does not start: $(<"$1/log")"
}

start_devnet --seats 4 --set claim_anchors=250
await_committees
get /status "$(<net/nodes/3/url)" || fail "the fourth node does not answer"
offender=$(text seat_key got)

# A node accepts one link for each key, so the twin reaches the network through a node that has no seat.
ends 0 dsdn-dag-node init bridge --genesis net/genesis.json
ends 0 dsdn-dag-node init twin --genesis net/genesis.json
cp net/nodes/3/seat.key twin/seat.key
start_node bridge --join "$(<net/peer)"
start_node twin --join "$(<bridge/peer)"

is_slashed() { is_running && [ "$(rows 0 seat ".[] | select(.key == \"$offender\") | .bond")" = 0 ]; }
await is_slashed || fail "the bond was not taken: $(tail -n 5 twin/log bridge/log)"
kill "${pids[@]: -2}"
[ "$(rows 0 seat "map(select(.bond == \"$bond\")) | length")" = 3 ] || fail "another seat lost its bond: $(<got)"

slash='map(select(.kind == 2))'
all_claimed() { is_running && [ "$(rows 0 payout "$slash | .[0].unclaimed")" = 0 ]; }
await all_claimed || fail "the seats have not claimed: $(<got)"
read -r number draw share expires < <(rows 0 payout "$slash | .[0] | [.number, .epoch, .share, .expires] | @tsv")
rows 0 ticket ".[] | select(.epoch == \"$draw\" and .seat != \"$offender\") | .payout_key" | sort >payees
[ -s payees ] && [ "$share" = $((bond / $(wc -l <payees))) ] || fail "the share is $share, for these seats: $(<payees)"
rows 0 output ".[] | select(.value == \"$share\") | .lock" | sort >paid
cmp -s payees paid || fail "the other seats were not paid once each: $(<paid)"

# Another leaf with the index of a claimed one is refused as a second claim, and later as a late one.
claim() { # OUTCOME
    curl -s --noproxy "*" -H "Content-Type: application/json" \
        -d "{\"type\":\"PayoutClaimed\",\"version\":1,\"payload\":{\"payout\":\"$number\",\"index\":0,\"lock\":\"$offender\",\"value\":\"$share\",\"path\":[]}}" \
        "$url/shards/0/events?wait=30" >got
    says "\"outcome\":\"$1\"" got
}
claim CLAIMED
await reaches 0 index "$expires" || fail "the network has stopped"
claim NO_PAYOUT
verify_network
exit "$failed"
