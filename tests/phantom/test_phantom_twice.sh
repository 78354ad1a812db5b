#!/bin/bash
# Scenario 4: one seat key runs on two nodes.  The other seats post the evidence and claim its bond, without being told.
# Its owner then tops the bond up.
# usage: test_phantom_twice.sh DIRECTORY with the programs
# shellcheck source=tests/phantom/devnet.sh
. "$(dirname "$0")/devnet.sh"
bond=10000000000

start_node() { # DIR OPTION...
    dsdn-dag-node run "$@" --http 127.0.0.1:0 --peers 127.0.0.1:0 --witness-ms 100 >/dev/null 2>"$1/log" </dev/null &
    pids+=($!)
    await test -s "$1/url" || fail "$1 does not start: $(<"$1/log")"
}

start_devnet --seats 4 --set epoch_anchors=30,claim_anchors=250,unbonding_anchors=4000
ends 0 dsdn-dag-node init fifth --genesis net/genesis.json
cp -r fifth twin
start_node fifth --join "$(<net/peer)"
get /status "$(<fifth/url)" || fail "the fifth node does not answer"
offender=$(text seat_key got)
ends 0 dsdn-miner --node "$url" --address "$(new_wallet owner)" --count 2
wallet owner bond fifth --timeout "$patience"
await_committees
start_node twin --join "$(<net/peer)"

bond_is() { is_running && [ "$(rows 0 seat ".[] | select(.key == \"$offender\") | .bond")" = "$1" ]; }
await bond_is 0 || fail "the bond was not taken: $(tail -n 5 fifth/log twin/log)"
kill "${pids[@]: -2}"
[ "$(rows 0 seat "map(select(.bond == \"$bond\")) | length")" = 4 ] || fail "another seat lost its bond: $(<got)"
[ "$(rows 0 fault 'map(.seat) | unique | join(",")')" = "$offender" ] || fail "another seat was punished: $(<got)"

slash='map(select(.kind == 2))'
all_claimed() {
    local unclaimed
    is_running && unclaimed=$(rows 0 payout "$slash | .[0].unclaimed") || return 1
    [ "$unclaimed" != null ] || fail "the payout expired before all claims were seen"
    [ "$unclaimed" = 0 ]
}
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

# A top-up repeats the seat's keys and address.
enrolment() { rows 0 seat ".[] | select(.key == \"$offender\") | [.attest_key, .bond_key, .payout_key, .operator_key, .address] | @tsv"; }
before=$(enrolment)
refuses 1 'another --operator' dsdn-wallet bond --wallet owner fifth --operator 1
wallet owner bond fifth --timeout "$patience"
bond_is "$bond" && [ "$(enrolment)" = "$before" ] || fail "the bond was not topped up: $(<got)"
refuses 1 'already has its full bond' dsdn-wallet bond --wallet owner fifth
verify_network
exit "$failed"
