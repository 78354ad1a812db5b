#!/usr/bin/env bash
# test_market.sh BIN: a buyer's commands, and the market's routes on a gateway.  There is one node, so nobody but the buyer checks a product.
# shellcheck disable=SC2016 # $ in single quotes is jq's
set -u
wasm=$(realpath "$(dirname "$0")/../wasm")
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"
export DSDN_HOME=$work/home LC_ALL=C

# holds FILTER COMMAND...: `dsdn COMMAND --json` succeeds, and the jq filter is true of its details.  `has` only asks.
has() { dsdn "${@:2}" --json >out 2>err </dev/null && jq -e ".details | $1" out >/dev/null; }
holds() { has "$@" || fail "${*:2}: not $1: $(head -c 1500 out) $(cat err)"; }
eventually() { await slowly has "$@" || holds "$@"; }
slowly() { "$@" || { nap 0.5 && false; }; }
detail() { jq -r ".details.$1" out; }
route_has() { fetch "$gateway/explorer/$1" >out && jq -e "$2" out >/dev/null; }
serves() { await route_has "$@" || fail "/explorer/$1: not $2: $(head -c 1000 out)"; }

add_account buyer 1000
add_account operator 2000
install -d -m 700 node
key[node]=$(dsdn key node/key)
init_options+=(--account "${key[node]}=50")
add_account founder 10
block_ms=200
start_network 0 --founder "${key[founder]}" --parameter ring_wait_ms=0 --parameter work_min=1000000 --parameter contract_hour_ms=3600000 --parameter challenge_ms=3600000 \
    --parameter challenge_max_ms=3600000 --parameter task_vote_ms=3600000 --parameter answer_ms=3600000 --parameter claim_ms=86400000 \
    --parameter bid_ms=2000 --parameter "$no_storage_receipts"
succeeds dsdn keys import buyer.key
succeeds dsdn init --genesis genesis.json --coordinator "$http" --da "$url" --token-file token.read
address=127.0.0.1:$(free_port) gateway=http://127.0.0.1:$(free_port)
start_node() {
    launch node "$1" run --data node --da "$url" --token-file token.read --coordinator "$http" --poll 50 --listen "$address" --http 127.0.0.1:0 \
        --compute 4 --compute-linux --bid 100 --bid-linux
}
succeeds as operator stake --yes "${key[node]}" 1000
succeeds dsdn-node init --data node --genesis genesis.json --zone a --address "$address" --capacity 1 --operator-key operator.key --nonce 2 \
    --coordinator "$http" --post
start_node dsdn-node
launch gateway dsdn-ingress --genesis genesis.json --data gateway --da "$url" --token-file token.read --listen "${gateway#http://}" --explorer --rate 100000
eventually '.list[0] | .slots == 4 and .status == "active" and .reputation == 5000 and .attestation == null' market workers
ends 0 dsdn market --json
says '"figures"' out

# ---- malformed matrices cost nothing ----
printf '1 2 3\n4 5 -128\n' >a.txt
printf '1,0\r\n0,1\r\n127,-1\r\n' >b.csv
printf '1 2\n3 0.5\n' >half.txt
product='382 -1\n-16252 133\n'
refuses 4 'half.txt: line 2, entry 2, "0.5", is not a whole number' dsdn multiply --public a.txt half.txt
refuses 4 "a.txt is 2 x 3 and a.txt is 2 x 3" dsdn multiply --public a.txt a.txt
refuses 1 "need --no-wait" dsdn multiply --public a.txt b.csv b.csv
refuses 6 "Nothing was paid" dsdn multiply --public a.txt b.csv --fee 5000
[ "$(dsdn balance)" = 1000.00000000 ] || fail "a refusal has cost tokens"

