#!/bin/bash
# A log whose beginning the node of Celestia has pruned: who has nothing begins behind the state of a checkpoint or an
# archive whose root the user names, the coordinator that lost its directory too; what is wrong about it has a refusal.
# usage: test_begin.sh DIRECTORY with dsdn, dsdn-replay, dsdn-devnet and dsdn-coordinator
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
for program in dsdn dsdn-replay dsdn-devnet dsdn-coordinator; do [ -x "$bin/$program" ] || exit 1; done
work=$(in_memory)
devnet= pid=
trap 'clean_up $pid $devnet' EXIT
cd "$work" || exit 1
mkdir tmp
export TMPDIR=$work/tmp
unset DA_AUTH_TOKEN
ns=$(printf '%038d' 0)6473646e2d7465737434

# run STATUS ARGUMENTS...: runs dsdn-replay, output in ./out and ./err, and compares the exit status.
run() {
    ends "$1" timeout "$patience" "$bin/dsdn-replay" "${@:2}"
}

header() { # HEIGHT: HEIGHT:HASH
    echo "$1:$(header_hash "$1")"
}

# node OPTIONS...: the devnet, begun or begun again on its blocks.
node() {
    [ -n "$devnet" ] && kill "$devnet" && wait "$devnet"
    : >devnet.out
    "$bin/dsdn-devnet" --listen 127.0.0.1:0 --blocks submit --token-file token --home chain "$@" >devnet.out 2>devnet.err &
    devnet=$!
    wait_line devnet.out
    url=$(text url devnet.out)
    da="celestia:$url?namespace=$ns"
    source="$da --genesis genesis.json --token-file token.read"
}

coordinator() { # DATA ARGUMENTS...: in place of this shell, so that it can be ended as a job
    exec timeout "$patience" "$bin/dsdn-coordinator" --genesis genesis.json --key key --data "$@" --da "$da" \
        --token-file token.write --poll 20 --delay 20 --idle 60000 --batch-events 250
}

sample() { # SEED FILE
    "$bin/dsdn-coordinator" sample --genesis genesis.json --seed "$1" --events 500 --per-bundle 50 -o "$2" || fail "sample"
}

init() { # NETWORK GENESIS KEY
    "$bin/dsdn-coordinator" init --network "$1" --key "$3" --da "$da" --chain-id devnet-1 --token-file token.read -o "$2" \
        >init.out 2>err || fail "init: $(cat err)"
}

# Before there is a genesis no height is wanted, so the message names none.
"$bin/dsdn-coordinator" init --network test --key key --da "celestia:http://127.0.0.1:1?namespace=$ns" --chain-id devnet-1 -o none.json \
    >/dev/null 2>waiting.err &
until_says "waiting for a node: http://127.0.0.1:1: " waiting.err
{ kill -9 $! && wait $!; } 2>/dev/null

# ---- twelve batches at heights 4 to 19, and what was kept of them ----
node --first-blocks 3 --time-step 100 --genesis-time "$(date -u -d "-60 seconds" +%FT%TZ)"
init test genesis.json key
init other other.json other.key
for i in 1 2 3 4 5 6; do
    sample $i all
    (coordinator data --bundles all --once --quiet) >status 2>err || fail "publish: $(head -c 400 err)"
    call devnet.Produce '[2]' >/dev/null
done
call devnet.Produce '[84]' >/dev/null
call devnet.Info '[]' >info
head=$(number head info)
# shellcheck disable=SC2086
run 0 --verify $source --state mirror --json
root=$(text root out)
run 0 checkpoint create mirror --require authorised --at seq:1 -o 1.ckp --json
root1=$(text root out)
run 0 checkpoint create mirror --require authorised --at seq:7 -o 7.ckp --json
root7=$(text root out)
says '"height":' out
# shellcheck disable=SC2086
run 0 record $source --to height:16 -o begin.dsdn
run 0 begin.dsdn --json
archive_root=$(text root out)
run 0 export mirror --from seq:6 -o tail.dsdn

