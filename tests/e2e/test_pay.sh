#!/bin/bash
# Storage and computing that are paid for, on the network that scripts/dev-run.sh starts: a committee of three signs the receipts, any
# two of them; who stores pays ahead, nodes earn though they and a member are killed, and every balance is the one that comes out by
# hand from docs/rules/rent.md and docs/rules/receipts.md.
# usage: test_pay.sh DIRECTORY with dsdn, dsdn-node, dsdn-coordinator, dsdn-devnet, dsdn-ingress and dsdn-replay
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
patience=300
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_MEMBERS=3 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
export DSDN_INGRESS_RATE=0 # it is asked again and again, until it has a batch
export DSDN_IDLE_MS=2000    # a receipt can be claimed only after a later batch
export DSDN_PARAMETERS="$no_missed_challenges leave_ms=3600000" # a node that is quarantined while it is down forfeits nothing
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

after_failure() {
    tail -n 3 network/*.log
    exit 1
}

# At first the nodes collect only on request: the rent would shrink five seconds after the first copy is stored.
DSDN_NODE_COLLECT=0 "$run" start >out 2>err || fail "start: $(cat err)"

# ---- before any byte moves
head -c 3000000 /dev/urandom >film
cp -r "$DSDN_HOME" poor && rm poor/key && dsdn keys make --home poor >key || fail "a key of somebody else"
counted=$(dsdn estimate film | sed -n 's/^counted *\([0-9]*\) bytes.*/\1/p') # its first chunk is short
# 100 tokens for a GiB and 30 days: 10^10 / (2^30 * 2592000) base units for a byte and second
per=78125 of=21743271936
rent=$(((counted * (2592000 + 60) * per + of - 1) / of)) # and a deposit for rent_grace_ms
tokens=$(printf '0.%08d' $rent)
dsdn upload film --home poor >out 2>err
got=$?
[ $got = 6 ] || fail "an upload without money ends with $got: $(cat err)"
grep -q "$tokens are missing.*$(dsdn address "$(cat key)" | head -n 1)" err || fail "what lacks, and how to get it: $(cat err)"
[ -z "$(find network/node-*/ -path '*objects*' -type f)" ] || fail "bytes moved though nobody pays"
dsdn rent pay nothing >out 2>err && fail "a payment of nothing"
refuses 6 BALANCE_TOO_LOW dsdn stake --yes "$(printf '%064d' 7)" 1 --home poor
dsdn rent withdraw 1 >out 2>err && fail "rent is taken back that nobody paid: $(cat out)"

# ---- a node is killed with money under way
dsdn upload film -q >stored 2>err || fail "upload: $(cat err)"
dsdn rent | grep -q "^rent .* $tokens tokens are paid" || fail "rent: $(dsdn rent)"
paid() { [ "$(dsdn rewards -q | grep -c 'last paid')" -ge 3 ]; }
for n in 1 2 3 4; do "$run" kill $n; done
for n in 1 2 3 4; do DSDN_NODE_COLLECT=0 "$run" again $n; done
"$run" kill coordinator-3 # two of three sign
for n in 1 2 3 4; do dsdn-node collect --data "network/node-$n" >out 2>&1 || fail "collect: $(cat out)"; done
await paid || fail "three nodes are not paid: $(dsdn rewards)"
one_offline() { dsdn committee --json | jq -e '.details | .threshold == 2 and ([.members[].status] | sort) == ["active", "active", "offline"]' >out; }
await one_offline || fail "the status of the members: $(dsdn committee 2>&1)"
node=$(dsdn rewards -q | awk '/^[^ ]/ { node = $1 } /last paid/ { print node; exit }') # the fourth may have nothing
earner=$node # its first and its last payment are for storage

# ---- and one computes
rows() { dsdn-replay query "$log" --require authorised --table "$1" --format ndjson --quiet; }
member() { sed "s/.*\"$1\":\"\{0,1\}\([0-9a-f]*\).*/\1/"; }
log=network/coordinator-2/log
zero=$(printf '%064d' 0) hash=$(printf '%064d' 7)
all_paid() { [ "$(rows pot | wc -l)" = "$(rows earning | wc -l)" ]; } # a node that is down would miss its draw
await all_paid || fail "a node that stores something is not paid: $(rows pot)"
for n in 1 2 3 4; do "$run" kill $n; done # we speak for them: none has what it asks for
echo '{"type":"WorkerDeclared","payload":{"node_id":"'"$(dsdn key network/node-1/key)"'","slots":1,"programs":0,"cpu":1,"memory_mb":64,"gpu":1}}' >worker.json
declared() { dsdn send worker.json --key network/node-1/key -q >out 2>err; rows worker | grep -q '"gpu":1'; } # until a nonce is ours
await declared || fail "no node computes: $(cat err)"
cat >order.json <<END
{"type":"WorkloadSubmitted","payload":{"workload":"$hash","kind":3,"module":"$(rows object | member object | head -1)","input":"$zero",
 "store":"$zero","program":"$zero","input_hash":"$hash","state_root_before":"$zero","steps_max":"0","cpu":1,"memory_mb":64,"disk_gb":0,"gpu":1,
 "deadline":"$(($(date +%s%3N) + 500000))","max_fee":{"asset":0,"units":"1000000"},"replicas":1,"consensus":0}}
END
much='{"asset":0,"units":"999999999999999999"}'
echo "{\"type\":\"Transfer\",\"payload\":{\"to\":\"$node\",\"amount\":$much,\"memo_hash\":null,\"max_fee\":$much}}" >much.json
# Another bundle gets the nonce of one that has not reached the coordinator.
cp -r "$DSDN_HOME" beside
dsdn send much.json --home beside --coordinator "http://127.0.0.1:$(free_port)" >late 2>&1 &
until_says "waiting for the coordinator" late
dsdn send order.json -q >out 2>err || fail "a workload: $(cat err)"
! wait $! && grep -q "another transaction of this key used nonce" late || fail "a bundle that was overtaken: $(cat late)"
if dsdn send much.json -q >out 2>err || ! grep -q 'the log rejected it: BALANCE_TOO_LOW' err; then
    fail "a refused event: $(cat out err)"
fi
assigned() { rows workload >work && grep -q '"state":1,' work; }
await assigned || fail "nobody is to compute: $(cat work)"
for n in 1 2 3 4; do [ "$(dsdn key "network/node-$n/key")" != "$(member node <work)" ] || worker=$n; done
work_says() { # EVENT FIELDS: the node that computes says it, until the log has it; another bundle may have had its nonce
    echo "{\"type\":\"$1\",\"payload\":{\"workload\":\"$(member workload <work)\",$2}}" >word.json
    dsdn send word.json --key "network/node-$worker/key" -q >out 2>err
    rows workload >work
}
computed() {
    work_says ExecutionCommitted "\"input_hash\":\"$hash\",\"output_hash\":\"$hash\",\"state_root_before\":\"$zero\",
        \"state_root_after\":\"$hash\",\"trace_root\":\"$zero\",\"output_bytes\":\"1048576\",\"instructions\":\"0\",\"runtime\":0"
    grep -q '"state":2,' work
}
billed() {
    work_says UsageProofSubmitted "\"period_start\":\"$(member assigned_ms <work)\",\"period_end\":\"$(member done_ms <work)\",
        \"cycles\":\"1000000000\",\"memory_byte_s\":\"0\",\"network_out\":\"1048576\",\"gpu_cycles\":\"0\""
    [ "$(member receipt <work)" != "$zero" ]
}
await computed || fail "no result: $(cat err work)"
# Tokens go between the payer and the operator, which is suspicious but holds nothing up.
ends 0 dsdn pay --yes "$(dsdn key network/operator/key)" 100
ends 0 dsdn pay --yes "$(dsdn keys)" 100 --home network/operator
await billed || fail "no receipt for computing: $(cat err work)"
ends 0 dsdn receipt "$(member workload <work)" -o optimistic.json
for n in 1 2 3 4; do "$run" again $n; done
bill=$((1000 + 1048576 * 100000 / 1073741824)) # 10^9 cycles, and a MiB that was sent
both_paid() { rows receipt | grep '"kind":2' | grep -q "\"paid\":\"$bill\""; }
await both_paid || fail "computing is not paid: $(rows receipt | grep '"kind":2')"
invoiced() { dsdn invoice --json | jq -e --arg bill "$bill" '.details | .totals.storage and any(.lines[]; .kind == "compute" and .amount == $bill)' >/dev/null; }
await invoiced || fail "the invoice lacks storage or the receipt of $bill: $(dsdn invoice)"

# ---- the receipt with one signature has been upgraded, and paid once
receipt_paid() { dsdn receipt verify optimistic.json --json | jq -e --arg bill "$bill" '.details | .stage == "paid" and .signers == 2 and .receipt.reward == $bill' >out; }
await receipt_paid || fail "the optimistic receipt: $(dsdn receipt verify optimistic.json 2>&1)"
jq '.reward = "1"' optimistic.json >changed.json
refuses 3 "has not signed it" dsdn receipt verify changed.json
until_says "suspected self-dealing (large_transfer): receipt $(jq -r .receipt optimistic.json)" network/coordinator.log
fetch "$(text listening network/coordinator.out)/metrics" >out
says "dsdn_self_dealing_suspected_total 1"

named() { grep -qs "member . does not sign" network/coordinator.log network/coordinator-2.log; }
await named || fail "nobody names the member that is dead"
gateway=$(text listening network/gateway.out)
curl -s "$gateway/node/$node/rewards" >answer
grep -q '"summary":{"id":"'"$node"'","earned":"[0-9]*","receipts_paid":' answer || fail "rewards by HTTP: $(cat answer)"
receipt=$(grep -o '"receipt":"[0-9a-f]*"' answer | head -1 | cut -d'"' -f4)
if [ -n "$receipt" ]; then
    curl -s "$gateway/receipt/$receipt" | grep -q '"node":"'"$node"'","receipt":"'"$receipt" || fail "a receipt by HTTP"
fi
curl -s "$gateway/receipt/$node" | grep -q RECEIPT_UNKNOWN || fail "a receipt that is none"
curl -s "$gateway/chain/get_stake/$node" | grep -q '"summary":{"stake":"50000000000"}' || fail "stake by HTTP"
standing() { fetch "$gateway/chain/$1/$node" | sed 's/,"audit":.*//'; } # how far the log is may change in between
[ "$(standing check_slashing_status)" = "$(standing get_slashing_status)" ] || fail "two names of one question have two answers"
curl -s "$gateway/lease/$(dsdn keys)" | grep -q '"step":"lasts"' || fail "a lease by HTTP"

# ---- a node leaves its receipts to the operator, whose key is elsewhere
n=1
until [ "$(dsdn key network/node-$n/key)" = "$node" ]; do n=$((n + 1)); done
"$run" kill $n
claimable() { dsdn claim --home network/operator | grep -o '^[0-9a-f]\{64\}'; }
claimable >before || true # claims of these may be under way
DSDN_NODE_CLAIM_BY_HAND=1 "$run" again $n
waits() { # the operator has other nodes, too, which claim by themselves
    dsdn-node collect --data "network/node-$n" >out 2>&1
    for receipt in $(claimable | grep -vxFf before); do
        ! fetch "$gateway/receipt/$receipt" | grep -q "\"node\":\"$node\"" || return 0
    done
    return 1
}
prepare() {
    await waits || fail "no receipt waits: $(dsdn rewards "$node")"
    dsdn claim "$receipt" -o draft 2>err && dsdn sign draft --key network/operator/key -o bundle || fail "a claim is prepared: $(cat err)"
}
post() { curl -s -o answer -w '%{http_code}' --data-binary "@$1" "$gateway/claims"; }
paid() { dsdn why "$receipt" >story && grep -q 'went to the operator' story; }
prepare
dsdn claim "$receipt" >out 2>err && fail "a stranger claims"
grep -q "or its operator $(dsdn key network/operator/key)" err || fail "who may claim: $(cat err)"
{ head -c 60 bundle; printf '\377\377'; tail -c +63 bundle; } >forged
[ "$(post forged)" = 403 ] && grep -q BAD_SIGNATURE answer || fail "a forged claim: $(cat answer)"
[ "$(post draft)" = 400 ] || fail "a draft is no claim: $(cat answer)"
drawn() { got=$(post bundle) && ! grep -qE 'RECEIPT_UN(SIGNED|PROVEN)' answer; } # the gateway may know the receipt from earlier batches only
await drawn && [ "$got" = 202 ] && grep -q "\"receipt\":\"$receipt\",\"state\":\"pending\"" answer || fail "a claim by HTTP: $(cat answer)"
await paid || fail "it is not paid: $(cat story)"
claimed() { [ "$(post bundle)" = 409 ] && grep -q RECEIPT_CLAIMED answer; } # once the gateway has that batch, too
await claimed || fail "a claim that was paid: $(cat answer)"
dsdn why "$receipt" --language id | grep -q 'untuk operator' || fail "its story in Indonesian"
prepare
jq '.nonce |= (tonumber - 1 | tostring)' draft >early # as if it was written before the claim above was handed in
ends 0 dsdn sign early --key network/operator/key -o stale
refuses 6 "nonce has already been used" dsdn claim stale
dsdn claim bundle >story 2>err && grep -q 'went to the operator' story || fail "a bundle is handed in: $(cat story err)"
dsdn claim "$receipt" --key network/operator/key >out 2>err && fail "a second claim"
grep -q 'RECEIPT_CLAIMED: the receipt has already been claimed' err || fail "why a second claim is refused: $(cat err)"
dsdn why "$node" | grep -q 'tokens were paid to its operator' || fail "the story of a node"
"$run" stop

# ---- by hand
log=network/coordinator/log
declare -A size=() last=() earned=() byte_s=() seen=() paid=()
while read -r row; do
    bytes=$(member size <<<"$row")
    size[$(member chunk <<<"$row")]=$((bytes < 262144 ? 262144 : bytes))
done < <(rows chunk)
operator=0 shared=0 treasury=0 waiting=0
while read -r row; do
    node=$(member node <<<"$row") made=$(member made_ms <<<"$row") units=$(member paid <<<"$row") owed=$(member reward <<<"$row")
    if [[ $row == *'"kind":1,'* ]]; then # storage
        [ "$made" -le "${last[$node]-0}" ] || last[$node]=$made
        earned[$node]=$((${earned[$node]-0} + units + owed))
    fi
    [ "$units" = 0 ] || paid[$made$node]=1
    waiting=$((waiting + owed)) operator=$((operator + units * 7 / 10)) shared=$((shared + units * 2 / 10))
    treasury=$((treasury + units - units * 7 / 10 - units * 2 / 10))
done < <(rows receipt)
while read -r row; do
    chunk=$(member chunk <<<"$row") node=$(member node <<<"$row") since=$(member time_ms <<<"$row")
    [ -z "${seen[$chunk$node]-}" ] || continue # shown again, when asked
    seen[$chunk$node]=1
    byte_s[$node]=$((${byte_s[$node]-0} + size[$chunk] * (last[$node] / 1000 - since / 1000)))
done < <(dsdn-replay inspect $log --require authorised --where 'type == ReplicaAdded && outcome == OK' --format ndjson --quiet)
# From a payment to its receipt, and from there to what the node keeps.
dsdn-replay why $log --require authorised --table earning --key "$earner" --format story --quiet >story || fail "why a node earned: $(cat story)"
eval "$(sed -n 's/^ *for this receipt: *//p' story | head -1) --format story --quiet" >story || fail "why a receipt was paid: $(cat story)"
grep -q ReceiptSigned story && grep -q ClaimSubmitted story || fail "why a receipt was paid: $(cat story)"
eval "$(sed -n 's/^ *earned by these: *//p' story) --quiet" >kept || fail "what a node keeps: $(cat kept)"
grep -q ReplicaAdded kept || fail "what a node keeps: $(cat kept)"
dsdn-replay $log --require authorised --receipts --quiet >out || fail "replay: $(cat out)"
grep -q "^paid: .* ${#paid[@]} receipts$" out && grep -q "the sums add up" out || fail "receipts of the log: $(cat out)"
grep -q '^proofs: *[1-9][0-9]* valid, 0 invalid' out || fail "proofs of the log: $(cat out)"
[ ${#earned[@]} -ge 3 ] || fail "${#earned[@]} nodes earned"
for node in "${!earned[@]}"; do
    [ "${earned[$node]}" = $((byte_s[$node] * per / of)) ] ||
        fail "$node earned ${earned[$node]} by ${byte_s[$node]} byte-seconds"
done
is() { [ "$2" = "$3" ] || fail "$1: $2 by hand, $3 in the log"; }
balance() { dsdn-replay query $log --require authorised --table account --key "$(dsdn key "network/$1/key")" --format ndjson --quiet | member balance; }
is "balance of the operator" $((100000000000000 - 4 * 50000000000 + operator)) "$(balance operator)"
is "balance of the user" $((100000000000000 - rent - bill)) "$(balance user)"
is "what the validators share" $shared "$(rows supply | member shared)"
is "the treasury" $treasury "$(rows supply | member treasury)"
is "what the nodes forfeited" 0 "$(rows pot | member forfeited | sort -u)"
is "the lease" $((rent + bill - operator - shared - treasury - waiting)) "$(rows lease | member funds)"
