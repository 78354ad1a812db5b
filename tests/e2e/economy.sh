# shellcheck shell=bash disable=SC2034
# economy.sh: a network with tokens for scenario scripts: dsdn-devnet, a coordinator, and staked validators.
#
#     . "$(dirname "$0")/economy.sh" "$1"            # the directory of the programs
#     add_account alice 50000
#     start_network 3 --parameter duty_ms=1000       # validators; further options of `dsdn-coordinator init`
#     as alice pay --yes "${key[v1]}" 5
#     await row_is account ".id == \"${key[v1]}\"" || fail "..."
#     finish
#
# Sourcing it enters a new directory, $work, and ends all processes on exit.  Each participant NAME has the file NAME.key and the
# public key ${key[NAME]}.  Each program NAME has the process ${pid[NAME]}, the log output NAME.log and the data directory NAME.
# The programs are devnet, coordinator, and v1 to vN.  The account `reserve` has the tokens that nobody else has.

# shellcheck source=tests/e2e/cli.sh
. "$(dirname "${BASH_SOURCE[0]}")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
declare -A pid=() key=() port=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work
export DSDN_UNSAFE=1 # tests shorten the periods of public profiles too

# ---- settings; change them before start_network ----
profile=devnet                                    # empty: none, as a network of an older --protocol needs
stakes=()                                         # tokens of v1, v2, ...; by default those of the profile
block_ms=100                                      # of dsdn-devnet
devnet_options=()
coordinator_options=(--delay 50 --idle 1000)
validator_options=()                              # for all validators; start_validator takes more
init_options=(--parameter fork_window=3)          # batches become final after three blocks

add_key() { # NAME...
    local name
    for name; do key[$name]=$(dsdn key "$name.key") || exit 1; done
}

add_account() { # NAME TOKENS[,pool=NAME][,vest=SECONDS][,cliff=SECONDS]
    add_key "$1"
    init_options+=(--account "${key[$1]}=$2")
}

# ---- programs; each start function also restarts one ----

spawn() { # NAME COMMAND...
    rm -f "$1.line"
    "${@:2}" >"$1.line" 2>>"$1.log" </dev/null &
    pid[$1]=$!
}

launch() { # NAME COMMAND...: also waits for its first line
    spawn "$@"
    await launched "$1" && file_has '}' "$1.line" && return
    fail "$1 does not start: $(tail -3 "$1.log")"
    exit 1
}
launched() { file_has '}' "$1.line" || ! kill -0 "${pid[$1]}" 2>/dev/null; }

stop() { # NAME [SIGNAL]
    kill "-${2:-TERM}" "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    unset "pid[$1]"
}

# Sets $url, the address of its RPC server, and $da.
# shellcheck disable=SC2120
start_devnet() { # OPTION...
    : "${port[devnet]:=$(free_port)}"
    override --blocks --blocks "every=$block_ms" --first-blocks 3 \
        --token-file token "$@" "${devnet_options[@]}"
    launch devnet dsdn-devnet --listen "127.0.0.1:${port[devnet]}" --home devnet "${merged[@]}"
    url=http://127.0.0.1:${port[devnet]}
    da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d65636f6e6f"
}

# Writes genesis.json, and sets $validators to their names.  The validators also have 10,000 tokens each to spend.
write_genesis() { # VALIDATORS INIT_OPTION...
    local i options=()
    validators=()
    for ((i = 1; i <= $1; i++)); do
        validators+=("v$i")
        add_key "v$i"
        options+=(--staked "${key[v$i]}${stakes[i - 1]:+=${stakes[i - 1]}},v$i" --account "${key[v$i]}=10000")
    done
    add_key coordinator reserve
    if [ -z "$profile" ]; then
        options+=(--feature-level 2 --account "${key[reserve]}=100000000")
    else
        options+=(--profile "$profile" --no-recovery --account "${key[reserve]}=rest")
        [[ $profile != devnet || $* == *duty_ms=* ]] || options+=(--parameter duty_ms=5000)
    fi
    if [ "$profile" = computechain ]; then
        add_key team supporters
        options+=(--account "${key[team]}=rest,pool=team" --account "${key[supporters]}=rest,pool=supporters")
    fi
    dsdn-coordinator init --network economy --key coordinator.key --da "$da" --chain-id devnet-1 --token-file token.read \
        -o genesis.json "${options[@]}" "${init_options[@]}" "${@:2}" >init.out || exit 1
}

# Sets $http, its URL.
# shellcheck disable=SC2120
start_coordinator() { # OPTION...
    : "${port[coordinator]:=$(free_port)}"
    http=http://127.0.0.1:${port[coordinator]}
    override "--poll --delay --idle" --poll 50 --listen "127.0.0.1:${port[coordinator]}" "${coordinator_options[@]}" "$@"
    launch coordinator dsdn-coordinator --genesis genesis.json --key coordinator.key --data coordinator --da "$da" \
        --token-file token.write "${merged[@]}"
    await fetch -f "$http/ready" >ready && return
    fail "the coordinator does not become ready: $(tail -3 coordinator.log)"
    exit 1
}

# Its HTTP server is at 127.0.0.1:${port[NAME]}.
start_validator() { # NAME OPTION...
    : "${port[$1]:=$(free_port)}"
    override "--poll --coordinator --listen" --poll 100 \
        --coordinator "$http" --listen 127.0.0.1:0 --http "127.0.0.1:${port[$1]}" "${validator_options[@]}" "${@:2}"
    launch "$1" dsdn-validator --genesis genesis.json --key "$1.key" --data "$1" --da "$url" --token-file token.write "${merged[@]}"
}

# Scripts that need something between these steps call them one by one.
start_network() { # VALIDATORS INIT_OPTION...
    local name
    start_devnet
    write_genesis "$@"
    start_coordinator
    for name in "${validators[@]}"; do start_validator "$name"; done
}

# ---- using the network ----

# Runs `dsdn` with the key of NAME.  All keys share one home, and so one copy of the log.
as() { # NAME COMMAND ARGUMENT...
    [ -d home ] || dsdn init --home home --genesis genesis.json --coordinator "$http" --da "$url" --token-file token.read >home.out 2>&1 ||
        fail "dsdn init: $(cat home.out)"
    dsdn "${@:2}" --home home --key "$1.key"
}

# Submits events and waits for their outcome.  If one is rejected, it fails and names the code on standard error.
send() { # NAME JSON
    printf '%s\n' "$2" >"events.$BASHPID.json"
    as "$1" send "events.$BASHPID.json"
}

# Prints the rows of a table in the coordinator's log, one JSON object per line.  This replays the log, so do not poll it quickly.
rows() { # TABLE
    dsdn-replay query coordinator/log --require authorised --table "$1" --format ndjson --quiet
}
row_is() { # TABLE JQ_CONDITION: some row meets it
    rows "$1" 2>/dev/null | jq -es "any(.[]; $2)" >/dev/null || { nap 0.3 && false; }
}

has_final_batch() { fetch "$http/status" >status && [ "$(number settled status)" -gt 0 ]; }

# Stops the programs, verifies the whole log, and exits with the result of the script.
finish() {
    local name
    [ -z "${pid[coordinator]:-}" ] || ! kill -0 "${pid[coordinator]}" 2>/dev/null || await has_final_batch
    for name in "${!pid[@]}"; do [ "$name" = devnet ] || stop "$name"; done
    succeeds dsdn-replay --verify "$da" --genesis genesis.json --token-file token.read
    exit "$failed"
}
