#!/bin/bash
# The verifier's page and a capsule work from the disk in WebKit, which is Safari's engine, and in Firefox.
# usage: test_other_browsers.sh DIRECTORY with dsdn-replay and bench-old-network
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1") dist=$(realpath -m "$1/../verifier/dist") example=$tests_folder/../examples/celestia-log
export PATH=$bin:$PATH
work=$(mktemp -d)
trap clean_up EXIT
cd "$work" || exit 1
export HOME=$work TMPDIR=$work
needs browser bench-old-network "$dist/verifier.html"

cp "$dist/verifier.html" "$example/log.dsdn" "$example/genesis.json" .
ends 0 bench-old-network net --days 2 --time-step 3600000 --validators 4 --keep-for 0
ends 0 dsdn-replay capsule log.dsdn --genesis genesis.json -o capsule.html
driver=$tests_folder/browser/other_browsers.js
if can_run "WebKit" webkit; then
    WEBKIT_DISABLE_COMPOSITING_MODE=1 xvfb-run -a node "$driver" webkit "$(free_port)" || fail "WebKit"
fi
if can_run "Firefox" firefox-esr; then
    node "$driver" firefox || fail "Firefox"
fi
exit $failed
