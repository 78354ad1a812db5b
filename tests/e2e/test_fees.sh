#!/bin/bash
# Gas on a mainnet profile: a node joins and works without a balance, a pending transaction survives kill -9 and is reported once,
# and the sequencer spends what it has earned.
# usage: test_fees.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-node and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
devnet="" coordinator="" node="" listener=""
trap 'clean_up $listener $node $coordinator $devnet' EXIT
cd "$work" || exit 1
export HOME=$work

dsdn-devnet --listen 127.0.0.1:0 --chain-id celestia --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
devnet=$!
wait_line devnet.out
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d6665657331"
port=$(free_port)
http=http://127.0.0.1:$port
operator=$(dsdn key operator.key)
payer=$(dsdn key payer.key)
succeeds dsdn-coordinator init --network test --key sequencer.key --da "$da" --chain-id celestia --token-file token.read \
    --feature-level 2 --account "$operator=501" --account "$payer=1" --parameter fork_window=3 --unsafe -o genesis.json

start() { # OPTION...
    dsdn-coordinator --genesis genesis.json --key sequencer.key --data data --da "$da" --token-file token.write --poll 20 \
        --listen "127.0.0.1:$port" "$@" >line 2>>coordinator.log </dev/null &
    coordinator=$!
    await fetch -f "$http/ready" >ready && return
    fail "the coordinator does not start: $(tail -3 coordinator.log)"
    exit 1
}
post() { # STATUS FILE
    [ "$(curl -s -m "$patience" -o answer -w '%{http_code}' --data-binary "@$2" "$http/bundles")" = "$1" ] || fail "$2: $(cat answer)"
}
sign() { # FILE NONCE PRICE
    echo '[{"type": "FeeOffered", "payload": {"limit": "30000", "price": "'"$3"'"}}, {"type": "Transfer", "payload": {"to": "'"$operator"'",
        "amount": {"asset": 0, "units": "1"}, "memo_hash": null, "max_fee": {"asset": 0, "units": "0"}}}]' >events.json
    succeeds dsdn sign events.json --genesis genesis.json --key payer.key --nonce "$2" -o "$1"
}

# ---- the pool; no batch is made before the kill ----
start --delay 600000 --idle 600000
sign cheap 1 7 && sign first 1 8 && sign second 1 9
post 402 cheap
says "minimum is 8" answer
post 202 first
post 202 second
kill -9 $coordinator
wait $coordinator 2>/dev/null
start --delay 600000 --idle 600000
post 409 first
curl -sN "$http/events" >stream &
listener=$!
until_says ":" stream
sign third 1 10
post 202 third
until_says "tx_dropped" stream
until_says '"reason":' stream
[ "$(grep -c '"reason":"REPLACED"' stream)" = 1 ] || fail "one replacement is not one report: $(cat stream)"
kill -9 $coordinator
wait $coordinator $listener 2>/dev/null
start --delay 20
shows() { fetch "$http/status" >status && grep -q "$1" status; }
await shows '"collected": *291200' || fail "the fee of the last offer is not collected: $(cat status)"

# ---- a node without a balance ----
: >stream
curl -sN "$http/events" >stream &
listener=$!
until_says ":" stream
succeeds dsdn init --home operator --genesis genesis.json --coordinator "$http" --da "$url" --token-file token.read
init=(dsdn-node init --data node --genesis genesis.json --zone berlin-1 --address "127.0.0.1:$(free_port)" --capacity 1)
succeeds "${init[@]}" --operator "$operator"
id=$(dsdn key node/key)
succeeds dsdn stake --yes "$id" 500 --home operator --key operator.key
succeeds "${init[@]}" --operator-key operator.key --nonce 2 --coordinator "$http" --post
dsdn-node run --data node --da "$url" --token-file token.read --coordinator "$http" --listen "${init[9]}" --http 127.0.0.1:0 \
    >node.out 2>node.log </dev/null &
node=$!
confirmed() { grep -A1 'event: tx_confirmed' stream | grep -q "\"author\":\"$id\""; }
await confirmed || fail "no duty of the node is confirmed: $(tail -3 node.log) $(grep -A1 'event: tx' stream)"

# ---- the sequencer's income ----
succeeds dsdn pay --yes "$payer" 0.001 --gas-price 9 --home operator --key sequencer.key
refuses 6 "at most" dsdn pay --yes "$payer" 1 --home operator --key sequencer.key
exit $failed
