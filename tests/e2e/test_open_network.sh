#!/bin/bash
# Follows docs/guide/network.md on five hosts of scripts/lab: each line "HOST$ COMMAND" of the page runs on that host.  Only
# the coordinator reaches Celestia.  Then it tries the other ways in which an adoption can go.  Skipped without namespaces.
# usage: test_open_network.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
root=$(realpath "$(dirname "$0")/../..")
lab=$root/scripts/lab
if [ "${2:-}" != inside ]; then
    needs ip nft tc dnsmasq lab
    exec "$lab" run bash "$0" "$(realpath "$1")" inside
fi
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
work=$(in_memory)
trap clean_up EXIT # the processes end with the lab
cd "$work" || exit 1
hosts=(coordinator node1 node2 node3 laptop node4)
"$lab" host "${hosts[@]}" && mkdir bin "${hosts[@]}" || exit 1
unset DA_AUTH_TOKEN

# The only difference from the page: new nodes do not wait a minute for chunks.
cat >bin/dsdn-coordinator <<END
#!/bin/bash
[ "\$1" != init ] || set -- "\$@" --parameter ring_wait_ms=0
exec "$1/dsdn-coordinator" "\$@"
END
chmod +x bin/dsdn-coordinator
export PATH=$work/bin:$1:$PATH LANG=C DA KEY TICKET CODE1 CODE2 CODE3
DA="celestia:http://127.0.0.1:26658?namespace=$(printf '%038d' 0)6473646e2d64656d6f31"

