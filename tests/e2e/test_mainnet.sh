#!/bin/bash
# scripts/run-mainnet.sh refuses what is wrong, and runs programs with and without a peer network, on a development chain that calls
# itself celestia.
# usage: test_mainnet.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-node, dsdn-ingress and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
patience=${DSDN_PATIENCE:-120}
root=$(realpath "$(dirname "$0")/../..")
DSDN_BIN=$(realpath "$1")
export DSDN_BIN PATH=$DSDN_BIN:$PATH
work=$(in_memory)
devnet=
cd "$work" || exit 1
ln -s "$root/scripts" scripts
run=scripts/run-mainnet.sh
joined() { env -i PATH="$PATH" DSDN_BIN="$DSDN_BIN" $run --env-file .env.joined "$@"; }
trap '{ $run stop; joined stop; } >/dev/null 2>&1; clean_up $devnet' EXIT

chain() {
    : >devnet.out
    dsdn-devnet --listen "127.0.0.1:$1" --chain-id celestia --blocks every=100 --first-blocks 3 --home chain --token-file token \
        >devnet.out 2>devnet.err &
    devnet=$!
    wait_line devnet.out
}

# ---- the env file ----
cp "$root/.env.mainnet.example" .env.mainnet
ends 1 $run check
for name in DA_NAMESPACE DA_TOKEN_FILE DSDN_GENESIS COORDINATOR_KEY; do
    [ "$(grep -c "$name" err)" = 1 ] || fail "$name is not named once: $(cat err)"
    says "$name still has the value of the example" err
done
port=$(free_port)
chain "$port"
export url=http://127.0.0.1:$port
ns=$(printf '%038d' 0)6473646e2d6d61696e74
init() { dsdn-coordinator init --network test --key "$1" --da "celestia:$url?namespace=$ns" --chain-id celestia --token-file token.read -o "$2"; }
succeeds init key genesis.json
sed 's/"da_chain_id": "celestia"/"da_chain_id": "devnet-1"/' genesis.json >devnet.json
good=(DA_RPC_URL="$url" DA_NAMESPACE="$ns" DA_TOKEN_FILE="$work/token.write" DSDN_GENESIS="$work/genesis.json"
    COORDINATOR_DATA="$work/coordinator" COORDINATOR_KEY="$work/key" COORDINATOR_PORT="$(free_port)")
with() { # with NAME=VALUE...: the good file, and these
    printf '%s\n' "${good[@]}" "$@" >.env.mainnet
    chmod 600 .env.mainnet
}
refused() { # refused TEXT NAME=VALUE...
    with "${@:2}"
    ends 1 $run start coordinator
    says "$1" err
    [ "$(wc -l <err)" = 1 ] || fail "more than one line: $(cat err)"
}
with DA_NAMESPACE=0102030405060708091011121314151617181920212223242526272829
ends 1 $run check coordinator
says "DA_NAMESPACE is a well-known example" err
cp key open.key && chmod 644 open.key
refused "other users can read $work/open.key: chmod 600" COORDINATOR_KEY="$work/open.key"
refused "on the development chain devnet-1" DSDN_GENESIS="$work/devnet.json"
refused "COORDINATOR_PORT is not a number from 1 to 65535" COORDINATOR_PORT=99999
refused "DA_RPC_URL is not a URL" DA_RPC_URL=localhost:26658
refused "DA_NETWROK: unknown variable" DA_NETWROK=mocha
refused "which is not DA_NETWORK=mocha" DA_NETWORK=mocha
# What the manuals of the programs name may stand there.  The script itself sets DSDN_DA and DSDN_TOKEN_FILE.
for name in $(grep -oh 'Ev [A-Z][A-Z_]*' "$root"/docs/man/dsdn-{coordinator,node,ingress}.1 | sed 's/Ev //' | sort -u); do
    case $name in DSDN_KEY | DSDN_ENV_FILE | DSDN_DA | DSDN_TOKEN_FILE) ;; *) grep -qF "[$name]=" $run || fail "$run does not know $name" ;; esac
