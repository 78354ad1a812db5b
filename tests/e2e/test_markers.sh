#!/bin/bash
# What the log is told of an outage, drills in quiet times, and a quorum set that changes while the network runs.
# usage: test_markers.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-validator, dsdn-replay and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
export PATH=$bin:$PATH
work=$(in_memory)
declare -A pid=() port=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

stop() { # NAME SIGNAL
    kill "-$2" "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    unset "pid[$1]"
}

# ---- a network with three validators; a fourth one is there, and no member yet
primary=$(free_port)
devnet() {
    rm -f devnet.out
    dsdn-devnet --listen "127.0.0.1:$primary" --home home --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>>devnet.err &
    pid[devnet]=$!
    wait_line devnet.out
}
devnet
url=$(text url devnet.out)
ns=$(printf '%038d' 0)6473646e2d6d61726b31
da="celestia:$url?namespace=$ns"
members=()
declare -A key=()
for name in a b c d; do
    key[$name]=$(dsdn key "$name.key") || fail "no key"
    port[$name]=$(free_port) port[http.$name]=$(free_port)
    [ $name = d ] || members+=(--validator "${key[$name]}")
done
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read \
    -o genesis.json "${members[@]}"
list=127.0.0.1:${port[a]},127.0.0.1:${port[b]},127.0.0.1:${port[c]},127.0.0.1:${port[d]}
validator() { # NAME
    rm -f "line.$1"
    dsdn-validator --genesis genesis.json --da "$url" --token-file token.read --key "$1.key" --data "$1" --poll 50 -v \
        --listen "127.0.0.1:${port[$1]}" --http "127.0.0.1:${port[http.$1]}" --others "quorum:$list" >"line.$1" 2>>"log.$1" </dev/null &
    pid[$1]=$!
    wait_line "line.$1"
}
coordinator() {
    rm -f line
    dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 50 --delay 50 --idle 500 \
        --listen 127.0.0.1:0 --fallback "quorum:$list" --warning-latency-ms 2000 --fallback-trigger-secs 3 \
        --health-check-interval-ms 100 --drill 1 -v >line 2>>log.coordinator </dev/null &
    pid[coordinator]=$!
    wait_line line
    coordinator=$(text listening line)
}
validator a
coordinator
# Members whom nobody misses are what drills are for.
until_says "a failover test failed: too few members of the fallback layers are responding" log.coordinator
for name in b c d; do validator $name; done

status() { fetch "$coordinator/status" >status; }
marked() { status && grep -q "\"markers\":{\"state\":\"$1\"" status; }

# ---- in quiet times a batch travels as in an outage, and everybody has the same log
drilled() { status && grep -q '"drill":{"time_ms":[0-9]*,"batch":[0-9]*,"certified_ms":[0-9]*,"total_ms":[0-9]*,"trouble":null' status; }
await drilled || fail "no drill went well: $(grep -o '"fallback":.*"node":' status)"
drill=$(grep -o '"drill":{[^}]*' status >drill; number batch drill)
succeeds dsdn-replay record "$da" --token-file token.read --genesis genesis.json -o primary.dsdn
has() { dsdn-replay "$1/log" --to "seq:$drill" >/dev/null 2>&1; }
for log in data a; do
    await has $log || fail "$log does not get the batch of the drill"
    ends 0 dsdn-replay bisect $log primary.dsdn --to "seq:$drill"
done
shown() { fetch "$coordinator/metrics" >metrics && file_has 'dsdn_drill_good 1' metrics; } # of the newest one
await shown || fail "no drill is shown as good: $(grep drill metrics)"
stop coordinator KILL # who is started again meets that batch once more, and takes it for no outage
coordinator

# read_by NAME...: each has read the primary nearly to its end, and so has the coordinator: who is far behind when it goes cannot say
# that it went.
read_by() {
    local name newest
    call devnet.Info '[]' >info
    newest=$(number head info)
    status && [ "$(number height status)" -ge $((newest - 5)) ] || return 1
    for name; do
        fetch "http://127.0.0.1:${port[http.$name]}/status" >"status.$name"
        [ "$(number height "status.$name")" -ge $((newest - 5)) ] || return 1
    done
}

# outage: the primary goes, the log is told, and it comes back.
outage() {
    await read_by a b c || fail "not all read the primary: $(cat status status.[abc])"
    stop devnet KILL
    await marked open || fail "the log is not told of an outage: $(grep -o '"fallback":.*"node":' status)"
    devnet
    await marked closed || fail "the log is not told that it is over: $(grep -o '"fallback":.*"node":' status)"
}
settled() { # EVENTS: the log directory has so many that say how an outage went
    dsdn-replay inspect data/log --require authorised --format ndjson --where 'type == FallbackActivated || type == ReconciliationStarted ||
        type == ReconciliationCompleted || type == FallbackDeactivated' >markers 2>err
    [ "$(grep -c '"outcome":"OK"' markers)" -ge "$1" ]
}
# To a machine that stands still for seconds the primary is silent: that is an outage more, and told as one, which no drill is.
outages() { grep -c 'Celestia is available again' log.coordinator; }
outage
await settled 4 || fail "other markers: $(cat markers)"
grep -qv '"outcome":"OK"' markers && fail "markers that do not count: $(cat markers)"
[ "$(grep -c . markers)" -le $((4 * $(outages))) ] || fail "too many markers: $(cat markers)"
for type in FallbackActivated ReconciliationStarted ReconciliationCompleted FallbackDeactivated; do says "$type" markers; done
# Writing the proof needs the primary, and two outages without a proof between them share one.
await compgen -G 'data/outages/*.dsdn' >/dev/null || fail "no proof of the first outage: $(grep fallback log.coordinator | tail -5)"

