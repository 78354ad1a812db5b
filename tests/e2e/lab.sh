# shellcheck shell=bash
# lab.sh: set-up for tests that run on hosts of scripts/lab.  Source it first, in place of cli.sh.  It restarts the test inside a lab,
# or skips it where there can be none.  $1 is the directory with the programs.
#
# The test runs on the router, in $work, and reaches every host.  A daemon is named after its host: it has the data directory NAME,
# writes NAME.out and NAME.log, listens for peers on port 45831, and serves HTTP on $http_port.

# shellcheck source=tests/e2e/harness.sh
. "$(dirname "${BASH_SOURCE[0]}")/harness.sh"
tests=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
lab=$tests/../scripts/lab
if [ -z "${DSDN_LAB:-}" ]; then
    needs ip nft tc dnsmasq lab
    exec "$lab" run bash "$0" "$(realpath "$1")" "${@:2}"
fi
# shellcheck source=tests/e2e/cli.sh
. "$tests/e2e/cli.sh"
work=$(in_memory)
declare -A pids ip
network=lab http_port=8080 # a test may change these
trap 'clean_up "${pids[@]}"' EXIT
cd "$work" || exit 1
export PATH=$1:$PATH HOME=$work
unset DA_AUTH_TOKEN

after_failure() { exit 1; } # each step needs those before it

# hosts NAME...: adds the hosts `da`, `co` and these.  Only `co` reaches `da`; `"$lab" heal da NAME` lets another one.
hosts() {
    local name IFS=,
    "$lab" host da co "$@" && "$lab" cut da "$*" || fail "cannot add the hosts"
    for name in da co "$@"; do ip[$name]=$(<"$DSDN_LAB/$name.address"); done
    url=http://${ip[da]}:26658
}

on() { "$lab" on "$@"; } # HOST COMMAND...

start() { # HOST COMMAND...: in the background; `wait_line HOST.out` waits until it listens
    : >"$1.out"
    "$lab" on "$@" >"$1.out" 2>>"$1.log" </dev/null &
    pids[$1]=$!
}

stop() { # HOST...: with kill -9
    local name
    for name; do
        kill -9 "${pids[$name]}" && wait "${pids[$name]}"
        unset "pids[$name]"
    done 2>/dev/null
}

start_devnet() { # OPTION...: --blocks, for example
    start da dsdn-devnet --listen "${ip[da]}:26658" --home chain --skip-auth --token-file token --first-blocks 3 "$@"
    wait_line da.out
}

make_genesis() { # OPTION...: writes genesis.json and co.key, and sets $genesis to the hash
    ends 0 dsdn-coordinator init --network "$network" --key co.key --chain-id devnet-1 -o genesis.json \
        --da "celestia:$url?namespace=$(printf '%038d' 0)6473646e2d6c61623031" "$@"
    # shellcheck disable=SC2034
    genesis=$(text genesis out)
}

start_coordinator() { # OPTION...
    override "--poll --delay" --poll 50 --delay 20 \
        --listen "${ip[co]}:$http_port" --peers "*:45831" "$@"
    start co dsdn-coordinator --genesis genesis.json --key co.key --data co --da "celestia:$url" "${merged[@]}"
    wait_line co.out
}

start_node() { # HOST OPTION...: does not wait
    start "$1" dsdn-node --data "$1" --http "${ip[$1]}:$http_port" "${@:2}"
}

get() { fetch "http://${ip[$1]}:$http_port$2"; } # HOST PATH
is_ready() { fetch -f "http://${ip[$1]}:$http_port/ready" >/dev/null; }
becomes_ready() { # HOST...
    local name
    for name; do await is_ready "$name" || fail "$name is not ready: $(get "$name" /ready) $(tail -5 "$name.log")"; done
}

metric() { # HOST NAME: the value of dsdn_NAME, which includes any labels; false if there is none
    [[ $(get "$1" /metrics) =~ $'\n'"dsdn_$2 "([^$'\n']*) ]] && echo "${BASH_REMATCH[1]}"
}

start_validator() { # HOST OPTION...: with the key HOST.key; does not wait
    "$lab" heal da "$1"
    start "$1" dsdn-validator --data "$1" --key "$1.key" --da "$url" --poll 200 --http "${ip[$1]}:$http_port" "${@:2}"
}

start_gateway() { # HOST OPTION...: does not wait
    start "$1" dsdn-ingress --data "$1" --listen "${ip[$1]}:$http_port" "${@:2}"
}

# network_file DIRECTORY SEED [STATIC_PEER]: describes the network for DSDN_NETWORKS=DIRECTORY.  SEED may be empty.
network_file() {
    mkdir -p "$1"
    printf '[bootstrap]\ndns_seeds = [%s]\nstatic_peers = [%s]\n[network]\ngenesis = "%s"\n' "${2:+\"$2\"}" "${3:+\"$3\"}" "$genesis" \
        >"$1/$network.toml"
}

# same_root DIRECTORY...: the logs in these data directories reach the newest batch in the first one, and have the same state root there.
same_root() {
    local data last root
    await replays "$1" || fail "cannot replay the log of $1: $(cat err)"
    last=$(($(number batches out) - 1)) root=$(text root out)
    [ ${#root} = 64 ] || fail "no root in $(cat out)"
    for data in "${@:2}"; do
        await replays "$data" --to "seq:$last" || fail "$data does not reach batch $last: $(cat err) $(tail -3 "${data%%/*}.log")"
        [ "$(text root out)" = "$root" ] || fail "$data has another root than $1 after batch $last"
    done
}
replays() { dsdn-replay "$1/log" --require authorised --json "${@:2}" >out 2>err; }

no_bans() { ! grep banned ./*.log || fail "an honest peer was banned"; }

# passed NAME: prints how long it took since the previous call.
passed_us=${EPOCHREALTIME//[.,]/}
passed() {
    local now=${EPOCHREALTIME//[.,]/}
    printf '%6d ms  %s\n' $(((now - passed_us) / 1000)) "$1"
    passed_us=$now
}
