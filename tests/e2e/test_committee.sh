#!/bin/bash
# A log whose authority is a committee: its members make their key together, sign batches by turns, and the log goes on when one of
# them is away.  Everybody has the same log.
# usage: test_committee.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-devnet and dsdn-replay
# DSDN_MEMBERS=4: with four members, of whom one is stopped, killed, put back to an older copy of itself, and lies (committee_liar)
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
export PATH=$bin:$PATH
members=${DSDN_MEMBERS:-3}
threshold=$((members == 3 ? 2 : 2 * members / 3 + 1))
work=$(in_memory)
declare -A pid=() url=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

end() { # NAME SIGNAL
    kill "-$2" "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    unset "pid[$1]"
}

# ---- the key ceremony: each member knows the others by key and address
named=()
for i in $(seq "$members"); do
    key=$(dsdn key "$i.key") || fail "no key"
    named+=(--member "$key@127.0.0.1:$(free_port)")
done
refuses 1 "not in the list of members" dsdn-coordinator ceremony --key 1.key "${named[@]:2}" --share x.share -o x.json
ceremonies=()
for i in $(seq "$members"); do
    dsdn-coordinator ceremony --key "$i.key" "${named[@]}" --threshold "$threshold" --share "$i.share" -o "$i.json" >"$i.made" 2>"$i.err" &
    ceremonies+=($!)
done
for p in "${ceremonies[@]}"; do wait "$p" || fail "a ceremony fails: $(cat ./*.err)"; done
for i in $(seq 2 "$members"); do cmp -s 1.json "$i.json" || fail "member $i made another committee"; done
refuses 1 "different key" dsdn-coordinator --genesis 1.json --key 2.key --share 1.share --committee 1.json --data x --da celestia:http://127.0.0.1:1

# ---- the network
dsdn-devnet --listen "127.0.0.1:$(free_port)" --home home --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
node=$(text url devnet.out)
da="celestia:$node?namespace=$(printf '%038d' 0)6473646e2d67726f7570"
succeeds dsdn-coordinator init --network test --committee 1.json --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json
member() { # NUMBER
    rm -f "line.$1"
    dsdn-coordinator --genesis genesis.json --key "$1.key" --share "$1.share" --committee 1.json --data "data.$1" --da "$da" \
        --token-file token.write --poll 50 --delay 50 --idle 2000 --listen 127.0.0.1:0 -v >"line.$1" 2>>"log.$1" </dev/null &
    pid[$1]=$!
    wait_line "line.$1"
    url[$1]=$(text listening "line.$1")
}
for i in $(seq "$members"); do member "$i"; done

status() { fetch "${url[$1]}/status" >"status.$1"; }
has() { status "$1" && [ "$(number events "status.$1")" -ge "$events" ]; }
events=0
# publish MEMBER: 40 events are handed to it, and come into its log, whoever publishes them.
publish() {
    dsdn-coordinator sample --genesis genesis.json --events 40 --seed $((++seed)) -o bundles >/dev/null 2>&1 || fail "no sample"
    await curl -sf -m "$patience" -o answer --data-binary @bundles "${url[$1]}/bundles" || fail "the coordinator does not accept a transaction"
    events=$((events + 40))
    await has "$1" || fail "$(number events "status.$1") events of $events are in the log of $1: $(head -c 1500 "status.$1")"
}
seed=0
for i in $(seq "$members"); do publish "$i"; done

# ---- one is killed, and comes back
end 1 KILL
publish 2
publish 3
member 1
await has 1 || fail "a member that was killed stays behind: $(head -c 1500 status.1)"
publish 1

if [ "$members" -gt 3 ]; then
    # ---- one hangs; one is put back to an older copy of itself
    kill -STOP "${pid[2]}"
    publish 1
    publish 3
    kill -CONT "${pid[2]}"
    end 3 KILL
    cp -r data.3 copy
    member 3
    publish 3
    publish 4
    end 3 KILL
    rm -r data.3
    mv copy data.3
    member 3
    publish 3
    # ---- one lies: his signature is wrong, and his words convict him
    end 4 KILL
    committee_liar genesis.json 4.key 4.share "$(grep -o "$(dsdn key 4.key)@[^ ]*" <<<"${named[*]}" | sed 's/.*@//')" >liar.out 2>liar.err &
    pid[4]=$!
    wait_line liar.out
    for i in 1 2 3 1 2 3; do publish "$i"; done
    ends 0 cat log.1 log.2 log.3
    says "sent a wrong partial signature"
    ends 0 dsdn-coordinator faults --genesis genesis.json data.[123]/members.journal
    grep "sent a wrong partial signature" out >wrong
    [ "$(wc -l <wrong)" -eq 1 ] && grep -q "$(dsdn key 4.key)" wrong || fail "not the liar alone is convicted: $(cat out)"
    end 4 KILL
fi

# ---- too few are left: they say so, and go on as soon as one is back
away=$((members - threshold + 1))
for i in $(seq "$away"); do [ -n "${pid[$i]:-}" ] && end "$i" KILL; done
[ "$members" -gt 3 ] && away=1 # the liar is gone already
last=3
says_so() { status $last && grep -q MEMBERS_AWAY "status.$last"; }
await says_so || fail "nobody says that members are away: $(head -c 800 status.$last)"
dsdn-coordinator sample --genesis genesis.json --events 40 --seed $((++seed)) -o bundles >/dev/null 2>&1
curl -s -m "$patience" --data-binary @bundles "${url[$last]}/bundles" >answer
grep -q '"accepted":\["' answer || fail "a bundle is refused: $(head -c 300 answer)"
events=$((events + 40))
for i in $(seq "$away"); do member "$i"; done
[ -n "${pid[2]:-}" ] || member 2
await has $last || fail "the log does not go on: $(head -c 1500 status.$last)"

# ---- everybody has the same log, each batch signed by the group
next=
for i in 1 2 3; do
    end "$i" TERM
    ends 0 dsdn-replay --verify "data.$i/log" --require authorised --json
    batches=$(number batches out)
    [ -z "$next" ] || [ "$batches" -ge "$next" ] || next=$batches
    next=${next:-$batches}
done
for i in 1 2 3; do
    ends 0 dsdn-replay "data.$i/log" --require authorised --to "seq:$((next - 1))" --json
    root=$(text root out)
    [ "${first:=$root}" = "$root" ] || fail "member $i has another log"
done
grep -h -E "EVIDENCE|ALARM" log.? && fail "somebody signed twice"
exit $failed
