#!/bin/bash
# Scenario 5 with three shards of four seats: coins go from shard 1 to shard 2 across changes of the committees and a restart of all
# nodes, and arrive once.
# usage: test_phantom_three_shards.sh DIRECTORY with the programs
# shellcheck source=tests/phantom/devnet.sh
. "$(dirname "$0")/devnet.sh"
shape=(--seats 4 --shards 3 --set epoch_anchors=30)

start_devnet "${shape[@]}"
await_committees
miner=$(new_wallet miner) && alice=$(new_wallet alice --shard 1) && bob=$(new_wallet bob --shard 2) || fail "cannot create wallets"
ends 0 dsdn-miner --node "$url" --address "$miner" --count 1
wallet miner balance --at-least 100 --timeout "$patience"
wallet miner pay "$alice" 50 --timeout "$patience"
wallet alice balance --at-least 50 --timeout "$patience"

# The payments go on until both shards have another committee.
epoch_1=$(shard_status 1 epoch) epoch_2=$(shard_status 2 epoch) payments=0
until reaches 1 epoch $((epoch_1 + 1)) && reaches 2 epoch $((epoch_2 + 1)) && [ $payments -ge 2 ]; do
    wallet alice pay "$bob" 0.01 --timeout "$patience"
    payments=$((payments + 1))
done
wallet alice pay "$bob" 0.01 --timeout "$patience"
payments=$((payments + 1))
stop_devnet
start_devnet "${shape[@]}"
await_committees

received() { rows 2 output 'map(select(.value == "1000000")) | length'; }
has_arrived() { [ "$(received)" -ge $payments ]; }
await has_arrived || fail "$(received) of $payments payments arrived"

# Relaying the imports again changes nothing.
get /shards/2/transactions || fail "cannot scan shard 2"
jq -r '.events[] | select(.type == "OutputsImported") | .payload' got >imports
[ -s imports ] || fail "the scan has no import: $(head -c 300 got)"
while read -r payload; do
    python3 -c 'import sys; sys.stdout.buffer.write(bytes.fromhex(sys.argv[1]))' "$payload" |
        curl -s -m "$patience" --data-binary @- "$url/shards/2/events?type=OutputsImported&wait=60" >out
    says '"outcome":'
done <imports
await reaches 2 certified $(($(shard_status 2 sequence) + 5)) || fail "shard 2 has stopped"
[ "$(received)" = $payments ] || fail "$(received) outputs arrived for $payments payments"
[ "$(rows 0 shard 'map(.balance | tonumber) | add')" = "$(rows 0 ledger '.[0].minted')" ] || fail "the balances of the shards do not add up"

verify_network
exit "$failed"
