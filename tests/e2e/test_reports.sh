#!/bin/bash
# Running validators report, read price sources and export the chain's metrics; one that is killed is jailed and buys itself out.
# What depends on timing is in tests/simulator/scenarios/reports.c and tests/e2e/validator-scenarios.
# usage: test_reports.sh DIRECTORY with the programs
set -u
monitoring=$(realpath "$(dirname "$0")/../../packaging/monitoring")
estimate=$(realpath "$(dirname "$0")/../../scripts/estimate-rewards.py")
manual=$(realpath "$(dirname "$0")/../../docs")
# shellcheck source=tests/e2e/reports.sh
. "$(dirname "$0")/reports.sh" "$1"
needs promtool

# ---- sources ----
start_outside
quote a 0.049
quote b '"0.051"'
echo '<html>' >c
good="$outside/a?key=SECRET#price=nusa.usd $outside/b#price=nusa.usd"
DSDN_VALIDATOR_PRICE_SOURCES=$good ends 0 dsdn-validator price --cost-storage 12000
jq -e '.usd == "0.05" and .storage == 12000 and .sources[0].usd == "0.049"' out >/dev/null || fail "price: $(cat out)"
refuses 2 "source 1 ($outside/...): the response has no nusa.eur" dsdn-validator price --price-source "$outside/a?key=SECRET#price=nusa.eur"
! grep -q SECRET out err || fail "a key is printed"
refuses 2 "as in data.0.usd" dsdn-validator price --price-source "$outside/a#price=nusa[0].usd"
refuses 2 "HTTP status 404" dsdn-validator price --price-source "$outside/none#price=usd"
refuses 1 "--price-source 2: the path of the price is missing" dsdn-validator --price-source "$outside/a#price=usd" --price-source "$outside/b"
refuses 1 "must be http://" dsdn-validator price --price-source "file:///$work/a#price=nusa.usd"
refuses 1 "--cost-storage must be from 5000" dsdn-validator --cost-storage 120

# ---- a network ----
# v1 has most of the power, so a window counts only if v1 reported, however slow the machine is.
stakes=(1000000 200000)
add_account alice 100001
start_devnet
write_genesis 2 --parameter duty_ms=500 --parameter validator_epoch_ms=1000 --parameter jail_ms=3600000 --parameter attest_every=5
start_coordinator
start_validator v1 --price-source "$good" --price-source "$outside/c#price=usd" --cost-storage 12000
await metric_is 50000000 token_price_nano_usd || fail "the network has no price"
metric_is 1 token_price_reported || fail "the price does not count as reported"
await page_has v1 /health 'source 3 (' || fail "/health does not name the wrong source"
until_says 'the response is not a JSON' v1.log
page_has v1 /metrics 'dsdn_price_source_failing{source="3"} 1' || fail "no metric for the wrong source"
page_has v1 /ready '"ready":true' || fail "a validator outside the quorum is not ready"

# Issuance is a rate on power, so a newcomer with v1's stake would earn what v1 does for each report.  No fee has been paid yet.
await row_is standing ".validator == \"${key[v1]}\" and .earned != \"0\"" || fail "the validator earns nothing"
ends 0 "$estimate" coordinator --stake 1000000 --delegated 1000000 --commission 10 --fees 32
says "fees            11.00000000"
row_is standing ".validator == \"${key[v1]}\" and
    ((.earned | tonumber) / (.reported | tonumber) * 1.1 * 30 * 86400 * 2 / 1e8 / $(awk '$1 == "issued" { print $2 }' out) - 1 | fabs) < 1e-4" ||
    fail "the estimate $(head -1 out) differs from the log: $(rows standing)"
refuses 1 "needs a stake of at least" "$estimate" coordinator --stake 1

succeeds send v1 '{"type":"ValidatorMetadataUpdated","version":1,"payload":{"name":"a\"} 1 \\ <b>","website":"","description":""}}'
await page_has v1 /metrics 'name="a\"} 1 \\ <b>"} 1' || fail "the name is not escaped"

jailed_and_bought_out v2
stop v2
metric_is 0 missed_blocks v1 || fail "v1 missed a window"
row_is standing ".validator == \"${key[v1]}\" and .storage == 12000 and .sequence != \"0\"" || fail "the report: $(rows standing)"

succeeds as alice validator stake 100000 --yes
await row_is validator ".id == \"${key[alice]}\"" || fail "alice is no validator"

# ---- metrics and alerts ----
stop v1 # nothing is minted from now on
await row_is duty_window '.open_end == "0"' || fail "the window of reports stays open"
fetch "$http/metrics" >metrics
for pair in total_supply=issued total_minted=minted total_burned=burned staked=staked delegated=delegated treasury=treasury; do
    echo "dsdn_${pair%=*} \\(.${pair#*=} // 0)"
done | paste -sd, | sed 's/^/"/; s/$/"/; s/,/","/g' >expected.jq
rows supply | jq -rf expected.jq | grep -vxFf metrics >differ && fail "metrics differ from the state: $(cat differ)"
for name in block_height block_time_seconds tx_count tps validator_{count,uptime,performance,power} missed_blocks jail_count epoch \
    network_id mempool_size $(grep -o 'dsdn_[a-z_]*' "$monitoring/chain.rules.yml" | sed 's/^dsdn_//' | grep -v '^price_source\|^audit_\|^members_\|^self_dealing_\|^fallback_pruning_'); do
    says "# TYPE dsdn_$name gauge" metrics
done
(cd "$monitoring" && promtool test rules chain.test.yml) >log 2>&1 || fail "alerts: $(cat log)"
for page in guide/govern.md reference/validators.md; do
    sed -n 's/^##* //p' "$manual/$page" | tr 'A-Z ' 'a-z-' >sections
    grep -o "$page#[a-z-]*" "$monitoring/chain.rules.yml" | sed 's/.*#//' | grep -vxFf sections && fail "an alert names no section of $page"
done

# ---- a false root ----
succeeds dsdn-replay --verify "$da" --genesis genesis.json --token-file token.read
succeeds send v1 "{\"type\":\"ValidatorReported\",\"version\":1,\"payload\":{\"window_end\":\"9999999999999\",\"sequence\":\"5\",
    \"root\":\"${key[v1]}\",\"version\":\"0\",\"price\":\"0\",\"sources\":0,\"electricity\":0,\"storage\":0,\"bandwidth\":0}}"
stop coordinator
refuses 3 "after batch 5 differs from the one that ${key[v1]} reported" dsdn-replay --verify "$da" --genesis genesis.json --token-file token.read
exit "$failed"