# ---- a member is replaced: the others' operators agree, their validators sign, and the log has the new set
for name in a b; do
    succeeds dsdn-validator agree --data $name --member "${key[a]}" --member "${key[b]}" --member "${key[d]}"
done
declare_set() { # MEMBERS
    local options=() name
    for name in "$@"; do options+=(--member "${key[$name]}"); done
    dsdn-validator declare --genesis genesis.json --da "$url" --token-file token.read --data declare --poll 50 --others "quorum:$list" \
        "${options[@]}" -o - >bundle
}
succeeds declare_set a b d
succeeds curl -sf -m "$patience" --data-binary @bundle "$coordinator/bundles"
set_of() { # NAME SET
    fetch "http://127.0.0.1:${port[http.$1]}/status" >"status.$1" && grep -q "\"set\":$2," "status.$1"
}
await set_of d 1 || fail "the new member is none: $(cat status.d)"
await set_of c null || fail "the old one is one still: $(cat status.c)"

# ---- with the first member away the new one is needed, and counts; without it the old one does not
stop a KILL
await read_by b d || fail "not all read the primary: $(cat status status.[bd])"
stop devnet KILL
await marked open || fail "the new set certifies nothing: $(grep -o '"fallback":.*"node":' status)"
stop d KILL
refused() { fetch "http://127.0.0.1:${port[http.c]}/status" | grep -q 'not in the current quorum set'; }
await refused || fail "the old member signs: $(cat status.c)"
status
stands=$(number next status)
validator d
goes_on() { status && [ "$(number next status)" -gt "$stands" ]; }
await goes_on || fail "the new member does not count: $(grep -o '"fallback":.*"node":' status) $(tail -3 log.coordinator log.d log.b)"
devnet
await marked closed || fail "the log is not told that it is over: $(grep -o '"fallback":.*"node":' status)"

# ---- the proof leads from the genesis to the new set
proofs() { compgen -G 'data/outages/*.dsdn' | sort; }
proved() { [[ $(proofs) =~ -([0-9]+)\.dsdn$ ]] && ((10#${BASH_REMATCH[1]} >= stands)); }
await proved || fail "no proof of the second outage: $(grep fallback log.coordinator | tail -5)"
made=$(proofs | wc -l)
[ "$made" -ge 2 ] || fail "no proof of the first outage: $(proofs)"
[ "$made" -le "$(outages)" ] || fail "the proof of a drill: $(proofs)"
stop coordinator TERM
http=$(free_port)
export DSDN_COORDINATOR_URL=http://127.0.0.1:$http
rm line
dsdn-coordinator serve --genesis genesis.json --key key --data data --da-rpc-url "$url" --da-namespace "$ns" --da-network local \
    --token-file token.write --port "$http" >line 2>>log.coordinator </dev/null &
pid[coordinator]=$!
wait_line line
ends 0 dsdn-coordinator fallback proof -o outage.dsdn
mkdir cut && echo earlier >cut/proof
for limit in 0 $(($(stat -c %s outage.dsdn) - 1)); do
    ! limited $limit dsdn-coordinator fallback proof -o cut/proof || fail "status 0 with room for $limit bytes of the proof"
    says "cannot write cut/proof" err
    [ "$(ls -A cut) $(cat cut/proof)" = "proof earlier" ] || fail "a failed write damaged the earlier proof or left a file"
done
ends 6 dsdn-replay outage outage.dsdn --genesis genesis.json
to=$(grep -o 'trusted-header [0-9]*' err | sed 's/.* //')
ends 0 dsdn-replay outage outage.dsdn --genesis genesis.json --trusted-header "$to:$(header_hash "$to")"

# ---- who has not read the log again does not know what the primary lacks
stop coordinator TERM
stop devnet KILL
rm line
dsdn-coordinator serve --genesis genesis.json --key key --data data --da-rpc-url "$url" --da-namespace "$ns" --da-network local \
    --token-file token.write --port "$http" >line 2>>log.coordinator </dev/null &
pid[coordinator]=$!
wait_line line
for route in GET:pending POST:reconcile GET:consistency; do
    curl -s -m "$patience" -X "${route%:*}" "$DSDN_COORDINATOR_URL/fallback/${route#*:}" >answer
    says CATCHING_UP answer
done
curl -s -m "$patience" "$DSDN_COORDINATOR_URL/fallback/status" >answer
says '"pending":null' answer
ends 1 dsdn-coordinator ready

exit $failed
