#!/bin/bash
# The ways in which a process finds its network, as 18 scenarios on hosts of their own, with a real name server.  All but the minimal
# one share a network, so they run in the order in which it grows.
# usage: test_lab_bootstrap.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
network=mainnet http_port=45831
chain=(p1 p2 p3 p4 p5 p6 p7 p8 p9 p10)
hosts hub v1 v2 v3 a b c co2 user liar fresh dc nodns late cross far left right "${chain[@]}"
export DSDN_NETWORKS=$work/networks

is_positive() { [[ $(get "$1" /metrics) =~ $'\n'"bootstrap_$2 "[1-9] ]]; } # HOST METRIC
counts() { await is_positive "$@" || fail "$1 does not count $2: $(tail -3 "$1.log")"; }
# lists HOST PEER PATTERN: in `dsdn peers list --json`, the entry of that peer matches.
has_entry() {
    dsdn peers list --data "$1" --json >out 2>err && [[ $(<out) =~ \{\"ip\":\"${ip[$2]}\",\"port\":45831,[^}]*$3 ]]
}
lists() { await has_entry "$@" || fail "$1 does not list $2 with $3: $(cat out err)"; }
used_a_seed() { ends 0 dsdn peers list --data "$1" --json && says '"source":"dns_seed"'; }
is_operational() { is_ready "$1" && [[ $(get "$1" /status) = *'"operational":true'* ]]; }
operational() { # HOST...
    local name
    for name; do await is_operational "$name" || fail "$name is not operational: $(get "$name" /ready) $(tail -5 "$name.log")"; done
}
shut_down() { # HOST
    kill "${pids[$1]}" && wait "${pids[$1]}" || fail "$1 does not stop cleanly: $(tail -3 "$1.log")"
    unset "pids[$1]"
}
start_with() { # HOST SEED STATIC_PEER OPTION...: a node with a network file of its own
    network_file "$1.networks" "$2" "$3"
    DSDN_NETWORKS=$work/$1.networks start_node "$1" --join mainnet "${@:4}"
}
stores() { # FILE
    head -c 50000 /dev/urandom >"$1"
    ends 0 on user dsdn upload "$1" --timeout "$patience"
    ends 0 on user dsdn get "$1" -o "$1.copy" --timeout "$patience"
    cmp "$1" "$1.copy" || fail "$1 comes back changed"
}

start_devnet --blocks every=500
make_genesis --validator "$(dsdn key v1.key)" --validator "$(dsdn key v2.key)" --validator "$(dsdn key p4.key)" \
    --parameter "$no_missed_challenges"
network_file networks seeds.lab
"$lab" name seeds.lab hub
mkdir hub
start hub env -C hub dsdn-node --mode bootstrap --listen 0.0.0.0:45831 --network mainnet
wait_line hub.out
passed "set-up"

start_validator v1 --join mainnet
start_node a --join mainnet
start_node b --join mainnet --datacenter
start_node c --join mainnet
start_coordinator --join mainnet --poll 200
becomes_ready co
operational a b c
passed "14 all roles at once"

# Nobody was told of any address but the hub's.
counts co pex_via_bootstrap_node
counts co 'peer_disconnect{reason="pex_completed"}'
lists hub/node co '"successes":[1-9]'
for name in v1 a b c; do lists $name hub '"role":"bootstrap"[^}]*"source":"dns_seed"' && lists $name co '"role":"coordinator"'; done
counts co 'active_peers_by_role{role="validator"}'
counts co 'active_peers_by_role{role="storage-compute"}'
[ ! -e hub/node/log ] && [ ! -e hub/node/chunks ] || fail "the bootstrap node has a log or chunks"
passed "9 bootstrap hub"

# The ban takes a minute, so the other scenarios run meanwhile.  HELLO claims role 2, and PINGs keep the link up.
openssl req -x509 -newkey ed25519 -nodes -subj /CN=liar -keyout liar.pem -out liar.pem 2>err || fail "openssl: $(cat err)"
hello=$(printf '4300010000000000 01000000 %s 02ff %058d' "$genesis" 0 | tr -d ' ' | sed 's/../\\x&/g')
claim_role() {
    printf %b "$hello"
    while printf '\0\0\2\0\1\0\0\0'; do nap 1; done
}
liar() { claim_role | timeout $((60 + patience)) "$lab" on liar openssl s_client -connect "${ip[v1]}:45831" -alpn dsdn/1 -cert liar.pem -quiet; }
liar >liar.out 2>liar.err &
pids[liar]=$!

"$lab" name seeds.lab hub v1
start_node fresh --join mainnet
operational fresh
until_says "registered at ${ip[fresh]}:45831" fresh.log
used_a_seed fresh
counts fresh time_to_first_required_peer_ms
get fresh /metrics >metrics
for name in dns_resolve_{total,success,latency_ms} peer_connect_{total,success} handshake_{total,success} \
    {handshake_failure,peer_disconnect}'{reason="timeout"}' peers_dat_size active_peers \
    {handshake_role_discovered,peers_dat_by_role,active_peers_by_role,required_role_missing}'{role="coordinator"}' \
    {handshake_class_discovered,peers_dat_by_class,active_peers_by_class}'{class="'{reguler,datacenter,none}'"}' \
    pex_{requests_total,role_filter_used,via_bootstrap_node} 'fallback_triggered{from="'{peers_dat,static_ip,dns_seed}'"}' \
    time_to_first_required_peer_ms blockchain_{sync_started,peer_count}; do
    says $'\n'"bootstrap_$name " metrics
done
passed "1 fresh Reguler, DNS only"

start_with dc "" "${ip[co]}" --datacenter
operational dc
! is_positive dc dns_resolve_total || fail "dc has asked the name server"
lists co dc '"role":"storage-compute","class":"datacenter"'
passed "2 fresh DataCenter, static peer only"

start_validator v2 --join mainnet
operational v2 v1
counts v2 'active_peers_by_role{role="validator"}'
passed "3 fresh validator"

start_with nodns nowhere.lab "${ip[a]}"
operational nodns
on nodns dsdn peers check --data nodns >out 2>err
says "nowhere.lab: FAILED"
! is_positive nodns dns_resolve_success || fail "nowhere.lab has an address"
passed "6 all DNS seeds down"

"$lab" cut late a
start_with late late.seeds.lab "${ip[a]}"
until_says "DNS seed late.seeds.lab" late.log
says "static peer ${ip[a]}" late.log
"$lab" name late.seeds.lab b
operational late
"$lab" heal late a
passed "7 all sources down, then back"

start_node cross --join "${ip[v1]}"
operational cross
lists cross co '"role":"coordinator"[^}]*"source":"peer_exchange"'
passed "8 cross-role PEX"

others=co,hub,a,b,c,fresh,dc,nodns,late,cross
"$lab" cut far "$others"
start_node far --join "${ip[v1]}"
until_says "registered at" far.log
same_root co far
! is_positive far 'active_peers_by_role{role="coordinator"}' || fail "far reaches the coordinator"
counts far blockchain_peer_count
"$lab" heal far "$others"
passed "17 chain sync from a validator"

lists fresh co '"successes":[1-9]'
lists fresh b '"class":"datacenter"'
shut_down fresh
lists fresh b '"role":"storage-compute","class":"datacenter"'
"$lab" name seeds.lab
passed "stopping a node"
start_node fresh
operational fresh
! is_positive fresh dns_resolve_success || fail "the seed still has an address"
passed "5 warm restart"
"$lab" name seeds.lab hub v1

# The log has the addresses of the nodes, so the seed is needed only while those do not answer.
nodes=a,b,c,dc,nodns,late,cross,far
shut_down fresh
flip fresh/peers.dat 200
"$lab" cut fresh $nodes
start_node fresh
counts fresh dns_resolve_success
"$lab" heal fresh $nodes
[ -e fresh/peers.dat.bad ] || fail "the damaged address book is not kept"
operational fresh
lists fresh co '"role":"coordinator"'
lists fresh b '"class":"datacenter"'
passed "15 peers.dat corruption"

shut_down cross
start_node cross --datacenter
ends 0 dsdn peers add "${ip[cross]}" --data v2
operational cross
ends 0 dsdn peers roles --data cross
says "(DataCenter)"
lists v2 cross '"class":"reguler","node_id":"[0-9a-f]*","connected":true'
passed "13 class spoofing: the log's class counts"

# Two nodes know only each other, until their seed names a node of the other group.
"$lab" name island.lab left right
for name in left right; do start_with $name island.lab "" --genesis genesis.json; done
lists left right '"connected":true'
! is_ready left || fail "left is ready without the network"
"$lab" name island.lab left right a
operational left right
same_root co left right
passed "10 partition recovery of two groups"

for name in co hub v1 v2 a b c fresh dc nodns late cross far left right; do
    on $name ss -Htuan >sockets
    grep -q '^tcp *LISTEN.*:45831 ' sockets || fail "$name does not listen: $(cat sockets)"
    ! grep -v -e ':45831 ' -e " ${ip[da]}:26658 " -e ' 11.0.0.1:53 ' <(sed 's/$/ /' sockets) || fail "$name uses another port"
done
passed "16 single port"

# The sequencer moves to a new host, and takes only its key along.
stop co
"$lab" heal da co2
start co2 dsdn-coordinator --join mainnet --key co.key --data co2 --da "celestia:$url" --poll 200 --delay 20 --listen "${ip[co2]}:45831"
until_says "waiting origin_lag_max heights" co2.log
call devnet.Produce '[60]' >answer
becomes_ready co2
used_a_seed co2
counts co2 'active_peers_by_role{role="validator"}'
counts co2 'active_peers_by_role{role="storage-compute"}'
ends 0 on user dsdn init --join mainnet
stores file
passed "4 fresh coordinator"

# Each knows only the one before it.
start_node p1 --join mainnet
for n in {2..10}; do
    wait_line "p$((n - 1)).out"
    case $n in
    4) start_validator p4 --join "${ip[p3]}" ;;
    7) start_gateway p7 --join "${ip[p6]}" ;;
    *) start_node "p$n" --join "${ip[p$((n - 1))]}" ;;
    esac
