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

new_key auditor >/dev/null
python3 "$notes/gate.py" >gate.out 2>gate.log &
pid[gate]=$!
wait_line gate.out
gate=$(text url gate.out)
http_proxy=$gate no_proxy='' NO_PROXY='' both gate "$gate"
exit $failed
