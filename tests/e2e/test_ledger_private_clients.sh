#!/bin/bash
# The clients for JavaScript and Python with a token, an auditor's signed answers, changed rows and concealed values.
# Usage: test_ledger_private_clients.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc jq python3 node
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"

both() { # PART URL...
    succeeds timeout $((3 * patience)) node --use-env-proxy "$notes/private.mjs" "$@"
    succeeds timeout $((3 * patience)) python3 "$notes/private.py" "$@"
}

# ---- servers that refuse or cheat
new_key auditor >/dev/null
python3 "$notes/gate.py" >gate.out 2>gate.log &
pid[gate]=$!
wait_line gate.out
gate=$(text url gate.out)
http_proxy=$gate no_proxy='' NO_PROXY='' both gate "$gate"

# ---- a private ledger and its auditor
module 1
catalogue=v1.so
start_devnet --blocks every=150 --first-blocks 3
found_ledger --private
# shellcheck disable=SC2034 # fetch sends it
api_token=$(grep -v '^#' api.token)
private=(--reading-key host-reading.key --api-token-file api.token)
start a "${private[@]}"
address[auditor]=http://127.0.0.1:$(free_port)
dsdn-coordinator --read-only --key auditor.key --catalogue v1.so --genesis genesis.json --data auditor --da "$da" --token-file token.read \
    --poll 30 --listen "${address[auditor]#http://}" "${private[@]}" >auditor.out 2>auditor.log &
pid[auditor]=$!
both real "${address[a]}" "${address[auditor]}"
both holder
for client in javascript python; do
    jq .one $client.json >evidence.json
    ends 0 dsdn-replay answer evidence.json "$da" --genesis genesis.json --token-file token.read --catalogue v1.so --reading-key host-reading.key
done
exit $failed
