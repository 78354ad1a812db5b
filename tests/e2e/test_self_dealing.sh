#!/bin/bash
# A buyer and the operator of the node that computed for it declare that they are one owner. The node is then not paid, and not slashed.
# usage: test_self_dealing.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"

add_account buyer 1000
add_account operator 2000
install -d -m 700 node
key[node]=$(dsdn key node/key)
init_options+=(--account "${key[node]}=50")
block_ms=200
start_network 0 --parameter ring_wait_ms=0 --parameter work_min=1000000 --parameter answer_ms=3600000 --parameter claim_ms=86400000 \
    --parameter "$no_storage_receipts"
address=127.0.0.1:$(free_port)
succeeds as operator stake --yes "${key[node]}" 1000
succeeds dsdn-node init --data node --genesis genesis.json --zone a --address "$address" --capacity 1 --operator-key operator.key --nonce 2 \
    --coordinator "$http" --post
launch node dsdn-node run --data node --da "$url" --token-file token.read --coordinator "$http" --poll 50 --listen "$address" \
    --http 127.0.0.1:0 --compute 1 --claim-by-hand
until_says "this node is registered to run" node.log

echo 2 >a.txt
succeeds as buyer multiply --public a.txt a.txt --copies 1
await row_is receipt '.kind == 2 and .state == 2' || fail "there is no receipt to claim: $(rows receipt)"
receipt=$(rows receipt | jq -r 'select(.kind == 2) | .receipt')

jq -n --arg a "${key[buyer]}" --arg b "${key[operator]}" \
    '{type: "WalletAffinityDeclared", payload: {$a, $b, kind: 0, evidence: $a, b_sig: ("0" * 128)}}' >affinity.json
succeeds dsdn draft affinity.json --genesis genesis.json --author "${key[buyer]}" --nonce "$(as buyer nonce)" -o draft.json
succeeds dsdn approve --yes draft.json --key operator.key -o draft.json
succeeds as buyer send draft.json

jq -n --arg receipt "$receipt" '{type: "ClaimSubmitted", payload: {$receipt, proof_path: [], block: ""}}' >claim.json
! as operator send claim.json >out 2>err || fail "the log accepts the claim"
says SELF_DEALING err
row_is receipt '.kind == 2 and .state == 2 and .paid == "0"' || fail "the receipt was paid: $(rows receipt)"
row_is stake '.amount == "100000000000"' || fail "the node was slashed: $(rows stake)"
finish