done
operational "${chain[@]}"
for name in "${chain[@]:1}"; do
    lists "$name" co2 '"role":"coordinator"'
    ! is_positive "$name" dns_resolve_total || fail "$name has asked the name server"
done
same_root co2 "${chain[@]}"
passed "11 PEX propagation among ten"

# A second network takes over the hosts.
stop "${chain[@]}" fresh dc nodns late cross far left right v2 a b c co2 hub
mkdir minimal && cd minimal || exit 1
HOME=$PWD
make_genesis --validator "$(dsdn key v3.key)" --parameter "$no_missed_challenges"
start_coordinator --poll 200
start_validator v3 --join co.lab
for name in a b c; do start_node $name --join co.lab; done
operational v3 a b c
ends 0 on user dsdn init --join co.lab
stores file
ends 0 dsdn-replay query co/log --require authorised --table zone --format ndjson
[ "$(wc -l <out)" = 3 ] || fail "not three zones: $(cat out)"
same_root co v3 a b c
stop co v3 a b c
cd "$work" || exit 1
passed "18 minimal network"

until_says "at ${ip[liar]}:" v1.log
says "it claims to be a validator, and the log has no such validator" v1.log
await file_has "no such validator" liar.out || fail "the liar is not told why"
liar >liar.out 2>liar.err
says "the key or the address is banned" liar.out
sed -i "/at ${ip[liar]}:/d" v1.log
no_bans
passed "12 validator without stake banned"
