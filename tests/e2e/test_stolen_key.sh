#!/bin/bash
# docs/reference/key-replacement.md, "A stolen sequencer key": its holder keeps publishing, and takes no transactions.
# usage: test_stolen_key.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"
profile=""
add_key founder heir spare q1 q2 q3
add_account user 10
start_network 0 --founder "${key[founder]}" --validator "${key[q1]}" --validator "${key[q2]}" --validator "${key[q3]}"
succeeds as user pay --yes "${key[heir]}" 1
stop coordinator
mv coordinator thief && mv coordinator.key thief.key
publisher=(dsdn-coordinator --genesis genesis.json --da "$da" --token-file token.write --poll 50 "${coordinator_options[@]}")
launch thief "${publisher[@]}" --key thief.key --data thief
launch coordinator "${publisher[@]}" --key heir.key --data coordinator --listen "${http#*//}"
refuses 3 "is not the sequencer" dsdn-coordinator rotate-key spare.key --data coordinator

quorum=""
for name in q1 q2 q3; do
    address=127.0.0.1:$(free_port)
    quorum+=${quorum:+,}$address
    start_validator $name --listen "$address"
    succeeds dsdn-validator agree --data $name --authority "${key[heir]}"
done
dismiss=(dsdn-validator dismiss --genesis genesis.json --da "$url" --token-file token.write --others "quorum:$quorum" --authority "${key[heir]}")
refuses 3 "rotation is 1" "${dismiss[@]}"

set_rotation() { # VALUE OPTION...: a slow machine can miss the height
    local delay
    for delay in 2 4 8 16 32 64; do
        dsdn-validator decide parameter rotation "$@" --delay "${delay}s" --yes --home home --key founder.key >out 2>err && return
    done
    fail "decide: $(<err)"
    exit 1
}
is_overdue() { fetch "http://127.0.0.1:${port[$1]}/metrics" | grep -q "^dsdn_sequencer_overdue $2"; }
set_rotation 1 --direct --da "$url" --token-file token.write
for name in q1 q2 q3; do await is_overdue $name 1 || fail "$name does not find the sequencer overdue"; done
succeeds "${dismiss[@]}"
succeeds as user pay --yes "${key[heir]}" 2
row_is head ".authority == \"${key[heir]}\"" || fail "the new key is not the sequencer"

refuses 3 "rotation is 1" dsdn-coordinator rotate-key spare.key --data coordinator
set_rotation 0
await is_overdue q1 0 || fail "the new sequencer stays overdue"

echo '{"type": "ParamChanged", "payload": {"key": "rotation", "old_value": "0", "new_value": "1", "effective": "1", "approvals": []}}' >late.json
ends 3 as founder send late.json --direct --da "$url" --token-file token.write
says HEIGHT_PAST err
finish
