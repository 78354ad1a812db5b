#!/bin/bash
# --state-dir on a real file system that fills up: a small tmpfs in a mount namespace.
# usage: test_state_dir.sh DIRECTORY with dsdn, dsdn-replay, dsdn-ingress, dsdn-coordinator and dsdn-devnet
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
if [ $# = 1 ]; then
    needs namespaces
    exec unshare --map-root-user --mount bash "$0" "$1" inside
fi
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
declare -A pid=()
trap 'umount --lazy "$work/disk"; clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work
mkdir disk && mount -t tmpfs -o size=64k tmpfs disk || exit 1
resize() { mount -o "remount,size=$1" disk; }
used() { [ "$(stat -f -c %f disk)" != "$(stat -f -c %b disk)" ]; }

# ---- dsdn-replay ----
succeeds dsdn-replay generate --seed 1 --events 60000 --signed 0 --families chunk,node -o log.dsdn
genesis=$(genesis_of log.dsdn)
refuses 2 "cannot create the state directory" dsdn-replay --verify log.dsdn --state-dir no/parent
refuses 2 "in the state directory $work/disk" dsdn-replay --verify log.dsdn --state-dir disk
says NO_SPACE err
resize 256m
succeeds dsdn-replay checkpoint create log.dsdn --at tip -o memory.ckp
succeeds dsdn-replay checkpoint create log.dsdn --at tip -o files.ckp --state-dir disk
cmp memory.ckp files.ckp || fail "the checkpoints differ"
used && fail "dsdn-replay left something in the state directory"

# ---- no room says nothing about a checkpoint, and a task keeps its progress ----
mkdir points
succeeds dsdn-replay checkpoint create log.dsdn --at seq:12 -o points/12.checkpoint
succeeds dsdn-replay shard plan log.dsdn --shards 2 --checkpoints points -o plan
for task in 0 1; do succeeds dsdn-replay shard run plan $task --state-dir disk; done
succeeds dsdn key auditor.key
resize 64k
refuses 2 "in the state directory" dsdn-replay cosign log.dsdn --genesis "$genesis" --key auditor.key -o signed --state-dir disk
[ ! -e signed ] || fail "a run that failed was signed"
refuses 2 "in the state directory" dsdn-replay shard run plan 1 --force --state-dir disk
refuses 2 "in the state directory" dsdn-replay shard merge plan --state-dir disk
succeeds dsdn-replay shard merge plan --genesis "$genesis"

# ---- a daemon waits for room ----
dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
export DSDN_DA DSDN_GENESIS=$work/genesis.json DSDN_TOKEN_FILE=$work/token.write
DSDN_DA=$(text url devnet.out)
da="celestia:$DSDN_DA?namespace=$(printf '%038d' 0)6473646e2d7374617465"
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json
coordinator() {
    dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 50 --delay 50 \
        --listen "127.0.0.1:$(free_port)" --state-dir "$1" >line 2>log.coordinator </dev/null &
    pid[coordinator]=$!
}
coordinator disk
dsdn-ingress --data gate --state-dir disk --listen 127.0.0.1:0 --poll 50 >line.gate 2>log.gate </dev/null &
pid[gate]=$!
wait_line line
wait_line line.gate
until_says "ready at height" log.coordinator
until_says "ready at height" log.gate
gate=$(text listening line.gate)

# Rows are reserved for every event, even for one that will be rejected.
transfer='{"type":"Transfer","payload":{"to":"'$(printf '%064d' 5)'","amount":{"asset":0,"units":"1"},"max_fee":{"asset":0,"units":"0"}}}'
{ printf '['; yes "$transfer," | head -2999; echo "$transfer]"; } >events.json
succeeds dsdn sign events.json --genesis genesis.json --key key --nonce 1 -o bundle
succeeds curl -sf -m "$patience" --data-binary @bundle "$(text listening line)/bundles"

# The coordinator exits, and publishes what it has acknowledged after a restart.
until_says "in the state directory" log.coordinator
wait "${pid[coordinator]}"
[ $? = 2 ] || fail "the coordinator did not exit with status 2"
coordinator elsewhere
until_says "in the state directory" log.gate
is_full() { curl -s -m "$patience" "$gate/ready" >answer && file_has DISK answer; }
await is_full || fail "/ready does not report the full disk: $(cat answer)"
nap 7 # longer than a daemon bears NO_SPACE while its data directory has room
is_full && ! file_has "disk: resolved" log.gate || fail "the gateway did not wait for room: $(tail -3 log.gate)"

resize 256m
await fetch -f "$gate/ready" >answer || fail "the gateway does not go on: $(tail -3 log.gate)"
ends 0 dsdn-replay --verify data/log --require authorised --json
[ "$(number events out)" -ge 3000 ] || fail "acknowledged events are lost: $(cat out)"
used || fail "the gateway has no state in files"
[ -z "$(ls -A disk)" ] || fail "scratch files have names: $(ls -A disk)"
kill -KILL "${pid[gate]}"
wait "${pid[gate]}" 2>/dev/null
used && fail "scratch files outlive a killed daemon"

# ---- without the option, a state that passes half of a cgroup's limit moves to the data directory ----
outgrown_is() {
    dsdn-ingress --data "disk/gate$1" --listen 127.0.0.1:0 --poll 50 >"line.$1" 2>"log.$1" </dev/null &
    pid[gate$1]=$!
    wait_line "line.$1"
    until_says "ready at height" "log.$1"
    fetch "$(text listening "line.$1")/metrics" | grep -qx "dsdn_state_outgrown $1" || fail "dsdn_state_outgrown is not $1"
}
outgrown_is 0
mount -t tmpfs tmpfs /sys/fs/cgroup && mkdir /sys/fs/cgroup/memory || exit 1
echo 1048576 | tee /sys/fs/cgroup/memory.max >/sys/fs/cgroup/memory/memory.limit_in_bytes
outgrown_is 1
until_says "passed half of the 1 MiB" log.1
grep -q "disk/gate1/.*(deleted)" "/proc/${pid[gate1]}/maps" || fail "no array is in a file"
exit $failed
