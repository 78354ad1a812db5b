#!/bin/bash
# docs/reference/key-replacement.md: the sequencer's key, which is the only founder, is rotated across kills; then a node's operator.
# usage: test_rotate_keys.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"
profile=""
add_key coordinator second third poor
for name in old new newer user; do add_account $name 1000; done
start_network 0 --founder "${key[coordinator]}"

address=127.0.0.1:$(free_port)
succeeds dsdn-node init --data node --genesis genesis.json --zone one --address "$address" --capacity 1 --operator "${key[old]}"
node=$(dsdn key node/key)
succeeds as old stake --yes "$node" 500
succeeds as old node register --node-key node/key --zone one --addr "$address" --capacity-gb 1
launch node dsdn-node run --data node --genesis genesis.json --da "$url" --token-file token.read --coordinator "$http" --poll 100 \
    --listen "$address" --http 127.0.0.1:0
head -c 300000 /dev/urandom >file
succeeds as user upload file --copies 1

# ---- the sequencer ----

rotate() { timeout "$patience" dsdn-coordinator rotate-key "$1.key" --data "${2:-coordinator}"; }
ends 2 rotate nobody
says "nobody.key" err
ends 2 rotate second node
says "a coordinator's data directory" err

ends 0 rotate second
says "${key[second]}" out
says "still a founder" err
succeeds as user pay --yes "${key[poor]}" 1
row_is head ".authority == \"${key[second]}\"" || fail "the second key is not the sequencer"

# The command is killed before the coordinator has seen it, and the coordinator in the middle of the hand-off.
kill -STOP "${pid[coordinator]}"
dsdn-coordinator rotate-key third.key --data coordinator 2>rotate.log &
pid[rotate]=$!
until_says waiting rotate.log
stop rotate KILL
stop coordinator KILL
! rotate poor 2>err || fail "two rotations run at once"
says "has not finished" err
start_coordinator
await row_is committee ".group_public == \"${key[third]}\"" || fail "the rotation is not resumed"
stop coordinator KILL
start_coordinator
succeeds rotate third

stop coordinator
ends 2 rotate poor
says "no coordinator runs" err
rm coordinator/sequencer-*.key
mv coordinator.key founder.key && cp third.key coordinator.key
start_coordinator
succeeds dsdn-validator decide parameter jail_ms 1m --delay 1d --yes --home home --key founder.key

# ---- the operator ----

operates() { row_is node ".operator == \"${key[$1]}\" and .status == 1 and .replica_cnt > 0"; }
ends 1 as new node rebind "$node"
says "the node must agree" err
ends 6 as poor node rebind --node-key node/key --yes
says "needs 500" err
ends 1 as new node rebind --node-key node/key </dev/null
says "no terminal" err
succeeds as new node rebind --node-key node/key --dry-run
operates old || fail "a refused command has changed the node: $(rows node)"

ends 0 as new node rebind --node-key node/key --yes
says "dsdn stake $node 500.00000000 --withdraw" err
ends 0 as new node rebind --node-key node/key --yes
says already out
succeeds as old stake --yes "$node" 500 --withdraw
await operates new || fail "the node after the change: $(rows node)"
row_is stake ".staker == \"${key[new]}\" and .amount == \"60000000000\"" || fail "stakes: $(rows stake)"

succeeds as newer node rebind "${node:0:12}" -o draft.json
! as newer send draft.json 2>err || fail "the node was not asked"
succeeds dsdn approve --yes draft.json --key node/key -o draft.json
succeeds as newer send draft.json
await operates newer || fail "the node after the draft: $(rows node)"

# The rotated key signs receipts, and they pay the new operator.
await row_is receipt ".payee == \"${key[newer]}\"" || fail "receipts: $(rows receipt)"
succeeds as user get file -o back
cmp file back || fail "the file came back changed"
finish