on() { # HOST COMMAND...
    env -C "$work/$1" HOME="$work/$1" "$lab" on "$@"
}
declare -A pids
start() { # HOST COMMAND...: replaces the host's daemon
    if [ -n "${pids[$1]:-}" ]; then
        kill -9 "${pids[$1]}"
        wait "${pids[$1]}" 2>/dev/null
    fi
    : >"$1.log"
    env -C "$work/$1" HOME="$work/$1" "$lab" on "$@" >>"$1.log" 2>&1 </dev/null &
    pids[$1]=$!
}
code_of() { # HOST: the newest that it has printed
    sed -n 's/.*Where your wallet is, run: dsdn node adopt //p' "$1.log" | tail -1
}
must() {
    [ $failed = 0 ] && return
    tail -n 8 ./*.log
    exit 1
}

on coordinator dsdn-devnet --chain-id mocha-5 --blocks every=200 --first-blocks 3 --token-file token >devnet.log 2>&1 &
wait_line devnet.log
head -c 300000 /dev/urandom >laptop/notes.txt

# ---- the page ----

mapfile -t steps < <(grep -E '^[a-z0-9]+\$ ' "$root/docs/guide/network.md")
((${#steps[@]} >= 1 && ${#steps[@]} <= 10)) || fail "the page has ${#steps[@]} commands"
for step in "${steps[@]}"; do
    host=${step%%\$*} command=${step#*\$ }
    if [[ $command = *"node adopt"* ]]; then
        for n in 1 2 3; do until_says 'dsdn node adopt' node$n.log; done
        # shellcheck disable=SC2034 # the page's command reads them
        CODE1=$(code_of node1) CODE2=$(code_of node2) CODE3=$(code_of node3)
    fi
    case $command in
    *' &') start "$host" bash -c "exec ${command% &}" ;;
    *invite*) await on "$host" bash -c "$command" >out 2>err || fail "$step: $(<err)" ;;
    *) ends 0 on "$host" timeout "$patience" bash -c "$(confirmed "$command")" ;;
    esac
    case $command in
    *"keys make"*) KEY=$(<out) ;;
    *invite*)
        TICKET=$(<out)
        start node4 dsdn-node --join "$TICKET" --address 11.99.0.1
        ;;
    *"node adopt"*)
        for n in 1 2 3; do says "zone net-11-$((n + 1)), address $("$lab" address node$n):45831" out; done
        [ "$(grep -c 'stake 600.00000000 tokens' out) $(grep -c 'is registered and active' out)" = "3 3" ] || fail "adopt printed: $(<out)"
        ;;
    esac
    must
done
ends 0 on laptop dsdn get notes.txt -o back
cmp laptop/notes.txt laptop/back || fail "the file came back changed"
for n in 1 2 3; do
    until_says 'registered at' node$n.log
    [ ! -e node$n/node/adoption.code ] || fail "node$n keeps its code"
done

# ---- a node that names a wrong address, and a second operator ----

until_says 'dsdn node adopt' node4.log
code=$(code_of node4) address=$("$lab" address node4):45831
[ "$(<node4/node/adoption.code) $(stat -c %a node4/node/adoption.code)" = "$code 600" ] || fail "the code's file is wrong"
for route in status ready metrics; do
    ends 0 on node4 curl -s "http://127.0.0.1:45831/$route"
    ! file_has dsdnnode out || fail "/$route shows the code"
done
ends 1 on laptop dsdn node adopt --yes "${code%?????}"
says 'the code is incomplete' err
ends 2 on laptop dsdn node adopt --yes "$code"
says 'cannot be reached (11.99.0.1:45831: ' err

# On a terminal it asks first.
echo n | on laptop script -qec "dsdn node adopt $code --addr $address" /dev/null >out
says 'Continue?' out
says 'nothing was signed' out

# This home has not joined the peers, and its coordinator does not listen yet.
by_url=(on coordinator dsdn --home by-url)
ends 0 "${by_url[@]}" init --genesis genesis.json --da http://127.0.0.1:26658 --token-file token.read --coordinator http://127.0.0.1:26700
ends 0 "${by_url[@]}" keys
second=$(<out)
ends 6 "${by_url[@]}" node adopt --yes "$code" --addr "$address"
says 'the account can spend 0.00000000; nothing was done' err
ends 2 "${by_url[@]}" node adopt --yes "$CODE1"
says 'has another operator' err
[ ! -e node4/node/adoption.operator ] || fail "the code was used up without a transaction"
ends 0 on laptop dsdn pay --yes "$second" 600

# The node signs, but the transaction gets nowhere.  The code stays this operator's, also after a restart.
env -C coordinator "$lab" on coordinator dsdn --home by-url node adopt --yes "$code" --addr "$address" >out 2>err </dev/null &
until_says "signed a registration for the operator $second" node4.log
kill -9 $!
wait $! 2>/dev/null
start node4 dsdn-node run
until_says "dsdn node adopt $code" node4.log
ends 3 on laptop dsdn node adopt --yes "$code" --addr "$address"
says "its code was used by $second" err
start coordinator dsdn-coordinator --genesis genesis.json --key key --data data --da "$DA" --token-file token.write --listen 127.0.0.1:26700
ends 0 "${by_url[@]}" node adopt --yes "$code" --addr "$address" --zone attic --capacity-gb 7
says "zone attic, address $address, capacity 7 GiB, stake 500.00000000 tokens" out
says "covers only the minimum stake" err
says 'is registered and active' out
until_says "7 GiB; registered at $address" node4.log

# Repeating it stakes nothing more.
ends 0 on laptop dsdn node adopt --yes "$CODE1" "$CODE2"
[ "$(grep -c 'is registered and active' out) $(wc -l <out)" = "2 2" ] || fail "a repeated adoption printed: $(<out)"

# A node notices that it is registered at another address than it has.
node1=$(text node node1.log)
ends 0 on laptop dsdn node update "$node1" --addr 11.98.0.1:45831
until_says "dsdn node update ${node1:0:8} --addr $("$lab" address node1):45831" node1.log
must

# ---- a node behind a router, adopted from the same home ----

"$lab" home box randomises && "$lab" behind box attic desk && mkdir attic || exit 1
ln -s laptop desk # the laptop has come home
start attic dsdn-node --join "$TICKET"
until_says 'dsdn node adopt' attic.log
until_says 'relays serve only registered nodes' attic.log
ends 0 on desk dsdn node adopt --yes "$(code_of attic)"
says "address $("$lab" address box):45831" out
until_says 'reach: relayed through' attic.log
must

# ---- a new sequencer key is also a new identity among the peers ----

ends 0 on coordinator dsdn key new.key
ends 0 on coordinator timeout "$patience" dsdn-coordinator rotate-key new.key --data data
head -c 1000 /dev/urandom >laptop/later.txt
ends 0 on laptop timeout "$patience" dsdn upload later.txt
await on coordinator dsdn peers invite --data data >ticket 2>err || fail "invite: $(<err)"
ends 0 on laptop dsdn init --home newcomer --join "$(<ticket)"
ends 0 on laptop timeout "$patience" dsdn pay --yes "$second" 1 --home newcomer --key .dsdn/key
must
