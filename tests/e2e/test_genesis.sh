#!/bin/bash
# Genesis profiles, and a genesis ceremony of 100 validators whose result a coordinator runs.
# usage: test_genesis.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"
start_devnet
add_key coordinator alice bob carol
init=(dsdn-coordinator init --network test --key coordinator.key --da "$da" --chain-id devnet-1 --token-file token.read)
holds() { # FILE JQ_CONDITION
    jq -e "$2" "$1" >/dev/null || fail "$1: not $2"
}

# ---- profiles: a genesis declares what `profile` prints ----
succeeds dsdn-coordinator profile
for name in $(jq -r 'keys[]' log); do
    pools=(--account "${key[alice]}=rest")
    [ "$name" != computechain ] || pools+=(--account "${key[bob]}=rest,pool=team" --account "${key[carol]}=rest,pool=supporters,cliff=60")
    succeeds "${init[@]}" --profile "$name" --no-recovery --staked "${key[bob]},Bob" "${pools[@]}" -o "$name.json"
    if [ "$name" = mainnet ] || [ "$name" = computechain ]; then
        refuses 1 "at least four validators" "${init[@]}" --profile "$name" --staked "${key[bob]}" "${pools[@]}" -o no
    else
        ends 0 "${init[@]}" --profile "$name" --staked "${key[bob]},Bob" "${pools[@]}" -o "$name.small"
        [ "$name" = devnet ] || says "ends for good, with all balances" err
        jq -es 'map(.payload | del(.da_start, .da_start_hash, .genesis_time, .allocations[].vest_start)) | .[0] == .[1]' "$name".{small,json} >/dev/null ||
            fail "a small $name differs from one with --no-recovery: $(diff "$name".{small,json})"
    fi
    dsdn-coordinator profile "$name" >"$name.profile"
    jq -e --slurpfile p "$name.profile" '.payload | (.params | map(select(.key[:3] != "op:")) | from_entries) as $declared | .feature_level == 2
        and .validators[0].stake.units == $p[0].stake and ($p[0].parameters + ($declared | del(.max_validators)) == $p[0].parameters)
        and $declared.max_validators == (if $p[0].name == "devnet" then null else "4" end)
        and ([.allocations[].amount, .validators[].stake | .units[:-8] | tonumber] | add) == ([$p[0].pools[].units[:-8] | tonumber] | add)' \
        "$name.json" >/dev/null || fail "the genesis of $name differs from its profile"
done
holds mainnet.profile '.pools[0].units == "40000000000000000" and (.parameters | .reward_pool == "50000000000000000"
    and .subsidy_pool == "10000000000000000" and .supply_cap == "100000000000000000" and .tariff_mode == "1" and .gas_price_min == "8")'
holds pilot.json '.payload.params | from_entries | .gate_pilot == "1" and .challenge_ms == "14400000" and .issue_model == "2" and .subsidy_pool == null and .tariff_mode == null'
# The pilot lists its sequencer and its validator.
holds pilot.json '.payload.params | (from_entries | .market_listed == "1") and (map(select(.key[:3] == "op:") | .value) == ["1", "1"])'
nowhere "an open network lists operators" -Fe '"op:' -- {mainnet,computechain,testnet,devnet}.json
holds testnet.profile '.stake == "100000000000000" and (.parameters | .stake_min_validator == "10000000000000" and .max_validators == "100"
    and .validator_epoch_ms == "3600000" and .vote_ms == "86400000")'
holds computechain.json '.payload | (.params | from_entries | [.batch_bundles, .batch_gas, .batch_interval_ms] == ["500", "50000000", "5000"])
    and (.allocations | sort_by(.pool) | map([.amount.units[:-14], .vest_len_s, .vest_cliff_s]) | .[1:]
         == [["200", "126144000", "0"], ["100", "63072000", "60"]])'

