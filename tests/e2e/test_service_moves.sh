#!/bin/bash
# With its node killed, frozen or cut off, and without its owner, a service answers with its saved data within three probe timeouts.
# usage: test_service_moves.sh DIRECTORY with the programs
set -u
if [ -z "${DSDN_OWN_NETWORK:-}" ]; then
    # shellcheck source=tests/e2e/harness.sh
    . "$(dirname "$0")/harness.sh"
    needs ip nft nsenter namespaces mkfs.erofs apt-get
    "$1/dsdn" image build node >/dev/null || exit 1 # while there is a way to the packages
    rights=()
    [ $UID = 0 ] || rights=(--map-current-user --keep-caps)
    DSDN_OWN_NETWORK=1 exec unshare "${rights[@]}" --net bash "$0" "$@"
fi
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
probe_s=30 hosts=()
ip link set lo up
start_image_network "$1" DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges"
trap 'stop_image_network "${hosts[@]}"' EXIT
deploy_notes 'save_seconds: 5'

# ---- each of the two nodes gets a host, 127.0.1.N, to which its registered address leads ----
on() { nsenter --target "${hosts[$1]}" --net "${@:2}"; } # N COMMAND...
route_loopback='echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet && echo 1 >/proc/sys/net/ipv4/ip_forward && nft -f redirect.nft'
{
    echo 'table ip redirects { chain output { type nat hook output priority -100;'
    for n in $active $standby; do echo "tcp dport $(<"$dev/node-$n.port") dnat to 127.0.1.$n"; done
    echo '}; }'
} >redirect.nft
start_node() { # N
    # shellcheck disable=SC2046
    nsenter --target "${hosts[$1]}" --net env $(<"$dev/computing") dsdn-node run --data "$dev/node-$1" --poll 80 \
        --da "$(text url "$dev/devnet.out")" --coordinator "$(text listening "$dev/coordinator.out")" \
        --listen "127.0.1.$1:$(<"$dev/node-$1.port")" --http "127.0.1.$1:0" >"$dev/node-$1.out" 2>>"$dev/node-$1.log" &
    echo $! >"$dev/node-$1.pid"
    disown
}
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
cut() { succeeds on "$1" nft "table ip cut { chain in { type filter hook input priority 0; ip saddr $2 drop; }
                                             chain out { type filter hook output priority 0; ip daddr $2 drop; }; }"; } # N ADDRESSES
heal() { succeeds on "$1" nft delete table ip cut; }

# ---- moves ----
moves() { # NOTE COMMAND...
    set_note "$1"
    await_save
    local begun=$SECONDS
    "${@:2}"
    answers "v1:$1"
    echo "$1: the standby answered after $((SECONDS - begun)) s"
    [ $((SECONDS - begun)) -le $((3 * probe_s)) ] || fail "the move took too long"
    set_note "after-$1"
}
returns() { # NOTE: the old node becomes the standby, and its data has no effect
    local old=$active
    await has_role "$old" standby || fail "node $old is not the standby: $(<status)"
    settle
    [ "$standby" = "$old" ] || fail "the service has moved back"
    answers "v1:after-$1"
}

moves killed end_node KILL "$active"
start_node "$active"
returns killed

moves frozen kill -STOP "$(<"$dev/node-$active.pid")"
kill -CONT "$(<"$dev/node-$active.pid")"
returns frozen

: >"$dev/node-$active.log"
moves isolated cut "$active" 127.0.0.0/8
until_says 'cannot confirm that it is still the active one' "$dev/node-$active.log"
heal "$active"
returns isolated

# ---- only the link between the two is cut ----
before=$(term "$active")
cut "$active" "127.0.1.$standby"
nap $((3 * probe_s))
[ "$(term "$standby")" = "$before" ] || fail "a cut link has moved the service"
answers v1:after-isolated
heal "$active"
