#!/bin/bash
# `dsdn node update` and `dsdn node retire` with real processes, on a network with prices; and what only a running node shows:
# its /ready, its guard against removing a store that the log does not know, and an upgrade of its file.
# usage: test_retire.sh DIRECTORY with dsdn, dsdn-node, dsdn-coordinator and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
tests=$(realpath "$(dirname "$0")/..")
export PATH=$bin:$PATH
work=$(in_memory)
declare -A pid=() port=() http=() id=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export DSDN_DA DSDN_COORDINATOR_URL DSDN_TOKEN_FILE=$work/token.write DSDN_HOME=$work/user DSDN_LANGUAGE=en

operator() {
    timeout "$patience" dsdn "$@" --home operator
}
run_node() { # NAME [OPTION...]
    : >"$1.line"
    installed/dsdn-node run --data "$1" "${@:2}" --listen "127.0.0.1:${port[$1]}" --http 127.0.0.1:0 --poll 50 >"$1.line" 2>>"$1.log" </dev/null &
    pid[$1]=$!
    wait_line "$1.line"
    http[$1]=$(number http "$1.line")
}
add_node() { # NAME [PORT to register]
    port[$1]=$(free_port)
    dsdn-node init --data "$1" --genesis genesis.json --zone "zone-$1" --address "127.0.0.1:${port[$1]}" --capacity 2 >out 2>err
    id[$1]=$(text node out)
    succeeds operator stake --yes "${id[$1]}" 500
    ends 0 operator node register --node-key "$1/key" --zone "zone-$1" --addr "127.0.0.1:${2:-${port[$1]}}" --capacity-gb 2
    says "is registered and active" # the stake admits it
    run_node "$1"
}
stop_node() { # NAME
    kill -9 "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    unset "pid[$1]"
}
ready_says() { # NAME TEXT
    curl -s -m "$patience" -o ready "http://127.0.0.1:${http[$1]}/ready" && file_has "$2" ready
}
reads_back() {
    rm -f back
    succeeds timeout "$patience" dsdn get file -o back
    cmp -s file back || fail "the file differs $1"
}
files_of() { # NAME
    find "$1/chunks/objects" -type f | wc -l
}

dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
DSDN_DA=$(text url devnet.out)
da="celestia:$DSDN_DA?namespace=$(printf '%038d' 0)6473646e2d7265746972"
install -d -m 700 user operator
install -D "$bin/dsdn-node" installed/dsdn-node
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read --feature-level 2 \
    --account "$(dsdn key user/key)=100000" --account "$(dsdn key operator/key)=100000" \
    --parameter challenge_ms=3600000 --parameter challenge_max_ms=3600000 --parameter "$no_missed_challenges" -o genesis.json
dsdn-coordinator serve --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 50 --delay 50 --idle 500 \
    --listen 127.0.0.1:0 >line 2>coordinator.log </dev/null &
pid[coordinator]=$!
wait_line line
DSDN_COORDINATOR_URL=$(text listening line)
until_says ready coordinator.log
succeeds dsdn init --genesis genesis.json
succeeds operator init --genesis genesis.json

# ---- a wrong address ----
add_node a "$(free_port)"
refuses 1 "needs --addr, --zone or --capacity-gb" dsdn node update "${id[a]}"
refuses 1 "HOST:PORT" dsdn node update "${id[a]}" --addr 127.0.0.1:93036
refuses 1 "takes no --zone" dsdn node retire "${id[a]}" --zone z
refuses 1 "has another operator" dsdn node retire "${id[a]}"
refuses 2 "is not registered" dsdn node retire --home operator
await ready_says a UNREACHABLE || fail "a node at another address than its registered one: $(cat ready)"
ends 0 operator node update "${id[a]:0:8}" --addr "127.0.0.1:${port[a]}"
says "address 127.0.0.1:${port[a]}, zone zone-a, capacity 2 GiB"
await ready_says a '"ready":true' || fail "not ready at its new address: $(cat ready)"

# ---- the only copy has nowhere to go, then it has ----
head -c 300000 /dev/urandom >file
succeeds timeout "$patience" dsdn upload file --copies 1
refuses 6 "no other node can take" dsdn node retire --node-key a/key --home operator --force
reads_back "while its node is retiring"
ends 0 dsdn why "${id[a]}"
says "it is retiring"
add_node b
ends 0 operator node retire "${id[a]}"
says "may be switched off"
await ready_says a "is retired, and may be switched off" || fail "a retired node: $(cat ready)"
stop_node a
reads_back "after its only holder has retired"
ends 0 operator node retire "${id[a]}"
says "may be switched off"
ends 0 operator node retire "${id[a]}" --json
says '"left":true,"keep_data":false'
operator rewards "${id[a]}" >out 2>err
says paid

