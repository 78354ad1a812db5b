#!/bin/bash
# A ledger's transactions, schema, rows, proofs and stream with the Python client, across a crash, an upgrade and a rollback.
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
found_ledger
start a
succeeds "${client[@]}" sending "${address[a]}"

# `dsdn send` pays once, although it times out and is repeated.
send() { # ADD OPTION...
    override --timeout --timeout "$patience" "${@:2}"
    echo "{\"type\": \"Written\", \"payload\": {\"topic\": \"shell\", \"number\": 0, \"add\": $1}}" |
        dsdn send - --catalogue v1.so --key user.key --coordinator "${address[a]}" "${merged[@]}"
}
new_key user >/dev/null
ends 1 dsdn send /dev/null --catalogue v1.so --key user.key --coordinator "$(text url scripted.out)/0.4.0"
says "is no ledger server of release 0.5.0 or later" err
call devnet.Fault '[{"kind":"status","method":"blob.Submit","value":503}]' >/dev/null
ends 6 send 1 --timeout 1
reference=$(grep -oP -- '--reference \K[0-9a-f]{64}' err) || fail "no way to repeat it: $(cat err)"
call devnet.Clear '[0]' >/dev/null
for _ in 1 2; do ends 0 send 1 --reference "$reference"; done
until_answers a 'row/note?key=shell/0' '"count":"1"'

# A list counts whole or not at all.
echo '[{"type": "Written", "payload": {"topic": "pair", "number": 0, "add": 1}}, {"type": "Erased", "payload": {"topic": "absent", "number": 0}}]' >pair.json
send_pair() { dsdn send pair.json --catalogue v1.so --key user.key --coordinator "${address[a]}" "$@"; }
ends 3 send_pair
says "no event of the transaction was applied" err
ends 3 send_pair --no-atomic
says "other events of the transaction were applied" err
ends 1 send_pair --atomic --no-atomic
until_answers a 'row/note?key=pair/0' '"count":"1"'
succeeds dsdn send - --catalogue v1.so --key user.key --coordinator "$(text url scripted.out)/silent,${address[a]}" --timeout 50 < <(jq '.[0]' pair.json)
stop a
stop devnet
rm -r a genesis.json devnet.out

# ---- a ledger with a quorum, whose batches can be rolled back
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

approve v2.so "${address[a]}"
"${client[@]}" restarted "${address[a]}" "$url" >client.log 2>&1 &
pid[client]=$!
until_says subscribed client.log
stop a -KILL
catalogue=v2.so
start a --idle 3600000 --upgrade
wait "${pid[client]}" || fail "the subscriber"
exit $failed
