#!/bin/bash
# Scenario 4 with real processes: a copy of a seat's directory is started beside the seat.  Without being told, the other seats post the
# evidence and claim its bond.
# usage: test_phantom_key_twice.sh DIRECTORY with the programs
# shellcheck source=tests/phantom/devnet.sh
. "$(dirname "$0")/devnet.sh"

start_devnet --seats 4 --set epoch_anchors=30,unbonding_anchors=4000
await_committees
seat=$(fetch -f "$(<net/nodes/1/url)/status" | jq -r .seat_key)
original=$(<net/nodes/1/pid)
kill -STOP "$original" && cp -r net/nodes/1 copy && rm copy/peer && kill -CONT "$original" || fail "cannot copy the node"
dsdn-dag-node run copy --http 127.0.0.1:0 --peers 127.0.0.1:0 --join "$(<net/peer)" --witness-ms 100 --light >/dev/null 2>copy/log </dev/null &
copy=$!
pids+=("$copy")

is_slashed() { [ "$(rows 0 seat ".[] | select(.key == \"$seat\") | .bond")" = 0 ]; }
await is_slashed || fail "the key that runs twice has kept its bond"
kill "$copy"
is_claimed() { [ "$(rows 0 payout 'map(select(.kind == 2)) | length > 0 and all(.unclaimed == "0")')" = true ]; }
await is_claimed || fail "the other seats did not claim the bond: $(<got)"
[ "$(rows 0 output 'map(select(.value == "3333333333")) | length')" = 3 ] || fail "each other seat should have a third: $(<got)"
[ "$(rows 0 fault 'map(.seat) | unique | join(",")')" = "$seat" ] || fail "another seat was punished: $(<got)"
verify_network
exit "$failed"