refuses 1 "the profiles are: mainnet" "${init[@]}" --profile main -o no
refuses 1 "399999995 of the 400000000 tokens of the pool genesis are left" "${init[@]}" --profile mainnet --account "${key[bob]}=5" -o no
refuses 1 "exceed it by 0.00000001" "${init[@]}" --profile mainnet --account "${key[bob]}=400000000.00000001" -o no
refuses 1 "not a public key" "${init[@]}" --profile testnet --account "02$(printf '%062d' 0)=rest" -o no
refuses 1 "not a public key" "${init[@]}" --profile testnet --staked "02$(printf '%062d' 0)" --faucet "${key[bob]}" -o no
refuses 1 "--faucet needs --profile testnet" "${init[@]}" --profile mainnet --faucet "${key[bob]}" -o no
refuses 1 "must vest over at least" "${init[@]}" --profile computechain --account "${key[bob]}=5,pool=team,vest=1" -o no
refuses 1 "has no pool" "${init[@]}" --profile testnet --account "${key[bob]}=5,pool=team" -o no
refuses 1 "more than supply_cap" "${init[@]}" --profile testnet --faucet "${key[bob]}" --parameter reward_pool=50000000000000001 -o no
refuses 1 "only a network with --profile" "${init[@]}" --feature-level 1 --account "${key[bob]}=rest" -o no
refuses 1 "a new network needs protocol" "${init[@]}" --profile testnet --protocol 3.0.0 -o no

# ---- the example of release 0.1.0, with two validators ----
mkdir mocha && cd mocha || exit 1
launch mocha dsdn-devnet --listen 127.0.0.1:0 --chain-id mocha-4 --first-blocks 3 --token-file token
DA="celestia:$(text url mocha.line)?${da#*\?}" V1=${key[alice]} V2=${key[bob]} TEAM=${key[carol]} FAUCET=$(dsdn key faucet.key)
example=(dsdn-coordinator init --profile testnet --network my-testnet --key key --da "$DA" --chain-id mocha-4 --token-file token.write
    --staked "$V1,Berlin" --staked "$V2=2000000,Jakarta" --account "$TEAM=1000000,vest=31536000" --faucet "$FAUCET" -o genesis.json)
ends 0 "${example[@]}"
says "ends for good, with all balances" err
says "at least four validators" err
holds genesis.json '.payload | (.validators | length) == 2 and .founder_keys == [.coordinator] and (.params | from_entries | .rotation) != "1"'
rm genesis.json
ends 0 "${example[@]}" --staked "$TEAM" --staked "$FAUCET" --founder "$V1"
says "fewer than three founders" err
holds genesis.json '.payload | (.quorum_members | length) == 4 and (.params | from_entries | .rotation) == "1"'
cd .. || exit 1

# ---- the ceremony ----
succeeds "${init[@]}" --profile testnet --draft --account "${key[alice]}=7,vest=100" --parameter fork_window=3 -o draft
succeeds "${init[@]}" --profile mainnet --draft -o other
sign() { dsdn-coordinator genesis sign "$@"; }
mkdir entries
umask 077
for i in {1..100}; do
    printf '%064x\n' "$i" >"$i.key"
    sign draft --key "$i.key" --name "Validator $i" -o "entries/$i" >out || fail "entry $i"
