#!/bin/bash
# A quiet ledger drains overdue deadlines at once.  Those that repeat or fail cost a limited number of batches, and the daily cost holds.
# Usage: test_ledger_deadlines.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi jq python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
wasm_module "$root/tests/e2e/plants/plants.c" 1

catalogue=v1.wasm
start_devnet --blocks every=50 --first-blocks 3
# A declared root can get a batch of its own, depending on when it is ready, so none is due.
found_ledger --unsafe --parameter deadline_budget=1000 --parameter attest_every=1000 --parameter origin_lag_max=10000
own=$(new_key own)
quiet=(--idle 3600000 --priority-key "$own")
start a "${quiet[@]}"

write_plan() { # JOB COUNT SERIES: an event for each number of that range
    jq -n --arg job "$1" --argjson count "$2" "[range($3) | {type: \"Planned\", payload: {job: \$job, count: \$count, series: .}}]" >event.json
}
plan() { # JOB COUNT
    write_plan "$1" "$2" 1
    ends 0 dsdn send event.json --coordinator "${address[a]}" --key own.key
}
number() { fetch "${address[a]}/$1" | jq -r "$2"; }
made() { number status .publisher.made; }
has_fired() { [ "$(number "row/tally?key=$1" .row.fired)" = "$2" ]; }
has_made() { (($(made) >= $1)); }
has_height() { (($(call devnet.Info '[]' | jq -r .result.head) >= $1)); }
# The sequencer hurries in every turn if it does at all, so some blocks without a batch show that it has stopped.
rests_after() { # LEAST MOST: batches since $before
    local now
    await has_made $((before + $1)) || fail "only $(($(made) - before)) batches"
    while now=$(made) && ((now <= before + $2)); do
        await has_height $(($(call devnet.Info '[]' | jq -r .result.head) + 20)) || fail "the devnet stands still"
        [ "$(made)" != "$now" ] || return 0
    done
    fail "$((now - before)) batches, and $2 were the most"
}

# This takes more than one stretch of 64 batches.  One transaction lacks the fuel to plan it, so one request brings ten.
for nonce in {1..10}; do
    write_plan count 250 "30 * $nonce; 30 * $nonce + 30"
    ends 0 dsdn sign event.json --catalogue $catalogue --genesis genesis.json --key own.key --nonce "$nonce" -o "part.$nonce"
done
cat part.{1..10} | curl -sf --data-binary @- "${address[a]}/transactions" >answer || fail "the plan was not taken"
await has_fired count 75000 || fail "only $(number 'row/tally?key=count' .row.fired) deadlines have fired"

before=$(made)
plan fail 3
rests_after 1 3

before=$(made)
plan repeat 1
rests_after 65 68

# After a start it would hurry again, but the batches above have used up the daily cost.
stop a
start a "${quiet[@]}" --daily-cost 0.01
before=0
rests_after 0 3
exit $failed
