# shellcheck shell=bash
# devnet.sh: what the scenarios with real processes share.  Source it first; $1 is the directory with the programs.
# The devnet is in ./net, and its first node answers at $url.

# shellcheck source=tests/phantom/logs.sh
. "$(dirname "${BASH_SOURCE[0]}")/logs.sh"
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "${BASH_SOURCE[0]}")/../e2e/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
patience=$((patience * 4)) # these wait for several epochs
pids=()
trap 'clean_up "${pids[@]}"' EXIT
cd "$work" || exit 1

after_failure() { # each step needs those before it
    tail -n 8 net.log net/nodes/*/log 2>/dev/null
    exit 1
}

is_running() { is_ours "$devnet" || fail "the devnet has stopped"; }
has_url() { is_running && [ -s net/url ]; }
is_complete() { is_running && [ -s net.out ]; }

start_devnet() { # OPTION...: returns when the first node listens
    : >net.out
    dsdn-dag-node devnet net --http 127.0.0.1:0 --checkpoint-every 25 "$@" >net.out 2>>net.log </dev/null &
    devnet=$!
    pids+=("$devnet")
    await has_url || fail "the first node does not listen"
    url=$(<net/url)
    export DSDN_PHANTOM_NODE=$url
}

await_committees() {
    await is_complete || fail "the committees are not complete: $(fetch "$url/status")"
}

stop_devnet() {
    kill "$devnet"
    wait "$devnet" || fail "the devnet ended with status $?"
}

start_signer() { # ARGUMENT...: returns when it listens, and sets $signer
    rm -f signer.log
    phantom-signer "$@" 2>signer.log </dev/null &
    signer=$!
    pids+=("$signer")
    await file_has listening signer.log || fail "the signer does not listen: $(<signer.log)"
}

kill_signer() {
    { kill -9 "$signer" && wait "$signer"; } 2>/dev/null
}

wallet() { # NAME ARGUMENT...: it must succeed
    ends 0 dsdn-wallet "${@:2}" --wallet "$1"
}

new_wallet() { # NAME [OPTION...]: prints an address of it
    dsdn-wallet init --wallet "$1" >/dev/null 2>&1 && dsdn-wallet address --wallet "$@"
}

# rows SHARD TABLE FILTER: prints what jq makes of the rows.
rows() {
    get "/shards/$1/tables/$2" && jq -r ".rows | $3" got
}

# get PATH [URL]: the response goes to ./got.
get() {
    fetch -f "${2:-$url}$1" >got
}

# shard_status SHARD KEY [URL]: prints a member of that shard in /status.
shard_status() {
    local pattern="\\{\"shard\":$1,[^}]*\"$2\":\"?([^\",}]*)"
    [[ $(fetch -f "${3:-$url}/status") =~ $pattern ]] && echo "${BASH_REMATCH[1]}"
}

# reaches SHARD KEY NUMBER [URL]
reaches() {
    local value
    is_running && value=$(shard_status "$1" "$2" "${4:-$url}") && [ "$value" -ge "$3" ]
}

root_of() { # ARGUMENT...: of dsdn-replay --verify
    ends 0 dsdn-replay --verify --json "$@"
    root=$(text root out)
    [ ${#root} = 64 ] || fail "no root from dsdn-replay $*: $(<out)"
}

# verify_log DIR: the log gives the same root from its genesis, from a checkpoint and from its vertices.
verify_log() {
    local checkpoints=("$1"/checkpoints/*.checkpoint) expected
    [ -f "${checkpoints[0]}" ] || fail "$1 has no checkpoint"
    root_of "$1" --from genesis --require authorised
    expected=$root
    ends 0 dsdn-replay "$1" --from "checkpoint:${checkpoints[0]}" --expect-root "$expected"
    root_of "dag:$1" --require canonical --expect-root "$expected"
}

# verify_network: stops the devnet and verifies every log of the first node.  Each other log must be valid, and agree with that one as
# far as both go.
verify_network() {
    local log own last root
    local -A roots lasts
    for log in net/shards/*; do await reaches "${log##*/}" certified 30 || fail "$log has too few batches"; done
    stop_devnet
    for log in net/shards/*; do
        verify_log "$log"
        roots[$log]=$root lasts[$log]=$(number last_seq out)
    done
    for log in net/nodes/*/shards/*; do
        own=net/shards/${log##*/}
        compgen -G "$log/checkpoints/*.checkpoint" >/dev/null || continue # it has only just begun
        compgen -G "$log/segments/*.seg" >/dev/null || continue
        verify_from_start "$log"
        root=$(text root out) last=$(number last_seq out)
        [ -n "$last" ] || continue # it has no batch after its checkpoint
        if [ "$last" -le "${lasts[$own]}" ]; then
            ends 0 dsdn-replay "$own" --to "seq:$last" --expect-root "$root"
        else
            ends 0 dsdn-replay "$log" --to "seq:${lasts[$own]}" --expect-root "${roots[$own]}"
        fi
    done
}
