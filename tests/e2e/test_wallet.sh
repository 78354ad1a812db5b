#!/bin/bash
# The wallet with real processes: each kind of transaction, refusals that move nothing, and interruptions that never pay twice.
# Exact figures are in tests/client/test_wallet.c.
# usage: test_wallet.sh DIRECTORY with the programs
# shellcheck disable=SC2016 # $ in single quotes is jq's, or a dollar amount
set -u
# shellcheck source=tests/e2e/reports.sh
. "$(dirname "$0")/reports.sh" "$1"
export DSDN_HOME=$work/home LC_ALL=C

# holds FILTER COMMAND...: the command succeeds, and the jq filter is true of the details of its answer.  `has` only asks.
has() { "${@:2}" >out 2>err </dev/null && jq -e ".details | $1" out >/dev/null; }
holds() { has "$@" || fail "${*:2}: not $1: $(head -c 1500 out) $(cat err)"; }
slowly() { "$@" || { nap 1 && false; }; }
bob_has() { [ "$(dsdn balance --owner "$bob")" = "$1" ]; }
# on_terminal ANSWER COMMAND...
on_terminal() {
    python3 -c 'import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))' "${@:2}" <<<"$1" >out
}
# killed_once_pooled COMMAND...: prints the ID of the transaction, which is then the only one in the pool.
killed_once_pooled() {
    "$@" >/dev/null 2>killed </dev/null &
    await metric_is 1 mempool_size || fail "not in the pool: $(cat killed)" >&2
    kill -9 $!
    grep -oE 'signed transaction [0-9a-f]{64}' killed | cut -d' ' -f3
}
hold_batches() { stop coordinator && start_coordinator --delay 600000 --idle 600000; }
release_batches() { stop coordinator && start_coordinator; }

# v1 has most of the power, so a window counts only if v1 reported.  v2 never runs.
stakes=(1000000 200000)
block_ms=200
add_account alice 10000
add_account vesting 500,vest=1000000,cliff=900000
add_key bob
start_devnet
write_genesis 2 --parameter attest_every=10 --parameter duty_ms=500 --parameter validator_epoch_ms=1000 --parameter jail_ms=3600000 --parameter gas_price_min=8 \
    --parameter unbonding_ms=3600000 --parameter vote_ms=3600000 --parameter price_stale_ms=3600000 --parameter uptime_min_bps=9000
start_coordinator
succeeds dsdn keys import alice.key
succeeds dsdn init --genesis genesis.json --coordinator "$http" --da "$url" --token-file token.read
holds ".public_key == \"${key[bob]}\"" dsdn address --key bob.key --json
bob=$(jq -r .details.address out)

# ---- refusals ----
refuses 1 "no terminal to ask on" dsdn pay "$bob" 1
refuses 1 "has a comma" dsdn pay "$bob" 1,5 --yes
refuses 1 "cannot be negative" dsdn pay "$bob" -1 --yes
refuses 1 "checksum is wrong" dsdn pay dsdn1qqqsyqcyq5rqwzqfpg9scrgwpugpzysnzs23v9ccrydpk8qarc0s27j2aq 1 --yes
refuses 1 "secret key" dsdn pay "$(cat alice.key)" 1 --yes
refuses 1 "no token price" dsdn pay "$bob" '$1' --yes
refuses 6 "at most 9999.99" dsdn pay "$bob" 10000 --yes
refuses 6 "still vesting" dsdn delegate v1 100 --yes --key vesting.key
holds '.dry_run and .amount == "100000000" and (has("transaction") | not)' dsdn pay "$bob" 1 --dry-run --json
on_terminal n dsdn pay "$bob" 1
[ $? = 5 ] || fail "declining: $(cat out)"
says "has never seen this recipient"
[ "$(dsdn balance)" = 10000.00000000 ] && [ ! -e home/wallet ] || fail "a refusal has signed something"

# ---- payments ----
curl -sN "$http/events" >stream &
pid[listener]=$!
until_says ":" stream
on_terminal y dsdn pay "$bob" 1 || fail "confirming: $(cat out)"
cp out receipt
holds '.balance == .balance_after and .transaction.status == "applied"' dsdn pay "$bob" 2 --reference bill-1 --yes --json
id=$(jq -r .details.transaction.id out) fee=$(jq -r .details.fee out)
holds ".repeated and .transaction.id == \"$id\"" dsdn pay "$bob" 2 --reference bill-1 --yes --json
holds ".repeated and .transaction.id == \"$id\"" dsdn pay "$bob" 2 --reference $' bill-1\r' --yes --json
refuses 1 "another recipient or amount" dsdn pay "$bob" 3 --reference bill-1 --yes
until_says "\"id\":\"$id\"" stream
stop listener
holds ".transaction | .status == \"applied\" and .fee == \"$fee\" and .author == \"${key[alice]}\"" dsdn tx "${id:0:8}" --key bob.key --json

