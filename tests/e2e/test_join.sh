#!/bin/bash
# A network whose genesis is older than the trusting period, and whose first heights Celestia then prunes: every program
# joins it and returns to it with nothing but a coordinator's URL.  test_join_fetch.c has more ways to lie.
# usage: test_join.sh DIRECTORY with the programs
set -u
tests=$(realpath "$(dirname "$0")/..")
# shellcheck source=tests/e2e/cli.sh
. "$tests/e2e/cli.sh"
bin=$(realpath "$1")
work=$(in_memory)
declare -A pids http
trap 'clean_up "${pids[@]}"' EXIT
cd "$work" || exit 1
export PATH=$bin:$PATH HOME=$work
unset DA_AUTH_TOKEN
ns=$(printf '%038d' 0)6473646e2d7465737434
keep=120
born=$(date -u -d '-168 hours -1 minute' +%FT%TZ)
for name in da co second proxy node chunks gateway v1 v2 v3; do http[$name]=$(free_port); done
url=http://127.0.0.1:${http[da]} co=http://127.0.0.1:${http[co]} proxy=http://127.0.0.1:${http[proxy]}

after_failure() { exit 1; } # each step needs those before it
start() { # NAME COMMAND...
    : >"$1.out"
    "${@:2}" >"$1.out" 2>>"$1.log" </dev/null &
    pids[$1]=$!
}
stop() {
    kill -9 "${pids[$1]}" && wait "${pids[$1]}" 2>/dev/null
    unset "pids[$1]"
}
is_ready() { fetch -f "http://127.0.0.1:${http[$1]}/ready" >/dev/null; }
becomes_ready() { await is_ready "$1" || fail "$1 is not ready: $(tail -3 "$1.log")"; }
devnet() {
    start da dsdn-devnet --listen "127.0.0.1:${http[da]}" --home chain --skip-auth --token-file token --blocks submit \
        --time-step 3000 --genesis-time "$born" "$@"
    wait_line da.out
}
height() { call devnet.Info '[]' | jq ".result.$1"; }
# Blocks come with submissions.  A coordinator whose submission was lost in a restart waits for blocks first, so one is made
# whenever the chain has stood still for a second.
last_head=0 moved=$SECONDS
has_pruned() {
    local head
    head=$(height head)
    [ "$head" = "$last_head" ] || last_head=$head moved=$SECONDS
    [ $((SECONDS - moved)) -le 1 ] || call devnet.Produce '[1]' >/dev/null
    [ "$(height tail)" -gt "$1" ]
}
validator() { # NAME OPTION...
    start "$1" dsdn-validator --genesis genesis.json --da "$url" --key "$1.key" --data "$1" --poll 20 --listen 127.0.0.1:0 \
        --http "127.0.0.1:${http[$1]}" "${@:2}"
}
node() {
    start node dsdn-node run --data node --da "$url" --coordinator "$co" --poll 20 --listen "127.0.0.1:${http[chunks]}" \
        --http "127.0.0.1:${http[node]}"
}
lies() { # MODE STATUS TEXT HOME
    echo "$1" >mode
    refuses "$2" "$3" dsdn list --all --home "$4" --coordinator "$proxy"
}

# ---- the genesis names a header that has just expired; the head is good for 20 minutes, and each block adds to that ----
devnet --first-blocks 3
members=()
for name in v1 v2 v3; do members+=(--validator "$(dsdn key $name.key)"); done
ends 0 dsdn-coordinator init --network old --key key --chain-id devnet-1 --da "celestia:$url?namespace=$ns" "${members[@]}" \
    --parameter attest_every=10 -o genesis.json
genesis=$(text genesis out)
call devnet.Produce '[420]' >/dev/null
recent=423:$(header_hash 423)
start co dsdn-coordinator --genesis genesis.json --key key --data co --da "celestia:$url" --poll 20 --delay 20 --idle 40 \
    --listen "127.0.0.1:${http[co]}" --trusted-header "$recent" --public-da "$url"
start proxy python3 "$tests/e2e/join_proxy.py" "${http[proxy]}" "$co"
becomes_ready co
validator v1 --coordinator "$co"
validator v2 --trusted-header "$recent" # it declares through Celestia
validator v3 --coordinator "$co"

