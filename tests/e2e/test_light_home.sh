#!/bin/bash
# A light home pays without the log, and never returns to an older state.  test_light_clients.sh has files and gateways.
# usage: test_light_home.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work LC_ALL=C

start() { # NAME COMMAND...
    "${@:2}" >"$1.out" 2>"$1.err" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}

start devnet dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --first-blocks 3 --token-file token
url=$(text url devnet.out) peer=127.0.0.1:$(free_port) friend=$(dsdn key friend.key)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d6c69676874"
succeeds dsdn-coordinator init --network test --key 0.key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json \
    --feature-level 2 --account "$(dsdn keys make 2>/dev/null)=1000" --staked "$(dsdn key 1.key)=60000"
start coordinator dsdn-coordinator --genesis genesis.json --key 0.key --data coordinator --da "$da" --token-file token.write --poll 50 \
    --delay 50 --idle 500 --listen 127.0.0.1:0 --peers "$peer"
start validator dsdn-validator --join "$peer" --da "$url" --token-file token.read --poll 50 --key 1.key --data validator --peers 127.0.0.1:0
succeeds dsdn init --join "$peer" --genesis genesis.json

is_light() { dsdn balance --key friend.key >out 2>err && file_has "trusting 1 of 1 validators" err; }
await is_light || fail "the home is not light: $(<err)"
ends 0 dsdn pay --yes "$friend" 1
await is_light && says 1.00000000 || fail "the payment is not proven: $(<err)"

# The newest signed root now lacks a payment that this home has seen.
kill "${pid[validator]}" && wait "${pid[validator]}"
unset "pid[validator]"
ends 0 dsdn pay --yes "$friend" 2 --full
ends 0 dsdn balance --key friend.key
says 3.00000000
exit $failed