# ---- a download that cannot be written ----
head -c 4000000 /dev/urandom >pair
add_node c
await ready_says c '"ready":true' || fail "node c: $(cat ready)"
succeeds timeout "$patience" dsdn upload pair --copies 2
mkdir cut && echo earlier >cut/pair
! limited 3999999 dsdn get pair -o cut/pair --force || fail "status 0 without room for the last byte"
says cut/pair err
[ "$(ls -A cut) $(head -c 9 cut/pair)" = "pair earlier" ] || fail "a failed download damaged the earlier file or left one"
! timeout "$patience" dsdn get pair -o - >/dev/full 2>err || fail "status 0 although standard output is full"
says "No space left" err

# ---- with --force a node leaves although no other can take its replica ----
refuses 6 "use --force" dsdn node retire "${id[c]}" --home operator
ends 0 operator node retire "${id[c]}" --force
says "may be switched off"
says "keep its data"
ends 0 operator node retire "${id[c]}" --force --json
says '"left":true,"keep_data":true'
refuses 6 "may be switched off, but keep its data" dsdn node retire "${id[c]}" --home operator
ends 0 operator why "${id[c]:0:8}"
says "cannot register again while it has replicas"
holds() { curl -s -m "$patience" -o status "http://127.0.0.1:${http[c]}/status" && grep -q '"held":[1-9]' status; }
await holds || fail "a deregistered node does not count its live replicas: $(cat status)"
ends 1 operator stake "${id[c]:0:8}" 500 --withdraw
says "Add --yes" err
refuses 1 "none of your nodes" dsdn stake --yes "${id[b]:0:8}" 1
ends 0 operator stake --yes "${id[c]:0:8}" 500 --withdraw
ends 0 operator stake
says "of that are the node's reserve"
stop_node c
succeeds timeout "$patience" dsdn get pair -o pair.back
cmp -s pair pair.back || fail "the file differs after a forced retirement"
reads_back "after a forced retirement"

# ---- a store that the log mostly does not know is left alone ----
stop_node b
held=$(files_of b)
for _ in $(seq 20); do
    head -c 100000 /dev/urandom >orphan
    name=$(sha256sum <orphan | cut -c1-64)
    install -D -m 400 orphan "b/chunks/objects/${name:0:2}/$name"
done
rm -r b/chunks/index.lmdb
run_node b --compute 1
complains() { dsdn-node scrub --now --data b >out 2>&1 && file_has "so none is removed" b.log; }
await complains || fail "no warning about the orphans: $(tail -3 b.log)"
[ "$(files_of b)" = $((held + 20)) ] || fail "$(files_of b) files are left of $((held + 20))"

# ---- a package upgrade replaces the file of a running node ----
install "$bin/dsdn-node" installed/new && mv installed/new installed/dsdn-node
succeeds wat2wasm "$tests/wasm/seven.wat" -o seven.wasm
timeout "$patience" dsdn run --public seven.wasm --copies 1 --no-wait >out 2>err || fail "dsdn run: $(cat err)"
computed() { curl -s -m "$patience" -o status "http://127.0.0.1:${http[b]}/status" && file_has '"done":1' status; }
await computed || fail "no workload runs after the upgrade: $(tail -3 b.log)"

# ---- even --force waits while a result can be challenged ----
add_node d
await ready_says d '"ready":true' || fail "node d: $(cat ready)"
dsdn node retire "${id[b]}" --force --home operator >retire.out 2>retire.err </dev/null &
pid[retire]=$!
until_says "1 workload, running or still open to challenge" retire.err
ends 0 operator node retire "${id[b]}" --no-wait
says "is retiring and must keep running"
ends 0 operator node retire "${id[b]}" --no-wait --json
says '"left":false,"keep_data":true'

# ---- a registration that the coordinator accepts and the log rejects is an error ----
refuses 3 "the network rejected it: STAKE_MISSING" dsdn-coordinator node register --key user/key --id e --zone e --addr "127.0.0.1:$(free_port)"
exit $failed
