#!/bin/bash
# Runs a whole network on this machine: a devnet in place of Celestia, a coordinator, four storage nodes in three zones, a
# gateway and an S3 gateway, with a funded user and a node operator.  `dsdn dev` has a built-in copy of this script.
#
#   scripts/dev-run.sh start      builds, starts everything, and prints commands to try
#   eval "$(scripts/dev-run.sh env)"   points `dsdn` at the network in this shell; `env operator`: as the nodes' operator
#   scripts/dev-run.sh status     shows what is running, and each node's chunks and workload support
#   scripts/dev-run.sh kill N     kills storage node N with SIGKILL; also `kill coordinator`, `kill coordinator-2`, `kill devnet`, `kill s3`
#   scripts/dev-run.sh again N    restarts it, and the devnet and the coordinator if they are not running
#   scripts/dev-run.sh wipe N     kills storage node N and restarts it with an empty disk, which it then refills
#   scripts/dev-run.sh stop       stops everything and keeps the data
#   scripts/dev-run.sh clean      stops everything and removes the data
#
#   DSDN_DEV          data directory (build/dev); this and DSDN_BIN are relative to the source tree
#   DSDN_BIN          directory with the programs; nothing is built then.  The default is build/release if that exists, else build/quick
#   DSDN_CAPACITY     GB that each node offers (10)
#   DSDN_MEMBERS      3 at the first start: a committee of three coordinators, two of which sign (docs/reference/committee.md)
#   DSDN_OPERATORS    4: one operator per node, as `dsdn run --nodes` requires (1).  More also add nodes: 14 allow `--erasure 8+4`
#   DSDN_PARAMETERS   "NAME=VALUE ...": parameters for the genesis
#   DSDN_PROTOCOL     protocol version for the genesis (as `dsdn-coordinator init`)
#   DSDN_CHAIN_ID     chain id of the devnet (devnet-1); with "celestia" the genesis has the parameters of a main network
#   DSDN_ECONOMY      1 at the first start, as in `dsdn dev`: also three validators, issuance, a faucet and a ticket (docs/reference/devnet.md)
#   DSDN_VALIDATOR    "KEY ...": public keys of validators for the genesis; you run dsdn-validator yourself
#   DSDN_NODE_COMPUTE 1: the nodes run workloads (docs/reference/workloads.md).  DSDN_NODE_COMPUTE..., DSDN_NODE_WATCH,
#                     DSDN_NODE_BID..., DSDN_NODE_OFFER... and DSDN_NODE_SERVICE... are remembered from `start`
#   DSDN_FUND_NODES   1 at the first start: the nodes have tokens, which watchers and bidders need for their bonds
#   DSDN_DATACENTER   1 at the first start, as in `dsdn dev`: node 4 is of class DataCenter
#   DSDN_GATEWAY      0: no HTTP gateway.  `dsdn dev` always has one
#   DSDN_S3           0: no S3 gateway.  Otherwise s3.port has its port, and s3.env the AWS_* variables for it
#   DSDN_PLAYGROUND   1: also serve the playground (docs/reference/devnet.md)
#   DSDN_PORTS        use free ports from this number upwards instead of random ones
#   DSDN_BLOCK_MS     block time (500)
#   DSDN_IDLE_MS      time after which an idle coordinator publishes an empty batch (10000)
set -euo pipefail
self=$(realpath "$0")
cd "$(dirname "$0")/.."
dev=$(realpath -m "${DSDN_DEV:-build/dev}")
block_ms=${DSDN_BLOCK_MS:-500}
poll_ms=$((block_ms < 2500 ? block_ms * 2 / 5 : 1000))
chain_id=${DSDN_CHAIN_ID:-devnet-1}
zones=(room-a room-b room-c)
operators=$(cat "$dev/operators" 2>/dev/null || echo "${DSDN_OPERATORS:-1}")
nodes=$((operators > 4 ? operators : 4))
members=$(cat "$dev/members" 2>/dev/null || echo "${DSDN_MEMBERS:-1}")
preset=quick # as scripts/demo and scripts/test
[ ! -e build/release/build.ninja ] || preset=release
if [ -z "${DSDN_BIN:-}" ]; then
    bin=$PWD/build/$preset/bin
