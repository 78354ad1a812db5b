#!/bin/bash
# Runs a coordinator, a storage node or a gateway on Celestia with the options of an env file (.env.mainnet.example).
#
#   scripts/run-mainnet.sh check [ROLE...]    reports errors in the file
#   scripts/run-mainnet.sh run ROLE           in the foreground, for a service manager
#   scripts/run-mainnet.sh start [ROLE...]    in the background
#   scripts/run-mainnet.sh status [ROLE...]   shows what is running, and why it is not ready
#   scripts/run-mainnet.sh logs ROLE          follows its log output
#   scripts/run-mainnet.sh stop [ROLE...]
#   scripts/run-mainnet.sh                    if the file names no role: a coordinator and two nodes, until interrupted
#   scripts/run-mainnet.sh --help             shows this, and starts nothing
#
# ROLE is coordinator, node or gateway; the default is every role that has a data directory in the file.
# The file is --env-file FILE (the first argument), DSDN_ENV_FILE, or .env.mainnet here.  Programs: DSDN_BIN, build/release/bin
# beside this script, or those on PATH.
# Exit status: 0, or 1 when something is wrong, with a line for each.
set -euo pipefail
self=$(realpath "$0")
usage() { sed -n '2,/^set/{/^#/s/^# \{0,1\}//p}' "$self" >&2; exit 1; }
file=${DSDN_ENV_FILE:-.env.mainnet}
if [ "${1:-}" = --env-file ]; then
    file=${2:?--env-file needs a file}
    shift 2
fi
bin=${DSDN_BIN:-$(dirname "$self")/../build/release/bin}
[ ! -d "$bin" ] || PATH=$(realpath "$bin"):$PATH

umask 077
wrong=()
declare -A said=()
say() { # once, though several roles may have the same fault
    [ -n "${said[$*]:-}" ] || wrong+=("$*")
    said[$*]=1
}

# ---- the file ----