# ---- the node prunes ----
node --keep $((head - 10))
# shellcheck disable=SC2086
run 6 --verify $source
says "height 3: pruned, the node's oldest block is 11" err
says "requested header (3) is below Tail (11)" err
says "use an archival node, or start from a recent state with --trusted-state ROOT:FILE" err
# shellcheck disable=SC2086
run 6 --verify $source --state fresh # what it leaves is in nobody's way
# shellcheck disable=SC2086
run 6 record $source -o no.dsdn
says "use an archival node" err
grep -q -- --trusted-state err && fail "record offers what it does not take"

begins() { # BATCH HEIGHT ROOT FILE
    # shellcheck disable=SC2086
    run 0 --verify $source --trusted-state "$3:$4" --expect-root "$root" --json
    says '"ok":true' out
    says '"assurance":"included"' out
    says "\"first_seq\":$1,\"last_seq\":11" out
    says "\"holds_from\":{\"seq\":$1,\"height\":$2,\"trusted_root\":\"$3\"}" out
    says '"source":"pinned"' out
}
begins 8 13 "$root7" 7.ckp
begins 10 16 "$archive_root" begin.dsdn
# shellcheck disable=SC2086
run 0 --verify $source --trusted-state "$root7:7.ckp" --state fresh
says "holds from:   batch 8 on, height 13" out
says "on trust:     the state after batch 7, root $root7" out
says "root:         $root" out
# shellcheck disable=SC2086
run 6 --verify $source --state fresh --require canonical
says "the log starts from a trusted state" err
# shellcheck disable=SC2086
run 0 --verify $source --state fresh --from seq:10 --json
says "\"trusted_root\":\"$root7\"" out
run 0 --verify fresh --require authorised --json
says '"holds_from":{"seq":8,"height":null' out
run 0 query fresh --require authorised --table node --format ndjson
cp out nodes
run 0 query mirror --require authorised --table node --format ndjson
cmp -s out nodes || fail "another state"

# The index is derived, but for the word that the first state is good.
rm -rf fresh/index
# shellcheck disable=SC2086
run 6 --verify $source --state fresh
says "specify the trusted state again" err
# shellcheck disable=SC2086
run 0 --verify $source --state fresh --trusted-state "$root7:7.ckp" --expect-root "$root"
# The settled point is read again from the first state on.
flip fresh/follow 50
# shellcheck disable=SC2086
run 0 --verify $source --state fresh --expect-root "$root"
# The option may stay when the file is gone.
# shellcheck disable=SC2086
run 0 --verify $source --state fresh --trusted-state "$root7:gone.ckp" --expect-root "$root"

