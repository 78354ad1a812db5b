#!/bin/bash
# A network that began with one key goes over to a committee: validators stake, their coordinators are drawn and take over, and what
# users go on bringing to the first coordinator gets into the log.
# usage: test_first_committee.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-devnet and dsdn-replay
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
patience=${DSDN_PATIENCE:-300}
bin=$(realpath "$1")
export PATH=$bin:$PATH
work=$(in_memory)
declare -A pid=() url=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

dsdn-devnet --listen 127.0.0.1:0 --home home --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
da="celestia:$(text url devnet.out)?namespace=$(printf '%038d' 0)6473646e2d6669727374"
accounts=(--account "$(dsdn key user.key)=1000")
for m in 1 2 3 4; do accounts+=(--account "$(dsdn key "$m.key")=100000"); done
succeeds dsdn-coordinator init --network test --key 0.key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json \
    --feature-level 1 "${accounts[@]}" --parameter rotation=1 --parameter committee_seats=4 --parameter ceremony_ms=15000 \
    --parameter complaint_ms=2000 --parameter handoff_ms=4000 --parameter validator_epoch_ms=3000
coordinator() { # NUMBER OPTION...
    dsdn-coordinator --genesis genesis.json --key "$1.key" --data "data.$1" --da "$da" --token-file token.write --poll 50 --delay 50 \
        --idle 1000 --listen 127.0.0.1:0 "${@:2}" >"line.$1" 2>"log.$1" </dev/null &
    pid[$1]=$!
    wait_line "line.$1"
    url[$1]=$(text listening "line.$1")
}
hand_in() { # KEY NONCE FILE: to the first coordinator
    dsdn sign "$3" --genesis genesis.json --key "$1" --nonce "$2" -o bundle >/dev/null 2>err || fail "no bundle: $(cat err)"
    await curl -sf -m "$patience" -o answer --data-binary @bundle "${url[0]}/bundles" || fail "the coordinator does not accept a transaction"
}
coordinator 0
for m in 1 2 3 4; do
    key=$(dsdn key "$m.key")
    echo "{\"type\":\"StakeDeposited\",\"payload\":{\"staker\":\"$key\",\"beneficiary\":\"$key\",\"role\":2,
        \"amount\":{\"asset\":0,\"units\":\"6000000000000\"},\"proof\":null}}" >stake.json
    hand_in "$m.key" 1 stake.json
    coordinator "$m" --seat "127.0.0.1:$(free_port)"
done

# ---- gifts to somebody, before and behind the moment
echo "{\"type\":\"Transfer\",\"payload\":{\"to\":\"$(printf '%064d' 5)\",\"amount\":{\"asset\":0,\"units\":\"1\"},\"max_fee\":{\"asset\":0,\"units\":\"0\"}}}" >gift.json
status() { fetch "${url[$1]}/status" >"status.$1"; }
taken_over() {
    hand_in user.key $((++gifts)) gift.json
    status 0 && grep -q '"committee":{"epoch":1,' status.0
}
gifts=0
await taken_over || fail "no committee follows: $(head -c 2000 status.0)"
for _ in 1 2 3; do hand_in user.key $((++gifts)) gift.json; done
ready() { status 0 && grep -q '"ready":true' status.0 && grep -q '"pool":{"waiting":0,' status.0; }
await ready || fail "the first coordinator hands nothing on: $(head -c 2000 status.0)"
all_there() {
    dsdn-replay query data.0/log --require authorised --table account --key "$(printf '%064d' 5)" --format ndjson --quiet >out 2>err
    grep -q "\"balance\":\"$gifts\"" out
}
await all_there || fail "$gifts gifts were accepted: $(cat out)"
grep -h -E "EVIDENCE|ALARM" log.? && fail "somebody signed twice"
exit $failed