else
    bin=$(realpath "$DSDN_BIN")
fi

# The genesis decides whether there are validators.  They need the short periods of a devnet.
has_economy() {
    if [ -s "$dev/genesis.json" ]; then
        [ -e "$dev/faucet.key" ]
    else
        [[ ${DSDN_ECONOMY:-0} != 0 && $chain_id = devnet-1 && (-z ${DSDN_BIN:-} || -x $bin/dsdn-validator) ]]
    fi
}
validators=
! has_economy || validators="validator-1 validator-2 validator-3"

build() {
    [ -z "${DSDN_BIN:-}" ] || return 0
    scripts/packages build
    echo "building"
    scripts/build $preset dsdn dsdn-node dsdn-ingress dsdn-s3 dsdn-coordinator dsdn-devnet dsdn-replay ${validators:+dsdn-validator}
}

# alive PID: one of its threads runs.  A zombie whose other threads have ended holds no lock or port, however late it is reaped.
alive() {
    local status=
    { read -rd '' status <"/proc/$1/status"; } 2>/dev/null || true
    [[ -n $status && $status != *$'\nState:\t'[ZX]*$'\nThreads:\t'[01]$'\n'* ]]
}

# fail WHAT LOG: says so, with the last words of the log, and ends.
fail() {
    echo "$1:" >&2
    tail -5 "$dev/$2.log" >&2
    exit 1
}

# running NAME: its process is there.  Process IDs are reused, so the process must also have its data directory as an argument.
running() {
    local pid arguments argument data=$dev/$1
    [ "$1" != s3 ] || data=$dev/user/s3
    { read -r pid <"$dev/$1.pid" && mapfile -d '' arguments <"/proc/$pid/cmdline"; } 2>/dev/null || return 1
    for argument in "${arguments[@]}"; do
        [ "$argument" != "$data" ] || return 0
    done
    return 1
}

is_taken() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; } # is_taken PORT

