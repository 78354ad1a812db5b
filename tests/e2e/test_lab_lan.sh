#!/bin/bash
# mDNS, --join lan and port mapping, with real home routers.  Nodes a and b share one that speaks NAT-PMP; c is behind one with UPnP.
# usage: test_lab_lan.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
needs "$1/dsdn-lan" miniupnpd
hosts far
"$lab" home first natpmp && "$lab" home second upnp && "$lab" home inner=100.64.0.1 maps && "$lab" behind first a b user &&
    "$lab" behind second c d && "$lab" behind inner e || fail "cannot add the home routers"
for name in a b c d e user; do ip[$name]=$("$lab" address $name); done

child_of() { [[ $(cat "/proc/${pids[$1]}"/task/*/children) =~ [0-9]+ ]] && echo "${BASH_REMATCH[0]}"; } # HOST
has_ended() { [ ! -e "/proc/$1/fd/1" ]; }                                                                # PID
lists() { dsdn peers list --data "$1" --json >out 2>err && grep -q "$2" out; }                           # HOST PATTERN
are_linked() { lists a "\"ip\":\"${ip[b]}\"[^}]*\"connected\":true"; }
met_by_mdns() { lists a '"source":"mdns"' || lists b '"source":"mdns"'; }
is_mapped() { [[ $(get "$1" /status) = *'"mapped"'* ]]; }
has_mappings() { [ "$("$lab" mappings "$1" | xargs)" = "$2" ]; }
maps() { # HOME [OUTSIDE-PORT HOST]...: these are all of its mappings
    local home=$1 tcp=() udp=()
    for (( ; $# > 2; )); do
        tcp+=("tcp $2 ${ip[$3]}:45831") udp+=("udp $2 ${ip[$3]}:45831")
        shift 2
    done
    await has_mappings "$home" "$(xargs <<<"${tcp[*]} ${udp[*]}")" || fail "$home maps: $("$lab" mappings "$home") $(tail -n 3 ./?.log)"
}
shut_down() { # HOST
    kill "${pids[$1]}"
    wait "${pids[$1]}" || fail "$1 ended with status $?: $(tail -3 "$1.log")"
    unset "pids[$1]"
}

on e dsdn init --join lan --home nobody >nobody.out 2>&1 &
nobody=$!
start_devnet --blocks every=500
make_genesis --parameter "$no_missed_challenges"
start_coordinator
start_node a --join "${ip[co]}"
start_node c --join "${ip[co]}" --mdns off
maps first 45831 a
maps second 45831 c
until_says "the router maps $("$lab" address first):45831 to the peer port (NAT-PMP)" a.log
until_says "the router maps $("$lab" address second):45831 to the peer port (UPnP)" c.log
for name in a c; do await is_mapped $name || fail "$name is not reached: $(get $name /status)"; done
! child_of co || fail "a host with a public address has started dsdn-lan"
! on c ss -Hlun | grep :5353 || fail "--mdns off is ignored"
passed "both protocols map TCP and UDP, and a peer confirms it"

child=$(child_of a)
says $'Seccomp:\t2' "/proc/$child/status"
[ -z "$(tr -d '\0' <"/proc/$child/environ")" ] || fail "the child has an environment"
! readlink "/proc/$child"/fd/* | grep '^/' | grep -vx /dev/null || fail "the child has a file open"
! grep -E 'avahi|natpmp|miniupnp' "/proc/${pids[a]}/maps" || fail "the daemon has loaded the child's libraries"

# b is told of no peer.
start b dsdn-node run --data b --http "${ip[b]}:$http_port" --genesis genesis.json --peers '*:45831' --port-mapping off
await met_by_mdns && await are_linked || fail "a and b have not met: $(cat out) $(tail -n 3 a.log b.log)"
becomes_ready a b
maps first 45831 a
passed "two nodes meet by mDNS"

links() { on a ss -Htun state established dst "${ip[b]}" | awk '{ print $4, $5 }'; }
before=$(links)
kill -9 "$child" "$(child_of b)"
for name in a b; do
    until_says "dsdn-lan has ended with signal 9" $name.log
    await child_of $name >/dev/null || fail "the child of $name is not restarted"
    is_ready $name || fail "$name is not ready without its child"
done
are_linked && is_mapped a && [ "$(links)" = "$before" ] || fail "killing the children has disturbed the nodes: $(tail -n 3 a.log b.log)"
passed "killing the child disturbs neither"

ends 0 on user dsdn init --join lan --home home
says "$genesis" home/dsdn.toml
says "@192.168.1." home/dsdn.toml
start_node user --join lan --port-mapping off
becomes_ready user
says "compare its hash with the published one: $genesis" user.log
shut_down user
other=$(printf 'ab%.0s' {1..32})
start user dsdn-lan --mdns --listen 0.0.0.0:7 --genesis "$other" --key "$other" --network $'two\e words'
until_says "peer ${ip[a]}:45831 $genesis" user.out
sees_several() { ! on b dsdn init --join lan --home "new$((++tries))" >out 2>err && file_has "several networks have answered" err; }
tries=0
await sees_several || fail "--join lan does not refuse two networks: $(cat err)"
says '"two??words" (genesis abababab) at 192.168.1.4:7' err
says "\"$network\" (genesis ${genesis:0:8})" err
ends 0 dsdn peers why --data a
! file_has 192.168.1.4:7 out || fail "a has dialled a peer of another network"
shut_down user
! wait $nobody || fail "--join lan succeeds without a peer"
says "no peer has answered on the local network" nobody.out
passed "--join lan with one, two and no networks"

# Two processes on one host, which listen only on loopback.
start far dsdn-lan --mdns --listen 127.0.0.1:1 --genesis "$other" --key "$other" --network first
start d "$lab" on far dsdn-lan --mdns --listen 127.0.0.1:2 --genesis "$other" --key "$genesis" --network second
until_says "peer 127.0.0.1:2 $other $genesis second" far.out
until_says "peer 127.0.0.1:1 $other $other first" d.out
for name in far d; do shut_down $name; done
passed "mDNS on loopback"

# NAT-PMP announces a change.  For UPnP, SIGHUP saves the test from waiting for the next check.
for home in first second; do "$lab" restart $home; done
kill -HUP "$(child_of c)"
maps first 45831 a
maps second 45831 c
for home in first second; do "$lab" move $home; done
kill -HUP "$(child_of c)"
until_says "the router maps $("$lab" address first):45831" a.log
until_says "the router maps $("$lab" address second):45831" c.log
passed "a restart of the router, and a new address"

start d dsdn-lan --map --listen 0.0.0.0:45831
start user dsdn-lan --map --listen 0.0.0.0:45831
start e dsdn-lan --map --listen 0.0.0.0:45831
maps first 45831 a 45832 user
maps second 45831 c 45832 d
until_says "problem no-public-address" e.out
maps inner
for name in d user; do shut_down $name; done
maps second 45831 c
passed "a port that is taken, and a router behind another"

shut_down c
has_mappings second "" || fail "a clean stop has left: $("$lab" mappings second)"
child=$(child_of a)
stop a
await has_ended "$child" || fail "the child has outlived its parent"
maps first
passed "the mapping ends with the daemon"

mkdir alone && cp "$1/dsdn-node" alone
start c alone/dsdn-node run --data c --mdns auto --http "${ip[c]}:$http_port"
until_says "no mDNS or port mapping: the program dsdn-lan is not installed" c.log
await lists c '"role":"coordinator"[^}]*"connected":true' || fail "c does not work without dsdn-lan: $(tail -3 c.log)"
[ "$(grep -c 'not installed' c.log)" = 1 ] || fail "the warning is repeated"
refuses 1 "--mdns expects auto, on or off" dsdn-node run --data b --mdns yes
no_bans
passed "without dsdn-lan"
