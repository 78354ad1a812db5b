#!/bin/bash
# The standby of a WebAssembly ledger follows an upgrade to strict rules unattended, and takes over from a busy sequencer.  Every transaction counts once.
# It runs on the harsh network.
# Usage: test_ledger_standby.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
sed 's/^DSDN_DEFINE_CATALOGUE(/&.strict_since = RULES == 2 ? DSDN_RULES(2) : 0, /' "$notes/notes.c" >notes.c
for rules in 1 2; do wasm_module notes.c $rules; done
# shellcheck source=tests/harsh/ledger.sh
. "$root/tests/harsh/ledger.sh"

catalogue=v1.wasm
start_celestia
found_harsh_ledger
address[a]=http://127.0.0.1:$(free_port)
(catalogue='' coordinate a --upgrade) >out 2>err
[ $? = 1 ] && file_has "--upgrade needs the new module" err || fail "an upgrade without a module: $(tail -3 err)"
catalogue='' start a --standby "$(new_key b)"
catalogue='' start b
until_answers b ready STANDBY
until_answers a metrics 'ability="serve_history"} 1'
approve v2.wasm "${address[a]}"
stop a
catalogue=v2.wasm start a --upgrade --idle 100
until_answers b schema Visited
pass_period window a b
ends 6 dsdn-replay --verify "$da" --genesis genesis.json --token-file token.read --rules <(sha256sum v2.wasm)
until_answers b rows/attestation root

python3 "$notes/client.py" busy "${address[b]}" "${address[a]}" >client.log 2>&1 &
pid[client]=$!
until_says writing client.log
stop b -KILL
start b
until_answers b rows/visitor '"mood":1'
stop b
(coordinate b --take-over 1) >out 2>err
[ $? = 6 ] && file_has "ends at rules 1" err || fail "a standby takes over with an old module: $(tail -3 err)"

catalogue='' start b --take-over 1
until_answers b ledger "$(sha256sum v2.wasm | cut -c-64)"
until_says "this key was replaced" a.log
touch enough
wait "${pid[client]}" || fail "the writers"
succeeds python3 -c 'import sys, dsdn.ledger as l
l.connect(sys.argv[1]).send(l.Key.generate(), {"type": "Visited", "payload": {"mood": 1}})' "${address[b]}"
ends 0 dsdn-replay --verify "${address[b]}" --genesis genesis.json --require canonical --rules <(sha256sum v2.wasm)
ends 0 dsdn-replay inspect "${address[b]}" --format ndjson
[ "$(grep -c DsdnStrictAnnounced out)" = 1 ] || fail "the strict rules were not announced once"
exit $failed
