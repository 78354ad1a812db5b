#!/bin/bash
# A network that begins with protocol version 1 moves to the newest while it runs: three founders schedule it with `dsdn`, none of
# them seeing another's key, and the coordinator publishes it.  Whoever reads the log from its beginning, or goes on from a
# checkpoint of before, comes to the same root.
# usage: test_upgrade.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-devnet, dsdn-replay and old_genesis
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
source_dir=$(realpath "$(dirname "$0")/../..")
PATH=$bin:$PATH
work=$(mktemp -d)
devnet="" pid="" url=""
trap 'clean_up $pid $devnet' EXIT
cd "$work" || exit 1

# produce N: the primary has so many more blocks.  It makes none by itself: so no height comes before its time, however slow
# this machine is.
produce() {
    call devnet.Produce "[$1]" >produced
}

# until_true COMMAND...: a block after the other, until it succeeds.
until_true() {
    local end=$((SECONDS + patience))
    while [ $SECONDS -lt $end ]; do
        "$@" && return
        [ -z "$url" ] || produce 1
        sleep 0.05
    done
    fail "never came: $* (answer: $(head -c 300 answer); log: $(tail -3 log))"
    exit 1
}

# member KEY FILE: its first value.
member() {
    grep -o "\"$1\": *\"\?[0-9a-z.]*" "$2" | head -1 | sed 's/.*[: "]//'
}

# ---- a network of version 1 ----

major=$(newest_major)
dsdn-devnet --listen 127.0.0.1:0 --blocks demand --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
devnet=$!
until_true grep -q '}' devnet.out
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d7570677261"
founders=
for name in first second third; do founders="$founders --founder $(dsdn key $name)"; done
init="dsdn-coordinator init --network test --key key --da $da --chain-id devnet-1 --token-file token.read"
# shellcheck disable=SC2086
{
    refuses 6 UPGRADE_REQUIRED $init --protocol "$major.0.1" -o other.json
    refuses 1 "--protocol cannot be" $init --protocol 2 -o other.json
    refuses 1 "--founder cannot be" $init --founder 00 -o other.json
    $init $founders -o genesis.json >out || fail "init"
    [ "$(member version_major genesis.json)" = "$major" ] || fail "a new network is not of the newest version: $(cat genesis.json)"
    succeeds old_genesis 1 genesis.json
}
[ "$(member version_major genesis.json)$(member founder_m genesis.json)" = 12 ] || fail "genesis: $(cat genesis.json)"
run="--genesis genesis.json --da $da --poll 20 --delay 20 --idle 200"
# shellcheck disable=SC2086
dsdn-coordinator $run --key key --data data --token-file token.write --listen 127.0.0.1:0 -v >line 2>log </dev/null &
pid=$!
until_true grep -q '}' line
http=$(text listening line)

# post STATUS FILE
post() {
    [ "$(curl -s -m "$patience" -o answer -w '%{http_code}' --data-binary "@$2" "$http/bundles")" = "$1" ]
}
# in_log N: so many events are in the log.
in_log() {
    fetch "$http/status" >status
    [ "$(member events status)" = "$1" ]
}

until_true fetch -f "$http/ready" >ready

# What an outdated network does not take: an object with a chunk.
key() {
    printf "%064d" "$1"
}
cat >film.json <<END
[{"type": "ObjectDeclared", "payload": {"object": "$(key 1)", "owner": "$(dsdn key owner)", "size": "5000", "chunk_count": 1,
  "rf": 1, "visibility": 0, "enc": 0, "manifest": null}},
 {"type": "ChunkDeclared", "payload": {"chunk": "$(key 2)", "object": "$(key 1)", "index": 0, "size": "5000",
  "leaf_size": 4096, "leaf_root": "$(key 3)", "ec": []}}]
END
dsdn sign film.json --genesis genesis.json --protocol "$major.0.0" --key owner -o film || exit 1
post 422 film || fail "a write before the upgrade: $(cat answer)"

# ---- its founders move it ----

curl -s -m "$patience" "$http/status" >status
height=$(($(member head status) + 1000))
cat >upgrade.json <<END
{"type": "UpgradeScheduled", "payload": {"major": $major, "minor": 0, "patch": 0, "height": "$height", "migration": "$(key 0)",
 "approvals": ["$(dsdn key third)"]}}
END
dsdn draft upgrade.json --genesis genesis.json --author "$(dsdn key first)" -o draft.json || fail "draft"
refuses 3 "SIGNATURE" dsdn sign draft.json --key first -o bundle
refuses 3 "AUTHORITY" dsdn approve --yes draft.json --key second -o draft.json
dsdn approve --yes draft.json --key third -o draft.json || fail "approve"
dsdn sign draft.json --key first -o bundle || fail "sign"
post 202 bundle || fail "the schedule: $(cat answer)"
until_true in_log 1 # some blocks later, but not a thousand
dsdn-replay checkpoint create data/log --require authorised --at tip -q -o before.ckp >out || fail "a checkpoint of before"
post 422 film || fail "the height was to come: $(cat answer)"
produce 1000
until_true post 202 film
until_true in_log 3
kill -TERM $pid
wait $pid || fail "SIGTERM: exit $? ($(tail -3 log))"
pid=

# ---- everybody agrees ----

# replay SOURCE ARGUMENTS...: the root in `root`.
replay() {
    dsdn-replay --to "seq:$last" --json "$@" >json 2>err || fail "replay $*: exit $? $(head -c 300 err)"
    member root json
}
last=$(($(member next status) - 1))
root=$(replay data/log --verify --require authorised)
grep -q '"rejected":{}' json || fail "outcomes: $(grep -o '"rejected":{[^}]*}' json)"
[ -n "$root" ] || fail "no root: $(cat json)"
[ "$(replay data/log --from checkpoint:before.ckp)" = "$root" ] || fail "from a checkpoint of version 1: $(cat json)"
# A follower that saw nothing but the primary.
: >empty
dsdn key stranger >out
# It ends when it is near the head; a block later it has what it may have missed.
follow() {
    # shellcheck disable=SC2086
    timeout "$patience" dsdn-coordinator $run --key stranger --data follower --token-file token.read --bundles empty --once >status2 2>log2 ||
        fail "the follower: $(tail -3 log2)"
    dsdn-replay --to "seq:$last" --json follower/log >json 2>err
}
until_true follow
[ "$(member root json)" = "$root" ] || fail "a follower has another root: $(cat json)"
dsdn-replay query data/log --require authorised --table head --format json 2>err | grep -q '"version": *"\?'$((major << 32)) || fail "the version in state: $(dsdn-replay query data/log --require authorised --table head --format json)"

# Roots that are declared after the move, for the last batch before it and the first behind it.
story=$(realpath "$source_dir/replay-fixtures/upgrade-roots-declared")
dsdn-replay --verify "$story" --require authorised >out 2>err || fail "declared roots: $(cat err)"
grep -q ' 2 declared roots' out || fail "declared roots: $(cat out)"
exit $failed