# A value ends at its quotation mark, else before a comment, as dsdn-coordinator reads it.
read_file() {
    local line name value number=0
    if [ ! -r "$file" ]; then
        echo "$file cannot be read: copy .env.mainnet.example, or use systemctl if the programs run as services" >&2
        exit 1
    fi
    while IFS= read -r line || [ -n "$line" ]; do
        number=$((number + 1))
        [[ $line =~ ^[[:blank:]]*(#.*)?$ ]] && continue
        if ! [[ $line =~ ^[[:blank:]]*(export[[:blank:]]+)?([A-Za-z_][A-Za-z0-9_]*)[[:blank:]]*=[[:blank:]]*(.*)$ ]]; then
            say "line $number is not NAME=value"
            continue
        fi
        name=${BASH_REMATCH[2]} value=${BASH_REMATCH[3]}
        if [[ $value =~ ^\"([^\"]*)\" || $value =~ ^\'([^\']*)\' ]]; then
            value=${BASH_REMATCH[1]}
        else
            [[ $value = \#* ]] && value=
            value=${value%%[[:blank:]]\#*}
            value=${value%"${value##*[![:blank:]]}"}
        fi
        if [ -z "${kind[$name]:-}" ]; then
            say "$name: unknown variable"
        elif [[ $value = *"<"*">"* || $value =~ ^your[_-] ]]; then
            say "$name still has the value of the example"
        else
            export "$name=$value"
        fi
        given[$name]=1
    done <"$file"
}

# Every variable, and what it may be.
declare -A given=() kind=(
    [DA_RPC_URL]=url [DA_NETWORK]="mainnet mocha local" [DA_NAMESPACE]=namespace [DA_TOKEN_FILE]=secret [DA_AUTH_TOKEN]=token
    [DA_TIMEOUT_MS]=1-3600000 [DA_CHAIN_ID]=text [DA_RETRY_COUNT]=0-1000 [DA_RETRY_DELAY_MS]=0-3600000 [DSDN_GENESIS]=file
    [DA_REPOST_FEE]=0-1000000000 [DA_MAX_GAS_PRICE]=price [DSDN_CA_FILE]=file [SSL_CERT_FILE]=file [DA_ALLOW_PLAIN_HTTP]=flag
    [COORDINATOR_DATA]=directory [COORDINATOR_KEY]=secret [COORDINATOR_HOST]=text [COORDINATOR_PORT]=1-65535
    [COORDINATOR_OTHERS]=urls [COORDINATOR_PUBLIC_URL]=url [COORDINATOR_PUBLIC_DA]=url [COORDINATOR_PROXY]=flag
    [DSDN_AUTHOR_RATE]=1-1048576 [DSDN_HISTORY_FROM]=text [DSDN_PRIORITY_KEY]=text [DSDN_DAILY_COST]=text
    [ENABLE_FALLBACK]=flag [FALLBACK_DA_TYPE]="none quorum emergency" [QUORUM_VALIDATORS]=text [QUORUM_THRESHOLD]=67-100
    [EMERGENCY_DA_URL]=url [FALLBACK_DRILL_SECS]=1-31536000 [WARNING_LATENCY_MS]=1-86400000 [FALLBACK_TRIGGER_SECS]=1-86400
    [EMERGENCY_TRIGGER_SECS]=1-864000 [HEALTH_CHECK_INTERVAL_MS]=10-600000
    [COORDINATOR_COMMITTEE]=file [COORDINATOR_SHARE]=secret [COORDINATOR_PASSPHRASE_FILE]=secret [COORDINATOR_SEAT]=address
    [RECONCILE_BATCH_SIZE]=1-100 [RECONCILE_MAX_RETRIES]=0-1000 [RECONCILE_RETRY_DELAY_MS]=1-3600000
    [RECONCILE_PARALLEL]=flag [USE_MOCK_DA]=flag
    [DSDN_NODE_DATA]=directory [DSDN_NODE_LISTEN]=address [DSDN_NODE_HTTP]=address [DSDN_NODE_QUOTA]=1-4294967295
    [DSDN_NODE_COLLECT]=0-31536000 [DSDN_NODE_POST_BUDGET]=0-100000 [DSDN_COORDINATOR_URL]=urls [DSDN_FALLBACK]=text
    [DSDN_NODE_DENIED]=file [DSDN_NODE_ERASE_DENIED]=flag [DSDN_NODE_FOLLOW_BLOCKLIST]=flag [DSDN_NODE_FREE_MBIT]=1-1000000
    [DSDN_FULL]=flag [DSDN_INGRESS_READ_BUDGET]=text
    [DSDN_NODE_BID]=1-1000000 [DSDN_NODE_BID_BONDS]=text [DSDN_NODE_BID_LINUX]=flag
    [DSDN_INGRESS_DATA]=directory [DSDN_INGRESS_LISTEN]=address [DSDN_INGRESS_ZONE]=text [DSDN_INGRESS_RATE]=0-4294967295
    [DSDN_INGRESS_PROXY]=flag [DSDN_INGRESS_DENIED]=file [DSDN_INGRESS_SITES]=file [DSDN_INGRESS_SITE_DOMAIN]=text
    [DSDN_JOIN]=text [DSDN_NETWORKS]=text [DSDN_NODE_MODE]="storage-compute bootstrap" [DSDN_NODE_NETWORK]=text
    [COORDINATOR_PEERS]=address [COORDINATOR_ADDRESS]=text [COORDINATOR_HISTORY]=days
    [COORDINATOR_SERVE_MBIT]=1-1000000 [COORDINATOR_RELAY_MBIT]=1-1000000 [COORDINATOR_STRANGERS]=1-1000000
    [DSDN_NODE_PEERS]=address [DSDN_NODE_INVITATION]=text [DSDN_NODE_ADDRESS]=text [DSDN_NODE_HISTORY]=days
    [DSDN_NODE_SERVE_MBIT]=1-1000000 [DSDN_NODE_RELAY_MBIT]=1-1000000 [DSDN_NODE_STRANGERS]=1-1000000
    [DSDN_INGRESS_PEERS]=address [DSDN_INGRESS_ADDRESS]=text [DSDN_INGRESS_HISTORY]=days
    [DSDN_INGRESS_SERVE_MBIT]=1-1000000 [DSDN_INGRESS_RELAY_MBIT]=1-1000000 [DSDN_INGRESS_STRANGERS]=1-1000000 [DSDN_INGRESS_APPS]=flag [DSDN_INGRESS_EXPLORER]=flag
    [DSDN_ADMIN_FROM]=text [DSDN_TLS_CERT]=file [DSDN_TLS_KEY]=secret
    [DSDN_ISOLATION]="auto kvm sandbox emulation" [DSDN_MDNS]="auto on off" [DSDN_PORT_MAPPING]="auto on off"
    [DSDN_IMAGE_CACHE_MIB]=0-4294967295 [DSDN_STATE_DIR]=text [DSDN_UNSAFE]=flag
    [DSDN_NODE_COMPUTE]=0-16 [DSDN_NODE_COMPUTE_MEMORY]=1-1048576 [DSDN_NODE_COMPUTE_DISK]=32-1048576
    [DSDN_NODE_COMPUTE_LINUX]=flag [DSDN_NODE_WATCH]=0-1048576 [DSDN_NODE_CLAIM_BY_HAND]=flag
    [DSDN_NODE_COMPUTE_KERNEL]="cpu portable opencl" [DSDN_NODE_COMPUTE_ATTEST]=flag
    [DSDN_NODE_OFFER_PRICE]=text [DSDN_NODE_OFFER_SLOTS]=1-16 [DSDN_NODE_OFFER_HOURS]="1 24 168 720"
    [DSDN_NODE_OFFER_TIER]="bronze silver gold" [DSDN_NODE_OFFER_LINUX]=flag [DSDN_NODE_OFFER_IMAGES]=flag
    [DSDN_NODE_COMPUTE_CGROUP]=text [DSDN_IMAGE_PUBLISHER]=text [DSDN_NODE_SERVICE_OUTBOUND]=text
    [DSDN_NODE_COMPUTE_IMAGES]=flag [DSDN_NODE_COMPUTE_ISOLATION]="auto kvm sandbox emulation" [DSDN_NODE_LAYER_CACHE]=1-1048576
    [LOG_LEVEL]="error info debug" [RUST_LOG]=text [LOG_JSON]=flag)

# check_value NAME: what it says is of its kind.
check_value() {
    local name=$1 value=${!1} what=${kind[$1]}
    case $what in
    url) [[ $value =~ ^(http|ws)s?://[^/@?[:blank:]]+(/[^?[:blank:]]*)?$ ]] || say "$name is not a URL: http://HOST:PORT, without user or query" ;;
    urls) [[ $value, =~ ^(https?://[^/@?,[:blank:]]+(/[^?,[:blank:]]*)?,)+$ ]] || say "$name is not a list of URLs separated by commas" ;;
    namespace)
        if ! [[ $value =~ ^[0-9a-fA-F]{58}$ ]]; then
            say "$name is not 58 hex digits"
        elif [[ -n $command && ($value =~ ^0+$ || $value = 0102030405*) ]]; then
            say "$name is a well-known example: choose your own"
        fi
        ;;
    address) [[ $value =~ ^[^[:blank:]]+:[0-9]+$ ]] || say "$name is not HOST:PORT" ;;
    price) [[ $value =~ ^[0-9]{1,3}(\.[0-9]{1,9})?$ && $value = *[1-9]* ]] || say "$name is not a price in utia, such as 0.04" ;;
    days) [[ $value =~ ^(all|[1-9][0-9]{0,4})$ ]] || say "$name is not a number of days, or all" ;;
    directory) [[ $value = /* ]] || say "$name is not an absolute path" ;;
    flag) [[ $value =~ ^(0|1|true|false|yes|no|)$ ]] || say "$name is not true or false" ;;
    file) [ -r "$value" ] || say "$name: $value cannot be read" ;;
    secret) check_secret "$name" "$value" ;;
    token | text) [ -n "$value" ] || say "$name is empty" ;;
    [0-9]*-*) [[ $value =~ ^[0-9]{1,10}$ ]] && [ "$value" -ge "${what%-*}" ] && [ "$value" -le "${what#*-}" ] ||
        say "$name is not a number from ${what%-*} to ${what#*-}" ;;
    *) [[ " $what " = *" $value "* && $value != *" "* ]] || say "$name must be one of: $what" ;;
    esac
}

check_secret() { # check_secret NAME FILE
    if [ ! -r "$2" ]; then
        say "$1: $2 cannot be read"
    elif [ $((0$(stat -Lc %a "$2") & 077)) != 0 ]; then
        say "$1: other users can read $2: chmod 600"
    fi
}

# In the genesis: member NAME.
member() { sed -n "s/.*\"$1\": *\"\([^\"]*\)\".*/\1/p" "$DSDN_GENESIS" | head -1; }

# The genesis is that of a real network, and of the one that the file speaks of.
check_genesis() {
    local chain namespace
    chain=$(member da_chain_id) namespace=$(member da_namespace)
    if [ -z "$chain" ]; then
        say "DSDN_GENESIS: $DSDN_GENESIS is not a genesis file"
        return
    fi
    case ${DA_NETWORK:-mainnet}:$chain in
    mainnet:celestia | mocha:mocha-*) ;;
    *:devnet* | *:mock*) say "DSDN_GENESIS: its network is on the development chain $chain, which admits everybody" ;;
    local:*) ;;
    *) say "DSDN_GENESIS: its network is on the chain $chain, which is not DA_NETWORK=${DA_NETWORK:-mainnet}" ;;
    esac
    [ -z "${DA_NAMESPACE:-}" ] || [ "${DA_NAMESPACE,,}" = "${namespace,,}" ] || say "DA_NAMESPACE is not that of the genesis, $namespace"
}

needs() { # needs NAME...: for a role that is to run
    local name
    for name; do [ -n "${given[$name]:-}" ] || say "$name is missing"; done
}

data_of() { # data_of ROLE: the variable with its data directory
    case $1 in
    coordinator) echo COORDINATOR_DATA ;;
    node) echo DSDN_NODE_DATA ;;
    gateway) echo DSDN_INGRESS_DATA ;;
    *) echo "$1 is not coordinator, node or gateway" >&2; exit 1 ;;
    esac
}

joins() { # joins ROLE: it gets the genesis from peers
    [ -n "${DSDN_JOIN:-}" ] || [ "$1:${DSDN_NODE_MODE:-}" = node:bootstrap ] || [ -e "$(data "$1")/dsdn.toml" ]
}

node_joins() { joins node || [ -n "${DSDN_NODE_PEERS:-}" ]; }

# A node writes its HTTP address to its data directory.  A bootstrap node serves HTTP on its one port.
node_url() {
    local port=${DSDN_NODE_PEERS:-${DSDN_NODE_LISTEN:-45831}}
    if [ -n "${DSDN_NODE_HTTP:-}" ] || ! node_joins; then
        echo "http://${DSDN_NODE_HTTP:-127.0.0.1:45841}"
    elif [ -r "$DSDN_NODE_DATA/http" ]; then
        cat "$DSDN_NODE_DATA/http"
    else
        echo "http://127.0.0.1:${port##*:}"
    fi
}

check_values() {
    local name
    for name in $(printf '%s\n' "${!given[@]}" | sort); do [ -z "${!name+x}" ] || [ -z "${kind[$name]:-}" ] || check_value "$name"; done
    [ ! -r "${DSDN_GENESIS:-}" ] || check_genesis
    case ${USE_MOCK_DA:-} in 1 | true | yes) say "USE_MOCK_DA is for local development only" ;; esac
}

