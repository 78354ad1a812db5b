# shellcheck shell=bash
# daemons.sh: for benchmarks in which a real daemon catches up with a busy network.  It follows script.sh.
# shellcheck disable=SC2154,SC2034
export no_proxy=127.0.0.1
wrapper=() # a command that runs the daemon

make_busy() { make_log network "$1" --shape busy --heights "$2"; } # DIR HEIGHTS
make_recording() { [ -e "$2" ] || dsdn-replay record "$1/data" -o "$2" --quiet "${@:3}" >/dev/null; } # NETWORK FILE OPTION...

rpc() { curl -sf -d "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"$1\",\"params\":$2}" "$node" | jq -ren "input.result | $3"; } # METHOD PARAMS FILTER

start_celestia() { # NETWORK KEEP-FOR: sets $node
    start devnet dsdn-devnet --home "$1/devnet" --listen 127.0.0.1:0 --skip-auth --keep-for "$2" --blocks celestia=2600
    node=$(await devnet grep -m1 -o 'http://[0-9.:]*' devnet.log)
}

stop_last() {
    kill "${1:-${pids[-1]}}" && wait "${pids[-1]}"
    unset 'pids[-1]'
}

metric() { curl -sf "$http/metrics" | awk -v name="$1" '$1 == name { print $2; found = 1 } END { exit !found }'; }
has_reached() { local height && height=$(metric dsdn_log_height) && ((height >= $1)); }

# catch_up ROLE DIR NETWORK HEIGHT OPTION...: runs a daemon in DIR until it has read that height.  Sets $wall and $cpu in seconds,
# $written, $fetched (from Celestia) and $memory in bytes, and $batches.
catch_up() {
    local role=$1 dir=$2 address began before pid
    local options=(--genesis "$3/genesis.json" --data "$dir" --da "$node/$dir" "${@:5}")
    address=127.0.0.1:$(free_port)
    http=http://$address
    [[ $role = node || -e $dir.key ]] || dsdn key "$dir.key" >/dev/null
    case $role in
    coordinator) options=(serve "${options[@]}" --key "$dir.key" --listen "$address") ;;
    validator) options+=(--key "$dir.key" --listen 127.0.0.1:0 --http "$address") ;;
    node)
        [ -e "$dir" ] || dsdn-node init --data "$dir" --genesis "$3/genesis.json" --zone here --capacity 1 --address 127.0.0.1:1 \
            --operator "$(printf %064d 1)" >/dev/null
        options=(run "${options[@]}" --listen 127.0.0.1:0 --http "$address")
        ;;
    esac
    before=$(rpc devnet.Counters "[\"/$dir\"]" '.bytes // 0') began=$EPOCHREALTIME
    start "$dir" "${wrapper[@]}" "dsdn-$role" "${options[@]}"
    await "$dir" has_reached "$4"
    wall=$(calc "$EPOCHREALTIME - $began") pid=$(sed -n 's/.*"pid":\([0-9]*\).*/\1/p' "$dir.log" | tail -1)
    cpu=$(awk -v hz="$(getconf CLK_TCK)" '{ print ($14 + $15) / hz }' "/proc/$pid/stat")
    written=$(awk '$1 == "wchar:" { print $2 }' "/proc/$pid/io") memory=$(awk '$1 == "VmHWM:" { print $2 * 1024 }' "/proc/$pid/status")
    fetched=$(($(rpc devnet.Counters "[\"/$dir\"]" .bytes) - before)) batches=$(metric dsdn_log_next)
    stop_last "$pid"
    ! grep 'is not kept' "$dir.log" || stop "the $role disagrees with a declared root"
}

has_whole_log() { [ "$batches" = "$(jq .batches "$1/network.json")" ] || stop "the daemon has applied $batches batches of $1"; } # NETWORK

# replay NETWORK OPTION...: a new coordinator reads NETWORK.dsdn.  It must come to the newest checkpoint that the network has.
replay() {
    local newest
    rm -rf replayed replayed.key
    catch_up coordinator replayed "$1" "$(jq .heights "$1/network.json")" --history-from "$1.dsdn" "${@:2}"
    has_whole_log "$1"
    newest=$(find "$1/data/checkpoints" -name '*.complete' -printf '%f\n' | sort | tail -1)
    [ -z "$newest" ] || cmp {"$1/data",replayed}/checkpoints/"${newest%.*}.checkpoint"
}
