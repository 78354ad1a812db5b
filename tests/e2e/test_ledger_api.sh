#!/bin/bash
# A ledger's schema, rows, proofs and stream with the Python client, across a crash, an upgrade and a rollback.
# Usage: test_ledger_api.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc jq python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
client=(timeout $((3 * patience)) python3 "$notes/client.py")

follows_script "${client[@]}"

module 1
module 2
catalogue=v1.so
start_devnet --blocks submit --first-blocks 3
found_ledger --parameter attest_every=1000
add_quorum
ulimit -n 256
start a --idle 3600000
succeeds "${client[@]}" first "${address[a]}" "$url"
check_openapi sequencer "${address[a]}"

for name in absent listed; do
    read -r sequence claimed <$name.claim
    ends 0 dsdn-replay --verify "${address[a]}" --catalogue v1.so --to "seq:$sequence" --expect-root "$claimed"
    ends 0 dsdn-replay prove --check $name.proof --root "$claimed" --catalogue v1.so
done
says many

"${client[@]}" restarted "${address[a]}" "$url" >client.log 2>&1 &
pid[client]=$!
until_says subscribed client.log
stop a -KILL
catalogue=v2.so
start a --idle 3600000 --upgrade
wait "${pid[client]}" || fail "the subscriber"
exit $failed
