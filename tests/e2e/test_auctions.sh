#!/usr/bin/env bash
# test_auctions.sh BIN [full]: workers bid for matrix products, one of them through OpenCL.  One alters an entry, is refuted three times
# and banned, and its tasks go to others; its Gold contract ends in a breach.  Meanwhile validators run challenged Linux programs again,
# and a vote ends in each of its four ways.  It has 3 bidders and 8 products, or with `full` 10 and 1,000.
#
# Bids, challenges and votes have deadlines.  If a slow machine misses one, the task is submitted again.
set -u
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"

honest=2 tasks=8 slots=8 rounds=10
[ "${2:-}" != full ] || honest=9 tasks=1000 slots=16 rounds=100
die() { tail -n 4 ./*.log; fail "$@"; exit 1; }
count() { rows "$1" | jq -s "map(select($2)) | length"; } # TABLE JQ_CONDITION
none() { [ "$(count "$@" 2>/dev/null)" = 0 ] || { nap 1 && false; }; }
accepted() { dsdn-replay inspect coordinator/log --require authorised --where "type == $1 && outcome == OK" --format ndjson --quiet; } # EVENT_TYPE

# ---- the network ----
ways=(wrong right tie silence)
workers=(liar linux)
for ((i = 1; i <= honest; i++)); do workers+=("w$i"); done
for name in buyer "${ways[@]}"; do add_account "$name" 1000; done
for name in "${workers[@]}"; do
    add_account "$name-operator" 2000
    install -d -m 700 "$name"
    key[$name]=$(dsdn key "$name/key")
    init_options+=(--account "${key[$name]}=200")
done
block_ms=400
start_devnet
write_genesis 2 --parameter ring_wait_ms=0 --parameter work_min=1000000 --parameter challenge_ms=6000 --parameter task_vote_ms=8000 \
    --parameter contract_hour_ms=8000 --parameter slash_cooldown_ms=1000 --parameter duty_ms=0 --parameter "$no_missed_challenges" \
    --parameter "$no_storage_receipts"
start_coordinator
start_validator v1 --rerun-memory 64

for name in "${workers[@]}"; do
    port[$name]=$(free_port)
    succeeds as "$name-operator" stake --yes "${key[$name]}" 1000
    succeeds dsdn-node init --data "$name" --genesis genesis.json --zone "$name" --address "127.0.0.1:${port[$name]}" --capacity 1 \
        --operator-key "$name-operator.key" --nonce 2 --coordinator "$http" --post
done
start_worker() { # NAME PROGRAM OPTION...
    launch "$1" "$2" run --data "$1" --da "$url" --token-file token.read --coordinator "$http" --poll 200 \
        --listen "127.0.0.1:${port[$1]}" --http 127.0.0.1:0 "${@:3}"
}
# A bid of 100 % is 0.01 tokens.  So `linux` is too dear for the products, which have an escrow of 0.1.
start_worker liar node_liar --compute 4 --bid 100 --offer-price 0.5 --offer-slots 1 --offer-tier gold --offer-hours 720
start_worker linux node_liar --compute 4 --compute-linux --bid 2000 --bid-linux
start_worker w1 dsdn-node --compute 1 --bid 250 --matrix-kernel opencl
for name in "${workers[@]:3}"; do start_worker "$name" dsdn-node --compute "$slots" --bid 400; done
for name in "${workers[@]}"; do await file_has "is registered to run" "$name.log" || die "$name does not become a worker"; done

# ---- Linux programs are challenged, in the background ----
# Each way of ending has its own submitter and input.  node_liar lies about an input that begins with "lie".  v1 runs what needs at most
# 64 MiB.  v2 is not started, but the script votes with its key.
declare -A wanted=([wrong]=1 [right]=0 [tie]=01 [silence]="")
ballots() { accepted DisputeVoteCast | jq -j --arg id "$1" '.payload | select(.workload == $id).wrong'; }
challenge() { # WAY
    local id memory=64 user=(--home "$1.home" --key "$1.key")
    [ "$1" != silence ] || memory=128
    id=$(dsdn run --public tool --input "$1.in" --auction --fee 1 --memory $memory --seconds 60 --no-wait -q "${user[@]}") || return
    dsdn result "$id" "${user[@]}" # this fails for the lie
    dsdn market challenge "$id" --yes "${user[@]}" || return
    echo "$id" >>"$1.ids"
    [ "$1" = tie ] && await file_has "workload ${id:0:16}" v1.log && file_has "${id:0:16}: voting" v1.log || return
    send v2 '[{"type":"DisputeVoteCast","payload":{"workload":"'"$id"'","wrong":1}}]'
}
ended_so() { # WAY
    local id
    id=$(tail -n 1 "$1.ids" 2>/dev/null) && [ "$(ballots "$id" | fold -w 1 | sort | tr -d '\n')" = "${wanted[$1]}" ] &&
        { [ "$1" != silence ] || file_has "${id:0:16}: abstaining: it asks for more memory" v1.log; }
}
hold_votes() {
    local way round left=("${ways[@]}") missed
    for way in "${ways[@]}"; do dsdn init --home "$way.home" --genesis genesis.json --coordinator "$http" --da "$url" --token-file token.read; done
    for ((round = 0; round < 10; round++)); do
        for way in "${left[@]}"; do challenge "$way" & done
        wait
        await none task_dispute true || return
        missed=()
        for way in "${left[@]}"; do ended_so "$way" || missed+=("$way"); done
        [ ${#missed[@]} != 0 ] || return 0
        left=("${missed[@]}")
        echo "again: ${left[*]}"
    done
    return 1
}

await file_has "slots on offer: 1" liar.log || die "the liar offers nothing"
as buyer market order 1 --hours 720 --price 0.5 --tier gold --yes --json >out 2>err || die "no contract: $(cat err)"
contract=$(jq -r '.details.list[0].id' out)
if file_has "cannot sandbox" linux.log; then
    echo "[  SKIPPED ] auctions_votes: this machine cannot sandbox programs"
    ways=()
else
    printf '#include <stdio.h>\nint main(void) { return printf("%%d\\n", getchar()) < 0; }\n' | cc -xc -static -s -o tool - || die "compiling"
    for way in "${ways[@]}"; do echo "${way/wrong/lie}" >"$way.in"; done
    hold_votes >votes.log 2>&1 &
    pid[votes]=$!
fi
await row_is contract '.served > 0' || die "the contract is not served: $(rows contract)"

# ---- matrix products, as many at a time as there are slots ----
matrix() { awk -v seed="$1" 'BEGIN { srand(seed); for (i = 0; i < 4096; i++) printf "%d%s", int(rand() * 256) - 128, i % 64 == 63 ? "\n" : " " }'; }
matrix 1 >a.txt
matrix 2 >b.txt
wave=$(((honest - 1) * slots))
by_liar=".node == \"${key[liar]}\""
delivered=".kind == 4 and .state == 2 and ($by_liar | not)"
is_complete() {
    [ "$(count node ".id == \"${key[liar]}\" and .status == 3")" = 1 ] &&
        rows workload | jq -es "map(select($delivered)) | length >= $tasks and any(.tries > 0) and any(.node == \"${key[w1]}\")" >/dev/null
}
until is_complete; do
    ((rounds--)) || die "the liar is not banned, its tasks did not go to others, or the OpenCL worker won nothing: $(rows node)"
    missing=$((tasks - $(count workload "$delivered")))
    mapfile -t factors < <(yes b.txt | head -n $((missing < 8 ? 8 : missing < wave ? missing : wave)))
    as buyer multiply --public a.txt "${factors[@]}" --auction --fee 0.1 --no-wait -q >>ids || die "dsdn multiply"
    # OpenCL first compiles its kernel, at low priority.
    patience=$((5 * patience)) await none workload ".kind == 4 and (.state < 2 or ($by_liar and .state == 2))" ||
        die "products are left: $(rows workload | jq -c 'select(.state < 2)')"
done
[ "$(accepted EntryRefuted | wc -l)" -ge 3 ] || fail "the liar is banned without three refutations"
if grep -q "OpenCL is not installed\|OpenCL found no device" w1.log; then
    echo "[  SKIPPED ] auctions_opencl: OpenCL is not installed (scripts/packages test)"
elif grep "opencl kernel failed" w1.log || [ ! -d w1/work/cache ]; then
    fail "OpenCL was not used"
fi
rows workload | jq -c "select($delivered)" >products
id=$(jq -rs 'map(select(.tries > 0))[0].workload' products)
succeeds as buyer result "$id" -o c.txt
succeeds dsdn multiply a.txt b.txt --local -o expected.txt
cmp -s c.txt expected.txt || fail "the product differs"
rows execution | jq -es --slurpfile products products 'INDEX(.workload) as $x | [$x[$products[].workload].output_hash] | unique | length == 1' >/dev/null ||
    fail "the workers' products differ"

# ---- the heartbeats of a banned node do not count, so its contract fails more windows than Gold allows ----
in_breach() { as buyer market contracts --json | jq -e '.details.list[0] | .allowed == 2 and .breached' >/dev/null || { nap 1 && false; }; }
await in_breach || die "the contract is not in breach: $(rows contract)"
succeeds as buyer market cancel "$contract" --yes
await none contract '.state == 0'
row_is contract '.state == 2 and (.escrow | tonumber) + (.collected | tonumber) == .served * 9375000' ||
    fail "the contract does not end in a breach, with three quarters of the served windows paid: $(rows contract)"

# ---- every result becomes final, its bond returns, and its receipt is paid ----
[ ${#ways[@]} = 0 ] || wait "${pid[votes]}" || die "a vote does not end as it should: $(cat votes.log)"
unset "pid[votes]"
await none auction true || die "auctions are left: $(rows auction)"
await none receipt ".kind == 2 and .state < 4 and .workload != \"$contract\"" || die "receipts are not paid: $(rows receipt | jq -c 'select(.state < 4)')"
rows receipt | jq -c "select(.kind == 2 and .workload != \"$contract\")" >receipts
jq -es --slurpfile products products --arg w1 "${key[w1]}" 'INDEX(.workload) as $r | all($products[];
    $r[.workload].paid == .price and .price == if .node == $w1 then "2500000" else "4000000" end)' receipts >/dev/null ||
    fail "the workers are not paid their bids: $(head -n 3 receipts)"
! grep -q "${key[liar]}" receipts || fail "the liar is paid"

# The worker is paid unless the vote finds the result wrong.  A challenge costs 5 of its bond of 100 tokens if the vote finds it right.
for way in "${ways[@]}"; do
    id=$(tail -n 1 "$way.ids") cost=0 is_paid=1
    [ "$way" != wrong ] || is_paid=0
    [ "$(grep -c "$id" receipts)" = $is_paid ] || fail "after the vote '$way' the receipts are: $(grep "$id" receipts)"
    while read -r id; do [ "$(ballots "$id")" != 0 ] || cost=$((cost + 5)); done <"$way.ids"
    paid=$(jq -s "map(select(.payer == \"${key[$way]}\").paid | tonumber) | add // 0" receipts)
    spent=$(rows account | jq "select(.account == \"${key[$way]}\") | 1000 - ((.balance | tonumber) + $paid) / 1e8 | floor")
    [ "$spent" = $cost ] || fail "the vote '$way' costs the challenger $spent tokens, not $cost"
done
echo "$(wc -l <products) products by $(jq -s 'map(.node) | unique | length' products) workers; $(wc -l <ids) were submitted"
finish
