#!/bin/bash
# A ledger answers a repeated transaction alike on its standby, after a crash and from a rebuilt index.  With a quorum, "never" waits for the fork window.
# Waiting strangers leave room for a priority key.
# Usage: test_ledger_outcomes.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc jq python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
asks() { succeeds env DEVNET_PID="${pid[devnet]}" timeout $((3 * patience)) python3 "$notes/waiting.py" "$1" "$url" "${address[$2]}" "${@:3}"; }
standby_follows() { until_answers b ledger "\"cursor\":\"$(fetch "${address[a]}/ledger" | jq -r .cursor)\""; }

module 1
catalogue=v1.so
start_devnet --blocks submit --first-blocks 3
found_ledger --unsafe --parameter fork_window=1000 --parameter attest_every=10
start a --idle 3600000 --standby "$(new_key b)"
until_answers a ledger '"standby":"'
asks first a
start b
standby_follows
asks standby b
stop b

asks grow a 10
await test -e a/log/final || fail "no restart point is saved"
stop a -KILL
start a --idle 3600000 --priority-key "$(new_key app)"
asks again a
asks crowd a
! file_has "indexing the outcomes" a.log || fail "the index is behind the restart point"

stop a
rm -r a/transactions
start a --idle 3600000
asks again a
file_has "indexing the outcomes from batch 0" a.log || fail "the index is not rebuilt"
stop a

rm -r a genesis.json
found_ledger --parameter attest_every=1000
add_quorum
start a --idle 3600000
asks quorum a
exit $failed
