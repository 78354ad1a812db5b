#!/bin/bash
# A transaction returns the rows that it changed: when it is preconfirmed or included, for a repetition, after a restart, on the standby,
# and from an index that was rebuilt.
# Usage: test_ledger_changed_rows.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc jq python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"

module 1
catalogue=v1.so
start_devnet --blocks every=150 --first-blocks 3
found_ledger
link=127.0.0.1:$(free_port)
sequencer=(--priority-key "$(new_key app)" --standby "$(new_key b)" --standby-address "$link")
start a "${sequencer[@]}"
start b --standby-listen "$link"
check() { succeeds timeout $((3 * patience)) python3 "$notes/changed_rows.py" "$@"; }
preconfirms() { until_answers a ledger '"no_preconfirmations":null'; }

preconfirms
check included "${address[a]}"
check crowded "${address[a]}"

preconfirms
call devnet.Fault '[{"kind":"status","method":"blob.Submit","value":503}]' >/dev/null
check promised "${address[a]}"
stop a -KILL
start a "${sequencer[@]}"
preconfirms
check promised_again "${address[a]}"
call devnet.Clear '[0]' >/dev/null
check remembered "${address[a]}"
check remembered "${address[a]}" "${address[b]}"

# Once its batches are settled, a restart does not apply them again.
settled() { fetch "${address[a]}/status" | jq -e '.log.settled == .log.next' >/dev/null; }
call devnet.Produce '[25]' >/dev/null
await settled || fail "the batches do not settle"
stop a
start a "${sequencer[@]}"
check remembered "${address[a]}"
stop a
rm -r a/transactions
start a "${sequencer[@]}"
until_says "the index of outcomes covers the log" a.log
check remembered "${address[a]}"
exit $failed
