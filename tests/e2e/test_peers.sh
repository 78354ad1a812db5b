#!/bin/bash
# Nodes, a gateway and a user join with nothing but --join: by address, by name and by ticket.  Only the coordinator knows Celestia.
# usage: test_peers.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work DSDN_NETWORKS=$work/networks

start() { # NAME PROGRAM OPTION...
    rm -f "$1.line"
    "${@:2}" --data "$1" >"$1.line" 2>"$1.log" </dev/null &
    pid[$1]=$!
    wait_line "$1.line"
}
stop() { # NAME
    kill -KILL "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    unset "pid[$1]"
}
ready() { # NAME
    await fetch -f "http://127.0.0.1:$(number http "$1.line")/ready" >answer || fail "$1 is not ready: $(tail -5 "$1.log")"
}

dsdn-devnet --listen 127.0.0.1:0 --home home --blocks every=200 --first-blocks 3 --token-file token >devnet.line 2>devnet.log &
pid[devnet]=$!
wait_line devnet.line
da="celestia:$(text url devnet.line)?namespace=$(printf '%038d' 0)6473646e2d7065657273"
for network in lab other; do
    ends 0 dsdn-coordinator init --network $network --key key --da "$da" --chain-id devnet-1 --token-file token.read -o $network.json
    mv out $network.out
done
genesis=$(text genesis lab.out)
start coordinator dsdn-coordinator --genesis lab.json --key key --da "$da" --token-file token.write --delay 50 --poll 50 --peers 127.0.0.1:0
peer=127.0.0.1:$(number peers coordinator.line)
mkdir networks
printf '[bootstrap]\nstatic_peers = ["%s"]\n[network]\ngenesis = "%s"\n' "$peer" "$genesis" >networks/lab.toml
printf '[network]\ngenesis = "%s"\n' "$(text genesis other.out)" >networks/other.toml

# ---- three ways to join, and a bootstrap node ----
start a dsdn-node --join "$peer" --peers "127.0.0.1:$(free_port)"
says "compare its hash with the published one: $genesis" a.log
start seed dsdn-node --mode bootstrap --listen 127.0.0.1:0 --network lab
ready seed
[ ! -e seed/log ] || fail "a bootstrap node has a log"
start b dsdn-node --join lab --peers 127.0.0.1:0 --zone b --capacity 3
ready a
ends 0 dsdn peers invite --data a
ticket=$(grep -o 'dsdnticket[a-z2-7]*' out) || exit 1
start c dsdn-node --join "$ticket" --peers 127.0.0.1:0 --zone c
start gateway dsdn-ingress --join "$ticket" --peers 127.0.0.1:0 --listen 127.0.0.1:0
ready b
ready c
says "network   lab (genesis ${genesis:0:8})" a.log
says "zone net-127-0" a.log
until_says "3 GiB; registered at 127.0.0.1:$(number peers b.line)" b.log

# ---- a user ----
ends 0 dsdn init --join "$(fold -w 60 <<<"$ticket")"
says "genesis hash: $genesis" err
head -c 300000 /dev/urandom >file
ends 0 dsdn upload file --public --timeout "$patience"
object=$(grep -oE '[0-9a-f]{64}' out | head -1)
readers=()
for n in 1 2 3; do
    dsdn get file -o copy.$n --timeout "$patience" 2>copy.$n.err &
    readers+=($!)
done
for n in 1 2 3; do wait "${readers[n - 1]}" && cmp file copy.$n || fail "reader $n: $(cat copy.$n.err)"; done
await curl -sf -o copy "$(text listening gateway.line)/object/$object" && cmp file copy || fail "the gateway does not serve the file"

# ---- what is refused changes nothing, and a restart needs no option ----
node=$(text node a.line)
stop a
refuses 3 "another network" dsdn-node --data a --join other
refuses 3 "another network" dsdn-node run --data a --genesis other.json
refuses 1 "the known ones are lab, other" dsdn-node --data new --join nowhere
refuses 1 "ticket is incomplete" dsdn-node --data new --join "${ticket:0:80}"
refuses 1 "needs its own Celestia node" dsdn-validator --data new --join lab --key key
[ ! -e new ] || fail "a refused start left a data directory"
start a dsdn-node
[ "$(text node a.line)" = "$node" ] || fail "the node has a new key"
ready a
exit $failed