# ask PORT PATH [JSON]: the response of a process, with its status line and headers; nothing if it gives none.  JSON is posted.
ask() {
    local connection response=
    { exec {connection}<>"/dev/tcp/127.0.0.1/$1"; } 2>/dev/null || return 0
    if [ $# = 2 ]; then
        printf 'GET %s HTTP/1.0\r\n\r\n' "$2"
    else
        printf 'POST %s HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: %s\r\n\r\n%s' "$2" ${#3} "$3"
    fi >&"$connection"
    read -rd '' -t 5 -u "$connection" response 2>/dev/null || true
    exec {connection}>&-
    printf %s "$response"
}

# launch NAME COMMAND...: in the background; its first line, which says where it listens, is waited for.
launch() {
    local name=$1 pid port
    shift
    if running "$name"; then return 0; fi
    : >"$dev/$name.out"
    setsid "$@" >"$dev/$name.out" 2>>"$dev/$name.log" </dev/null &
    pid=$!
    echo $pid >"$dev/$name.pid"
    for _ in $(seq 4000); do
        if [[ $(<"$dev/$name.out") == *'}'* ]]; then return 0; fi
        alive $pid || break
        sleep 0.03
    done
    if ! alive $pid && port=$(cat "$dev/$name.port" 2>/dev/null) && is_taken "$port"; then
        echo "$name needs port $port, which another program is using; stop that program, or remove the network with \`clean\`" >&2
        exit 1
    fi
    fail "$name failed to start" "$name"
}

# said KEY NAME: what a process said about itself in its first line.
said() { sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p" "$dev/$2.out"; }

http_port() { sed -n 's/.*"http":\([0-9]*\).*/\1/p' "$dev/$1.out"; } # http_port NAME: of a node or validator

halt() { # halt NAME [SIGNAL]: a process that has not ended after a minute is killed
    local pid deadline=$((SECONDS + 60))
    if running "$1"; then
        pid=$(cat "$dev/$1.pid")
        { kill "-${2:-TERM}" "$pid" && kill -CONT "$pid"; } 2>/dev/null || true
        while alive "$pid"; do
            [ $SECONDS -lt $deadline ] || kill -KILL "$pid" 2>/dev/null || true
            sleep 0.05
        done
    fi
    rm -f "$dev/$1.pid"
}

free_port() { # one that nobody listens on or is to, below those that the system gives away
    local port=${DSDN_PORTS:-$((20000 + RANDOM % 12000))}
    while grep -qsx "$port" "$dev/ports" || is_taken "$port"; do port=$((port + 1)); done
    echo "$port" | tee -a "$dev/ports"
}

devnet() {
    # Its port stays the same from the second start on: the others remember it.
    launch devnet "$bin/dsdn-devnet" --listen "127.0.0.1:$(cat "$dev/devnet.port" 2>/dev/null || free_port)" --blocks "every=$block_ms" \
        --chain-id "$chain_id" --first-blocks 3 --skip-auth --home "$dev/devnet"
    said url devnet | sed 's/.*://' >"$dev/devnet.port"
    url=$(said url devnet)
}

# account NAME: its key, made if need be, with tokens to begin with.
account() {
    install -d -m 700 "$dev/$1"
    echo "$("$bin/dsdn" key "$dev/$1/key")=1000000"
}

operator() { # operator N: who operates node N
    local k=$((($1 - 1) % operators + 1))
    echo "operator$([ "$k" = 1 ] || echo "-$k")"
}

economy_options() { # for the genesis, one word on each line
    local name parameter
    printf '%s\n' --profile devnet --faucet "$("$bin/dsdn" key "$dev/faucet.key")" --founder "$("$bin/dsdn" key "$dev/founder.key")"
    for name in $validators; do printf '%s\n' --account "$(account "$name")" --staked "$("$bin/dsdn" key "$dev/$name/key"),$name"; done
    # Votes decide, and last long enough to type them.  With days of a minute, the reward pool would be empty within a week.
    for parameter in governance_start=3 vote_ms=60000 day_ms=86400000 tariff_mode=0 stake_min_validator=5000000000000; do
        [[ " ${DSDN_PARAMETERS:-}" == *" ${parameter%=*}="* ]] || printf '%s\n' --parameter "$parameter"
    done
}

genesis() { # genesis OPTION...: the network, with its first accounts
    local parameter k economy=()
    local -x DSDN_UNSAFE=1 # a development network, whatever its chain ID
    rm -f "$dev/faucet.key"
    [ -z "$validators" ] || mapfile -t economy < <(economy_options)
    # The log knows a workload for claim_ms: as long as its node keeps the result.
    [[ ${DSDN_PARAMETERS:-} == *claim_ms=* ]] || set -- "$@" --parameter claim_ms=259200000
    # A short bring_ms would mean small chunks, and higher fees than on a public network.
    [[ ${DSDN_PARAMETERS:-} == *bring_ms=* ]] || set -- "$@" --parameter bring_ms=259200000
    [ -z "${DSDN_PROTOCOL:-}" ] || set -- "$@" --protocol "$DSDN_PROTOCOL"
    for k in ${DSDN_VALIDATOR:-}; do set -- "$@" --validator "$k"; done
    for parameter in ${DSDN_PARAMETERS:-}; do set -- "$@" --parameter "$parameter"; done
    for k in $(seq "$operators"); do # the network recommends its own operators for services
        set -- "$@" --account "$(account "$(operator "$k")")" --operator "$("$bin/dsdn" key "$dev/$(operator "$k")/key")"
    done
    for k in $(seq $nodes); do [ "${DSDN_FUND_NODES:-0}" = 0 ] || set -- "$@" --account "$(account "node-$k")"; done
    "$bin/dsdn-coordinator" init --network dev --chain-id "$chain_id" -o "$dev/genesis.json" --feature-level 2 \
        --account "$(account user)" "${economy[@]}" \
        --da "celestia:$url?namespace=$(printf '%038d' 0)6473646e2d6465762d31" "$@" >/dev/null
}

ceremony() { # the members of the committee make their key, each for himself
    local m named=() running=()
    for m in $(seq "$members"); do
        named+=(--member "$("$bin/dsdn" key "$dev/member-$m.key")@127.0.0.1:$(free_port)")
    done
    for m in $(seq "$members"); do
        "$bin/dsdn-coordinator" ceremony --key "$dev/member-$m.key" --share "$dev/member-$m.share" -o "$dev/committee-$m.json" \
            --threshold $((members == 3 ? 2 : 2 * members / 3 + 1)) "${named[@]}" >/dev/null 2>>"$dev/ceremony.log" &
        running+=($!)
    done
    for m in "${running[@]}"; do wait "$m" || fail "the distributed key generation failed" ceremony; done
}

# new_header: HEIGHT:HASH of a block that the devnet has produced since it started.
new_header() {
    local height pattern='"commit":\{"height":"?([0-9]+)[^{]*\{"hash":"([0-9A-Fa-f]{64})"'
    height=$(sed -n 's/.*"head":\([0-9]*\).*/\1/p' "$dev/devnet.out")
    until [[ $(ask "${url##*:}" / '{"jsonrpc":"2.0","id":1,"method":"header.LocalHead","params":[]}') =~ $pattern ]] &&
        [ "${BASH_REMATCH[1]}" -gt "$height" ]; do
        running devnet || fail "devnet has ended" devnet
        sleep 0.1
    done
    echo "${BASH_REMATCH[1]}:${BASH_REMATCH[2]}"
}

peering() { # peering NAME: sets `peers` to the options with which it takes part in the peer network, if there is one
    peers=()
    [ -n "$validators" ] || return 0
    [ -s "$dev/$1.port" ] || free_port >"$dev/$1.port"
    peers=(--peers "127.0.0.1:$(<"$dev/$1.port")" --mdns off --port-mapping off)
    [ "$1" = coordinator ] || peers+=(--join "127.0.0.1:$(<"$dev/coordinator.port")")
}

publisher() { # publisher NAME OPTION...: a coordinator, at the port that it had before
    peering "$1"
    if [ -n "$validators" ] && [ "$1" = coordinator ]; then
        set -- "$@" --faucet-key "$dev/faucet.key" --faucet-limit 200000 --faucet-cooldown 60
    fi
    # After a week's pause its last header is too old to be trusted.  The other programs get a new one from the coordinator.
    [ -z "$(find "$dev/genesis.json" -mtime +5)" ] || set -- "$@" --trusted-header "$(new_header)"
    launch "$1" "$bin/dsdn-coordinator" --genesis "$dev/genesis.json" --data "$dev/$1" --da "celestia:$url" --poll $poll_ms --delay $poll_ms \
        --idle "${DSDN_IDLE_MS:-10000}" --listen "127.0.0.1:$(cat "$dev/$1.port" 2>/dev/null || free_port)" "${peers[@]}" "${@:2}"
    said listening "$1" | sed 's/.*://' >"$dev/$1.port"
}

coordinator() {
    local m
    echo "$members" >"$dev/members"
    if [ "$members" = 1 ]; then
        [ -s "$dev/genesis.json" ] || genesis --key "$dev/authority.key"
        publisher coordinator --key "$dev/authority.key"
    else
        [ -s "$dev/committee-1.json" ] || ceremony
        [ -s "$dev/genesis.json" ] || genesis --committee "$dev/committee-1.json"
        for m in $(seq "$members"); do
            publisher "coordinator$([ "$m" = 1 ] || echo "-$m")" --key "$dev/member-$m.key" --share "$dev/member-$m.share" \
                --committee "$dev/committee-$m.json"
        done
    fi
    http=$(said listening coordinator)
    # It takes nothing before it has read its log.
    while running coordinator && [[ $(ask "${http##*:}" /ready) != HTTP/1.?\ 200* ]]; do sleep 0.05; done
}

home() { # home NAME: whoever uses it knows the network
    [ -s "$dev/$1/network" ] ||
        "$bin/dsdn" init --home "$dev/$1" --genesis "$dev/genesis.json" --da "$url" --coordinator "$http" >/dev/null
}

stakes() { # stakes K: operator K answers for his nodes before they are registered
    local n key name stake
    name=$(operator "$1")
    [ ! -e "$dev/$name/staked" ] || return 0
    home "$name"
    key=$("$bin/dsdn" key "$dev/$name/key")
    for n in $(seq "$1" "$operators" $nodes); do
        install -d -m 700 "$dev/node-$n"
        stake=50000000000
        if [ "$n" = 4 ] && [ "${DSDN_DATACENTER:-0}" != 0 ]; then
            stake=500000000000
            touch "$dev/node-$n/datacenter"
        fi
        printf '%s{"type":"StakeDeposited","payload":{"staker":"%s","beneficiary":"%s","role":1,"amount":{"asset":0,"units":"%s"},"proof":null}}' \
            "$([ "$n" = "$1" ] && echo '[' || echo ',')" "$key" "$("$bin/dsdn" key "$dev/node-$n/key")" "$stake"
    done >"$dev/$name/stakes.json"
    echo ']' >>"$dev/$name/stakes.json"
    "$bin/dsdn" send --home "$dev/$name" --quiet "$dev/$name/stakes.json" >/dev/null
    touch "$dev/$name/staked"
}

empty_node() { # empty_node N [OPTION...]: a key, unless it has one, and an empty store
    [ ! -e "$dev/node-$1/datacenter" ] || set -- "$@" --datacenter
    "$bin/dsdn-node" init --data "$dev/node-$1" --genesis "$dev/genesis.json" --zone "${zones[($1 - 1) % 3]}" \
        --address "127.0.0.1:$(cat "$dev/node-$1.port")" --capacity "${DSDN_CAPACITY:-10}" --label "node $1" "${@:2}" >>"$dev/node-$1.log" 2>&1 ||
        fail "node $1 could not be created" "node-$1"
}

recall() { # how the nodes compute, unless the environment says it
    local name value
    [ -e "$dev/computing" ] || return 0
    while IFS='=' read -r name value; do
        [ -v "$name" ] || export "$name=$value"
    done <"$dev/computing"
}

node() { # node N
    local data=$dev/node-$1
    recall
    if [ ! -s "$data/registration" ]; then
        free_port >"$dev/node-$1.port"
        empty_node "$1" --operator-key "$dev/$(operator "$1")/key" --nonce $((($1 - 1) / operators + 2)) --coordinator "$http" --post
    fi
    peering "node-$1"
    if [ -n "$validators" ] && [ -e "$data/datacenter" ]; then peers+=(--datacenter); fi
    launch "node-$1" "$bin/dsdn-node" run --data "$data" --da "$url" --coordinator "$http" --poll $poll_ms \
        --listen "127.0.0.1:$(cat "$dev/node-$1.port")" --http 127.0.0.1:0 "${peers[@]}"
}

starting() { # starting PORT: the log has not yet decided about that node, or does not yet have its offer to run workloads
    [[ $(ask "$1" /ready) =~ ^$|CATCHING_UP|NOT_REGISTERED|Pending ]] && return
    [ "${DSDN_NODE_COMPUTE:-0}" != 0 ] && [[ $(ask "$1" /status) =~ ^$|\"slots\":0, ]]
}

admitted() { # admitted N: waits until the node can be used, a minute at most
    local port
    port=$(http_port "node-$1")
    for _ in $(seq 600); do
        running "node-$1" && starting "$port" || break
        sleep 0.1
    done
}

validator() { # validator NAME.  Its key signs no batches, so the directory may have been copied or moved.
    peering "$1"
    launch "$1" "$bin/dsdn-validator" --genesis "$dev/genesis.json" --key "$dev/$1/key" --data "$dev/$1" --moved --da "$url" --coordinator "$http" \
        --poll $((2 * poll_ms)) --price-source fixed:0.05 "${peers[@]}"
}

invite() { # writes a new ticket, because one expires after a week
    for _ in $(seq 100); do
        ! "$bin/dsdn" peers invite --data "$dev/coordinator" >"$dev/ticket" 2>"$dev/ticket.log" || return 0
        sleep 0.1
    done
    fail "the coordinator gives no ticket" ticket
}

gateway() {
    launch gateway "$bin/dsdn-ingress" --data "$dev/gateway" --genesis "$dev/genesis.json" --da "$url" --coordinator "$http" --poll 200 --zone room-a \
        --listen "127.0.0.1:$(cat "$dev/gateway.port" 2>/dev/null || free_port)"
    said listening gateway | sed 's/.*://' >"$dev/gateway.port"
    grep -q '^DSDN_GATEWAY_URL=' "$dev/user/network" || echo "DSDN_GATEWAY_URL=\"http://localhost:$(cat "$dev/gateway.port")\"" >>"$dev/user/network"
}

s3() { # the user's S3 gateway, whose space gets 10,000 tokens
    [ -s "$dev/s3.port" ] || free_port >"$dev/s3.port"
    if [ ! -s "$dev/s3.env" ]; then
        "$bin/dsdn" s3 init --home "$dev/user" --no-fund --quiet >/dev/null
        "$bin/dsdn" bucket fund 10000 --home "$dev/user" --quiet >/dev/null
        (umask 077; "$bin/dsdn" s3 key add dev --admin --home "$dev/user" --endpoint "http://127.0.0.1:$(cat "$dev/s3.port")" | grep '^export AWS_' >"$dev/s3.env")
    fi
    launch s3 "$bin/dsdn-s3" --data "$dev/user/s3" --poll $poll_ms --listen "127.0.0.1:$(cat "$dev/s3.port")"
}

playground() {
    [ -s "$dev/playground.port" ] || free_port >"$dev/playground.port"
    touch "$dev/playground.out" && chmod 600 "$dev/playground.out" # it gets the token
    DSDN_DEV=$dev launch playground "$bin/dsdn" dev playground "$dev/playground" "$(cat "$dev/playground.port")"
}

start() {
    build
    mkdir -p "$dev"
    devnet
    coordinator
    home user
    echo "$operators" >"$dev/operators"
    for n in $(seq "$operators"); do stakes "$n"; done
    recall
    env | sed -n '/^DSDN_NODE_\(COMPUTE\|WATCH\|BID\|OFFER\|SERVICE\)[A-Z_]*=/p' >"$dev/computing"
    for name in $validators; do validator "$name"; done
    for n in $(seq $nodes); do node "$n"; done
    [ "${DSDN_GATEWAY:-1}" = 0 ] || gateway
    [ "${DSDN_S3:-1}" = 0 ] || [ ! -x "$bin/dsdn-s3" ] || s3
    [ "${DSDN_PLAYGROUND:-0}" = 0 ] || playground
    for n in $(seq $nodes); do admitted "$n"; done
    running coordinator || fail "the coordinator has ended" coordinator
    [ -z "$validators" ] || invite
    cat <<END
The network is running: a DA node at $url, a coordinator at $http, and $([ $nodes = 4 ] && echo four || echo $nodes) storage nodes in three zones.
The dashboard is at $http/$(! running gateway || echo " and the gateway at $(said listening gateway)").
To audit its log: dsdn-replay --verify celestia:$url --genesis $(printf %q "$dev/genesis.json")

  eval "\$(scripts/dev-run.sh env)"
  dsdn upload FILE            # three copies in three zones
  scripts/dev-run.sh kill 1; scripts/dev-run.sh kill 2
  dsdn get FILE -o copy       # the same bytes
  dsdn rent                   # the rent paid, and when it runs out
  dsdn rewards                # what the nodes have earned
END
    ! running gateway || echo "  dsdn upload --public FILE   # unencrypted: open $(said listening gateway)/object/HASH, with the HASH that it prints"
    if running playground; then printf '\nThe playground is at %s\n' "$(said url playground)"; fi
    running s3 || return 0
    cat <<END

The S3 gateway is at $(said listening s3).

  . $dev/s3.env
  aws s3 mb s3://photos; aws s3 sync DIR s3://photos
END
}

coordinators() { # their names
    local m
    echo coordinator
    for m in $(seq 2 "$members"); do echo "coordinator-$m"; done
}

does() { # does NODE: how many chunks it has, and what the log has that it computes
    local port figures
    port=$(http_port "$1")
    figures=$(ask "$port" /status)
    printf '%s chunks' "$(sed -n 's/.*"held":\([0-9]*\).*/\1/p' <<<"$figures")"
    case $figures in
    *'"slots":0,'*) ;;
    *'"images":1,'*) echo ", computes WebAssembly, Linux programs and images" ;;
    *'"programs":1,'*) echo ", computes WebAssembly and Linux programs" ;;
    *'"slots":'*) echo ", computes WebAssembly" ;;
    esac
}

status() {
    local name
    for name in devnet $(coordinators) $validators $(seq -f node-%g $nodes) gateway s3 playground; do
        case $name in s3 | playground) [ -e "$dev/$name.port" ] || continue ;; esac
        if running "$name"; then
            case $name in node-*)
                printf '%-12s runs   %s\n' "$name" "$(does "$name")"
                continue ;;
            validator-*)
                printf '%-12s runs   http://127.0.0.1:%s\n' "$name" "$(http_port "$name")"
                continue ;;
            esac
            printf '%-12s runs   %s\n' "$name" "$(said listening "$name")$(said url "$name")"
        else
            printf '%-12s does not run\n' "$name"
        fi
    done
}

