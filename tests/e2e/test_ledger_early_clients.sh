#!/bin/bash
# The clients for JavaScript and Python with preconfirmations that are forged, that are kept, and that are lost with the sequencer's disk.
# Usage: test_ledger_early_clients.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc python3 node
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"

start_clients() { # PART URL
    rm -f javascript.log python.log
    timeout $((3 * patience)) node "$notes/preconfirmed.mjs" "$@" >javascript.log 2>&1 &
    pid[javascript]=$!
    timeout $((3 * patience)) python3 "$notes/preconfirmed.py" "$@" >python.log 2>&1 &
    pid[python]=$!
}
await_clients() { for name in javascript python; do wait "${pid[$name]}" || fail "$name: $(cat $name.log)"; done; }
promise_without_celestia() { # PART
    until_answers a ledger '"no_preconfirmations":null'
    call devnet.Fault '[{"kind":"status","method":"blob.Submit","value":503}]' >/dev/null
    start_clients "$1" "${address[a]}"
    for name in javascript python; do until_says promised $name.log; done
}

python3 "$notes/liar.py" >liar.out 2>liar.log &
pid[liar]=$!
wait_line liar.out
start_clients lies "$(text url liar.out)"
await_clients

module 1
catalogue=v1.so
start_devnet --blocks submit --first-blocks 3
found_ledger --unsafe --parameter origin_lag_max=40
start a --preconfirm-alone
promise_without_celestia kept
call devnet.Clear '[0]' >/dev/null
await_clients

promise_without_celestia lapsed
stop a -KILL
rm -r a
touch lost
call devnet.Clear '[0]' >/dev/null
start a --preconfirm-alone
has_ended() { call devnet.Produce '[5]' >/dev/null && nap 0.2 && ! is_ours "${pid[javascript]}" && ! is_ours "${pid[python]}"; }
await has_ended # a sequencer without its journal waits for origin_lag_max heights
await_clients
exit $failed
