#!/bin/bash
# A ledger changes its sequencer, loses that key with its host, and goes on with a standby.  Celestia keeps two of its six days,
# and all of them verify from the URL of the last sequencer.
# Usage: test_ledger_lasts.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc python3 curl jq
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
day=86400 written=0 catalogue=v1.so

write() { # HOST...: each transaction counts exactly once
    local host urls=()
    for host; do urls+=("${address[$host]}"); done
    succeeds python3 -c 'import sys, dsdn.ledger as l
ledger = l.connect(sys.argv[2:])
ledger.send(l.Key.generate(), {"type": "Written", "payload": {"topic": "t", "number": 0, "add": 1}})
assert ledger.row("note", ["t", 0])["count"] == sys.argv[1]' $((written += 1)) "${urls[@]}"
}
head_height() { call header.LocalHead '[]' | sed 's/.*"header":{[^}]*},"chain_id":"[^"]*","height":"\([0-9]*\)".*/\1/'; }
pass_time() { # DAYS_AGO HOST...
    local host
    call devnet.CatchUp "[$(($1 * day))]" >/dev/null
    for host in "${@:2}"; do await curl -sfo /dev/null "${address[$host]}/proofs/$(head_height)" || fail "$host lacks a proof"; done
}
verifies() { # SOURCE OPTION...: up to the newest transaction
    ends 0 dsdn-replay --verify "$@" --genesis genesis.json --catalogue v1.so --require canonical
    ends 0 dsdn-replay query "$@" --catalogue v1.so --table note --format csv
    says "t,0,$written"
}
has_ended() { # HOST TEXT
    until_says "$2" "$1.log"
    wait "${pid[$1]}"
    [ $? = 3 ] || fail "$1 does not end with status 3"
}

module 1
start_devnet --age 8d --time-step 600000 --first-blocks 3 --blocks submit --keep-for 49h --rotate-every 100
pass_time 6
found_ledger --parameter attest_every=2 --parameter fork_window=2
b=$(new_key b) c=$(new_key c) d=$(new_key d)
for wrong in "${b:2}" "$(printf %064d 0)"; do refuses 1 "--standby" dsdn-coordinator --standby "$wrong"; done

# ---- a ledger verifies before its first day is over
start a --idle 3600000
until_says "without a standby" a.log
write a
verifies a
# Its proofs are six days old, so an audit of its URL must name an end.
refuses 6 "more than three days ago" dsdn-replay --verify "${address[a]}" --genesis genesis.json --catalogue v1.so
ends 0 dsdn-replay --verify a --genesis genesis.json --catalogue v1.so --json
end=seq:$(number last_seq out)
ends 0 dsdn-replay --verify "${address[a]}" --state audit --genesis genesis.json --catalogue v1.so --require canonical --to "$end"
ends 0 dsdn-replay query "${address[a]}" --state audit --catalogue v1.so --table note --format csv --at "$end"
says "t,0,$written"

# ---- a standby signs nothing unasked
start b --take-over 2
until_says "restart the sequencer with --standby $b" b.log
stop a -KILL
rm -r a/proofs # as in the directory of a release that kept none
start a --standby "$b"
until_says "--take-over names another epoch" b.log
until_answers b ready STANDBY
await curl -sfo /dev/null "${address[a]}/proofs/$(text da_start <(tr -d ' ' <genesis.json))" || fail "missing proofs are not read again"
stop a
start a --standby none
until_answers b ledger '"standby":null'
stop a
start a --standby "$b"
for ago in 5 4; do
    pass_time $ago a b
    write b a
done
until_answers b ledger '"epoch":0'
cursor=$(text cursor page)

# ---- the sequencer makes way for the standby, and for nobody else
succeeds python3 "$notes/rival.py" "$url" "${address[a]}" b.key forged
succeeds python3 "$notes/rival.py" "$url" "${address[a]}" c.key genuine
write a
! file_has "is taking over" a.log || fail "a stranger has paused the sequencer"
succeeds python3 "$notes/rival.py" "$url" "${address[a]}" b.key genuine
until_says "the standby is taking over" a.log
until_answers a ready NO_AUTHORITY
stop b
cp -a b twin
start twin --key b.key
until_says "restart with --take-over 1" twin.log
start b --take-over 1 --standby "$c"
has_ended a "this key was replaced: the sequencer of epoch 1 is $b"
has_ended twin "another process has taken over with this key"
write a b
pass_time 3 b
write b