check() { # check ROLE...: ends the script when anything is wrong
    local role
    check_values
    [ -z "${DA_AUTH_TOKEN:-}" ] || check_secret "DA_AUTH_TOKEN stands in a file" "$file"
    [ $# -gt 0 ] || say "no role has a data directory: COORDINATOR_DATA, DSDN_NODE_DATA or DSDN_INGRESS_DATA"
    for role; do
        needs "$(data_of "$role")"
        joins "$role" || needs DSDN_GENESIS
        if [ "$role" = coordinator ] || ! joins "$role"; then
            needs DA_RPC_URL
            [ -n "${given[DA_AUTH_TOKEN]:-}" ] || needs DA_TOKEN_FILE
        fi
        case $role in
        coordinator)
            needs COORDINATOR_KEY
            joins coordinator || needs DA_NAMESPACE
            ;;
        node)
            node_joins || needs DSDN_NODE_LISTEN
            node_joins || [ -z "${DSDN_NODE_DATA:-}" ] || [ -e "$DSDN_NODE_DATA/key" ] || say "DSDN_NODE_DATA: $DSDN_NODE_DATA has no node yet: dsdn-node init"
            [ ! -e "${DSDN_NODE_DATA:-}/key" ] || check_secret DSDN_NODE_DATA "$DSDN_NODE_DATA/key"
            ;;
        esac
    done
    exit_if_wrong
}

