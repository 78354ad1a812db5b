#!/bin/bash
# Storage nodes as processes: a devnet, a coordinator and four nodes in three zones.  A file goes in; nodes are killed,
# wiped and damaged; the file comes back, the copies too, and what its owner deletes is gone everywhere.
# usage: test_nodes.sh DIRECTORY with dsdn, dsdn-node, dsdn-coordinator, dsdn-devnet and dsdn-replay
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
patience=300 # nodes look after copies in their own time
bin=$(realpath "$1")
export PATH=$bin:$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
ns=$(printf '%038d' 0)6473646e2d6e6f646531
zones=(a b c a)

# node N: starts it
node() {
    : >"line$1"
    dsdn-node run --data "node$1" --listen "127.0.0.1:${port[$1]}" --http 127.0.0.1:0 --poll 50 --quota 1000000 -v >"line$1" 2>>"log$1" </dev/null &
    pid[$1]=$!
    wait_line "line$1"
    http[$1]=$(number http "line$1")
}

stop() {
    kill "-$2" "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    local got=$?
    unset "pid[$1]"
    return $got
}

# figure N GROUP NAME: of a node's /status
figure() {
    fetch "http://127.0.0.1:${http[$1]}/status" | grep -o "\"$2\":{[^}]*}" | grep -o "\"$3\":[0-9]*" | sed 's/.*://'
}

# until_all SUM GROUP NAME NODES...: the figures of these nodes come to add up to it.
until_all() {
    local n sum
    await adds_up "$@" && return
    fail "$2.$3 of nodes ${*:4} is $sum, not $1"
    for n in "${@:4}"; do dsdn-node errors --data "node$n"; done
}
adds_up() {
    local n
    sum=0
    for n in "${@:4}"; do sum=$((sum + $(figure "$n" "$2" "$3" || echo 0) + 0)); done
    [ "$sum" = "$1" ]
}

# until_settled COUNT: the log has so many live copies on all nodes, their disks have just these, and none is to come or to go.
until_settled() {
    await is_settled "$1" && return
    fail "held stored wanted leaving, of each node, do not add up to $1 $1 0 0: $seen"
}
is_settled() {
    local n held=0 stored=0 moving=0
    seen=
    for n in 0 1 2 3; do
        fetch "http://127.0.0.1:${http[$n]}/status" >status || return 1
        held=$((held + $(number held status))) stored=$((stored + $(number stored_cnt status)))
        moving=$((moving + $(number wanted status) + $(number leaving status)))
        seen+="$(number held status) $(number stored_cnt status) $(number wanted status) $(number leaving status); "
    done
    [ "$held $moving" = "$1 0" ] || return 1
    [ "$stored" != "$1" ] || return 0
    # A node can fetch a lost file again just before another node replaces it.  The search for orphans removes that file.
    for n in 0 1 2 3; do dsdn-node scrub --now --data "node$n" >out 2>&1; done
    return 1
}

files() {
    find node*/chunks/objects -type f | wc -l
}

dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
export DSDN_DA DSDN_COORDINATOR_URL DSDN_TOKEN_FILE=$work/token.write DSDN_HOME=$work/home
DSDN_DA=$(text url devnet.out)
da="celestia:$DSDN_DA?namespace=$ns"
dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json >out 2>err ||
    fail "init: $(cat err)"
dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 50 --delay 100 --idle 2000 \
    --listen 127.0.0.1:0 >line 2>log </dev/null &
pid[coordinator]=$!
wait_line line
DSDN_COORDINATOR_URL=$(text listening line)
until_says ready log

# ---- usage ----
refuses 1 "init needs" dsdn-node init --data x --zone a
refuses 1 "did you mean --zone" dsdn-node init --zne a
refuses 2 "there is no node in x" dsdn-node run --data x --genesis genesis.json
refuses 2 "no node has run in x" dsdn-node errors --data x

# ---- four nodes ----
declare -A port=() http=()
for n in 0 1 2 3; do
    port[$n]=$(free_port)
    register="init --data node$n --genesis genesis.json --zone ${zones[$n]} --address 127.0.0.1:${port[$n]} --capacity 2"
    # shellcheck disable=SC2086
    dsdn-node $register --post >out 2>err || fail "init of node $n: $(cat err)"
    node $n
