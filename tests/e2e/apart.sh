# shellcheck shell=bash
# apart.sh: a network on which a service's two nodes can be cut off.  A test sets `base` to the base that it needs, and sources this in place of hosted.sh.
# Contract hours are real ones, so that the log does not replace a node that is away for a minute.
if [ -z "${DSDN_OWN_NETWORK:-}" ]; then
    # shellcheck source=tests/e2e/harness.sh
    . "$(dirname "$0")/harness.sh"
    needs ip nft nsenter namespaces mkfs.erofs apt-get
    "$1/dsdn" image build "${base:?}" >/dev/null || exit 1 # while there is a way to the packages
    rights=()
    [ $UID = 0 ] || rights=(--map-current-user --keep-caps)
    DSDN_OWN_NETWORK=1 exec unshare "${rights[@]}" --net bash "$0" "$@"
fi
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
hosts=()
ip link set lo up
start_image_network "$1" DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges contract_hour_ms=3600000"
trap 'stop_image_network "${hosts[@]}"' EXIT

on() { nsenter --target "${hosts[$1]}" --net "${@:2}"; } # N COMMAND...
route_loopback='echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet && echo 1 >/proc/sys/net/ipv4/ip_forward && nft -f redirect.nft'
start_node() { # N
    # shellcheck disable=SC2046
    nsenter --target "${hosts[$1]}" --net env $(<"$dev/computing") dsdn-node run --data "$dev/node-$1" --poll 80 \
        --da "$(text url "$dev/devnet.out")" --coordinator "$(text listening "$dev/coordinator.out")" \
        --listen "127.0.1.$1:$(<"$dev/node-$1.port")" --http "127.0.1.$1:0" >"$dev/node-$1.out" 2>>"$dev/node-$1.log" &
    echo $! >"$dev/node-$1.pid"
    disown
}
cut() { succeeds on "$1" nft "table ip cut { chain in { type filter hook input priority 0; ip saddr $2 drop; }
                                             chain out { type filter hook output priority 0; ip daddr $2 drop; }; }"; } # N ADDRESSES
heal() { succeeds on "$1" nft delete table ip cut; }

set_apart() { # each of the two nodes gets a host, 127.0.1.N, to which its registered address leads
    local n
    {
        echo 'table ip redirects { chain output { type nat hook output priority -100;'
        for n in $active $standby; do echo "tcp dport $(<"$dev/node-$n.port") dnat to 127.0.1.$n"; done
        echo '}; }'
    } >redirect.nft
    for n in $standby $active; do end_node TERM "$n"; done
    succeeds sh -c "$route_loopback"
    for n in $active $standby; do
        unshare --net sleep infinity &
        hosts[n]=$! node_host[n]=127.0.1.$n
        await file_has sleep "/proc/$!/comm"
        succeeds ip link add "node$n" up type veth peer name eth0 netns $!
        succeeds ip route add "127.0.1.$n" dev "node$n" src 127.0.0.1 table local
        succeeds on "$n" sh -ec "$route_loopback; ip link set lo up; ip address flush lo; ip link set eth0 up
            ip address add 127.0.1.$n dev eth0 scope global; ip route add default via 127.0.0.1 dev eth0 onlink"
        start_node "$n"
    done
    settle
}
