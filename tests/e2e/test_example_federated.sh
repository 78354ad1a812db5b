#!/bin/bash
# examples/federated-averaging on a development network: the result, which keys can read a share or a run, and a node that is down.
# Usage: test_example_federated.sh BIN
# examples: federated-averaging
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
needs python3 qemu-system-x86_64
start_image_network "$1"
run=(dsdn dev shell -- "$tests_folder/../examples/federated-averaging/run.sh")
homes=$DSDN_HOME/federated-averaging
nodes=()
for n in 1 2 3; do nodes+=("--on=$(text node "$dev/node-$n.out")"); done

printf 'x,y\n-1,1\n1,5\n' >a.csv
printf '\xef\xbb\xbfy;x\r\n1,0;-1\r\n5,0;1\r\n' >"b 2.csv"
printf 'x,y\n-1,1\n1,5\n-1,1\n1,5\n' >c.csv
printf 'x,y\n1e200,1\n' >huge.csv
refuses 1 "too few participants" "${run[@]}" a.csv c.csv
refuses 1 "huge.csv: fixed-point overflow" "${run[@]}" a.csv c.csv huge.csv
refuses 1 "different operators" "${run[@]}" "${nodes[0]}" "${nodes[@]:0:2}"

ends 0 "${run[@]}" a.csv "b 2.csv" c.csv --rounds 1 "${nodes[@]}"
says "This is a prototype"
says "Model: 'y' = 3 +2 * 'x'"
says "missing share: round 1, aggregator-1: the share of participant 1 for node 1"
says "changed sum: round 1, coordinator: the sum of node 2"

workload=$(grep -m1 -oP 'private run \K\w+' out)
owner=$(dsdn key "$homes/participant-2/key")
shares=("$homes/board/$owner"/*-share-1/*)
get=(dsdn get "${shares[0]##*/}" --owner "$owner" -o -)
ends 0 "${get[@]}" --home "$homes/aggregator-1"
ends 0 dsdn result "$workload" --home "$homes/aggregator-1"
for other in coordinator aggregator-2 aggregator-3 participant-1; do
    refuses 2 "not for this key" "${get[@]}" --home "$homes/$other"
    refuses 2 "the run is private" dsdn result "$workload" --home "$homes/$other"
done

DSDN_BIN=$(dirname "$(command -v dsdn)") succeeds "$tests_folder/../scripts/dev-run.sh" kill 3
ends 1 "${run[@]}" "${nodes[@]}"
says "is missing" err
says "${nodes[2]:5:8}" err

ends 0 dsdn dev clean
[ ! -e "$homes" ] || fail "the homes of the parties outlive the network"
exit $failed