stop() {
    local name
    halt playground
    # Without a log the S3 gateway cannot publish.  It has its spool on disk, and publishes that after the next start.
    if ! running coordinator || ! running devnet; then halt s3 KILL; fi
    for name in s3 gateway $(seq -f node-%g $nodes -1 1) $validators $(coordinators) devnet; do halt "$name"; done
}

remove_data() { # whatever else is in the directory is the user's
    local name
    [ -d "$dev" ] || return 0
    [ ! -e "$dev/devnet.log" ] || {
        rm -f "$dev"/{{authority,faucet,founder}.key,member-{?,??}.{key,share},committee-{?,??}.json,genesis.json,s3.env,computing,members,operators,ports} || return
        for name in user operator $(seq -f operator-%g 2 $nodes) $(seq -f node-%g $nodes) validator-{1..3} $(coordinators) ceremony ticket publisher gateway s3 playground devnet; do
            rm -rf "${dev:?}/$name"{,.out,.pid,.port} && rm -f "$dev/$name.log" || return
        done
    }
    rmdir --ignore-fail-on-non-empty "$dev"
}

which() { # which WORD: the process that it means
    if [[ ${1:-} =~ ^[1-9][0-9]?$ ]] && [ "$1" -le $nodes ]; then echo "node-$1"; return; fi
    case ${1:-} in
    coordinator | coordinator-[2-9] | validator-[1-3] | devnet | s3) echo "$1" ;;
    *) echo "expected a node (1 to $nodes), coordinator, devnet or s3" >&2; return 1 ;;
    esac
}