# ---- the first host becomes the standby, after Celestia has pruned the beginning
has_days() { [ "$(fetch "${address[$1]}/index.txt" | wc -l)" -gt "$2" ]; }
await has_days b 2 || fail "no days are written"
ends 6 dsdn-replay --verify "$da" --genesis genesis.json --token-file token.read --catalogue v1.so
mv a c
start c --take-over 1
pass_time 2 b c
write c b

# ---- the key and the host are lost
stop b -KILL
rm -r b b.key
stop c
start c --take-over 2 --standby "$d"
write b c
pass_time 1 c

# ---- a new key on the same host
stop c
start c --key d.key --take-over 3 --standby "$d"
write c
until_answers c ledger "\"epoch\":3,\"sequencer\":\"$d\",\"standby\":null"
succeeds python3 -c 'import sys, dsdn.ledger as l
for batch in l.connect(sys.argv[1]).subscribe(cursor=sys.argv[2]):
    if any(change["row"]["count"] == sys.argv[3] for change in batch["changes"]): break' "${address[c]}" "$cursor" $written

await has_days c 4 || fail "the standby has no days"

# ---- the only host is lost too: the manual's recovery, from a copy of its days and the key of a standby
stop c
start c --key d.key --standby "$(new_key standby)"
write c
stop c -KILL
cp -r c/days days-copy
rm -r c d.key
sequencer() { start c "$@"; }
HEADER=$(dsdn-replay doctor "$da" --genesis genesis.json --token-file token.read 2>&1 | grep -Eo -m1 '[0-9]+:[0-9a-f]{64}')
recovery=$(sed -n '/^## Recover from day files/,/^## /p' "$root/docs/guide/run-a-ledger.md" | sed -n '/^```sh/,/^```/{/^```/!p}')
EPOCH=4 NEXT_PUBLIC_KEY=$b HEADER=$HEADER eval "$recovery" >recovery.log 2>&1
write c
until_answers c ledger '"epoch":4'
await dsdn-replay --verify "${address[c]}" --genesis genesis.json --catalogue v1.so >recovered.log 2>&1 || fail "the recovered ledger does not verify"
await has_days c 4 || fail "the recovered ledger has not written its days again"

stop devnet
verifies "${address[c]}"
verifies "${address[c]}" --state audit
ends 0 dsdn-replay --verify c/days --genesis genesis.json --catalogue v1.so --require canonical
ends 0 dsdn-replay record "${address[c]}" --catalogue v1.so -o all.dsdn
verifies all.dsdn

# ---- the files
status() { curl -so page -w '%{http_code}' "${address[c]}/$1" "${@:2}"; }
first=$(basename "$(compgen -G 'c/days/*.dsdn' | sort | head -1)")
[ "$(status "$first" -r 10-29)" = 206 ] && cmp page <(tail -c +11 "c/days/$first" | head -c 20) || fail "a range of a day"
[ "$(status "$first" -r 999999999-)" = 416 ] || fail "a range after the end"
touch c/days/private
for name in 1999-01-01.dsdn 1.checkpoint private ..%2Fsigner.journal proofs/999999; do
    [ "$(status $name)" = 404 ] || fail "$name is served"
done

# ---- the heights after the last day are not trusted
cp -r c/days copy && mkdir copy/proofs
sed -i '$d' copy/index.txt
after=proofs/$(($(tail -1 copy/index.txt | cut -d' ' -f3) + 1))
succeeds curl -sfo copy/newest.step "${address[c]}/newest.step"
refuses 6 "the proof of height" dsdn-replay --verify copy --genesis genesis.json --catalogue v1.so
succeeds curl -sfo "copy/$after" "${address[c]}/$after"
verifies copy
cp "copy/$after" genuine
LC_ALL=C sed -i s/DSDB/DSDX/ "copy/$after"
ends 3 dsdn-replay --verify copy --genesis genesis.json --catalogue v1.so
mv genuine "copy/$after"
truncate -s -1 "copy/$after"
refuses 4 "is cut off" dsdn-replay --verify copy --genesis genesis.json --catalogue v1.so
exit $failed