done

# ---- without arguments: the usage, unless the settings are those of a network on this machine ----
refuses 1 "run-mainnet.sh start" $run
mkdir bare && cd bare || exit 1
refuses 1 "run-mainnet.sh start" "../$run"
refuses 1 "--help" dsdn-coordinator
printf '%s\n' "${good[@]:0:3}" "${good[6]}" >.env.mainnet
HOME=$PWD refuses 1 "run-mainnet.sh start" "../$run" --help
HOME=$PWD ends 0 dsdn-coordinator --help
says serve
# Types Ctrl-C at the warning.  If this test was held up for most of the pause, it tries again.
cat >interrupt.py <<'END'
import os, pty, sys, tempfile, time
while True:
    home, began, shown = tempfile.mkdtemp(dir=os.getcwd()), time.monotonic(), b""
    child, terminal = pty.fork()
    if not child:
        os.execvp("env", ["env", "--default-signal=INT", f"HOME={home}", sys.argv[1]])
    while b"starts at once" not in shown:
        shown += os.read(terminal, 4096)
    time.sleep(0.5)
    os.write(terminal, b"\3")
    os.waitpid(child, 0)
    if not os.listdir(home) or time.monotonic() - began < 5:
        print(shown.decode())
        sys.exit(os.listdir(home) or 0)
END
for program in dsdn-coordinator "../$run"; do
    ends 0 timeout "$patience" python3 interrupt.py "$program"
    grep -q "TIA.*--help shows the usage" <(head -1 out) || fail "$program does not warn first: $(<out)"
done
[ ! -e .dsdn ] && [ ! -e data ] || fail "a network was started"
cd .. || exit 1

# ---- a coordinator and a node ----
is() { $run status "$1" 2>&1 | grep -qF -- "$2"; }
becomes() { await is "$1" "$2" || fail "$1 does not become \"$2\": $($run status "$1") $(tail -n 3 "$work/$1/run.log")"; }
node_port=$(free_port)
with DSDN_NODE_DATA="$work/node" DSDN_NODE_LISTEN=127.0.0.1:"$node_port" DSDN_NODE_HTTP=127.0.0.1:"$(free_port)" \
    DSDN_COORDINATOR_URL="http://127.0.0.1:${good[6]#*=}"
set -a
# shellcheck disable=SC1091
. ./.env.mainnet
set +a
succeeds $run start coordinator
refuses 1 "another coordinator is running in $work/coordinator" $run run coordinator
becomes coordinator ready
succeeds dsdn key operator.key
succeeds dsdn-node init --data node --genesis genesis.json --zone berlin-1 --address "127.0.0.1:$node_port" --capacity 1 \
    --operator-key operator.key --post
succeeds $run start node
becomes node "NOT_ACTIVE: this node is Pending"
id=$(dsdn key node/key)
echo "{\"type\": \"NodeStatusSet\", \"payload\": {\"node_id\": \"$id\", \"status\": 1, \"reason\": 0, \"until\": \"0\", \"approvals\": []}}" >admit.json
succeeds dsdn sign admit.json --genesis genesis.json --key key --nonce 1 -o admit
curl -s -o /dev/null --data-binary @admit "$DSDN_COORDINATOR_URL/bundles"
becomes node ready

# ---- a new release, and a crash ----
mkdir new
ln -s "$DSDN_BIN"/dsdn-* new/
succeeds $run stop
DSDN_BIN=$work/new succeeds $run start
becomes coordinator ready
grep -q "$work/new" <(tr '\0' '\n' <"/proc/$(cat coordinator/run.pid)/environ") || fail "not the new programs"

kill -9 "$(cat coordinator/run.pid)"
await is coordinator "does not run"
succeeds $run start
becomes coordinator ready