exit_if_wrong() {
    local text
    [ ${#wrong[@]} = 0 ] && return
    for text in "${wrong[@]}"; do echo "$file: $text" >&2; done
    exit 1
}

# ---- processes ----

# In its data directory a role has run.lock, which whoever runs it holds until he ends, run.pid and run.log.
data() { local name; name=$(data_of "$1"); echo "${!name:-}"; }
running() { [ -e "$(data "$1")/run.lock" ] && ! flock -n "$(data "$1")/run.lock" true; }

run() { # run ROLE: becomes the program
    local dir level=()
    dir=$(data "$1")
    mkdir -p "$dir"
    exec 9>"$dir/run.lock"
    flock -n 9 || { echo "another $1 is running in $dir; see $0 status" >&2; exit 1; }
    echo $$ >"$dir/run.pid"
    case ${LOG_LEVEL:-info} in error) level=(--quiet) ;; debug) level=(--verbose) ;; esac
    if [ "$1" = coordinator ]; then exec dsdn-coordinator serve --env-file "$file" "${level[@]}"; fi
    unset DSDN_ENV_FILE # the file's variables are exported already
    [ -z "${DA_RPC_URL:-}" ] || export DSDN_DA=$DA_RPC_URL
    export DSDN_TOKEN_FILE=${DA_TOKEN_FILE:-}
    [ -n "$DSDN_TOKEN_FILE" ] || unset DSDN_TOKEN_FILE
    case ${LOG_JSON:-} in 1 | true | yes) level+=(--log-format json) ;; esac
    if [ "$1" = node ]; then exec dsdn-node run "${level[@]}"; fi
    exec dsdn-ingress "${level[@]}"
}

