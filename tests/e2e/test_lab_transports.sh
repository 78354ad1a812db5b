#!/bin/bash
# Three nodes are on networks that pass only UDP, only TCP and only HTTP.  Each joins, stores a chunk and serves it.  One then moves to a new address.
# usage: test_lab_transports.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
nodes=(udp tcp http)
declare -A way=([udp]='udp/[0-9]+/quic-v1' [tcp]='tcp/[0-9]+' [http]='tcp/[0-9]+/ws')
hosts "${nodes[@]}" user
marker=this-is-the-public-file

links_by() { # HOST WAY: its link with the coordinator
    dsdn peers list --data "$1" --role coordinator >out 2>err && grep -Eq " /ip4/${ip[co]}/$2\$" out
}

start_devnet --blocks every=300
make_genesis --parameter "$no_missed_challenges"
start_coordinator --poll 100
for name in "${nodes[@]}"; do
    "$lab" only "$name" "$name" || fail "cannot filter $name"
    start_node "$name" --join "${ip[co]}"
done
for name in "${nodes[@]}"; do
    until_says "registered at ${ip[$name]}:45831" "$name.log"
    await links_by "$name" "${way[$name]}" || fail "$name took another way: $(cat out)"
done
becomes_ready tcp http # a dial-back does not use UDP, and no relay can be reached by UDP here
passed "three nodes have joined"

ends 0 on user dsdn init --join "${ip[co]}"
python3 -c 'import os, sys; sys.stdout.buffer.write(b"".join(sys.argv[1].encode() + os.urandom(500) for _ in range(600)))' $marker >file
ends 0 on user dsdn upload file --public --timeout "$patience"
for name in "${nodes[@]}"; do await grep -rq $marker "$name/chunks" || fail "$name does not store the file"; done
passed "each stores the file"

fetches() { # NODE: while the user cannot reach the other two
    local name
    for name in "${nodes[@]}"; do [ "$name" = "$1" ] || "$lab" cut user "$name"; done
    rm -f copy
    ends 0 on user dsdn get file -o copy --timeout "$patience"
    cmp file copy || fail "the file comes back changed from $1"
    for name in "${nodes[@]}"; do [ "$name" = "$1" ] || "$lab" heal user "$name"; done
    passed "$1 serves it"
}
for name in "${nodes[@]}"; do fetches "$name"; done

# The connection of a download falls silent, and the log keeps the old address.  Only the node's new record leads to it.
sent() { sed -n 's/^ *v-tcp: *\([0-9]*\).*/\1/p' /proc/net/dev; }
has_sent() { (($(sent) >= $1)); }
stop udp http
"$lab" limit tcp 1
rm copy
midway=$(($(sent) + 100000))
on user dsdn get file -o copy --timeout "$patience" >get.out 2>&1 &
downloader=$!
await has_sent $midway || fail "the download does not begin: $(<get.out)"
"$lab" move tcp || fail "cannot move tcp"
stop tcp
ip[tcp]=$("$lab" address tcp)
start_node tcp
wait $downloader && cmp file copy || fail "the download does not outlive the address: $(<get.out)"
passed "an address changes during a download"

sed -i 's/^# transports = .*/transports = ["websocket"]/' tcp/dsdn.toml
stop tcp
start_node tcp
await links_by tcp "${way[http]}" || fail "transports = [\"websocket\"] is ignored: $(cat out)"
passed "dsdn.toml limits the transports"
no_bans