# Celestia goes away.  Reads still work, and a transaction is published when it returns.
events() { fetch -f "$DSDN_COORDINATOR_URL/status" | jq -e .log.events; }
has_events() { [ "$(events)" -ge "$1" ]; }
kill "$devnet"
wait "$devnet"
becomes coordinator NODE_SILENT
before=$(events) || fail "no status during an outage"
dsdn-coordinator sample --genesis genesis.json --seed 99 --events 5 -o waiting >/dev/null 2>&1
succeeds curl -fsS --data-binary @waiting "$DSDN_COORDINATOR_URL/bundles"
chain "$port"
await has_events $((before + 5)) || fail "what was submitted during the outage is not published: $(tail -n 3 coordinator/run.log)"
becomes coordinator ready

# A token that the node refuses is replaced without a restart.
succeeds $run stop coordinator
mv token.write token.good
(umask 077 && sed 's/.....$/AAAAA/' token.good >token.write)
succeeds $run start coordinator
becomes coordinator "HTTP 401"
mv token.good token.write
becomes coordinator ready

# Somebody else has the key: a copy of the machine.  It is stopped, and the first goes on.
succeeds $run stop coordinator
cp -r coordinator clone
other=$(free_port)
sed "s|^COORDINATOR_DATA=.*|COORDINATOR_DATA=$work/clone|; s|^COORDINATOR_PORT=.*|COORDINATOR_PORT=$other|" .env.mainnet >.env.clone
chmod 600 .env.clone
succeeds $run start coordinator
succeeds $run --env-file .env.clone start coordinator
publish() { # SEED PORT
    dsdn-coordinator sample --genesis genesis.json --seed "$1" --events 20 --per-bundle 5 -o "bundles.$1" >/dev/null 2>&1
    curl -s -m "$patience" -o /dev/null --data-binary "@bundles.$1" "http://127.0.0.1:$2/bundles"
}
# Where one was quicker the other followed it, and both have to speak again.
seed=0
contradict() {
    seed=$((seed + 2))
    publish $seed "$COORDINATOR_PORT" &
    publish $((seed + 1)) "$other"
    wait $!
    file_has "EVIDENCE: EQUIVOCATION: one key signed two headers for one sequence" coordinator/run.log &&
        file_has "another process signs with this key" coordinator/run.log && file_has "another process signs with this key" clone/run.log
}
await contradict || fail "two that sign contradict each other, and nobody says so: $(tail -3 coordinator/run.log)"
succeeds $run --env-file .env.clone stop coordinator
# If it signed a batch on the branch that lost, that sequence stays locked for origin_lag_max blocks.
recovers() {
    $run status coordinator >out 2>&1 && return
    ! file_has "coordinator: LOCKED" out || call devnet.Produce '[1300]' >/dev/null
    return 1
}
await recovers || fail "the coordinator does not become ready after its clone has stopped: $(cat out)"

# ---- joined services need no Celestia node, genesis or token, and a ticket only once ----
succeeds $run stop coordinator
own=127.$((port_range / 256)).$((port_range % 256)) # on this chain every peer has port 45831
echo "COORDINATOR_PEERS=$own.1:45831" >>.env.mainnet
succeeds $run start coordinator
await dsdn peers invite --data coordinator >ticket 2>err || fail "no ticket: $(cat err)"
printf '%s\n' "DSDN_JOIN=$(<ticket)" "DSDN_NODE_DATA=$work/joined" "DSDN_NODE_PEERS=$own.2:45831" "DSDN_INGRESS_DATA=$work/gateway" \
    "DSDN_INGRESS_PEERS=$own.3:45831" "DSDN_INGRESS_LISTEN=127.0.0.1:$(free_port)" >.env.joined
have_joined() { ! joined status >out 2>&1 && file_has "node: NOT_REGISTERED" out && file_has "gateway: ready" out; }
for _ in first again; do
    succeeds joined start
    await have_joined || fail "the joined services: $(cat out)"
    succeeds joined stop
    sed -i /^DSDN_JOIN/d .env.joined
done
ends 1 joined stop coordinator
says "COORDINATOR_DATA is missing" err
refuses 1 "absent cannot be read" $run --env-file absent stop node

ends 0 $run stop
ends 1 $run status
says "node: does not run"
exit $failed