# ---- an auditor finds the first payment by what `dsdn pay` printed ----
printed_id=$(grep -oE 'transaction +[0-9a-f]{64}' receipt | tail -n 1 | grep -oE '[0-9a-f]{64}')
printed_address=$(grep -oE 'dsdn1[a-z0-9]{58}' receipt | head -n 1)
unit=$(grep -oE '\b1 [A-Za-z]+' receipt | head -n 1 | cut -d' ' -f2)
[ "$printed_address" = "$bob" ] && [ -n "$printed_id" ] && [ -n "$unit" ] || fail "the receipt: $(cat receipt)"
succeeds dsdn-replay export coordinator -o books.dsdn
auditing=(books.dsdn --genesis genesis.json --require authorised)
dsdn-replay statement "${auditing[@]}" --account "$printed_address" >out || fail "statement"
says "+1.00000000            1.00000000  account $(dsdn address "${key[alice]}" | head -n 1), transaction $printed_id"
says "received 3.00000000 $unit"
dsdn-replay statement "${auditing[@]}" --account "${key[alice]}" --json >out || fail "statement"
jq -e --arg id "$printed_id" '[.movements[] | select(.transaction_id == $id and .reason == "transfer") | .paid, .unit, .counterparty_address] | join(" ")' out |
    grep -qxF "\"1.00000000 $unit $printed_address\"" || fail "the payer's statement: $(head -c 1500 out)"
dsdn-replay inspect "${auditing[@]}" --where "transaction_id == $printed_id && payload.to == $printed_address" --json >out || fail "inspect"
jq -e --arg id "$printed_id" 'map(.transaction_id) == [$id]' out >/dev/null || fail "inspect: $(cat out)"
dsdn-replay why "${auditing[@]}" --event "$printed_id" --format story >out || fail "why"
says "Transfer by ${key[alice]}"
says "verdict: applied"
dsdn-replay why "${auditing[@]}" --table account --key "$printed_address" --format story >out || fail "why"
says "transfer: 1.00000000 $unit from"
says "transaction $printed_id"
succeeds dsdn-replay export "${auditing[@]}" --format sqlite -o books.db
found=$(python3 -c 'import sqlite3, sys; print(*sqlite3.connect("books.db").execute(sys.argv[1], sys.argv[2:]).fetchone())' \
    'SELECT tokens, unit, type FROM movements JOIN events USING (seq, bundle, event, transaction_id) WHERE transaction_id = ? AND to_address = ?' \
    "$printed_id" "$printed_address")
[ "$found" = "1.00000000 $unit Transfer" ] || fail "the database has: $found"

# ---- interruptions ----
hold_batches
id=$(killed_once_pooled dsdn pay "$bob" 4 --yes)
holds '.transaction.status == "pending"' dsdn tx "$id" --json
holds '.notes[0].code == "resumed"' dsdn pay "$bob" 4 --dry-run --json
release_batches
await bob_has 7.00000000 || fail "the interrupted payment is not made"
holds ".repeated and .transaction.id == \"$id\"" dsdn pay "$bob" 4 --yes --json
holds '.notes[0].code == "similar"' dsdn pay "$bob" 4 --dry-run --json

hold_batches
id=$(killed_once_pooled dsdn pay "$bob" 8 --yes)
curl -sN "$http/events" >stream &
pid[listener]=$!
until_says ":" stream
dsdn bump "$id" --yes --json >bumped 2>bump.err </dev/null &
pid[bump]=$!
until_says REPLACED stream
stop listener
release_batches
wait "${pid[bump]}" || fail "bump: $(cat bump.err)"
holds ".transaction | .status == \"replaced\" and .replaced_by == $(jq .details.transaction.id bumped)" dsdn tx "$id" --json

stop coordinator # this one reaches nobody
dsdn pay "$bob" 16 --yes >out 2>stopped </dev/null &
until_says "signed transaction" stopped
kill $! && wait $!
says "Repeating this command is safe" stopped
start_coordinator
holds '.repeated == false' dsdn pay "$bob" 16 --yes --json
says "$(jq -r .details.transaction.id out)" stopped
bob_has 31.00000000 || fail "bob has $(dsdn balance --owner "$bob"), not 31"

# ---- the log remembers references for every home ----
for home in second third fourth; do
    mkdir -m 700 $home && cp alice.key $home/key
    succeeds dsdn init --home $home --genesis genesis.json --coordinator "$http" --da "$url" --token-file token.read
done
holds ".repeated and .transaction.status == \"applied\"" dsdn pay --home second "$bob" 2 --reference bill-1 --yes --json
[ ! -e second/wallet ] || fail "a repetition has signed something"
gift() { # UNITS
    jq -n --arg to "${key[bob]}" --arg units "$1" \
        '{type: "Transfer", payload: {$to, amount: {asset: 0, $units}, memo_hash: null, max_fee: {asset: 0, units: "100000000"}}}' >"gift.$1"
}
gift 100000000 && gift 9000000000000
hold_batches
for home in home second; do
    dsdn pay --home $home "$bob" 1 --reference bill-2 --yes >/dev/null 2>$home.err &
    pid[$home]=$!