# ---- what is wrong ----
refuses() { # STATUS TEXT ROOT:FILE
    # shellcheck disable=SC2086
    run "$1" --verify $source --trusted-state "$3"
    says "$2" err
}
run 1 --verify begin.dsdn --trusted-state "$root7:7.ckp"
says "--from checkpoint:FILE" err
refuses 1 "--trusted-state expects ROOT:FILE" 7.ckp
refuses 1 "--trusted-state expects ROOT:FILE" "${root7%?}:7.ckp"
refuses 2 "gone.ckp" "$root7:gone.ckp"
refuses 3 "ROOT: the checkpoint's state root is $root7; expected $root1" "$root1:7.ckp"
refuses 3 "ROOT: the state root after the archive's last batch is $archive_root" "$root1:begin.dsdn"
refuses 6 "height 3: pruned, the node's oldest block is 11" "$root1:1.ckp"
refuses 6 "the archive begins at batch 6" "$root1:tail.dsdn"
refuses 4 "not a checkpoint" "$root7:genesis.json"
cp 7.ckp bad.ckp
flip bad.ckp 100000
refuses 4 "CHECKSUM" "$root7:bad.ckp"
head -c 100000 7.ckp >bad.ckp
refuses 4 "TRUNCATED" "$root7:bad.ckp"
head -c 3 7.ckp >bad.ckp
refuses 4 "bad.ckp" "$root7:bad.ckp"
run 3 --verify "$da" --genesis other.json --token-file token.read --trusted-state "$root7:7.ckp"
says "WRONG_GENESIS: the trusted state belongs to another network" err
run 3 --verify "$da" --genesis other.json --token-file token.read --trusted-state "$archive_root:begin.dsdn"
says "WRONG_GENESIS: the trusted state belongs to another network" err
# A log that ends before the state cannot go on behind it, and is not thrown away.
# shellcheck disable=SC2086
run 0 --verify begin.dsdn --genesis genesis.json
run 0 export begin.dsdn --to seq:3 -o short/
# shellcheck disable=SC2086
run 1 --verify $source --state short --trusted-state "$root7:7.ckp"
says "this log ends before batch 4, and the trusted state is after batch 7; to start from that state, move this directory away" err
# A node that says something else each time, and one with another chain.
call devnet.Fault '[{"kind":"error","method":"header.*","from":1,"to":60,"text":"requested header (7) is below Tail (9)"}]' >/dev/null
refuses 6 "the node contradicts itself: it reports this height as pruned, but its oldest block as 9" "$root7:7.ckp"
call devnet.Clear '[0]' >/dev/null
call devnet.Fault '[{"kind":"fork","from":12}]' >/dev/null
refuses 3 "height 12" "$root7:7.ckp"
call devnet.Clear '[0]' >/dev/null

# Killed with -9 while it begins: the same command goes on.
for i in $(seq 12); do
    [ $((i % 4)) = 1 ] && rm -rf killed
    # shellcheck disable=SC2086
    "$bin/dsdn-replay" --verify $source --state killed --trusted-state "$root7:7.ckp" --quiet >/dev/null 2>&1 &
    pid=$!
    sleep "0.$((i * 37 % 30 + 1))"
    kill -9 $pid
    wait $pid
    pid=
done 2>/dev/null
# shellcheck disable=SC2086
run 0 --verify $source --state killed --trusted-state "$root7:7.ckp" --expect-root "$root"

# ---- a coordinator that lost its directory ----
sample 7 all
coordinator lost --listen 127.0.0.1:0 >line 2>log &
pid=$!
until_says "height 3: pruned, the node's oldest block is 11" log
says "use an archival node, or continue from a checkpoint with --coordinator URL or --trusted-state ROOT:FILE" log
kill $pid
wait $pid
coordinator lost --trusted-state "$root7:7.ckp" --bundles all --once -v --listen 127.0.0.1:0 >status 2>log &
pid=$!
until_says "applied 11" log
says "starts at batch 8; the state before it is trusted" log
# What the lost lock had signed may still be under way: nothing is signed before it cannot count any more.
# Each new block prunes an old one, so none is made before the coordinator has read them all.
lock_is_fresh() { fetch "$(text listening status)/status" >answer && file_has '"state":"FRESH_LOCK"' answer; }
await lock_is_fresh || fail "it does not wait for its lock: $(head -c 1500 answer)"
grep -q " signed 12 " log && fail "signed at once: a second batch for a sequence is possible"
ended() { # it counts its blocks from the head that it finds, however late it comes there
    call devnet.Produce '[2]' >/dev/null
    nap 0.03
    ! kill -0 $pid 2>/dev/null
}
await ended
wait $pid || fail "the coordinator: $(tail -3 log)"
pid=
says " signed 12 " log
says '"events":3500' status
node --keep 0 # an archival one: its file has everything
# shellcheck disable=SC2086
run 0 --verify $source --state mirror --json
says '"assurance":"canonical"' out
says '"batches":14,"events":3500' out

# ---- a trusted header that is too old ----
rm -rf chain
node --first-blocks 3 --time-step 3600000 --genesis-time "$(date -u -d '9 days ago' +%FT%TZ)"
rm genesis.json key
init test genesis.json key
entries=
for i in 1 2 3; do echo "$("$bin/dsdn" key v$i) $i"; done | sort >validators
while read -r id i; do
    entries="$entries${entries:+, }{\"id\": \"$id\", \"stake\": {\"asset\": 0, \"units\": \"1000000000000\"}, \"name\": \"v$i\"}"