url() { # url ROLE: where it tells how it is
    case $1 in
    coordinator) echo "http://${COORDINATOR_HOST:-127.0.0.1}:${COORDINATOR_PORT:-45831}" ;;
    node) node_url ;;
    gateway) echo "http://${DSDN_INGRESS_LISTEN:-127.0.0.1:45850}" ;;
    esac | sed 's|//0\.0\.0\.0:|//127.0.0.1:|'
}

start() { # start ROLE
    local dir before
    dir=$(data "$1")
    if running "$1"; then
        echo "$1 is already running"
        return
    fi
    mkdir -p "$dir"
    before=$(stat -c %s "$dir/run.log" 2>/dev/null || echo 0)
    DSDN_ENV_FILE=$file setsid "$self" run "$1" >>"$dir/run.log" 2>&1 </dev/null &
    local pid=$!
    until curl -s -m 5 -o /dev/null "$(url "$1")/health"; do
        if ! kill -0 $pid 2>/dev/null; then
            echo "$1 failed to start:" >&2
            tail -c +$((before + 1)) "$dir/run.log" | tail -3 >&2
            exit 1
        fi
        sleep 0.1
    done
    echo "$1 runs: $(url "$1")"
}

status() { # status ROLE
    local answer
    if ! running "$1"; then
        echo "$1: does not run"
        return 1
    fi
    answer=$(curl -s -m 10 "$(url "$1")/ready") || answer=
    case $answer in
    *'"ready":true'*) echo "$1: ready" ;;
    '') echo "$1: runs, and does not answer at $(url "$1")" && return 1 ;;
    *) sed 's/.*"code":"\([^"]*\)","message":"\([^"]*\)","advice":"\([^"]*\)".*/'"$1"': \1: \2. To do: \3/' <<<"$answer" && return 1 ;;
    esac
}

