#!/bin/bash
# dsdn-coordinator where its primary makes trouble: a rest of more than seven days ends with a trusted header; what keeps
# batches from being posted is said once, with what to do, and is in GET /status until it is over.
# usage: test_coordinator_trouble.sh DIRECTORY with dsdn-coordinator and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(mktemp -d)
devnet= pid=
trap 'clean_up $pid $devnet' EXIT
cd "$work" || exit 1
ns=$(printf '%038d' 0)6473646e2d7465737432

start_devnet() {
    : >devnet.out
    "$bin/dsdn-devnet" --listen 127.0.0.1:0 --token-file token "$@" >devnet.out 2>devnet.err &
    devnet=$!
    wait_line devnet.out
    url=$(text url devnet.out)
    da="celestia:$url?namespace=$ns"
    "$bin/dsdn-coordinator" init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read \
        -o genesis.json >out 2>err || fail "init: $(cat err)"
    run="--genesis genesis.json --key key --data data --da $da --token-file token.write --poll 20 --delay 10"
    "$bin/dsdn-coordinator" sample --genesis genesis.json --events 10 --per-bundle 5 -o bundles || fail "sample"
}

# ---- nine days in two hundred blocks ----
start_devnet --blocks submit --first-blocks 3 --time-step 3600000 \
    --genesis-time "$(date -u -d '9 days ago' +%Y-%m-%dT%H:%M:%SZ)"
call devnet.Produce '[200]' >/dev/null
# shellcheck disable=SC2086
timeout "$patience" "$bin/dsdn-coordinator" $run --bundles bundles --once >out 2>err
[ $? = 6 ] || fail "an old genesis: $(cat err)"
until_says "--trusted-header" err
hash=$(header_hash 203)
# shellcheck disable=SC2086
timeout "$patience" "$bin/dsdn-coordinator" $run --bundles bundles --once --trusted-header "203:$hash" >status 2>err ||
    fail "with a trusted header: $(cat err)"
until_says '"events":10,' status

# ---- after a restart nothing is posted again, however long the block with the last batch takes to read ----
head=$(call devnet.Info '[]' | jq .result.head)
rm -r data/heights
call devnet.Fault "[{\"kind\":\"latency\",\"method\":\"share.*\",\"from\":$head,\"to\":$head,\"value\":1500}]" >/dev/null
# shellcheck disable=SC2086
timeout "$patience" "$bin/dsdn-coordinator" $run --bundles bundles --once --trusted-header "203:$hash" >status 2>err ||
    fail "after a restart: $(cat err)"
[ "$(call devnet.Faults '[]' | jq '.result[0].fired')" -ge 1 ] || fail "the block was not delayed: $(call devnet.Faults '[]')"
[ "$(tail -1 status | jq .publisher.resumed)" = 0 ] || fail "an included batch was taken up again: $(cat status)"
grep -q '"blob.Submit":{"calls":[1-9]' status && fail "an included batch was posted again: $(cat status)"
kill "$devnet"
wait "$devnet"

# ---- what the chain refuses ----
rm -rf data genesis.json key
start_devnet --blocks every=50 --first-blocks 3
chmod 644 token.write
# shellcheck disable=SC2086
"$bin/dsdn-coordinator" $run --gas-price 0.002 --listen 127.0.0.1:0 >line 2>log </dev/null &
pid=$!
wait_line line
http=$(text listening line)
accepted() {
    [ "$(curl -s -m "$patience" -o answer -w '%{http_code}' --data-binary @bundles "$http/bundles")" = 202 ]
}
await accepted || fail "no bundle is taken: $(cat answer)"
until_says "other users can read the token in token.write" log
until_says 'insufficient fee code: 13 (LATER). To do: offer a higher gas price' log
refused_again() {
    fetch "$http/status" >status
    [ "$(number times status)" -gt 1 ]
}
await refused_again || fail "no second attempt: $(cat status)"
[ "$(grep -c posting log)" = 1 ] || fail "not said once: $(cat log)"
until_says '"trouble":{"times":' status
until_says '"advice":"offer a higher gas price' status
until_says '"blob.Submit":{"calls":' status
kill "$pid"
wait "$pid" || fail "SIGTERM: $?"
# With --once, a stop before the end is a failure.
# shellcheck disable=SC2086
"$bin/dsdn-coordinator" $run --gas-price 0.002 --bundles bundles --once >status 2>once.log </dev/null &
pid=$!
until_says 'insufficient fee' once.log
kill "$pid"
wait "$pid"
[ $? = 5 ] || fail "an unfinished --once does not end as interrupted: $(tail -3 once.log)"

# ---- a ceiling below the node's estimate holds the batch back ----
: >line
# shellcheck disable=SC2086
"$bin/dsdn-coordinator" $run --max-gas-price 0.003 --listen 127.0.0.1:0 >line 2>log </dev/null &
pid=$!
wait_line line
http=$(text listening line)
is_held_back() { fetch "$http/metrics" >metrics && grep -qx 'dsdn_gas_price_too_high 1' metrics && grep -qx 'dsdn_fees_paid_utia_total 0' metrics; }
await is_held_back || fail "no sign of the ceiling: $(cat log)"
until_says 'raise --max-gas-price' log
grep -qx 'dsdn_submissions_total 0' metrics || fail "a batch was posted above the ceiling"
kill "$pid"
wait "$pid"
pid=
# shellcheck disable=SC2086
refuses 1 "above --max-gas-price" "$bin/dsdn-coordinator" $run --max-gas-price 0.003 --gas-price 0.004
# shellcheck disable=SC2086
timeout "$patience" "$bin/dsdn-coordinator" $run --max-gas-price 0.004 --bundles bundles --once >status 2>err || fail "at another price: $(cat err)"
until_says '"events":10,' status
until_says '"trouble":null' status
exit $failed
