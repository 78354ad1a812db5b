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
needs node npm jq python3 bench-old-network "$dist/verify.js"

# With --committee, a batch is final after a few of these slow blocks, so days can be finished.
ends 0 bench-old-network net --days 6 --time-step 3600000 --validators 4 --keep-for 0 --committee
named=(--genesis net/genesis.json)
ends 0 dsdn-replay record net/days -o log.dsdn
ends 0 dsdn-replay --verify net/days "${named[@]}" --json
mv out native.json
day() { awk -v n="$1" 'NR == n + 1 { print $1 }' net/days/index.txt; }
period=(--from "$(day 2)" --to "$(day 3)")
ends 0 dsdn-replay --verify net/days "${named[@]}" "${period[@]}" --json
mv out period.json

# ---- the package, on a machine without DSDN
export PKG_CONFIG_LIBDIR=$work PKG_CONFIG_PATH='' npm_config_update_notifier=false
mkdir -p tree/sdks tree/build/quick/verifier && cp -r "$root/sdks/node" tree/sdks && rm -f tree/sdks/node/browser/*.wasm
refuses 1 "verifier.wasm has not been built" npm pack ./tree/sdks/node
cp -r "$dist" tree/build/quick/verifier
echo '{}' >package.json
ends 0 npm install --offline --no-audit "./$(npm pack --silent ./tree/sdks/node)"
PATH=$work/node_modules/.bin:$PATH

ends 0 dsdn-replay --verify net/days "${named[@]}" --jobs 1
grep -v '^time:' out >expected
for jobs in 1 4; do
    ends 0 dsdn-verify net/days "${named[@]}" --jobs $jobs
    diff expected <(grep -v '^time:' out) || fail "the reports differ with $jobs threads"
done
ends 0 dsdn-verify <(cat log.dsdn) --genesis "$(jq -r .genesis native.json)"
says "$(jq -r .root native.json)"
ends 0 dsdn-verify log.dsdn --genesis "0x$(jq -r .genesis native.json)"
refuses 4 "not a DSDN archive" dsdn-verify <(yes)
refuses 4 "not a DSDN archive" sh -c 'yes | dsdn-verify -'
mkfifo open && exec {writer}<>open && printf %0100d 0 >&"$writer" # a pipe that stays open and silent
refuses 4 "not a DSDN archive" dsdn-verify open
for option in --genesis --known; do
    dsdn-verify log.dsdn $option <(yes) >out 2>err && fail "$option takes an endless pipe"
    says "the limit is" err
done
refuses 6 "only the source itself says which network" dsdn-verify log.dsdn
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
    ends 0 dsdn-replay capsule net/days "${named[@]}" -o days.html
    ends 0 dsdn-replay capsule net/data "${named[@]}" -o data.html
    ends 0 dsdn-replay capsule net/days "${named[@]}" --to height:70 -o height.html
    # With these faster blocks, height 70 has no signatures of its own, so the capsule must reach on to one that has.
    ends 0 bench-old-network fast --days 2 --time-step 300000 --validators 4 --keep-for 0
    ends 0 dsdn-replay capsule fast/days --genesis fast/genesis.json --to height:70 -o unsigned.html
    ends 0 dsdn-replay capsule log.dsdn --genesis net/genesis.json "${period[@]}" -o period.html
    ends 0 dsdn-replay capsule net/days "${named[@]}" --to "$(day 2)T12:00Z" -o noon.html
    refuses 1 "expects" dsdn-replay capsule log.dsdn --from checkpoint:file -o checkpoint.html
    node "$tests_folder/browser/verifier_days.js" "$dist" chromium || fail "days in Chromium"
fi

if can_run "a private ledger" wasi; then
    succeeds env no_proxy='*' python3 -B "$tests_folder/matrix/private_ledger.py"
    for command in "dsdn-replay --verify" dsdn-verify; do
        read -ra words <<<"$command"
        ends 0 "${words[@]}" private/days --genesis private/genesis.json --reading-key <(cat private/reading.key)
        refuses 6 "pass its key with --reading-key" "${words[@]}" private/days --genesis private/genesis.json
        for public in net/days log.dsdn; do
            refuses 1 "this log is public" "${words[@]}" "$public" "${named[@]}" --reading-key private/reading.key
        done
    done
    cd private || exit 1
    node "$tests_folder/browser/verifier_private.js" "$dist" node || fail "a private ledger in Node"
    if can_run "its page" browser; then
        node "$tests_folder/browser/verifier_private.js" "$dist" chromium || fail "a private ledger in Chromium"
    fi
fi
exit $failed
