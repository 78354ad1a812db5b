#!/bin/bash
# The JavaScript client of a ledger, in Node and in a page of another origin.
# Usage: test_ledger_javascript.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc python3 node
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
client=(timeout $((3 * patience)) node "$notes/client.mjs")

succeeds python3 "$root/scripts/join-ledger-js" --check
follows_script "${client[@]}"
succeeds "${client[@]}" http

module 1
catalogue=v1.so
start_devnet --blocks submit --first-blocks 3
found_ledger
start a
succeeds "${client[@]}" node "${address[a]}"
if can_run "the page" browser; then succeeds "${client[@]}" browser "${address[a]}"; fi
exit $failed