stop() { # stop ROLE
    if ! running "$1"; then
        echo "$1: does not run"
        return
    fi
    kill "$(cat "$(data "$1")/run.pid")"
    while running "$1"; do sleep 0.1; done
    echo "$1: stopped"
}

# A network on this machine.  It ends when one of its processes does.
run_together() {
    local n ports=(45831 8082) options=(--env-file "$file")
    check_values
    needs DA_RPC_URL DA_NAMESPACE
    exit_if_wrong
    echo "starting a coordinator and two nodes, which spend the TIA of the Celestia node at $DA_RPC_URL; Ctrl-C stops them, and --help shows the usage" >&2
    [ -z "${DA_AUTH_TOKEN:-}" ] || check_secret DA_AUTH_TOKEN "$file"
    [ ${#wrong[@]} = 0 ] || echo "warning: ${wrong[0]}" >&2
    [ "${LOG_LEVEL:-info}" = info ] || export RUST_LOG=dsdn=$LOG_LEVEL
    trap 'jobs -p | xargs -r kill 2>/dev/null || true; wait' EXIT
    trap 'exit 130' INT # without it, bash ignores a Ctrl-C that arrives just as curl or sleep ends
    DSDN_ENV_FILE=$file dsdn-coordinator & # without arguments, it checks that no other network is meant
    until curl -s -m 5 -o /dev/null "$(url coordinator)/health"; do
        kill -0 $! 2>/dev/null || exit 1
        sleep 0.1
    done
    echo "coordinator: process $!"
    case ${LOG_JSON:-} in 1 | true | yes) options+=(--log-format json) ;; esac
    for n in 1 2; do
        dsdn-node start "node-$n" env "data/node$n" "${ports[n - 1]}" --coordinator "$(url coordinator)" "${options[@]}" &
        echo "node-$n: process $!"
    done
    wait -n || exit 1
}

# ---- the command ----

command=${1:-}
[ $# = 0 ] || shift
case $command in check | run | start | status | logs | stop) ;; '') [ -e "$file" ] || usage ;; *) usage ;; esac
read_file
file=$(realpath "$file" 2>/dev/null || echo "$file")
roles=("$@")
if [ $# = 0 ]; then
    for role in coordinator node gateway; do [ -z "${given[$(data_of $role)]:-}" ] || roles+=("$role"); done
fi
for role in "${roles[@]}"; do data_of "$role" >/dev/null; done
if [[ $command = @(status|logs|stop) ]]; then
    [ ${#roles[@]} != 0 ] || check
    for role in "${roles[@]}"; do
        [ -n "$(data "$role")" ] || { echo "$file: $(data_of "$role") is missing" >&2; exit 1; }
    done
fi
case $command in
'')
    [ ${#roles[@]} = 0 ] || usage
    run_together
    ;;
check)
    check "${roles[@]}"
    echo "$file: fine for ${roles[*]}"
    ;;
run)
    [ $# = 1 ] || usage
    check "$1"
    run "$1"
    ;;
start)
    check "${roles[@]}"
    for role in "${roles[@]}"; do start "$role"; done
    ;;
logs)
    [ $# = 1 ] || usage
    exec tail -n 50 -F "$(data "$1")/run.log"
    ;;
*) # status, stop: whatever else is wrong with the file
    failed=0
    for role in "${roles[@]}"; do "$command" "$role" || failed=1; done
    exit $failed
    ;;
esac
