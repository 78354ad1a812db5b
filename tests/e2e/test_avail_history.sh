#!/bin/bash
# A coordinator, three nodes, a gateway, a client and a late auditor on Avail, where blocks are finalized and served late, are replaced,
# and are missed by the light client.
# usage: test_avail_history.sh BIN [BLOCK_MS]; 20000 is Avail's own pace
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
light=$(realpath "$(dirname "$0")/../support/avail_light.py")
bin=$(realpath "$1") block_ms=${2:-300}
patience=$((patience + 60 * block_ms / 1000))
work=$(in_memory)
export PATH=$bin:$PATH DSDN_HOME=$work/home
export DSDN_UNSAFE=1 # for ring_wait_ms
unset DA_AVAIL_RPC_URL
pids=()
trap 'clean_up "${pids[@]}"' EXIT
cd "$work" || exit 1

start() { # NAME COMMAND...
    "${@:2}" >"$1.line" 2>"$1.log" </dev/null &
    pids+=($!)
    wait_line "$1.line"
}
must() { await "$@" || { fail "never true: $* $(tail -n 4 ./*.log)"; exit 1; }; }
set_light() { fetch -f "$url/test/$1/$2" >/dev/null || fail "cannot set $1"; }
shows() { fetch "$1" >status && file_has "$2" status; }
latest() { fetch "$url/v2/status" >status && number latest status; }
has_block() { curl -s -d '{"id":1,"method":"chain_getBlockHash","params":['"$1"']}' "$url/rpc" | grep -q 0x; }
restart_light() {
    local before
    before=$(latest)
    set_light down 1
    must has_block $((before + 2))
    set_light down 0
}
admission() { printf '{"type":"NodeStatusSet","payload":{"node_id":"%s","status":1,"reason":0,"until":"0","approvals":[]}}' "$(dsdn key "$1/key")"; }
serves() { curl -sfm "$patience" -o copy "$gateway/object/$1" && cmp -s copy "$2"; }
upload() { # NAME
    echo "the text of $1" >"$1"
    dsdn upload --public "$1" -q --timeout "$patience" >"$1.hash" 2>"$1.log" || fail "no upload of $1: $(cat "$1.log")"
}
arrives() { must serves "$(grep -oE '[0-9a-f]{64}' "$1.hash")" "$1"; }

# ---- the network, with a token file as the systemd units pass it
start light python3 "$light" 42 "$block_ms"
url=$(text url light.line)
set_light finality 2
set_light delay 1
(umask 077 && echo none >token)
coordinator=http://127.0.0.1:$(free_port) gateway=http://127.0.0.1:$(free_port)
da=(--da "$url" --token-file token)
succeeds dsdn-coordinator init --network test --key key --da "avail:$url?namespace=$(printf '%038d' 0)6473646e2d617661696c" \
    --chain-id avail-42 -o genesis.json --parameter ring_wait_ms=0
start coordinator dsdn-coordinator serve --genesis genesis.json --key key --data data "${da[@]}" --poll 200 --listen "${coordinator#*//}"
must shows "$coordinator/ready" '"ready":true'
must shows "$coordinator/fallback/status" '"warning_latency_ms":90000'
for name in n1 n2 n3; do
    address=127.0.0.1:$(free_port)
    succeeds dsdn key $name.operator
    succeeds dsdn-node init --data $name --genesis genesis.json --zone $name --address "$address" --capacity 1 \
        --operator-key $name.operator --coordinator "$coordinator" --post
    start $name dsdn-node run --data $name "${da[@]}" --coordinator "$coordinator" --poll 200 --listen "$address" --http 127.0.0.1:0
done
start gateway dsdn-ingress --genesis genesis.json --data gateway "${da[@]}" --poll 200 --listen "${gateway#*//}"
succeeds dsdn init --genesis genesis.json "${da[@]}" --coordinator "$coordinator"
for name in n1 n2 n3; do must shows "$coordinator/nodes" "$(dsdn key $name/key)"; done # --post does not wait for the log
echo "[$(admission n1),$(admission n2),$(admission n3)]" >admit.json
succeeds dsdn send admit.json --key key
for name in n1 n2 n3; do must file_has "ready at height" $name.log; done
must shows "$gateway/ready" '"ready":true'
upload first
arrives first
succeeds dsdn ls
! file_has "no recent block" err || fail "the client takes a healthy chain for a stopped one: $(cat err)"
echo "a file is stored and served after $SECONDS s"

# ---- missed and replaced blocks
restart_light
set_light replaced 2
upload second
arrives second
echo "missed and replaced blocks are passed after $SECONDS s"

# ---- the account runs dry
set_light broke 1
upload third &
uploading=$!
pids+=($!)
must file_has "then restart it" coordinator.log
set_light broke 0
restart_light
wait $uploading
arrives third

# ---- a new machine, whose light client has synced the whole history
ends 0 dsdn-replay --verify "avail:$url" --genesis genesis.json --json
audit=(dsdn-replay --verify "avail:$url" --genesis genesis.json --to "seq:$(($(number batches out) - 1))" --expect-root "$(text root out)")
set_light live_from $(($(latest) - 1))
ends 0 "${audit[@]}"
succeeds dsdn init --home late --genesis genesis.json "${da[@]}" --coordinator "$coordinator"
succeeds dsdn get --home late --key home/key "$(grep -oE '[0-9a-f]{64}' first.hash)" -o late.copy
cmp first late.copy || fail "a late client reads another file"
exit $failed