done
for home in third fourth; do
    dsdn send --home $home gift.100000000 --reference gift >/dev/null 2>$home.err &
    pid[$home]=$!
done
for home in home second; do until_says "signed transaction" $home.err; done
release_batches
for home in home second third fourth; do
    wait "${pid[$home]}" || fail "at once, in $home: $(cat $home.err)"
    unset "pid[$home]"
done
holds '.repeated and .events == 1' dsdn send --home second gift.100000000 --reference gift --json
refuses 1 "used for other events" dsdn send --home second gift.9000000000000 --reference gift
for home in second third; do refuses 3 BALANCE_TOO_LOW dsdn send --home $home gift.9000000000000 --reference large; done
says "sent before" err
bob_has 33.00000000 || fail "bob has $(dsdn balance --owner "$bob"), not 33"

# ---- validators and delegation ----
hold_batches # so that the commission rises between the preview and the delegation
killed_once_pooled dsdn validator commission 100 --key v2.key --yes >/dev/null
dsdn delegate "${key[v2]}" 100 --key v1.key --yes >out 2>overtaken </dev/null &
delegation=$!
await metric_is 2 mempool_size || fail "not in the pool: $(cat overtaken)"
release_batches
wait $delegation || fail "delegate: $(cat overtaken)"
says "has just raised its commission to 100" overtaken

start_outside
quote price 0.05
start_validator v1 --price-source "$outside/price#price=nusa.usd"
succeeds dsdn validator commission 10 --key v1.key --yes
succeeds dsdn validator describe --name '=First' --website https://example.org --key v1.key --yes
holds '.transaction.status == "applied"' dsdn validator stake 5000 --key v1.key --yes --json
await metric_is 50000000 token_price_nano_usd || fail "the network has no price"
holds '.amount == "100000000000" and any(.notes[]; .code == "slash_risk")' dsdn delegate =First 50usd --yes --json
await slowly has '.delegations[0].rewards | tonumber > 0' dsdn delegations --json || fail "no rewards: $(cat out err)"
holds '.validators[0] | .name == "=First" and .commission_bps == 1000 and .own_stake == "100500000000000" and .delegators == 1' dsdn validators --json
succeeds send v1 '{"type": "ProposalSubmitted", "payload": {"action_type": 0, "action_version": 0, "action": "", "title": "Text", "description": ""}}'
holds '.weight == 31' dsdn vote 1 yes --yes --json
holds '.unbonding | tonumber >= 40000000000 - 1' dsdn undelegate "${key[v1]:0:8}" 400 --yes --json
holds '.unbonding | length == 1 and .[0].kind == "delegation"' dsdn unbonding --json
await slowly has '.status == "jailed"' dsdn validators v2 --json || fail "v2 is not jailed: $(cat out err)"
stop v1
holds '.penalty == "1000000000"' dsdn validator unstake 100 --key v2.key --yes --json
holds '.fee == "100000000000"' dsdn unjail --key v2.key --yes --json
holds '.unbonding[0] | .kind == "stake" and .amount == "9000000000"' dsdn unbonding --owner "${key[v2]}" --json
holds '.unbonding[0].amount == "9000000000"' dsdn query unbonding "${key[v2]}" --json
holds '.delegations == []' dsdn query delegations "$bob" --json
holds '.rewards | length == 1' dsdn query rewards --json
refuses 1 "takes delegations, rewards or unbonding" dsdn query other
await slowly has '.snapshots[0].root' dsdn snapshot list --json || fail "no snapshot: $(cat out err)"
holds '.declarations | map([.sequence, .root]) | unique | length == 1' dsdn snapshot info --json
refuses 2 "no snapshot of batch 999999" dsdn snapshot info 999999

# ---- reports ----
ends 0 dsdn balance --long
grep -qE '^delegated +\$30\.[0-9]{2} \(60[0-9.]+ NUSA\)$' out || fail "balance: $(cat out)"
ends 0 dsdn delegations history --csv
says ",fresh,${key[v1]},'=First"
ends 6 dsdn estimate --file genesis.json --egress 50 # there is no node
head -1 out | grep -q "^Estimated costs" || fail "estimate: $(cat out)"
printf '\0asm\1\0\0\0' >empty.wasm
ends 6 dsdn estimate empty.wasm
says "Estimated costs"
ends 6 dsdn estimate empty.wasm --input genesis.json
! grep "Estimated costs" out || fail "the estimate of a run has a monthly total"
holds '.lines | length > 0 and all(.kind == "fee") and .[-1].price.usd == "0.050000000"' dsdn invoice --json
# shellcheck disable=SC2317 # await calls it, until no batch comes between the two
invoices_agree() { diff <(dsdn invoice --csv) <(dsdn invoice --csv --owner "${key[alice]}" --key bob.key); }
await invoices_agree || fail "the invoice depends on who asks"
ends 0 dsdn invoice --from 2026-01-01 --to 2026-01-31
says "leaves out that day" err
unset "pid[bump]"
finish
