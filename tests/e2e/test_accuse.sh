#!/bin/bash
# A member of a committee sends wrong signatures, and signs two batches for one place; others show their journals to the log, and the
# liar's stake pays.
# usage: test_accuse.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-devnet, dsdn-replay, committee_liar and sign_again
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
export PATH=$bin:$PATH
work=$(in_memory)
declare -A pid=() url=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

# ---- four members, any three of whom sign
named=() ceremonies=()
liar=127.0.0.1:$(free_port)
for i in 1 2 3; do named+=(--member "$(dsdn key "$i.key")@127.0.0.1:$(free_port)"); done
named+=(--member "$(dsdn key 4.key)@$liar")
for i in 1 2 3 4; do
    dsdn-coordinator ceremony --key "$i.key" "${named[@]}" --threshold 3 --share "$i.share" -o "$i.json" >/dev/null 2>"$i.err" &
    ceremonies+=($!)
done
for p in "${ceremonies[@]}"; do wait "$p" || fail "a ceremony fails: $(cat ./*.err)"; done

dsdn-devnet --listen "127.0.0.1:$(free_port)" --home home --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
da="celestia:$(text url devnet.out)?namespace=$(printf '%038d' 0)6473646e2d67726f7570"
accuser=$(dsdn key accuser.key)
succeeds dsdn-coordinator init --network test --committee 1.json --da "$da" --chain-id devnet-1 --token-file token.read \
    --feature-level 2 --account "$accuser=10" --account "$(dsdn key 4.key)=2000" -o genesis.json
member() { # NUMBER
    dsdn-coordinator --genesis genesis.json --key "$1.key" --share "$1.share" --committee 1.json --data "data.$1" --da "$da" \
        --token-file token.write --poll 50 --delay 50 --idle 2000 --listen 127.0.0.1:0 -v >"line.$1" 2>>"log.$1" </dev/null &
    pid[$1]=$!
    wait_line "line.$1"
    url[$1]=$(text listening "line.$1")
}
for i in 1 2 3 4; do member "$i"; done

# ---- the fourth has a stake, and begins to lie
speak() { # KEY COMMAND...
    DSDN_TOKEN_FILE=token.read dsdn "${@:2}" --home user --key "$1.key" --quiet
}
succeeds dsdn init --home user --genesis genesis.json --da "$(text url devnet.out)" --coordinator "${url[1]}"
cat >stake.json <<END
{"type": "StakeDeposited", "payload": {"staker": "$(dsdn key 4.key)", "beneficiary": "$(dsdn key 4.key)", "role": 2,
 "amount": {"asset": 0, "units": "100000000000"}, "proof": null}}
END
ends 0 speak 4 send stake.json
ends 0 speak accuser accuse data.1/members.journal
says "no new misbehavior" err
kill "${pid[4]}"
wait "${pid[4]}" 2>/dev/null
committee_liar genesis.json 4.key 4.share "$liar" >liar.out 2>liar.err &
pid[4]=$!
wait_line liar.out
lied() {
    dsdn-coordinator sample --genesis genesis.json --events 5 --seed $((++seed)) -o bundles >/dev/null 2>&1
    local to=$((1 + seed % 3))
    curl -s -m "$patience" --data-binary @bundles "${url[$to]}/bundles" >answer
    grep -q "sent a wrong partial signature" log.1 log.2 log.3
}
seed=0
await lied || fail "nobody notices that a member lies"

# ---- whoever has the journal of somebody it lied to can show it
for i in 1 2 3; do grep -q "sent a wrong partial signature" "log.$i" && break; done
ends 0 speak accuser accuse "data.$i/members.journal"
says "$(dsdn key 4.key) sent a wrong partial signature, and lost 5.00000000 tokens"
ends 0 speak accuser accuse "data.$i/members.journal"
says "no new misbehavior" err

# ---- it signed for two leaders: only both of their journals together show that
succeeds sign_again genesis.json 4.key "data.$i/members.journal" second.journal
ends 0 speak accuser accuse second.journal
says "no new misbehavior" err
ends 0 speak accuser accuse "data.$i/members.journal" second.journal
says "$(dsdn key 4.key) signed two batches with the same sequence number, and lost 99.50000000 tokens"
ends 0 speak accuser accuse data.*/members.journal second.journal
says "no new misbehavior" err
ends 0 dsdn-coordinator faults --genesis genesis.json data.[123]/members.journal second.journal
[ "$(grep -c "$(dsdn key 4.key)" out)" -eq 2 ] && [ "$(wc -l <out)" -eq 2 ] || fail "not the faults of one member: $(cat out)"
judged() { # the accuser saw the verdicts on the primary, which the member reads by itself
    [ "$(dsdn-replay query data.1/log --require authorised --table dispute --format ndjson --quiet 2>err | wc -l)" -ge 2 ]
}
await judged || fail "the verdicts do not come into the log of a member: $(cat err)"
for i in 1 2 3; do
    kill "${pid[$i]}"
    wait "${pid[$i]}" 2>/dev/null
    unset "pid[$i]"
done
ends 0 dsdn-replay query data.1/log --require authorised --table dispute --format ndjson --quiet
[ "$(grep -c "\"member\":\"$(dsdn key 4.key)\"" out)" -eq 2 ] && [ "$(wc -l <out)" -eq 2 ] || fail "other verdicts: $(cat out)"
exit $failed