done <validators
sed -i "s/\"validators\": \[\]/\"validators\": [$entries]/; s/\"key\": \"authority_timeout_ms\"/\"key\": \"attest_every\", \"value\": \"1\"}, {&/" genesis.json
call devnet.Produce '[170]' >/dev/null
young=$(header 173)
sample 8 all
(coordinator young --bundles all --once --quiet --trusted-header "$young") >status 2>err || fail "publish: $(head -c 400 err)"
run 0 checkpoint create young/log --require authorised --at seq:0 -o 0.ckp --json
root0=$(text root out)
# Two of three validators say what the state behind batch 0 was.
for i in 1 2; do
    echo "{\"type\": \"CheckpointDeclared\", \"version\": 1, \"payload\": {\"sequence\": \"0\", \"root\": \"$root0\"}}" >event
    "$bin/dsdn" sign event --key v$i --genesis genesis.json -o said.$i || fail "sign"
done
cat said.1 said.2 >all
(coordinator young --bundles all --once --quiet) >status 2>err || fail "publish: $(head -c 400 err)"
# Verified headers can be lost: the settled state names one that is young enough.
call devnet.Produce '[25]' >/dev/null
for i in 9 10; do
    sample $i all
    (coordinator young --bundles all --once --quiet) >status 2>err || fail "without headers: $(head -c 400 err)"
    rm -r young/primary
done
node --keep 60
v1=$("$bin/dsdn" key v1) v2=$("$bin/dsdn" key v2) v3=$("$bin/dsdn" key v3)
# shellcheck disable=SC2086
run 0 --verify $source --trusted-state 0.ckp --trusted-validators "$v1,$v2" --trusted-header "$young" --json
says "\"holds_from\":{\"seq\":1,\"height\":174,\"trusted_root\":\"$root0\",\"validators\":2,\"agree\":2}" out
says "2 of 2 validators confirmed the state after batch 0" out
# shellcheck disable=SC2086
run 6 --verify $source --trusted-state 0.ckp --trusted-validators "$v1,$v2,$v3" --trusted-header "$young"
says "2 of 3 validators confirmed the state after batch 0; more than two thirds are required" err
# shellcheck disable=SC2086
run 1 --verify $source --trusted-state 0.ckp --trusted-validators "$v1,$v2"
says "--trusted-validators requires --trusted-header HEIGHT:HASH" err
# shellcheck disable=SC2086
run 1 --verify $source --trusted-state 0.ckp --trusted-validators "$v1,$v1" --trusted-header "$young"
says "twice" err
# shellcheck disable=SC2086
run 1 --verify $source --trusted-validators "$v1"
says "--trusted-validators requires --trusted-state FILE" err
# shellcheck disable=SC2086
run 0 --verify $source --trusted-state "$root0:0.ckp"
old=$(header "$(call devnet.Info '[]' | sed 's/.*"tail":\([0-9]*\).*/\1/')")
# shellcheck disable=SC2086
run 0 --verify $source --trusted-state "$root0:0.ckp" --trusted-header "$old"
node
old=$(header 5)
# shellcheck disable=SC2086
run 0 --verify $source --trusted-state "$root0:0.ckp" --trusted-header "$old" --json # the state's own header has not expired
jq -e '.pins[] | select(.option == "--trusted-header") | .result == "agrees"' out >/dev/null || fail "the old header was not compared: $(<out)"
# shellcheck disable=SC2086
run 3 --verify $source --trusted-state "$root0:0.ckp" --trusted-header "5:${young#*:}"
# shellcheck disable=SC2086
run 6 --verify $source --trusted-header "$old"
says "UNVERIFIED" err
says "--trusted-header HEIGHT:HASH" err
[ -z "$(ls tmp)" ] || fail "left behind: $(ls tmp)"

[ $failed = 0 ] && echo "all well"
exit $failed
