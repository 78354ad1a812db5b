#!/bin/bash
# The clients of release 0.4.0 work with today's sequencer, and today's clients with that of 0.4.0, which cannot say "never".
# Usage: test_ledger_previous.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/previous_release.sh
. "$(dirname "$0")/previous_release.sh"
needs wasi python3 node
use_release 0.4.0 dsdn dsdn-coordinator
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
mkdir released
git -C "$root" archive "$(released | awk '$1 == "0.4.0" { print $2 }')" sdks/{node/{ledger.js,package.json},python} tests/e2e/notes | tar -x -C released
in_node() { succeeds timeout $((3 * patience)) node "$@" "${address[a]}"; }
in_python() { succeeds timeout $((3 * patience)) python3 "$@" "${address[a]}"; }
send() { # PROGRAM OPTION...
    "$1" send event.json --key user.key --coordinator "${address[a]}" --timeout "$patience" "${@:2}"
}
echo '{"type": "Written", "payload": {"topic": "shell", "number": 0, "add": 1}}' >event.json
new_key user >/dev/null

wasm_module "$notes/notes.c" 1
catalogue=v1.wasm
start_devnet --blocks submit --first-blocks 3
PATH=$old:$PATH found_ledger
PATH=$old:$PATH start a
in_node "$notes/client.mjs" old-server
in_python "$notes/client.py" old-server
for _ in 1 2; do ends 0 send dsdn --reference first; done
ends 0 send dsdn

# Today's sequencer knows the outcomes from before the upgrade.
stop a
start a
ends 0 send dsdn --reference first
in_python "$notes/client.py" upgraded-server
ends 0 send "$old/dsdn"
until_answers a 'row/note?key=shell/0' '"count":"3"'
in_node released/tests/e2e/notes/client.mjs node
PYTHONPATH=released/sdks/python succeeds timeout $((3 * patience)) python3 -c 'import sys
from dsdn.ledger import Key, connect
ledger = connect(sys.argv[1])
assert not hasattr(ledger, "prepare")
watcher = ledger.watch("note", prefix="released")
assert next(watcher) == []
ledger.send(Key.generate(), {"type": "Written", "payload": {"topic": "released", "number": 0, "add": 1}})
assert len(next(watcher)) == 1' "${address[a]}"
exit $failed
