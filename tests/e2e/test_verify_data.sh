#!/bin/bash
# `dsdn-replay --verify DATA` on a coordinator's data directory, while it runs and after it has stopped.
# usage: test_verify_data.sh DIRECTORY with the programs and test_schema
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
devnet='' coordinator=''
trap 'clean_up $coordinator $devnet' EXIT
cd "$work" || exit 1
export HOME=$work

# verified ASSURANCE ARGUMENTS...
verified() {
    ends 0 dsdn-replay --verify --json "${@:2}"
    says "\"assurance\":\"$1\"" out
    test_schema replay <out || fail "not as the schema says: $(head -c 900 out)"
}

has_all_events() {
    dsdn-replay --verify data --genesis genesis.json --json >out 2>err && file_has '"events":40,' out
}

dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --first-blocks 3 --skip-auth >devnet.out 2>devnet.err &
devnet=$!
wait_line devnet.out
node=celestia:$(text url devnet.out)
succeeds dsdn-coordinator init --network test --key key --chain-id devnet-1 -o genesis.json \
    --da "$node?namespace=$(printf '%038d' 0)6473646e2d6461746131"
succeeds dsdn-coordinator sample --genesis genesis.json --seed 1 --events 40 --per-bundle 10 -o bundles
dsdn-coordinator --genesis genesis.json --key key --data data --da "$node" --poll 20 --delay 20 --idle 60000 --batch-events 10 \
    --bundles bundles --listen 127.0.0.1:0 --peers 127.0.0.1:0 --mdns off --port-mapping off >line 2>log.coordinator </dev/null &
coordinator=$!
wait_line line

await has_all_events || fail "a running coordinator's log is not canonical: $(cat out err; tail -3 log.coordinator)"
says '"assurance":"canonical"' out
says '"source":"pinned"' out
refuses 6 'pass its --genesis' dsdn-replay --verify data --require canonical --json
says '"source":"directory"' out
ends 0 dsdn-replay inspect data --format ndjson
[ "$(wc -l <out)" = 40 ] || fail "a question about a running coordinator's log gets $(wc -l <out) events"

kill "$coordinator"
wait "$coordinator" || fail "the coordinator ends with $?: $(tail -3 log.coordinator)"
coordinator=
verified canonical data --genesis genesis.json --verbose
root=$(text root out)
[ "$(number batches_applied out)" = "$(number batches out)" ] || fail "batches were applied twice: $(cat out)"
verified canonical data/log --expect-root "$root"
ends 0 dsdn-replay export data -o log.dsdn
verified canonical log.dsdn --genesis genesis.json --expect-root "$root"
verified authorised log.dsdn --require authorised

for file in data/proofs/*; do truncate -s $(($(stat -c %s "$file") / 2)) "$file"; done
verified authorised data --expect-root "$root" --require authorised
refuses 6 '--require authorised' dsdn-replay --verify data --expect-root "$root"