case ${1:-} in
start | status | stop) "$1" ;;
env) printf 'export DSDN_HOME=%q PATH=%q:"$PATH"\n' "$dev/${2:-user}" "$bin" ;;
kill)
    name=$(which "${2:-}")
    halt "$name" KILL
    ;;
again)
    name=$(which "${2:-}")
    [ -s "$dev/genesis.json" ] || { echo "there is no network yet; run scripts/dev-run.sh start" >&2; exit 1; }
    devnet
    coordinator
    case $name in node-*) node "$2" ;; validator-*) validator "$name" ;; s3) s3 ;; esac
    ;;
wipe)
    name=$(which "${2:-}")
    [ -d "$dev/$name/chunks" ] || { echo "$name has no data to wipe" >&2; exit 1; }
    halt "$name" KILL
    rm -rf "$dev/$name"/{chunks,log,primary}
    empty_node "$2"
    devnet
    coordinator
    node "$2"
    ;;
clean)
    halt s3 KILL # it need not publish what is about to be removed
    stop
    # A thread of a process that has ended may still finish a write.
    remove_data 2>/dev/null || { sleep 1; remove_data; }
    ;;
*)
    sed -n '2,/^set/{/^#/s/^# \{0,1\}//p}' "$self"
    exit 1
    ;;
esac
