#!/bin/bash
# The pool of a real coordinator under the profile computechain.  Transfers with gaps, replacements, expiries and a kill -9 each end
# once, the dearer ones go first, reports are never crowded out, and batches keep their interval.
# usage: test_pool.sh DIRECTORY with the programs [scenario TRANSACTIONS | rate SECONDS [NAME=VALUE...]]
# `rate` measures the sustained throughput instead, and exits with 3 if it is below what the parameters allow.
set -u
driver=$(realpath "$(dirname "$0")/pool_load.py")
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"
mode=${2:-scenario} size=${3:-2000}
profile=computechain
authors=1000
if [ "$mode" = scenario ]; then
    ((size >= 50000)) || authors=200
    init_options+=(--parameter batch_interval_ms=250 --parameter batch_bundles=100) # slow enough for a backlog
fi
for parameter in "${@:4}"; do init_options+=(--parameter "$parameter"); done
for author in $(python3 "$driver" keys $authors); do init_options+=(--account "$author=1000"); done

start_devnet
write_genesis 1 # the driver signs the reports of v1
listen=127.0.0.1:$(free_port)
python3 "$driver" "$mode" $authors "$size" "http://$listen" dsdn-coordinator --genesis genesis.json --key coordinator.key \
    --data coordinator --da "$da" --token-file token.write --poll 50 --listen "$listen" --idle 1000 ||
    fail "the load ended badly: $(tail -5 coordinator.log)"
finish