done
[ "$(stat -c %a node0/key)" = 600 ] || fail "the key is not private"
for n in 0 1 2 3; do until_says "ready at height" "log$n"; done
# A node that was held up for 16 blocks is not ready until it has read them.
is_ready() { [ "$(curl -s -o answer -w '%{http_code}' "http://127.0.0.1:${http[0]}/ready")" = 200 ]; }
await is_ready || fail "not ready: $(cat answer)"
promised() { [ "$(figure 0 disk room_bytes)" -le $((2 << 30)) ]; } # the log has its capacity, and --quota may only be less
await promised || fail "a node of 2 GB takes $(figure 0 disk room_bytes) bytes"
measured() { fetch "http://127.0.0.1:${http[0]}/metrics" | grep -q "^dsdn_ready 1$"; }
await measured || fail "no metrics"
refuses 2 LOCKED dsdn-node run --data node0 --listen 127.0.0.1:0 --http 127.0.0.1:0

# ---- a file ----
dsdn init --genesis genesis.json >out 2>err || fail "dsdn init: $(cat err)"
head -c 3000000 /dev/urandom >file
timeout "$patience" dsdn upload file >object 2>err || fail "upload: $? $(cat err)"
read -r object _ <object
until_all 6 chunks held 0 1 2 3 # the manifest and one chunk, three copies each
[ "$(files)" = 6 ] || fail "$(files) files, not 6"
back() {
    rm -f back
    timeout "$patience" dsdn get "$object" -o back >out 2>err || fail "get, $1: $(cat err)"
    cmp -s file back || fail "$1: other bytes"
}
back "all nodes there"

# ---- two nodes die, one of them with its disk ----
stop 1 KILL
stop 2 KILL
back "two of four nodes killed"
rm -rf node2/chunks node2/log node2/primary
refuses 2 "is its disk mounted" dsdn-node run --data node2 --listen 127.0.0.1:0 --http 127.0.0.1:0
says "repeat \`dsdn-node init\`" err
# shellcheck disable=SC2086
dsdn-node init --data node2 --genesis genesis.json --zone c --address "127.0.0.1:${port[2]}" --capacity 2 >out 2>err ||
    fail "a new store: $(cat err)"
node 1
node 2
until_settled 6 # a copy that is about to be dropped would be missed by nobody

# ---- a flipped byte ----
owner=1 # alone in its zone: node 0 may not have read yet that its copy is one too many
victim=$(find "node$owner/chunks/objects" -type f -size +100k | head -1)
scrubs=$(grep -c "all chunks were scrubbed" "log$owner")
scrubbed() { [ "$(grep -c "all chunks were scrubbed" "log$owner")" -gt "$scrubs" ]; }
dsdn-node scrub --now --data "node$owner" >out || fail "scrub: $(cat out)" # what was just read is read again, too
await scrubbed || fail "the scrub does not end: $(tail -3 "log$owner")"
chmod u+w "$victim"
flip "$victim" 1000000
dsdn-node scrub --now --data "node$owner" >out || fail "scrub: $(cat out)"
until_says "a local chunk was lost" "log$owner"
until_settled 6
back "after a flipped byte"

# ---- killed at any time, while files come in ----
for i in $(seq $((8 * ${DSDN_TEST_SCALE:-1}))); do
    head -c $((RANDOM * 40 + 1)) /dev/urandom >"more$i"
    timeout "$patience" dsdn upload "more$i" >"object$i" 2>"err$i" &
    pid[upload]=$!
    sleep "$((RANDOM % 3)).$((RANDOM % 10))"
    n=$((RANDOM % 4))
    stop $n KILL
    node $n
    wait "${pid[upload]}" || fail "upload while node $n was killed: $(cat "err$i")"
    unset "pid[upload]"
done
for i in $(seq $((8 * ${DSDN_TEST_SCALE:-1}))); do
    read -r other _ <"object$i"
    rm -f back
    timeout "$patience" dsdn get "$other" -o back >out 2>err || fail "get of file $i: $(cat err)"
    cmp -s "more$i" back || fail "file $i has other bytes"
    timeout "$patience" dsdn delete "$other" >out 2>err || fail "delete of file $i: $(cat err)"
done

# ---- gone ----
timeout "$patience" dsdn delete "$object" >out 2>err || fail "delete: $(cat err)"
# A node that was killed between its word that a copy goes and the removal finds the file when it looks for what is nobody's.
is_empty() {
    local n
    for n in 0 1 2 3; do dsdn-node scrub --now --data "node$n" >out 2>&1 || return 1; done
    [ "$(files)" = 0 ]
}
await is_empty || fail "files are left: $(files)"
until_all 0 disk stored_cnt 0 1 2 3
untroubled() { [ "$(dsdn-node errors --data node0)" = "[]" ]; } # a node without files may not have read of the deletion yet
await untroubled || fail "errors: $(dsdn-node errors --data node0)"

# ---- the wiped node came to the same state ----
for n in 0 1 2 3; do stop $n TERM || fail "SIGTERM: exit $? ($(tail -3 "log$n"))"; done
last=$(for n in 0 2; do dsdn-replay "node$n/log" --require authorised --json | jq -r .last_seq; done | sort -n | head -1)
root() {
    dsdn-replay "node$1/log" --require authorised --to "seq:$last" --json --verify 2>err | grep -o '"root":"[0-9a-f]*"' | head -1
}
[ -n "$(root 0)" ] && [ "$(root 0)" = "$(root 2)" ] || fail "roots: $(root 0) and $(root 2) at ${last:-none} $(cat err)"
exit $failed
