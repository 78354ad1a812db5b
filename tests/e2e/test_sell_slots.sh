#!/usr/bin/env bash
# test_sell_slots.sh BIN: a node offers a slot and an order meets it.  A workload runs in the contract, the node collects, is killed, and
# breaches Gold.  An hour of the contract takes four seconds.
set -u
guest=$(realpath "$(dirname "$0")/../../docs/examples/guest/words.c")
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"
needs wasi

zero=$(printf '%064d' 0)
add_account buyer 1000
block_ms=200
start_network 0 --parameter contract_hour_ms=4000 --parameter ring_wait_ms=0 --parameter "$no_storage_receipts" --parameter "$no_missed_challenges"

address=127.0.0.1:$(free_port)
node_init=(dsdn-node init --data node --genesis genesis.json --zone a --address "$address" --capacity 1)
node_run=(dsdn-node run --data node --da "$url" --token-file token.read --coordinator "$http" --poll 50 --listen "$address" --http 127.0.0.1:0)
succeeds "${node_init[@]}" --operator "${key[reserve]}"
succeeds as reserve stake "$(dsdn key node/key)" 500
succeeds "${node_init[@]}" --operator-key reserve.key --nonce 2 --coordinator "$http" --post
refuses 1 "needs --compute" "${node_run[@]}" --offer-price 0.5
launch node "${node_run[@]}" --compute 2 --offer-price 0.5 --offer-slots 1 --offer-tier gold --offer-hours 720
await file_has "slots on offer: 1; in contracts: 0" node.log || fail "the node does not offer: $(tail -3 node.log)"

# ---- the order pays the price of the offer ----
succeeds send buyer '[{"type":"OrderPosted","payload":{"id":"'"$zero"'","programs":0,"tier":2,"slots":1,"hours":720,
    "price":{"asset":0,"units":"100000000"},"expiry":"0","node":"'"$zero"'"}}]'
await row_is contract '.price == "50000000" and .allowed == 2' || fail "no contract: $(rows contract)"
contract=$(rows contract | jq -r .contract)

# ---- a workload runs in it, without a fee ----
succeeds clang --target=wasm32 -O2 -mbulk-memory -nostdlib -Wl,--no-entry,--stack-first -o words.wasm "$guest"
echo "one two three" >text
dsdn run words.wasm --here --input text >expected 2>/dev/null
as buyer run words.wasm --input text --contract "$contract" --copies 1 >answer 2>err || fail "the workload does not run: $(cat err)"
cmp -s expected answer || fail "the answer differs: $(cat answer)"
row_is workload ".contract == \"$contract\" and .state == 2 and .escrow == \"0\"" || fail "not in the contract: $(rows workload)"

# ---- the node collects by itself ----
await row_is receipt ".workload == \"$contract\" and .state >= 3" || fail "the node does not collect and claim: $(rows contract)"

# ---- it dies; the buyer cancels, and gets the holdback and the failed windows ----
stop node KILL
heard=$(rows contract | jq -r .heard)
begun=$(rows contract | jq -r .begun_ms)
await row_is head "(.time_ms | tonumber) - (.outage_ms // 0 | tonumber) > $begun + ($heard + 5) * 1000" || fail "the log does not go on"
succeeds send buyer '[{"type":"ContractCancelled","payload":{"contract":"'"$contract"'"}}]'
await row_is contract '.state == 2' || fail "the contract is not breached: $(rows contract)"
row_is contract '(.escrow | tonumber) + (.collected | tonumber) == .served * 9375000' ||
    fail "the node did not earn three quarters of its served windows: $(rows contract)"
[ -z "$(rows seller)" ] || fail "the slot is still sold"
finish
