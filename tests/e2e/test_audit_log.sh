#!/bin/bash
# Real validators write the audit log and mirror it, also after kill -9 and after losing the file.
# usage: test_audit_log.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"

add_account alice 100
start_devnet
# Without issuance no reward changes a stake, so the files stop growing.
write_genesis 3 --parameter issue_model=0 --parameter uptime_min_bps=0 --parameter validator_epoch_ms=1000 --parameter attest_every=10 \
    --parameter gas_price_min=8
start_coordinator
start_validator v1
start_validator v2 --audit file
start_validator v3 --audit off

metric() { fetch -f "http://127.0.0.1:${port[$1]}/metrics" | sed -n "s/^dsdn_audit_$2 //p"; }
has_records() { [ "$(grep -sc '"action":"deposited"' "$1/audit.jsonl")" = "$2" ]; } # VALIDATOR DEPOSITS
is_mirrored() { [ "$(metric v1 mirrored)" -gt "$(jq -s 'map(select(.action == "deposited").record) | max' v1/audit.jsonl)" ]; } 2>/dev/null
deposit() {
    send alice "{\"type\":\"StakeDeposited\",\"version\":1,\"payload\":{\"staker\":\"${key[alice]}\",\"beneficiary\":\"${key[alice]}\",\"role\":1,
        \"amount\":{\"asset\":0,\"units\":\"100\"}}}" >sent 2>&1 || fail "the deposit is refused: $(cat sent)"
}

deposit
await has_records v1 1 || fail "v1 does not record the deposit: $(tail -3 v1.log)"
await has_records v2 1 || fail "v2 does not record the deposit"
await is_mirrored || fail "v1 does not mirror its file"

stop v1 KILL
printf '{"record":' >>v1/audit.jsonl
stop v2
rm v2/audit.jsonl
mkdir v2/audit.jsonl # so that it cannot be written
deposit
start_validator v1
start_validator v2 --audit file
is_failing() { [ "$(metric v2 failing)" = "$1" ]; }
await is_failing 1 || fail "no metric shows that v2 cannot write its file"
fetch "http://127.0.0.1:${port[v2]}/health" >health
says "the audit log cannot be written" health
rmdir v2/audit.jsonl
await is_failing 0 || fail "v2 does not recover: $(tail -3 v2.log)"
await has_records v1 2 || fail "v1 does not continue its file: $(tail -3 v1.log)"
await has_records v2 2 || fail "v2 does not derive its file again"
await is_mirrored || fail "v1 does not mirror after its restart"
says "incomplete last line" v1.log
[ ! -e v3/audit.jsonl ] || fail "v3 writes a file despite --audit off"
stop v1
stop v2
lines=$(wc -l v1/audit.jsonl v2/audit.jsonl | sort -n | awk 'NR == 1 { print $1 }')
cmp <(head -n "$lines" v1/audit.jsonl) <(head -n "$lines" v2/audit.jsonl) || fail "the validators' files differ"
[ "$(sed -n 2p v1/audit.jsonl | tr -d '\n' | sha256sum | cut -c1-64)" = "$(sed -n 3p v1/audit.jsonl | jq -r .prev)" ] || fail "prev is not the SHA-256"

# A validator without peers keeps no proofs, so only signatures vouch for its log.
refuses 6 "pass --require authorised" dsdn-replay audit v1/log
log=(v1/log --require authorised)

# A validator can stop between recording a batch as settled and writing its records.
last=$(tail -1 v1/audit.jsonl | jq .batch)
dsdn-replay audit "${log[@]}" --to "seq:$last" | cmp - v1/audit.jsonl || fail "the printed records differ from the file"
dsdn-replay audit "${log[@]}" >whole
check() { # FILE VALIDATOR STATUS JQ_CONDITION
    dsdn-replay audit "$1" "${log[@]}" --validator "$(dsdn address "${key[$2]}" | head -n 1)" --json >report 2>said
    if [ $? != "$3" ] || ! jq -e "$4" report >/dev/null; then fail "audit $1 for $2: $(cat report said)"; fi
}
check whole v1 0 '.ok and .entries >= 2 and .wrong_entries == 0'
check whole v2 6 '.finding == "none" and .entries == 0'
sed '/"action":"deposited"/,$d' whole >short
check short v1 3 '.finding == "cut_off" and .mirrored > .matched'

# v3 commits to records that do not exist.  Its last transaction may still take the nonce, so this is repeated.
stop v3
zeros=$(printf '%064d' 0)
await send v3 "{\"type\":\"AuditRecordPosted\",\"version\":1,\"payload\":{\"log_type\":1,\"seq\":\"0\",\"prev\":\"$zeros\",\"body_hash\":\"$zeros\",
    \"ref\":\"6473646e61756431$(printf '%016x' 0 1 0)\"}}" >sent 2>&1 || fail "the entry is refused: $(cat sent)"
start_validator v1 --audit off
has_wrong_entry() { dsdn-replay audit whole "${log[@]}" --json 2>/dev/null | jq -e '.wrong_entries == 1' >/dev/null || { nap 0.3 && false; }; }
await has_wrong_entry || fail "the wrong entry is not counted"
has_checkpoint() { compgen -G 'v1/log/checkpoints/*.checkpoint' >/dev/null || { deposit && false; }; } # it takes eleven batches
await has_checkpoint || fail "v1 writes no checkpoint"
stop v1
dsdn-replay audit "${log[@]}" >whole
check whole v3 3 '.finding == "mirror"'
check whole v1 0 '.ok'

dsdn-replay checkpoint create "${log[@]}" --at tip -o tip.checkpoint >/dev/null 2>&1 || fail "no checkpoint"
dsdn-replay snapshot list v1/log --json | jq -e '.[0].root | length == 64' >/dev/null || fail "snapshot list shows no root"
succeeds dsdn-replay snapshot info tip.checkpoint
flip tip.checkpoint $(($(stat -c %s tip.checkpoint) - 60))
refuses 4 "invalid snapshot" dsdn-replay snapshot info tip.checkpoint
finish
