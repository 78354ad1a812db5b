#!/bin/bash
# The first commands of a new user and a new node operator on a network with mainnet's chain id, and their usual mistakes.
# usage: test_first_steps.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(in_memory)
pids=()
trap 'clean_up "${pids[@]}"' EXIT
cd "$work" || exit 1
export PATH=$bin:$PATH HOME=$work
unset DA_AUTH_TOKEN

start() { # NAME COMMAND...
    "${@:2}" >"$1.out" 2>"$1.log" </dev/null &
    pids+=($!)
}
make_genesis() { # NAME
    succeeds dsdn-coordinator init --network "$1" --key key --chain-id celestia --token-file token.read -o "$1.json" \
        --da "celestia:$da?namespace=$(printf '%038d' 0)6473646e2d6669727374" --parameter ring_wait_ms=0
}

# A WASI program as linkers lay it out by default, and with --stack-first.
for data in 1024 70000; do
    wat2wasm - -o layout.wasm <<END
(module (memory (export "memory") 2) (global (mut i32) (i32.const 65536)) (data (i32.const $data) "x")
  (func (export "_start") (global.set 0 (i32.sub (global.get 0) (i32.const 16)))))
END
    ends 0 dsdn run layout.wasm --local
    [ "$(grep -c "above its static data" err)" = $((data < 65536)) ] || fail "data at $data: $(cat err)"
done

start devnet dsdn-devnet --listen 127.0.0.1:0 --chain-id celestia --blocks every=100 --first-blocks 3 --token-file token
wait_line devnet.out
da=$(text url devnet.out)
make_genesis ours
make_genesis other
start coordinator dsdn-coordinator --genesis ours.json --key key --data data --da "celestia:$da" --token-file token.write \
    --poll 50 --delay 50 --listen 127.0.0.1:0
wait_line coordinator.out
coordinator=$(text listening coordinator.out)
until_says ready coordinator.log

# ---- init names the mistake, and remembers nothing of it ----
refuses 2 "not that of a Celestia node" dsdn init "$da"
refuses 2 "write http://" dsdn init "${coordinator/http/https}"
refuses 2 "check the URL and its path" dsdn init "$coordinator/genesis"
refuses 1 "starts with http://" dsdn init "${coordinator#http://}"
refuses 1 "goes after --genesis" dsdn init ours.json
refuses 1 'without "celestia:"' dsdn init "$coordinator" --da "celestia:$da"
[ ! -e .dsdn/network ] || fail "a refused init left settings"
ends 0 dsdn init "$coordinator" --da "$da" --token-file token.raed
says "token.raed cannot be read" err
user=$(cat out)

# ---- a relative --token-file works from any directory, and --force keeps key and log ----
refuses 2 "keeps the key" dsdn init "$coordinator" --token-file token.read
ends 0 dsdn init "$coordinator" --token-file token.read --force
says "$user"
succeeds env -C / timeout "$patience" dsdn balance
refuses 2 "has the log of another network" dsdn init --genesis other.json --force
succeeds timeout "$patience" dsdn balance

# ---- a node before and after the founders admit it ----
port=$(free_port)
node_init=(dsdn-node init --genesis "$coordinator" --zone a --address "127.0.0.1:$port" --capacity 1)
refuses 1 "--operator" "${node_init[@]}"
[ -d node/chunks ] || fail "a refused init left a directory without a chunk store"
ends 0 "${node_init[@]}" --operator "$user"
node=$(text node out)
start node dsdn-node run --da "$da" --token-file token.read --coordinator "$coordinator" --poll 50 --listen "127.0.0.1:$port" \
    --http 127.0.0.1:0
until_says "dsdn node register" node.log
ends 0 dsdn node register --node-key node/key --zone a --addr "127.0.0.1:$port" --capacity-gb 1
says "once the network admits it"
refuses 2 "your own key is not registered" dsdn node update --zone b
ends 0 dsdn why "$node"
says "have not admitted it"
echo text >file
refuses 6 "no node can take a copy" dsdn estimate file
echo '{"type": "NodeStatusSet", "payload": {"node_id": "'"$node"'", "status": 1, "reason": 0, "until": "0", "approvals": []}}' >admit.json
ends 0 dsdn send admit.json --key key
ends 0 dsdn why "$node"
says "it is active"

# ---- an upload that waits for a second node reports the copy that it has ----
start upload dsdn upload file --copies 2
until_says "stored 1 of 2, waiting for a node" upload.log

# ---- why does not date a quarantine by the replica ----
ends 0 dsdn why file
says "has proved it (since"
sed 's/"status": 1/"status": 2/' admit.json >quarantine.json
kill "${pids[-1]}" # commands that write wait for each other
ends 0 dsdn send quarantine.json --key key
ends 0 dsdn why file
grep -q 'the node is not active$' out || fail "a quarantined holder: $(cat out)"
exit $failed
