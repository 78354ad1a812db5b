#!/bin/bash
# Three of four hosts lose their Celestia nodes for longer than Celestia keeps blocks.  They read from the fourth, although one peer
# invents heights and another withholds them.  The log never enters fallback, and each host alone then gives a canonical audit.
# usage: test_one_celestia_node.sh DIRECTORY with the programs
# shellcheck disable=SC2317 # await calls functions
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
needs python3
proxy=$(realpath "$(dirname "$0")/node_proxy.py")
liar=$(realpath "$(dirname "$0")/peer/liar.mjs")
# shellcheck source=tests/harsh/network.sh
. "$(dirname "$0")/../harsh/network.sh" "$1"
port[shared]=$(free_port)

# The three share a way to Celestia, which stands for their nodes.
start_nodes() { launch nodes python3 "$proxy" 127.0.0.1 "${port[shared]}" "${port[devnet]}" nobody; }
start_host() { # NAME ARGUMENT...
    local node=http://127.0.0.1:${port[shared]}
    [ "$1" != v1 ] || node=$url
    # shellcheck disable=SC2046
    start_machine "$1" dsdn-host "${@:2}" --da "$node" --token-file token.write $(harsh_pace "$block_ms") --fallback-trigger-secs 40
}
answers() { fetch "$(http_of "$1")/$2" >page && file_has "$3" page; } # NAME PATH TEXT
until_answers() { await answers "$@" || give_up "$1/$2 has no $3: $(head -c 600 page)"; }
pays() { must dsdn pay "$payee" 1 --yes; }
audit() { # SOURCE OPTION...
    HOME=$(mktemp -d -p "$work") must dsdn-replay --verify "$@" --json --require canonical --to "seq:$sequence" --expect-root "$root"
    says '"first_seq":0,'
}

mapfile -t parameters < <(harsh_parameters "$block_ms")
start_celestia
start_nodes
invite "v1 v2 v3 v4" create harsh --unsafe "${parameters[@]}"
await_ready v{1..4}
payee=$(dsdn key payee.key 2>/dev/null)

lies=()
if can_run "peers that lie" node; then lies=(invent height); fi
for lie in "${lies[@]}"; do
    add_machine "$lie"
    launch "$lie" node "$liar" "${ip[v1]}" "$lie" "${ip[$lie]}"
    for name in v{2..4}; do must dsdn peers add "$(address_of "$lie")" --data "$name"; done
done

# ---- the nodes die, and one of their hosts restarts meanwhile
stop nodes KILL
for name in v{2..4}; do
    until_answers "$name" ready "cannot post"
    until_says "heights come from peers" "$name.log"
done
pays
if [ ${#lies[@]} != 0 ]; then
    for name in v{2..4}; do
        until_says "banned $(text key invent.line)" "$name.log"
        until_says "$(text key height.line) at $(address_of height) does not deliver" "$name.log"
    done
fi
stop v4 KILL
start_host v4 run
pays
must dsdn balance --json --level 3
read -r sequence root < <(jq -r '.audit | "\(.batch.sequence) \(.state_root)"' out)
for lie in "${lies[@]}"; do stop "$lie"; done
prune_through "$(celestia_head)" # that state is then final, and Celestia has nothing from before the nodes died
pays
for name in v{1..4}; do must dsdn peers invite --data "$name" && cp out "$name.ticket"; done

# ---- the nodes return, without the heights that their hosts last had from them
start_nodes
await_ready v{1..4}
for name in v{2..4}; do until_answers "$name" status '"source":"celestia"'; done
pays
! grep -E "Celestia is unavailable|continuing from the checkpoint" v?.log || fail "a host has entered fallback, or skipped heights"

for name in v{1..4}; do stop "$name"; done
stop nodes KILL
stop devnet
for name in v{1..4}; do
    audit "$name" --genesis "$genesis"
    start_host "$name" run
    audit "$(<"$name.ticket")"
    stop "$name"
done
exit $failed
