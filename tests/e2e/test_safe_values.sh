#!/bin/bash
# docs/reference/safe-values.md: every command that sets a parameter of a public network checks it.
# usage: test_safe_values.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"
unset DSDN_UNSAFE
devnet_options=(--chain-id celestia)
start_devnet
add_key coordinator v1
init=(dsdn-coordinator init --network test --key coordinator.key --da "$da" --token-file token.read)

for name in mainnet pilot testnet computechain; do succeeds "${init[@]}" --profile $name --draft -o $name.draft; done
refuses 1 "origin_lag_max 299 is unsafe: the log stops" "${init[@]}" --parameter origin_lag_max=299 -o genesis.json
says "at least 300. --unsafe" err
refuses 1 "no token price" "${init[@]}" --profile mainnet --draft --parameter tariff_mode=2 --parameter price_emergency=0 -o draft
succeeds "${init[@]}" --profile mainnet --draft --parameter tariff_mode=2 --token-usd 0.2 -o live.draft
grep -q 16666666 live.draft || fail "storage_price does not follow --token-usd"
refuses 1 "token-usd needs a --profile" "${init[@]}" --token-usd 0.2 -o draft
for unsafe in storage_price=0 subsidy_cap_bps=0 subsidy_cap_bps=4001 validator_absence_ms=86400000; do
    refuses 1 "${unsafe/=/ } is unsafe" "${init[@]}" --profile mainnet --draft --parameter "$unsafe" -o draft
done

ends 0 "${init[@]}" --profile mainnet --draft --parameter fork_window=3 --unsafe -o draft
says "warning: fork_window 3 is unsafe" err
succeeds dsdn-coordinator genesis sign draft --key v1.key --name one --balance rest -o entry
refuses 1 "fork_window 3 is unsafe" dsdn-coordinator genesis assemble draft entry --no-recovery -o assembled.json
succeeds dsdn-coordinator genesis assemble draft entry --no-recovery --unsafe -o assembled.json

succeeds "${init[@]}" --feature-level 2 --account "${key[coordinator]}=10" -o genesis.json
start_coordinator
change() { # NAME OLD NEW
    printf '{"type": "ParamChanged", "payload": {"key": "%s", "old_value": "%s", "new_value": "%s", "effective": "900000", "approvals": []}}' "$@"
}
change origin_lag_max 1200 1 >halt.json
unsafe="origin_lag_max 1 is unsafe"
ends 1 as coordinator send halt.json
says "$unsafe" err
refuses 1 "$unsafe" dsdn-validator decide parameter origin_lag_max 1 --yes --home home --key coordinator.key
refuses 1 "$unsafe" dsdn sign halt.json --genesis genesis.json --key coordinator.key -o bundle
refuses 1 "$unsafe" dsdn draft halt.json --genesis genesis.json --author "${key[coordinator]}" -o draft.json
succeeds dsdn draft halt.json --genesis genesis.json --author "${key[coordinator]}" --unsafe -o draft.json
ends 1 as coordinator approve --yes draft.json
says "$unsafe" err
ends 1 as coordinator sign draft.json -o bundle
says "$unsafe" err
ends 0 dsdn sign draft.json --key coordinator.key -o bundle
says "warning: on a public chain, $unsafe" err

# The changes of one transaction count together.
ends 1 send coordinator "$(change fork_window 2000 1000)"
says "at least 1200" err
succeeds send coordinator "[$(change fork_window 2000 1000), $(change origin_lag_max 1200 1000)]"
DSDN_UNSAFE=1 ends 0 send coordinator "$(change abandon_ms 604800000 1000)"
says "warning: " err
exit "$failed"
