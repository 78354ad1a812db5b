#!/bin/bash
# Matrix products on a network with real processes: nodes attest and pass their benchmarks, multiply and keep each other's
# results; then they refute a node that alters one entry.  Nobody tells them to.  test_auctions.sh has a worker that uses OpenCL.
# usage: test_matrix.sh DIRECTORY with dsdn, dsdn-node, dsdn-coordinator, dsdn-devnet, dsdn-ingress, dsdn-replay and node_liar
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
export DSDN_OPERATORS=4 DSDN_S3=0 DSDN_IDLE_MS=1000 DSDN_NODE_COMPUTE=1 DSDN_NODE_COMPUTE_ATTEST=1
export DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts challenge_ms=600000 challenge_max_ms=600000 bench_ms=600000 miner_bps=1000"
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

after_failure() {
    for log in network/node-*.log; do tail -n 3 "$log"; done
    exit 1
}
rows() { dsdn-replay query network/coordinator/log --require authorised --table "$1" --format ndjson --quiet; }
# count TABLE CONDITION N: at least N rows meet the condition
count() { [ "$(rows "$1" | jq -s "map(select($2)) | length")" -ge "$3" ] || { nap 0.5 && false; }; }
restart() { "$run" kill "$1" && "$run" again "$1" >out 2>err || fail "restarting node $1: $(cat err)"; }

"$run" start >out 2>err || fail "start: $(cat err)"
await count device '.history == 1 and .device == ""' 4 || fail "benchmarks: $(rows device)"
await count miner '.submitted_ms != "0"' 4 || fail "mining weights: $(rows miner)"

printf '1 2 3\n-128 127 0\n' >a.txt
printf '1 -128\n2 -128\n3 127\n' >b.txt
product=$'14 -3\n126 128'
# until_assigned N: submits products until node N has committed to one, and sets $workload to its ID
until_assigned() {
    local node try
    node=$(dsdn key "network/node-$1/key")
    for try in 1 2 3 4 5 6 7 8; do
        dsdn multiply --public a.txt b.txt b.txt b.txt b.txt --no-wait >ids 2>err || fail "submitting, round $try: $(cat err)"
        await none_waits || fail "products are not computed: $(rows workload)"
        workload=$(rows workload | jq -r --arg node "$node" 'select(.node == $node) | .workload' | grep -Ff ids | head -n 1)
        [ -z "$workload" ] || return 0
    done
    fail "node $1 gets no workload"
}
none_waits() { [ "$(rows workload | jq -r 'select(.state >= 2) | .workload' | grep -cFf ids)" = 4 ] || { nap 0.5 && false; }; }

dsdn multiply --public a.txt b.txt --json >out 2>err && [ "$(jq -r .details.output out)" = "$product" ] || fail "the product: $(cat out err)"
workload=$(jq -r .details.workload.id out)
await count matrix_task ".workload == \"$workload\" and .stage == 3" 1 || fail "keepers: $(rows matrix_task)"
[ "$(find network/node-?/work/"$workload" -name answer 2>/dev/null | wc -l)" -ge 3 ] || fail "the keepers have no copy"
! grep "refuting it" network/node-*.log || fail "a correct product was doubted"

mkdir liars
ln -s "$bin"/* liars
ln -sf "$bin/node_liar" liars/dsdn-node
DSDN_BIN=$work/liars restart 1
until_assigned 1
await count workload ".workload == \"$workload\" and .state == 3" 1 || fail "nobody refutes it: $(rows workload)"
grep -q "workload ${workload:0:16}: the entry in row 1, column 1 is wrong" network/node-[234].log || fail "no node names the entry"
echo "ok"
