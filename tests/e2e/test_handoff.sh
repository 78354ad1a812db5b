#!/bin/bash
# One committee follows another by itself: of five coordinators four are drawn for each epoch, make its key in the log and take over,
# while one of them is killed and comes back, a sixth one joins, and users go on publishing through any of them.  Everybody has the same
# log, and nothing that was accepted is lost.
# usage: test_handoff.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-devnet and dsdn-replay
# DSDN_EPOCHS=n: so many epochs (2)
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
patience=${DSDN_PATIENCE:-300}
bin=$(realpath "$1")
export PATH=$bin:$PATH
members=5
work=$(in_memory)
declare -A pid=() url=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

# ---- the first committee makes its key by itself
named=()
for i in $(seq "$members"); do named+=(--member "$(dsdn key "$i.key")@127.0.0.1:$(free_port)"); done
ceremonies=()
for i in $(seq "$members"); do
    dsdn-coordinator ceremony --key "$i.key" "${named[@]}" --share "$i.share" -o "$i.json" >"$i.made" 2>"$i.err" &
    ceremonies+=($!)
done
for p in "${ceremonies[@]}"; do wait "$p" || fail "a ceremony fails: $(cat ./*.err)"; done

dsdn-devnet --listen "127.0.0.1:$(free_port)" --home home --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
da="celestia:$(text url devnet.out)?namespace=$(printf '%038d' 0)6473646e2d65706f6368"
refuses 1 "parameter" dsdn-coordinator init --network test --committee 1.json --da "$da" --chain-id devnet-1 --parameter rotation=2 -o x.json
succeeds dsdn-coordinator init --network test --committee 1.json --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json \
    --feature-level 1 --stake 100000 --account "$(dsdn key user.key)=1000" --account "$(dsdn key 6.key)=100000000" --parameter validator_epoch_ms=5000 \
    --parameter rotation=1 --parameter committee_seats=4 --parameter committee_epoch_ms=8000 --parameter ceremony_ms=15000 \
    --parameter complaint_ms=2000 --parameter handoff_ms=4000
member() { # NUMBER
    local share=(--share "$1.share" --committee 1.json)
    [ "$1" != 6 ] || share=(--seat "127.0.0.1:$sixth")
    rm -f "line.$1"
    dsdn-coordinator --genesis genesis.json --key "$1.key" "${share[@]}" --data "data.$1" --da "$da" \
        --token-file token.write --poll 50 --delay 50 --idle 1000 --listen 127.0.0.1:0 -v >"line.$1" 2>>"log.$1" </dev/null &
    pid[$1]=$!
    wait_line "line.$1"
    url[$1]=$(text listening "line.$1")
}
end() { # NAME SIGNAL
    kill "-$2" "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    unset "pid[$1]"
}
for i in $(seq "$members"); do member "$i"; done

status() { fetch "${url[$1]}/status" >"status.$1"; }
published() { status "$1" && grep -q '"pool":{"waiting":0,' "status.$1"; }
echo "{\"type\":\"Transfer\",\"payload\":{\"to\":\"$(printf '%064d' 5)\",\"amount\":{\"asset\":0,\"units\":\"1\"},\"max_fee\":{\"asset\":0,\"units\":\"0\"}}}" >gift.json
gifts=0
publish() { # MEMBER: something is handed to it, and comes into its log, whether it has a seat or not
    dsdn sign gift.json --genesis genesis.json --key user.key --nonce $((++gifts)) -o bundle >/dev/null 2>err || fail "no bundle: $(cat err)"
    await curl -sf -m "$patience" -o answer --data-binary @bundle "${url[$1]}/bundles" || fail "the coordinator does not accept a transaction"
    await published "$1" || fail "a bundle is not in the log of $1: $(head -c 1500 "status.$1")"
}
epoch_of() { grep -o '"committee":{"epoch":[0-9]*' "status.$1" | sed 's/.*://'; }
reached() { status "$1" && [ "$(epoch_of "$1")" -ge "$epoch" ]; }

publish 1 # the first batch takes all members

# ---- epoch after epoch; somebody else is away in each
last=${DSDN_EPOCHS:-2}
sixth=$(free_port)
for epoch in $(seq "$last"); do
    away=$((epoch % members + 1)) here=$(((epoch + 1) % members + 1))
    end "$away" KILL
    publish "$here"
    member "$away"
    publish "$away"
    await reached "$here" || fail "epoch $epoch does not come: $(head -c 2500 "status.$here")"
    publish "$here"
    [ "$epoch" = 1 ] || continue
    # Somebody new, with more stake than all others.
    member 6
    echo "{\"type\":\"StakeDeposited\",\"payload\":{\"staker\":\"$(dsdn key 6.key)\",\"beneficiary\":\"$(dsdn key 6.key)\",\"role\":2,
        \"amount\":{\"asset\":0,\"units\":\"9000000000000000\"},\"proof\":null}}" >stake.json
    dsdn sign stake.json --genesis genesis.json --key 6.key --nonce 1 -o bundle >/dev/null 2>err || fail "no stake: $(cat err)"
    await curl -sf -m "$patience" -o answer --data-binary @bundle "${url[$here]}/bundles" || fail "the coordinator does not accept a transaction"
done
sits() { status 6 && grep -q '"member":[1-9]' status.6; }
await sits || fail "somebody new gets no seat: $(head -c 2500 status.6)"
members=6
publish 6
completed() { # a committee says so some batches after it took over, and the first member reads that by itself
    dsdn-replay inspect data.1/log --require authorised --where 'type == CommitteeHandoffCompleted && outcome == OK' --format ndjson --quiet >out 2>err &&
        [ "$(wc -l <out)" -ge "$last" ]
}
await completed || fail "$(wc -l <out) hand-offs of $last: $(cat out err)"

# ---- everybody has the same log, signed by one committee after the other
next=
for i in $(seq "$members"); do
    end "$i" TERM
    ends 0 dsdn-replay --verify "data.$i/log" --require authorised --json
    batches=$(number batches out)
    [ -z "$next" ] || [ "$batches" -ge "$next" ] || next=$batches
    next=${next:-$batches}
done
first=
for i in $(seq "$members"); do
    ends 0 dsdn-replay "data.$i/log" --require authorised --to "seq:$((next - 1))" --json
    root=$(text root out)
    [ "${first:=$root}" = "$root" ] || fail "member $i has another log"
done
# The last gift was seen in the log of the sixth; whoever ended before may lack it.
ends 0 dsdn-replay query data.6/log --require authorised --table account --key "$(printf '%064d' 5)" --format ndjson --quiet
says "\"balance\":\"$gifts\""
grep -h -E "EVIDENCE|ALARM" log.? && fail "somebody signed twice"
exit $failed