# ---- products: here, at the tariff and by auction ----
holds ".output == \"$product\"" multiply a.txt b.csv --local
holds '.matrix == {rows: 2, columns: 2, checked: true} and .workload.kind == "matrix" and .workload.pricing == "tariff"' multiply --public a.txt b.csv --copies 1 -o c.npy
succeeds dsdn multiply a.txt b.csv --local -o expected.npy
cmp -s c.npy expected.npy || fail "the product differs"
by_auction() { # it fails if the bid comes too late
    holds '.workloads | length == 2 and all(.pricing == "auction")' multiply --public a.txt b.csv b.csv --auction --fee 1 --no-wait
    first=$(detail 'workloads[0].id')
    has ".output == \"$product\" and .workload.winning_bid == \"1000000\"" result "$first"
}
await by_auction || fail "the auction has no result: $(cat out err)"
holds "any(.list[]; .id == \"$first\" and .kind == \"matrix\" and .stage == \"delivered\")" market auctions

# ---- the book and a contract ----
refuses 6 "no gold offer" dsdn market order 1 --hours 3 --price 1 --tier gold --yes
refuses 1 "a node signs its offers" dsdn market offer 1 --price 0.5 --yes
holds '.transaction.status == "applied"' market offer 1 --price 0.5 --tier gold --key node/key --yes
until_says "slots on offer: 1" node.log
holds '[.list[] | [.side, .tier, .slots, .hours, .price]] == [["offer", "gold", 1, 24, "50000000"]]' market book
order=(market order 2 --hours 3 --price 1 --tier gold --expires 3000)
refuses 1 "no terminal to ask on" dsdn "${order[@]}"
holds '.amount == "600000000" and .matched_value == "150000000" and ([.notes[].code] | index("waits"))' "${order[@]}" --dry-run
holds '[.list[] | [.slots, .price, .escrow]] == [[1, "50000000", "150000000"]]' "${order[@]}" --yes
waiting=$(detail id) contract=$(detail 'list[0].id') after=$(detail balance_after)
holds ".balance == \"$after\" and .prepaid_slots == \"450000000\"" balance
holds '[.list[].side] == ["order"]' market book --owner "${key[buyer]:0:8}"
holds ".output == \"$product\" and .workload.contract == \"$contract\"" multiply --public a.txt b.csv --contract "${contract:0:8}"
run=$(detail workload.id)
holds ".stage == \"slot\" and .receipt.contract == \"$contract\" and .receipt.price == \"50000000\"" receipt "$run" -o slot.json
holds ".contract | .id == \"$contract\" and .hours == 3" receipt verify slot.json --key reserve.key
jq '.done_ms += 1' slot.json >longer.json
refuses 3 "differs from what the log says" dsdn receipt verify longer.json
holds ".type == \"slot_run\" and .run.workload == \"$run\" and .contract.price == \"50000000\"" why "${run:0:16}"
holds ".type == \"contract\" and .contract.id == \"$contract\"" why "${contract:0:16}"
holds "any(.runs[]; .run == \"$run\" and .slot == \"$contract\" and .results == 1) and
    any(.slots[]; .slot == \"$contract\" and .results == 1 and .quantity == \"3\" and .unit_price == \"50000000\")" invoice --from 2020-01-01 --to 2999-01-01
serves "book?id=${key[buyer]}" "[.list[].id] == [\"$waiting\"] and .next == null"
for id in "$waiting" "$contract"; do
    holds '.transaction.status == "applied"' market cancel "$id" --yes
    holds ".balance == \"$(detail balance_after)\"" balance
done
holds '[.list[] | [.state, .hours]] == [["running", 1]]' market contracts
holds '.list == []' market contracts --key reserve.key

# ---- a model ----
succeeds wat2wasm "$wasm/wasi_echo.wat" -o echo.wasm
succeeds dsdn link echo.wasm -o linked.wasm
echo '(module (func (export "_initialize") unreachable) (func (export "dsdn_run") (result i32) (i32.const 0)))' | wat2wasm - -o reactor.wasm
for file in echo.wasm linked.wasm reactor.wasm; do succeeds as reserve upload $file --public --copies 1; done
refuses 4 'exports _initialize' dsdn market publish reactor.wasm --name reactor --key reserve.key --yes
refuses 4 'must go through `dsdn link`' dsdn market publish echo.wasm --name echo --key reserve.key --yes
holds '.transaction.status == "applied"' market publish linked.wasm --name '<b>echo</b>' --royalty 0.25 --key reserve.key --yes
model=$(detail id)
holds '[.list[] | [.name, .royalty, .stored]] == [["<b>echo</b>", "25000000", true]]' market models
refuses 1 "and the model's royalty" dsdn run --public --model "$model" --fee 0.2
holds ".output == \"1 2 3\n4 5 -128\n\" and .workload.model == \"$model\"" run --public --model "${model:0:12}" --input a.txt --copies 1

# ---- a challenge ----
refuses 1 "needs no vote" dsdn market challenge "$first" --yes
if file_has "cannot sandbox" node.log; then
    echo "[  SKIPPED ] a challenge: this machine cannot sandbox programs"
else
    echo 'int main(void) { return 0; }' | cc -xc -static -s -o tool - || fail "compiling"
    await has '.succeeded' run --public tool --auction --fee 1 --memory 64 --copies 1 || fail "the program does not run by auction: $(cat out err)"
    holds '.amount == "10000000000" and .transaction.status == "applied"' market challenge "$(detail workload.id)" --yes
    holds 'any(.list[]; .stage == "disputed")' market auctions
fi

# ---- the figures, as text and on the gateway ----
holds '.figures | .contracts_running == 1 and .auctions_completed >= 1 and .customers == 1 and .repeat_customers == 1 and .models == 1' market
for list in '' book auctions contracts workers models; do dsdn market $list; done >text 2>&1
says "1 running, 0 fulfilled" text
says "${model:0:12}  ${key[reserve]:0:12}" text
serves market '.head.market and .figures.recent_inferences == 1'
serves "workers?id=${key[node]}" '.list[0].results >= 1 and .list[0].open_slots == 3'
serves "search?q=echo" ".results == [{kind: \"market\", id: \"$model\", name: \"<b>echo</b>\"}]"
serves "history?id=$model" '[.history.list[].type] == ["WorkloadSubmitted", "ModelPublished"]'
serves "history?id=$model" '[.history.list[1].summary[].text] | add | startswith("Published the model \u201c<b>echo</b>\u201d with a royalty of ")'
fetch "$gateway/metrics" >out
says "dsdn_market_models 1"

change() { # PARAMETER OLD NEW
    local height
    height=$(fetch "$http/metrics" | sed -n 's/^dsdn_log_head //p')
    send founder '[{"type":"ParamChanged","version":1,"payload":{"key":"'"$1"'","old_value":"'"$2"'","new_value":"'"$3"'","effective":"'$((height + 30))'"}}]' >out 2>&1
}

# ---- a minimum that the node does not reach ----
await change worker_score_min 0 60 || fail "the parameter does not change: $(cat out)"
eventually '.list[0].eligible == false' market workers
ends 0 dsdn market workers --owner "${key[node]:0:12}"
says "a score of 60" out
refuses 6 "minimum for attestation" dsdn multiply --public a.txt b.csv --timeout 1
await change worker_score_min 60 0 || fail "the parameter does not change back: $(cat out)"
eventually '.list[0].eligible' market workers

# ---- the node begins to lie ----
stop node
start_node node_liar
holds '.workloads[0].id' multiply --public a.txt b.csv --no-wait
wrong=$(detail 'workloads[0].id')
refuses 3 "instead of 133.  \`dsdn result ${wrong:0:16} --refute\`" dsdn result "$wrong" -o wrong.txt
[ ! -e wrong.txt ] || fail "a wrong product was written"
ends 3 dsdn result "$wrong" --refute --json
jq -e '.details | .refuted and .matrix.wrong_row == 1 and .matrix.wrong_column == 1' out >/dev/null || fail "not refuted: $(cat out)"
refuses 6 "proven false" dsdn result "$wrong"

# ---- a market for listed accounts ----
await change market_listed 0 1 || fail "the parameter does not change: $(cat out)"
serves workers '.code == "MARKET_UNLISTED"'
refuses 1 "MARKET_UNLISTED" dsdn market order 1 --hours 1 --price 1 --expires 60 --yes
finish
