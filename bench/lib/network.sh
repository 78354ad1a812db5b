# shellcheck shell=bash
# network.sh: the frame of script.sh for benchmarks of a whole network on this machine.  Their folder $work is in memory.
# shellcheck source=bench/lib/script.sh
TMPDIR=/dev/shm . "$(dirname "${BASH_SOURCE[0]}")/script.sh"
declare -A pid ports # by name
genesis_options=()
capacity=10 # of a node, in GiB
export DSDN_HOME=$work/user

launch() { # launch NAME COMMAND...: its first line says where it listens
    "${@:2}" >"$1.out" 2>"$1.err" </dev/null &
    pid[$1]=$!
    pids+=("${pid[$1]}")
    for _ in $(seq 300); do
        if grep -qs '}' "$1.out"; then return 0; fi
        sleep 0.05
    done
    tail -3 "$1.err" >&2
    return 1
}

said() { sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p" "$2.out"; }

# A devnet, a coordinator, and the user's home.
start_network() {
    launch devnet "$bin/dsdn-devnet" --listen 127.0.0.1:0 --blocks every=100 --first-blocks 3 --skip-auth
    local da
    da=$(said url devnet)
    "$bin/dsdn-coordinator" init --network bench --key key --da "celestia:$da?namespace=$(printf '%038d' 0)6473646e2d62656e6368" \
        --chain-id devnet-1 -o genesis.json "${genesis_options[@]}" >/dev/null
    launch coordinator "$bin/dsdn-coordinator" --genesis genesis.json --key key --data data --da "celestia:$da" --poll 50 \
        --delay 50 --listen 127.0.0.1:0
    export DSDN_DA=$da DSDN_GENESIS=$work/genesis.json DSDN_COORDINATOR_URL
    DSDN_COORDINATOR_URL=$(said listening coordinator)
    "$bin/dsdn" init --genesis genesis.json >user.init 2>&1
}

# run_node NAME: one that start_node made, or that was stopped.
run_node() { launch "$1" "$bin/dsdn-node" run --data "$1" --listen "127.0.0.1:${ports[$1]}" --http 127.0.0.1:0 --poll 100; }
new_store() { # new_store NAME ZONE [--post]
    "$bin/dsdn-node" init --data "$1" --zone "$2" --address "127.0.0.1:${ports[$1]}" --capacity "$capacity" "${@:3}" >"$1.init" 2>&1
}
start_node() { # start_node NAME ZONE
    ports[$1]=$(free_port)
    new_store "$1" "$2" --post
    run_node "$1"
    # Uploads are planned on the nodes that have been admitted.
    for _ in $(seq 300); do
        if curl -sf -o /dev/null "$(cat "$1/http")/ready"; then return 0; fi
        sleep 0.05
    done
    return 1
}

seconds() { # seconds COMMAND...
    local begin=${EPOCHREALTIME/./}
    "$@"
    echo $((${EPOCHREALTIME/./} - begin)) | awk '{ print $1 / 1e6 }'
}
