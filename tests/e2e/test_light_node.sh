#!/bin/bash
# The steps of light_node_steps.sh with a stand-in for Celestia, a transfer whose answer is lost, and settings that are refused.
# usage: test_light_node.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs python3 curl jq pgrep
# shellcheck source=tests/e2e/light_node_steps.sh
. "$tests_folder/e2e/light_node_steps.sh"
bin=$(realpath "$1") work=$(in_memory) devnet='' endpoint=()
trap 'halt a b c; clean_up $devnet "${endpoint[@]}"' EXIT
cd "$work" && mkdir bin && ln -s "$tests_folder/playbook/celestia.py" bin/celestia || exit 1
chain=mocha-5 switch_s=2 endpoints=("127.0.0.1:$(free_port)" "127.0.0.1:$(free_port)")
declare -A rpc_port=([a]=$(free_port) [b]=$(free_port) [c]=$(free_port))
DEVNET=127.0.0.1:$(free_port)
export PATH=$work/bin:$PATH DEVNET

start_devnet() {
    "$bin/dsdn-devnet" --chain-id $chain --listen "$DEVNET" --skip-auth --blocks every=200 --first-blocks 40 >"$chain.out" 2>&1 &
    devnet=$!
    wait_line "$chain.out"
}
tell() { curl -sf -o /dev/null -d "{\"id\":1,\"method\":\"$2\",\"params\":$3}" "http://$1"; } # ENDPOINT METHOD PARAMS
tell_any() { tell "${endpoints[0]}" "$@" || tell "${endpoints[1]}" "$@" || fail "no endpoint takes $1"; }
start_endpoint() {
    celestia consensus $chain "${endpoints[$1]}" &
    endpoint[$1]=$!
    await tell "${endpoints[$1]}" chain '[]'
}
stop_endpoint() { kill "${endpoint[$1]}" && wait "${endpoint[$1]}" 2>/dev/null; }
faucet() { tell_any faucet "[\"$1\",$2]"; }

# The first endpoint stays with the old chain.
reset_chain() {
    kill "$devnet" && wait "$devnet"
    chain=mocha-6
    rm accounts
    start_devnet
    start_endpoint 1
}

start_devnet
first_day
endpoints_fail

# The second transfer pays an account.  It is still on its way when the next run reads the balances.
faucet "${address[a]}" 3000000
tell_any lose '[2]'
level 1
says "it pays nothing twice" err
level 0
are_level 2490000
[ "$(jq '.paid | length' out)" = 1 ] || fail "an account was paid twice: $(cat out)"

chain_is_reset

is_refused() { refuses 1 "$1" env DSDN_CELESTIA_NETWORK=mocha-5 "$2" python3 "$tests_folder/../scripts/light-node.py" init "${@:3}"; }
is_refused "the ID of one chain" DSDN_CELESTIA_NETWORK=mocha
is_refused "is not HOST:PORT" DSDN_CELESTIA_ENDPOINTS=https://127.0.0.1:1
is_refused "either DSDN_CELESTIA_ENDPOINTS or" DSDN_CELESTIA_ENDPOINTS=127.0.0.1:1 --core.xtoken.path token
exit "$failed"
