#!/bin/bash
# The control socket and the feed of real daemons: `dsdn watch`, `dsdn peers`, the example subscriber and nngcat.
# usage: test_control.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs nngcat
example=$(realpath "$(dirname "$0")/../../docs/examples/subscribe.py")
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work

start() { # NAME COMMAND...
    : >"$1.out"
    "${@:2}" >"$1.out" 2>"$1.err" </dev/null &
    pid[$1]=$!
}
launch() { # NAME COMMAND...
    start "$@"
    wait_line "$1.out"
}
stop() { # SIGNAL NAME
    kill "-$1" "${pid[$2]}"
    wait "${pid[$2]}" 2>/dev/null
    unset "pid[$2]"
}
ask() { (cd "$1" && nngcat --req --dial ipc://control.sock --data "$2" --raw --recv-timeout "$patience") >answer; } # DIRECTORY REQUEST
next_number() { ask "$data" feed && number next answer; }
has_reached() { [ "$(next_number)" -ge "$1" ]; }
has_lines() { [ "$(wc -l <"$2")" -ge "$1" ]; }
in_order() { # FILE: its messages are numbered 1, 2, 3, ...
    grep -o '"number": *[0-9]*' "$1" | awk -F: '$2 != NR { bad = 1 } END { exit bad || !NR }' || fail "$1 has a gap or a repetition"
}

launch devnet dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --first-blocks 3 --token-file token
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d6665656473"
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json
data=$work/$(printf 'long%.0s' {1..40}) # too long for a socket address
feed=$(free_port) peers=$(free_port)
coordinator=(dsdn-coordinator --genesis genesis.json --key key --data "$data" --da "$da" --token-file token.write --poll 50 --idle 100
    --listen 127.0.0.1:0 --peers "127.0.0.1:$peers")
refuses 1 "--feed must be tcp://" "${coordinator[@]}" --feed "ipc://$work/elsewhere"
umask 0
launch coordinator "${coordinator[@]}" --feed "tcp://127.0.0.1:$feed"
umask 022
[ "$(stat -c %a "$data"/{control,feed}.sock | xargs)" = "600 600" ] || fail "modes: $(ls -l "$data")"

# ---- the feed ----
ends 0 timeout "$patience" dsdn watch --data "$data" --from 1 --count 40 # up to 32 batches are soft before the first is applied
says " applied sequence=0 hash="
ends 0 timeout "$patience" nngcat --sub --dial "tcp://127.0.0.1:$feed" --subscribe applied --count 1 --raw
says 'applied {"topic":"applied","run":"'
launch alone dsdn-ingress --genesis genesis.json --da "$url" --token-file token.read --data alone --listen 127.0.0.1:0
ends 0 timeout "$patience" dsdn watch --data alone --count 1
refuses 1 "started without --join" dsdn peers list --data alone
stop TERM alone

# A second process leaves the sockets alone.
before=$(stat -c %i "$data/control.sock")
ends 2 timeout "$patience" "${coordinator[@]}"
[ "$(stat -c %i "$data/control.sock")" = "$before" ] || fail "a second process replaced the socket"

# Subscribers stall, and lose their connections when the listener is replaced.
start example python3 "$example" "$data"
start watch dsdn watch --data "$data" --from 1 --json
for name in example watch; do await has_lines 1 $name.out || fail "$name prints nothing: $(cat $name.err)"; done
kill -STOP "${pid[example]}" "${pid[watch]}"
rm "$data/feed.sock"
await test -S "$data/feed.sock" || fail "the socket is not made again"
gap=$(next_number)
await has_reached $((gap + 5)) || fail "the feed stands still"
kill -CONT "${pid[example]}" "${pid[watch]}"
for name in example watch; do
    await has_lines $((gap + 10)) $name.out || fail "$name does not recover: $(cat $name.err)"
    in_order $name.out
done
stop TERM example

# After kill -9 the sockets are left over, and the next start replaces them.
stop KILL coordinator
refuses 2 "no daemon is running" dsdn watch --data "$data"
launch coordinator "${coordinator[@]}" --feed "ws://127.0.0.1:$feed/feed"
until_says "the daemon has restarted" watch.err
stop TERM watch
ends 0 timeout "$patience" nngcat --sub --dial "ws://127.0.0.1:$feed/feed" --count 1 --raw
says '"run":"'
until_says "ready at height" coordinator.err

# ---- a client hangs up before it is greeted ----
kill -STOP "${pid[coordinator]}"
(cd "$data" && python3 -c 'import socket; socket.socket(socket.AF_UNIX).connect("control.sock")')
kill -CONT "${pid[coordinator]}"
ends 0 dsdn peers roles --data "$data"
says "My role: Coordinator"

# ---- dsdn peers ----
ends 0 dsdn peers invite --data "$data"
ticket=$(<out)
says "127.0.0.1:$peers" err
launch gateway dsdn-ingress --join "$ticket" --peers 127.0.0.1:0 --listen 127.0.0.1:0
gateway=$(text listening gateway.out)
await fetch -f "$gateway/ready" >answer || fail "the gateway does not get ready: $(cat gateway.err)"
# A peer claims no role while it is a block behind.  ./ingress is found without --data.
row="^127.0.0.1 +$peers +coordinator +none +$(dsdn key key | cut -c1-16) +yes +-?[0-9]+ +/ip4/127.0.0.1/tcp/$peers$"
is_listed() { dsdn-agent peers list --role coordinator >out 2>err && grep -Eq "$row" out; }
await is_listed || fail "list: $(cat out err)"
ends 0 dsdn peers list --role validator --json
says '"peers":[]'
ends 0 dsdn peers stats
says "Connected: 1"
fetch "$gateway/status" >answer
says '"state":"connected"' answer
fetch "$gateway/metrics" >metrics
for name in dns_resolve_{total,success,latency_ms} peer_{connect_{total,success},disconnect} peers_dat_{size,by_role,by_class} \
    handshake_{total,success,failure,role_discovered,class_discovered} active_peers{,_by_role,_by_class} fallback_triggered \
    pex_{requests_total,role_filter_used,via_bootstrap_node} required_role_missing time_to_first_required_peer_ms \
    blockchain_{sync_started,peer_count}; do
    grep -q "^bootstrap_${name}[ {]" metrics || fail "no metric bootstrap_$name"
done
says 'bootstrap_active_peers 1' metrics
says 'bootstrap_active_peers_by_role{role="validator"} 0' metrics

ends 0 dsdn peers check
says "127.0.0.1:$peers: ok, role "
says "own port"
nobody=$(free_port)
ends 1 dsdn peers add 127.0.0.1:99999
ends 0 dsdn peers add "127.0.0.1:$nobody"
is_told() { dsdn peers why 127.0.0.1 >out 2>err && file_has "127.0.0.1:$nobody" out; }
await is_told || fail "why: $(cat out err)"
ends 2 dsdn peers check
says "127.0.0.1:$nobody: FAILED"

# Without the daemon, the files answer.
stop TERM gateway
[ ! -e ingress/control.sock ] || fail "the socket outlives its daemon"
says "127.0.0.1:$nobody" ingress/peers.toml
ends 0 dsdn peers stats
says "Total peers in cache: 1"
ends 0 dsdn peers dump
mv out dumped && cp dumped ingress/peers.dat
ends 0 dsdn peers dump
cmp -s out dumped || fail "a dump that is loaded again differs"
python3 - dumped >ingress/peers.dat <<'END'
import json, sys
book = json.load(open(sys.argv[1]))
peers = [("10.1.0.1:45831", "storage-compute", "reguler"), ("[fd00::2]:7", "storage-compute", "datacenter"),
         ("10.3.0.1:45831", "validator", "none"), ("10.4.0.1:45831", "bootstrap", "none")]
book["peers"] = [{**book["peers"][0], "node_id": f"{i + 1:02}" * 32, "address": address, "role": role, "class": kind, "tried": False, "record": ""}
                 for i, (address, role, kind) in enumerate(peers)]
json.dump(book, sys.stdout)
END
lists() { # ROWS OPTION...: the score, which depends on the time, is left out
    ends 0 dsdn peers list "${@:2}"
    sed -n "1p;${1}p" table | cmp -s - <(sed -E 's/  +-?[0-9]+ +-$//' out) || fail "list ${*:2}: $(cat out)"
}
cat >table <<'END'
IP               PORT   ROLE             CLASS       NODE_ID           CONNECTED  SCORE  LINK
10.1.0.1         45831  storage-compute  reguler     0101010101010101  no
fd00::2          7      storage-compute  datacenter  0202020202020202  no
10.3.0.1         45831  validator        none        0303030303030303  no
10.4.0.1         45831  bootstrap        none        0404040404040404  no
END
lists 2,5
lists 2,3 --role storage-compute
lists 2 --class reguler
lists 3 --role storage-compute --class datacenter
lists 4 --role validator
lists 5 --role bootstrap
lists 9 --role validator --class datacenter
refuses 1 "the role must be" dsdn peers list --role miner
ends 0 dsdn peers stats
says "StorageCompute: 2 (Reguler=1, DataCenter=1)"
refuses 2 "needs a running daemon" dsdn peers invite
ends 0 dsdn peers reset
ends 0 dsdn peers stats
says "Total peers in cache: 0"

# ---- a home follows the log itself ----
succeeds dsdn init --home home --join "$ticket"
ends 0 timeout "$patience" dsdn watch --home home --count 2 --json
says '"number":2'
ends 0 dsdn peers check --home home
says "127.0.0.1:$peers: ok, role "
exit $failed