done
says '"changed_parameters":{"fork_window":"3"}'
succeeds sign draft --key carol.key --balance rest -o entries/rest
entries=(entries/*)
mapfile -t shuffled < <(shuf -e "${entries[@]}")
succeeds dsdn-coordinator genesis assemble draft "${entries[@]}" -o genesis.json
says '"entries":101,"validators":100,"accounts":2' log
holds genesis.json '.payload.allocations | map(.amount.units) | sort == ["29999999300000000", "700000000"]'

# Files that went through another system's editor mean the same.
for file in draft entries/1; do { printf '\xef\xbb\xbf' && sed 's/$/\r/' "$file"; } >edited && mv edited "$file"; done
iconv -t UTF-16 entries/2 >edited && mv edited entries/2
succeeds dsdn-coordinator genesis assemble draft "${shuffled[@]}" -o again.json
cmp -s genesis.json again.json || fail "the order of the entries changes the genesis"
ends 0 dsdn-coordinator genesis verify genesis.json draft "${shuffled[@]}"
sed 's/"Validator 57"/"Validator 5"/' genesis.json >forged.json
refuses 3 'has "name": "Validator 5" instead of "name": "Validator 57"' dsdn-coordinator genesis verify forged.json draft "${entries[@]}"
refuses 3 "not the genesis of the draft" dsdn-coordinator genesis verify genesis.json draft "${entries[@]:1}"

# A pilot lists its validators.  Only one with an open market, as 0.4.0 made them, may list nobody.
for market in 0 1; do
    succeeds "${init[@]}" --profile pilot --draft --parameter market_listed=$market -o pilot$market
    succeeds sign pilot$market --key 1.key --name One -o pilot$market.one
    succeeds sign pilot$market --key carol.key --balance rest -o pilot$market.rest
    ends 0 dsdn-coordinator genesis assemble pilot$market pilot$market.{one,rest} -o listed$market.json
    holds listed$market.json '.payload.params | map(select(.key[:3] == "op:")) | length == 2'
    ends 0 dsdn-coordinator genesis verify listed$market.json pilot$market pilot$market.{one,rest}
    jq 'del(.payload.params[] | select(.key[:3] == "op:"))' listed$market.json >unlisted.json
    ends $((market * 3)) dsdn-coordinator genesis verify unlisted.json pilot$market pilot$market.{one,rest}
done

ends 0 dsdn-coordinator genesis assemble draft entries/{1,3,4,rest} -o small.json
says "ends for good, with all balances" err
ends 0 dsdn-coordinator genesis verify small.json draft entries/{1,3,4,rest}
says "ends for good, with all balances" err

succeeds "${init[@]}" --profile mainnet --draft -o mainnet.draft
succeeds sign mainnet.draft --key alice.key --name alice --balance rest -o alice.entry
for name in bob carol; do succeeds sign mainnet.draft --key "$name.key" --name "$name" -o "$name.entry"; done
refuses 1 "pass --no-recovery" dsdn-coordinator genesis assemble mainnet.draft {alice,bob,carol}.entry -o no
ends 0 dsdn-coordinator genesis assemble mainnet.draft {alice,bob,carol}.entry --no-recovery -o accepted.json
says "ends for good, with all balances" err

rejects() { # STATUS TEXT ENTRY...
    refuses "$1" "$2" dsdn-coordinator genesis assemble draft entries/1 entries/rest "${@:3}" -o no
}
entry() { rm -f bad && succeeds sign "$@" -o bad; }
rejects 1 "entries/1 and entries/1 are entries of the same key" entries/1
entry other --key bob.key --name Bob && rejects 3 "was signed for the draft" bad
entry draft --key bob.key --name "Validator 1" && rejects 1 "two validators have the name" bad
entry draft --key bob.key --balance rest && rejects 1 "two accounts take the rest" bad
entry draft --key bob.key --stake 399000000 && rejects 1 "exceed it by 7" bad
entry draft --key bob.key --name Bob && refuses 1 "max_validators is 100" dsdn-coordinator genesis assemble draft "${entries[@]}" bad -o no
sed 's/"stake": "1/"stake": "2/' entries/3 >bad && rejects 3 "signature does not verify" bad
sed 's/"name"/"note": "", &/' entries/3 >bad && rejects 4 "does not cover" bad
sed 's/Validator/\\u001b[2J/' entries/3 >bad && rejects 4 "control characters" bad
head -c 200 entries/3 >bad && rejects 4 "bad" bad
rejects 4 "4096" genesis.json
refuses 1 "do not add up" dsdn-coordinator genesis assemble draft entries/1 -o no
refuses 1 "below the minimum of 100000" dsdn-coordinator genesis sign draft --key bob.key --stake 99999 -o no
refuses 1 "has two balances" dsdn-coordinator genesis sign draft --key alice.key --balance 1 -o no
refuses 4 "not a genesis draft" dsdn-coordinator genesis sign genesis.json --key bob.key --name Bob -o no
[ ! -e no ] || fail "a command that failed has written a file"

start_coordinator
await row_is supply '.staked == "10000000000000000" and .issued == "40000000000000000"' || fail "the supply is $(rows supply)"
[ "$(rows validator | wc -l)" = 100 ] || fail "not 100 validators"
finish
