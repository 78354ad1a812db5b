#!/bin/bash
# Self-repair with real processes and the parameters that `dsdn-coordinator init` gives a network on Celestia's mainnet,
# except that a node may stay away for 20 minutes, and not for a day.
# The test drives the devnet's clock.  A reboot copies nothing; nodes then die for good one after another until none of
# the first holders is left, and every file still reads back.  New nodes then get a share.
# DSDN_MEMBERS=3 runs it with a committee, DSDN_LEAVE_MS=3600000 with the protocol's default for leave_ms.
# usage: test_self_repair.sh DIRECTORY with dsdn, dsdn-node, dsdn-coordinator, dsdn-replay and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(in_memory)
members=${DSDN_MEMBERS:-1}
export LC_ALL=C PATH=$bin:$PATH DSDN_HOME=$work/user
declare -A pid=() id=() port=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

after_failure() {
    tail -n 4 ./*.err
    exit 1
}
launch() { # launch NAME COMMAND...
    : >"$1.out"
    "${@:2}" >"$1.out" 2>>"$1.err" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}
crash() {
    { kill -9 "${pid[$1]}" && wait "${pid[$1]}"; } 2>/dev/null
    unset "pid[$1]"
}

# ---- the network: each block is five seconds, and only submissions and the test make blocks ----
launch devnet dsdn-devnet --listen 127.0.0.1:0 --blocks submit --time-step 5000 --first-blocks 3 --chain-id celestia \
    --validators 1 --token-file token
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d7265706169"
export DSDN_TOKEN_FILE=$work/token.write
install -d -m 700 user operator
authority=(--key authority.key)
if [ "$members" != 1 ]; then
    named=()
    for m in $(seq "$members"); do named+=(--member "$(dsdn key "member-$m.key")@127.0.0.1:$(free_port)"); done
    for m in $(seq "$members"); do
        dsdn-coordinator ceremony --key "member-$m.key" --share "member-$m.share" -o "committee-$m.json" \
            --threshold $((members / 2 + 1)) "${named[@]}" >/dev/null 2>>ceremony.err &
        pid[ceremony-$m]=$!
    done
    for m in $(seq "$members"); do
        wait "${pid[ceremony-$m]}" || fail "the members made no key"
        unset "pid[ceremony-$m]"
    done
    authority=(--committee committee-1.json)
fi
succeeds dsdn-coordinator init --network repair --chain-id celestia --da "$da" --token-file token.read --feature-level 2 \
    "${authority[@]}" --account "$(dsdn key user/key)=100000" --account "$(dsdn key operator/key)=100000" \
    --unsafe --parameter "leave_ms=${DSDN_LEAVE_MS:-1200000}" -o genesis.json
for m in $(seq "$members"); do
    [ "$members" = 1 ] || authority=(--key "member-$m.key" --share "member-$m.share" --committee "committee-$m.json")
    launch "coordinator-$m" dsdn-coordinator --genesis genesis.json "${authority[@]}" --data "coordinator-$m" --da "$da" \
        --token-file token.write --poll 50 --delay 20 --idle 500 --listen 127.0.0.1:0
done
coordinator=$(text listening coordinator-1.out)
until_says "ready at height" coordinator-1.err
for home in user operator; do
    succeeds dsdn init --home $home --genesis genesis.json --da "$url" --coordinator "$coordinator"
done

run_node() {
    launch "$1" dsdn-node run --data "$1" --da "$url" --coordinator "$coordinator" --poll 50 \
        --listen "127.0.0.1:${port[$1]}" --http 127.0.0.1:0
}
health_is() { # health_is NODE true|false
    fetch "$coordinator/node/${id[$1]}/health" >health && file_has "\"reachable\":$2" health
}
add_node() {
    port[$1]=$(free_port)
    dsdn-node init --data "$1" --genesis genesis.json --zone "$1" --address "127.0.0.1:${port[$1]}" --capacity 1 \
        --operator "$(dsdn key operator/key)" >out 2>init.err || fail "init of node $1"
    id[$1]=$(text node out)
    succeeds dsdn stake --yes --home operator "${id[$1]}" 500
    succeeds dsdn node register --home operator --node-key "$1/key" --zone "$1" --addr "127.0.0.1:${port[$1]}" --capacity-gb 1
    run_node "$1"
    await health_is "$1" true || fail "node $1 is not reached: $(cat health)"
}
node_rows() { dsdn-replay query coordinator-1/log --require authorised --table node --format ndjson --quiet >nodes; }
all_placed() { call devnet.Produce '[4]' >produced && node_rows && ! grep -q '"unplaced":[12]' nodes; }
metric() { fetch "$coordinator/metrics" | sed -n "s/^dsdn_$1 //p"; }
metric_is() { [ "$(metric "$1")" = "$2" ]; }
metric_above() { [ "$(metric "$1")" -gt "$2" ]; }
events() { # events EXPRESSION: how many the log has
    dsdn-replay inspect coordinator-1/log --require authorised --where "$1" --format ndjson 2>inspect.err | grep -c '"type"'
}
head_height() { call devnet.Info '[]' >info && number head info; }
# Moves the clock in steps of at most 90 seconds while a node is down, and has that node probed after each.
advance() { # advance SECONDS
    local probes height
    probes=$(metric 'probes_total{result="unreachable"}')
    call devnet.Produce "[$(($1 / 5))]" >produced
    height=$(number result produced)
    await metric_above log_height $((height - 1)) || fail "the coordinator does not read height $height"
    await metric_above 'probes_total{result="unreachable"}' "$probes" || fail "no node is probed"
}
all_files_read_back() {
    local file
    for file in letter film; do
        succeeds dsdn get $file -o back --force --quiet
        cmp $file back || fail "$file has other bytes"
    done
}

for node in a b c; do add_node $node; done
await all_placed || fail "the nodes get no ring positions"
echo "a short letter" >letter
head -c 700000 /dev/urandom >film
for file in letter film; do succeeds dsdn upload $file --quiet; done
height=$(head_height) # the user may have read of the last replicas before the coordinator
await metric_above log_height $((height - 1)) || fail "the coordinator does not read height $height"
await metric_is chunks_degraded 0 && await metric_above replicas_available 5 || fail "the files are not counted"
replicas=$(events 'type == ReplicaAdded')
await metric_is replicas_available "$replicas" || fail "$(metric replicas_available) of $replicas replicas are counted"

# ---- a reboot of five minutes ----
# Each idle batch moves the clock too, so the time that the checks take counts among the five minutes.
crash a
back_at=$(($(head_height) + 300 / 5))
advance 75
await health_is a false || fail "a node that is down is reachable: $(cat health)"
await metric_is replicas_unavailable $((replicas / 3)) || fail "the replicas of a node that is down are counted"
on_dashboard() { # it reads the log only from the first request on
    fetch "$coordinator/dashboard/state" >state && file_has "\"id\":\"${id[a]}\"" state && file_has '"unreachable":1,' state
}
await on_dashboard || fail "the dashboard does not show the node that is down: $(head -c 600 state)"
while blocks=$((back_at - $(head_height))) && [ $blocks -gt 0 ]; do advance $((blocks < 15 ? blocks * 5 : 75)); done
run_node a
await health_is a true || fail "the node is not back: $(cat health)"
await metric_is replicas_available "$replicas" || fail "its replicas do not count again"
[ "$(events 'type == NodeStatusSet || type == HealAssigned || type == SlashEvidenceSubmitted')" = 0 ] ||
    fail "the reboot had consequences"

# ---- each of the first holders dies, and a new node takes its place ----
quarantined() { [ "$(events "type == NodeStatusSet && payload.node_id == ${id[$1]}")" != 0 ]; }
for pair in a:d b:e c:f; do
    dead=${pair%:*}
    crash "$dead"
    add_node "${pair#*:}"
    for _ in 1 2 3 4 5 6; do advance 90; done
    await quarantined "$dead" || fail "node $dead stays in service"
    # A longer step would count as an outage.
    for _ in $(seq $((${DSDN_LEAVE_MS:-1200000} / 400000))); do advance 400; done
    await metric_is replicas_unavailable 0 && await metric_is replicas_available "$replicas" ||
        fail "the replicas of node $dead are not rebuilt: $(dsdn status film 2>&1)"
done
all_files_read_back

# ---- new nodes take over replicas, and the old ones are dropped only then ----
# A new node may come after all holders on the placement ring (docs/rules/registry.md) and rightly get nothing.
displaces() { # displaces NODE HOLDER...: for some chunk, the ring has this node before one of the holders
    python3 - "$@" <<'END'
import hashlib, json, struct, sys
salt = {row['id']: row['salt'] for row in map(json.loads, open('nodes'))}
def distance(node, start):
    hashes = (hashlib.sha256(b'\x0bdsdn/ring/1' + bytes.fromhex(node + salt[node]) + bytes([j])).digest() for j in range(8))
    return min((place - start) % 2**64 for h in hashes for place in struct.unpack('<4Q', h))
starts = (int(row.get('place', 0)) or int(row['chunk'][:16], 16) for row in map(json.loads, open('chunks')))
sys.exit(not any(distance(sys.argv[1], s) < distance(holder, s) for s in starts for holder in sys.argv[2:]))
END
}
dsdn-replay query coordinator-1/log --require authorised --table chunk --format ndjson --quiet >chunks || fail "the chunks cannot be listed"
reported=$(events 'type == ReplicaMissingReported')
for node in {g..z}; do
    add_node "$node"
    await all_placed || fail "node $node gets no ring positions"
    displaces "${id[$node]}" "${id[d]}" "${id[e]}" "${id[f]}" && break
done
moved() {
    call devnet.Produce '[6]' >produced
    [ "$(events "type == ReplicaAdded && author == ${id[$node]}")" != 0 ]
}
await moved || fail "the new node gets nothing"
await metric_is replicas_available "$replicas" || fail "the old replica stays"
[ "$(events 'type == ReplicaMissingReported')" = "$reported" ] || fail "a chunk lacked a replica while it moved"
[ "$(events 'author == authority && outcome != OK')" = 0 ] || fail "events of the authority were rejected"
