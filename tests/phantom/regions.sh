#!/bin/bash
# Twenty operators in four regions, with the delays between continents.  It prints the times of payments, and verifies all logs.
# It takes a few minutes, and is not in the suite.
# usage: regions.sh DIRECTORY with the programs [SHARDS: 1, 2 or 4; 4] [PAYMENTS; 20]
# shellcheck source=tests/phantom/logs.sh
. "$(dirname "$0")/logs.sh"
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/../e2e/lab.sh"
shards=${2:-4} payments=${3:-20} patience=600 peer_port=45841
nodes=(n{1..20})
seats=$((${#nodes[@]} / shards))

public() { echo "12.${1#n}.0.1"; } # HOST: the address at which the relay stands in for it
run() {                            # HOST OPTION...
    start "$1" dsdn-dag-node run "$1" --http "${ip[$1]}:$http_port" --checkpoint-every 50 "${@:2}"
    until_says http:// "$1.out"
}
status_has() { get "$1" /status | jq -e "$2" >/dev/null; } # HOST FILTER

"$lab" host "${nodes[@]}" || fail "cannot add the hosts"
pairs=()
for name in "${nodes[@]}"; do
    ip[$name]=$("$lab" address "$name")
    pairs+=("${ip[$name]}=$(public "$name")")
    PATH=$PATH:/usr/sbin ip address add "$(public "$name")/32" dev lo || fail "cannot add an address"
done
python3 "$tests/phantom/delay.py" $peer_port "${pairs[@]}" >relay.out &
pids[relay]=$!
until_says listening relay.out

ends 0 dsdn-dag-node init n1 --note regions --set "pow=1,shards=$shards,seats=$seats,hub_seats=$seats,epoch_anchors=20,$(
)activation_epochs=0,cooldown_epochs=0,link_anchors=4,maturity=5,bond=100000000"
run n1 --witness-ms 300
export DSDN_PHANTOM_NODE=http://${ip[n1]}:$http_port
for name in alice bob; do ends 0 dsdn-wallet init --wallet $name; done
ends 0 dsdn-miner --address "$(dsdn-wallet address --wallet alice)" --count 1
for name in "${nodes[@]}"; do
    [ "$name" = n1 ] || ends 0 dsdn-dag-node init "$name" --genesis n1/genesis.json
    ends 0 dsdn-wallet bond "$name" --wallet alice --operator "${name#n}" --address "$(public "$name"):$peer_port" --timeout $patience
done
stop n1
run n1
for name in "${nodes[@]:1}"; do run "$name" --light --join "$(public n1)"; done
await status_has n1 "[.shards[] | select(.certified != \"0\") | .seats] | add == ${#nodes[@]}" ||
    fail "the committees are not complete: $(get n1 /status)"
echo "$shards shards of $seats seats serve after $SECONDS s"

for ((i = 0; i < payments; i++)); do
    address=$(dsdn-wallet address --wallet bob --shard $((i % shards)))
    began=${EPOCHREALTIME//[.,]/}
    ends 0 dsdn-wallet pay "$address" 1 --wallet alice --timeout $patience
    echo $(((${EPOCHREALTIME//[.,]/} - began) / 1000)) >>durations
done
ends 0 dsdn-wallet balance --wallet bob --at-least "$payments" --timeout $patience
sort -n durations | jq -rs '"\(length) payments arrived; final in the hub after \(.[length * 0.5 | floor]) ms (P50), \(.[length * 0.95 | floor]) ms (P95)"'
! grep 'equivocated\|invalid event\|banned' ./*.log || fail "an honest seat was accused"

stop "${nodes[@]:1}"
nap 2
stop n1
for log in n*/shards/*; do
    [ -d "$log/segments" ] || continue
    verify_from_start "$log"
    last=$(number last_seq out)
    [ -z "$last" ] || ends 0 dsdn-replay "n1/shards/${log##*/}" --to "seq:$last" --expect-root "$(text root out)"
done
echo "all logs verify"
exit "$failed"
