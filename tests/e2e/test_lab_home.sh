#!/bin/bash
# Nodes behind three kinds of home router get nothing but --join.  Each stores and serves a file and says how it is reached.  Then a
# relay dies during a download, a router gets a new address, and a node loses all its relays.
# usage: test_lab_home.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
needs miniupnpd
relays=(r1 r2 r3) homes=(mapped punched relayed)
hosts "${relays[@]}" user
"$lab" home box1 maps && "$lab" home box2 drops && "$lab" home box3 randomises || fail "cannot add the routers"
for i in 1 2 3; do
    name=${homes[i - 1]}
    "$lab" behind box$i "$name" || fail "cannot add $name"
    ip[$name]=$("$lab" address "$name")
done
"$lab" cut box3 co # so that `relayed` uses only relays which the test may kill

reach() { get "$1" /status | jq -r ".peers.reach | $2"; } # HOST FILTER
holds() { [ "$(reach "$1" "$2")" = true ]; }
until_reach() { await holds "$@" || fail "$1 is not $2: $(reach "$1" .) $(tail -5 "$1.log")"; }
probed() { # HOST true|false: the verdict of the coordinator's probes
    [ "$(get co "/node/$(get "$1" /status | jq -r .peers.node_id)/health" | jq .reachable)" = "$2" ]
}
download() { rm -f copy && on user dsdn get file -o copy --timeout "$patience" >get.out 2>&1 && cmp file copy; }

start_devnet --blocks every=300
make_genesis --parameter "$no_missed_challenges" --parameter attest_every=2
start_coordinator --poll 100
for name in "${relays[@]}"; do start_gateway "$name" --join "${ip[co]}" --relay-mbit 8; done
for name in "${relays[@]}" co; do until_reach "$name" '.state == "direct"'; done
for name in "${homes[@]}"; do start_node "$name" --join "${ip[r1]}"; done
wait_line relayed.out
for name in r2 r3; do await dsdn peers add "${ip[$name]}" --data relayed >out 2>err || fail "cannot add a peer: $(<err)"; done
until_reach mapped '.state == "mapped"'
for name in punched relayed; do until_reach $name '.relays | length == 2'; done
becomes_ready "${homes[@]}"
for name in "${homes[@]}"; do await probed "$name" true || fail "the coordinator does not reach $name"; done
ends 0 on relayed dsdn peers check --data relayed
grep -q '^reach: relayed through ' out || fail "dsdn peers check prints: $(<out)"
passed "three nodes have joined from behind routers"

ends 0 on user dsdn init --join "${ip[co]}"
head -c 2000000 /dev/urandom >file
ends 0 on user dsdn upload file --timeout "$patience"
ends 0 on user dsdn verify file --timeout "$patience"
[ "$(find {mapped,punched,relayed}/chunks -type f -size +1500k | cut -d/ -f1 | uniq | wc -l)" = 3 ] || fail "a node lacks the file"
states=(mapped punched relayed)
ldd "$1/dsdn-node" | grep -q ngtcp2 || states[1]=relayed # punching needs QUIC
for i in 0 1 2; do
    until_reach "${homes[i]}" ".state == \"${states[i]}\""
    [ "$(metric "${homes[i]}" "reach_state{state=\"${states[i]}\"}")" = 1 ] || fail "the metrics of ${homes[i]} have another state"
done
passed "each stores the file and serves its proofs"

stop mapped punched
until_reach relayed "[.relays[].address] | length == 2 and all(. != \"$("$lab" address box1):45831\")"
declare -A before
for name in "${relays[@]}"; do before[$name]=$(metric "$name" relay_bytes_total); done
find_busy_relay() {
    for busy in "${relays[@]}"; do (($(metric "$busy" relay_bytes_total) < before[$busy] + 200000)) || return 0; done
    return 1
}
download &
downloader=$!
await find_busy_relay || fail "no relay carries the download: $(<get.out)"
stop "$busy"
[ ! -e copy ] || echo "note: the download had ended before the relay died"
wait $downloader || fail "the download does not outlive its relay: $(<get.out)"
until_reach relayed "[.relays[].address] | length == 2 and all(. != \"${ip[$busy]}:45831\")"
passed "a relay dies during a download"

"$lab" move box3 && "$lab" cut box3 co || fail "cannot move the router"
until_reach relayed ".state == \"relayed\" and .address == \"$("$lab" address box3):45831\""
download || fail "no download after the change of address: $(<get.out)"
passed "the address changes"

for name in "${relays[@]}"; do [ "$name" = "$busy" ] || stop "$name"; done
until_reach relayed '.state == "unreachable"'
says_unreachable() { [[ $(get relayed /ready) = *UNREACHABLE*"no peer has agreed to relay"* ]]; }
await says_unreachable || fail "/ready says: $(get relayed /ready)"
await probed relayed false || fail "the coordinator still counts the node"
no_bans
passed "a node without relays says so"