# ---- init ----
refuses 3 "its genesis hash is $genesis" dsdn init "$co" --home user --genesis-hash "$(printf '%064d' 1)"
[ ! -e user/network ] || fail "a refused genesis was kept"
ends 0 dsdn init "$co" --home user
says "genesis hash: $genesis" err
says "compare its hash" err
ends 0 dsdn-node init --data node --genesis "$co" --genesis-hash "$genesis" --zone a --address "127.0.0.1:${http[chunks]}" \
    --capacity 1 --coordinator "$co" --post
node

# ---- the trusting period is over ----
echo token >mode
await curl -sfo /dev/null "$proxy/network" || fail "no proxy"
ends 0 dsdn init "$proxy" --home careful
DA_AUTH_TOKEN=secret start careful dsdn list --all --home careful
until_says Content-Length posted
stop careful
! file_has secret posted || fail "the token went to an endpoint that a coordinator named"
lies header 3 "Celestia header is refused" user
echo no-checkpoints >mode
ends 0 timeout "$patience" dsdn list --all --home user --coordinator "$proxy"
says "trusting the Celestia header" err
becomes_ready node
head -c 50000 /dev/urandom >file
ends 0 timeout "$patience" dsdn upload file --copies 1 --home user
until_says "serving the declared checkpoint" co.log
snapshot_agrees() { # with its file and with the log; it may be replaced meanwhile
    local sequence
    sequence=$(fetch -f "$co/snapshots" | jq -r 'first(.snapshots[] | select(.complete)).sequence') &&
        fetch -f "$co/snapshots/$sequence" | jq -e --arg bytes "$(stat -c %s "co/checkpoints/$(printf %012d "$sequence").checkpoint")" \
            '.bytes == $bytes and ([.declarations[].root] | unique) == [.root] and any(.declarations[]; .signer == "sequencer")' >/dev/null
}
await snapshot_agrees || fail "/snapshots does not describe the checkpoint: $(fetch "$co/snapshots")"
! fetch -f "$co/snapshots/1" >/dev/null 2>&1 || fail "there is a snapshot after batch 1"

# ---- Celestia prunes what a user, a node and a validator would have to read next ----
stop node
stop v3
away=$(height head)
stop da
devnet --keep $keep
await has_pruned "$away" || fail "nothing is pruned"
cp -r user/follow/log/segments before
lies root 3 "did not declare this root" user
lies no-checkpoints 6 "no checkpoint that is newer than this log" user
diff -r before user/follow/log/segments >/dev/null || fail "a refused checkpoint changed the log"
node
validator v3 --coordinator "$co"
start gateway dsdn-ingress --genesis genesis.json --da "$url" --data gateway --poll 20 --listen "127.0.0.1:${http[gateway]}" \
    --coordinator "http://127.0.0.1:${http[second]},$co"
for name in node v3 gateway; do
    becomes_ready $name
    says "of 3 validators" $name.log
done
ends 0 timeout "$patience" dsdn get file -o returned --home user
says "continuing from the checkpoint after batch" err
cmp file returned || fail "the returning user's file differs"
compgen -G 'user/follow/log.before-*' >/dev/null || fail "the old log is gone"
[ -s v3/signed ] || fail "the validator's journal is gone"

# ---- a second machine: init comes first, then the key ----
ends 0 dsdn init "$co" --home laptop
unused=$(cat out)
ends 0 dsdn keys import user/key --home laptop
[ "$(dsdn key "laptop/key.${unused:0:16}")" = "$unused" ] || fail "the key that init made is lost"
refuses 2 "may be needed to decrypt files" dsdn keys import v1.key --home laptop
refuses 2 "may be needed to decrypt files" dsdn keys import v1.key --home user
ends 0 timeout "$patience" dsdn list --all --home laptop
says file

# ---- another coordinator joins, and serves checkpoints in turn ----
dsdn key second.key >/dev/null
start second dsdn-coordinator serve --genesis genesis.json --key second.key --data second --da-rpc-url "$url" --da-namespace "$ns" \
    --da-network local --port "${http[second]}" --coordinator "$co"
until_says "continuing from the checkpoint" second.log
until_says "serving the declared checkpoint" second.log

# ---- what is kept stays bounded, and every declared root is right ----
[ "$(find co/checkpoints -name '*.checkpoint' | wc -l)" -le 6 ] || fail "too many are kept: $(ls co/checkpoints)"
stop co
ends 0 dsdn-replay --verify co/log --require authorised --json
[ "$(number attestations out)" -ge 10 ] || fail "few declared roots: $(cat out)"
exit $failed
