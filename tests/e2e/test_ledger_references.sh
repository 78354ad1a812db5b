#!/bin/bash
# A reference counts once, whichever of the three clients sends it, and from whichever home: at the same moment, after a restart, on the
# standby and after a takeover.  The ledger begins as those of release 0.5.0 did, and adopts references.  Workers share one key.
# Usage: test_ledger_references.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc jq python3 node
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"

module 1
catalogue=v1.so
start_devnet --blocks every=150 --first-blocks 3
found_ledger --parameter origin_lag_max=600
as_released_genesis
link=127.0.0.1:$(free_port)
priority=(--priority-key "$(new_key app)")
sequencer=("${priority[@]}" --standby "$(new_key b)" --standby-address "$link")
start a "${sequencer[@]}"
start b "${priority[@]}" --standby-listen "$link"
check() { succeeds timeout $((3 * patience)) python3 "$notes/references.py" "$1" "${address[a]}" "${address[b]}"; }
preconfirms() { until_answers a ledger '"no_preconfirmations":null'; }

# ---- a client that is running learns of the adoption
timeout $((3 * patience)) python3 "$notes/references.py" adoption "${address[a]}" "${address[b]}" >adoption.log 2>&1 &
pid[client]=$!
until_says refused adoption.log
stop a
start a "${sequencer[@]}" --adopt-references
for host in a b; do until_answers $host schema '"reference":{'; done
touch adopted
wait "${pid[client]}" || fail "the adoption"

preconfirms
check first
check workers

# ---- repetitions of what is only promised
preconfirms
call devnet.Fault '[{"kind":"status","method":"blob.Submit","value":503}]' >/dev/null
check promised
call devnet.Clear '[0]' >/dev/null
check kept

stop a -KILL
check remembered # by the standby alone
start a "${sequencer[@]}"
check remembered
stop a -KILL
stop b
start b "${priority[@]}" --take-over 1
until_answers b ledger '"epoch":1,'
check remembered
check last

# ---- the audit
until_answers b metrics 'ability="serve_history"} 1'
ends 0 dsdn-replay --verify "${address[b]}" --genesis genesis.json --catalogue v1.so --require canonical \
    --preconfirmation preconfirmations.ndjson
ends 0 dsdn-replay inspect "$da" --genesis genesis.json --token-file token.read --catalogue v1.so --format ndjson
says ReferenceGiven
! grep -rlaF -e invoice -e "$(printf invoice | od -An -tx1 | tr -d ' ')" out a b || fail "these have the text of a reference"
exit $failed
