#!/bin/bash
# The verifier checks Celestia's proofs: as the command of the npm package, through its API, on its page, and in capsules.
# usage: test_verifier_days.sh DIRECTORY with the programs and bench-old-network
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1") root=$(realpath "$(dirname "$0")/../..")
dist=$(realpath -m "$bin/../verifier/dist") example=$root/examples/celestia-log
export PATH=$bin:$PATH
work=$(in_memory)
trap clean_up EXIT
cd "$work" && mkdir tmp || exit 1
export HOME=$work TMPDIR=$work/tmp
needs node npm jq bench-old-network "$dist/verify.js"

ends 0 bench-old-network net --days 6 --time-step 3600000 --validators 4 --keep-for 0
ends 0 dsdn-replay record net/days -o log.dsdn
ends 0 dsdn-replay --verify net/days --json
mv out native.json
ends 0 dsdn-replay --verify "$example/log.dsdn" --genesis "$example/genesis.json" --json
mv out example.json

# ---- the package, on a machine without DSDN
cp -r "$root/sdks/node" package && cp "$dist"/*.wasm package/browser
echo '{}' >package.json
PKG_CONFIG_LIBDIR=$work PKG_CONFIG_PATH='' ends 0 npm install --offline --no-audit --no-update-notifier --install-links ./package
PATH=$work/node_modules/.bin:$PATH

ends 0 dsdn-replay --verify net/days --jobs 1
grep -v '^time:' out >expected
ends 0 dsdn-verify net/days
diff expected <(grep -v '^time:' out) || fail "the reports differ"
ends 0 dsdn-verify <(cat log.dsdn) --genesis "$(jq -r .genesis native.json)"
says "$(jq -r .root native.json)"
refuses 6 "only the archive itself identifies its network" dsdn-verify log.dsdn
refuses 3 WRONG_GENESIS dsdn-verify log.dsdn --genesis "$example/genesis.json"
refuses 2 NOT_FOUND dsdn-verify verify none.dsdn
refuses 1 "needs dsdn-replay" dsdn-verify net/data
refuses 1 "unknown option --state" dsdn-verify log.dsdn --state saved
refuses 1 "takes HEX" dsdn-verify log.dsdn --expect-root=
refuses 1 "expects a number" dsdn-verify log.dsdn --timeout soon
refuses 2 "the state is too large" node --wasm-max-mem-pages=200 "$dist/verify.js" net/days
TMPDIR=$work/none refuses 2 "temporary" dsdn-verify net/days
node "$tests_folder/browser/verifier_days.js" "$dist" node || fail "days in Node"
! compgen -G 'tmp/dsdn-*' || fail "temporary files are left"

[ "$(gzip <"$dist/verifier.html" | wc -c)" -lt 1500000 ] || fail "the page is too large"
if can_run "the page" browser; then
    ends 0 dsdn-replay capsule net/days -o days.html
    ends 0 dsdn-replay capsule net/data -o data.html
    ends 0 dsdn-replay capsule net/days --to height:70 -o height.html
    ends 0 dsdn-replay capsule log.dsdn --genesis net/genesis.json --to "$(awk 'NR == 3 { print $1 }' net/days/index.txt)" -o period.html
    node "$tests_folder/browser/verifier_days.js" "$dist" chromium || fail "days in Chromium"
fi
exit $failed
