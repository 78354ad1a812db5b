#!/bin/bash
# Hosts that run two daemons change to dsdn-host one by one, by the commands of docs/reference/manual-setup.md. Fallback works in between and
# afterwards, and then only the peer ports are open.
# usage: test_one_port.sh DIRECTORY with the programs
# shellcheck disable=SC2317 # await calls functions
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/harsh/periods.sh
. "$(dirname "$0")/../harsh/periods.sh"
block_ms=${DSDN_BLOCK_MS:-500}
mapfile -t periods < <(harsh_parameters "$block_ms")
mapfile -t steps < <(sed -n '/^## Move a validator host to one port/,/^## /p' "$(dirname "$0")/../../docs/reference/manual-setup.md" |
    sed -n 's/^   \(mv\|cp\|dsdn-host\) /\1 /p')
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work CELESTIA HOST QUORUM

after_failure() {
    tail -n 8 ./*.err
    exit 1
}
launch() { # NAME DIRECTORY COMMAND...
    : >"$1.out"
    env -C "$2" "${@:3}" >"$1.out" 2>>"$1.err" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}
stop() { # NAME...
    local name
    for name; do
        kill "${pid[$name]}" && wait "${pid[$name]}"
        unset "pid[$name]"
    done
}
((${#steps[@]} == 3)) || fail "the manual has other commands: ${steps[*]}"

CELESTIA=http://127.0.0.1:$(free_port)
devnet() {
    launch devnet . dsdn-devnet --listen "${CELESTIA#http://}" --home chain --blocks "every=$block_ms" --first-blocks 3 --validators 1 \
        --token-file token --keep "$(harsh_number window)"
}
devnet
hosts=(1 2 3) members=() validators=() peer=() witness=()
for m in "${hosts[@]}"; do
    mkdir "$m" && cp token.write "$m"
    peer[m]=127.0.0.1:$(free_port) witness[m]=127.0.0.1:$(free_port)
    key=$(dsdn key "$m/validator.key")
    members+=(--member "$key@${peer[m]}") validators+=(--validator "$key")
done
for m in "${hosts[@]}"; do
    env -C "$m" dsdn-coordinator ceremony --key validator.key --share share -o committee.json --threshold 2 "${members[@]}" >/dev/null 2>>ceremony.err &
    pid[c$m]=$!
done
for m in "${hosts[@]}"; do wait "${pid[c$m]}" || fail "the members made no key"; done
succeeds dsdn-coordinator init --network ports --da "celestia:$CELESTIA?namespace=$(printf '%038d' 0)6473646e2d706f727473" --token-file token.write \
    --committee 1/committee.json "${validators[@]}" --unsafe "${periods[@]}" -o genesis.json

list_quorum() { QUORUM=quorum:${witness[1]},${witness[2]},${witness[3]}; }
read -ra quick <<<"$(harsh_pace "$block_ms") --fallback-trigger-secs 3 --mdns off"
two_daemons() { # HOST
    launch "c$1" "$1" dsdn-coordinator serve --genesis ../genesis.json --key validator.key --share share --committee committee.json --data data \
        --da "$CELESTIA" --token-file token.write --peers "${peer[$1]}" --listen "${peer[$1]}" --fallback "$QUORUM" "${quick[@]}"
    launch "v$1" "$1" dsdn-validator --genesis ../genesis.json --key validator.key --da "$CELESTIA" --token-file token.write --poll 100 \
        --coordinator "http://${peer[$1]}" --listen "${witness[$1]}" --http 127.0.0.1:0 --others "$QUORUM"
}
one_daemon() { # HOST COMMAND
    HOST=${peer[$1]} launch "h$1" "$1" bash -c "exec $2 ${quick[*]}"
}
move_files() { env -C "$1" bash -ec "${steps[0]}; ${steps[1]}" || fail "the files of host $1 cannot be moved"; }

has() { fetch "http://${peer[$1]}$2" >answer && grep -q "$3" answer; } # HOST PATH PATTERN
shows() { await has "$@" || fail "$2 of host $1 lacks $3: $(head -c 900 answer)"; }
is_past() { has 1 /nodes '"next"' && [ "$(number next answer)" -gt "$1" ]; }
grows() {
    shows 1 /nodes '"next"'
    await is_past $(($(number next answer) + 2)) || fail "the log stands still"
}

# Both of the hosts that run must sign each batch.
survives_an_outage() {
    grows
    stop devnet
    shows 1 /metrics '^dsdn_fallback_active 1$'
    grows
    devnet
    for m in 1 2; do
        shows $m /metrics '^dsdn_fallback_active 0$'
        shows $m /metrics '^dsdn_fallback_pending_batches 0$'
    done
}

list_quorum
for m in "${hosts[@]}"; do two_daemons "$m"; done
grows
celestia_info() { url=$CELESTIA call devnet.Info '[]' >info && number "$1" info; } # MEMBER
opened=$(celestia_info head)
until (($(celestia_info tail) > opened)); do
    url=$CELESTIA call devnet.Produce "[$(($(harsh_number origin_lag_max) / 3))]" >/dev/null
    grows
done

# ---- one host of each kind
stop c1 v1
witness[1]=${peer[1]} && list_quorum
HOST=${peer[1]} refuses 6 "stop that and move its file" env -C 1 bash -c "${steps[2]} --key validator.key"
move_files 1
refuses 6 "unknown what this key has signed" env -C 1 dsdn-validator --genesis ../genesis.json --key validator.key --da "$CELESTIA"
one_daemon 1 "${steps[2]}"
stop c2 v2
two_daemons 2
stop c3 v3
survives_an_outage

# ---- all have moved, and find each other without a list
stop c2 v2 h1
move_files 2
move_files 3
for m in "${hosts[@]}"; do one_daemon "$m" "${steps[2]% --fallback*}"; done
grows
for m in "${hosts[@]}"; do
    sockets=$(find "/proc/${pid[h$m]}/fd" -lname 'socket:*' -printf '%l' 2>/dev/null)
    ports=$(awk -v own="$sockets" '$4 == "0A" && index(own, "[" $10 "]") { sub(/.*:/, "", $2); print $2 }' /proc/net/tcp* | sort -u)
    [ "$ports" = "$(printf %04X "${peer[m]#*:}")" ] || fail "host $m listens on these ports, in hex: $ports"
done
stop h3
survives_an_outage

# ---- so does a command
next=(--member "$(dsdn key 1/validator.key)" --member "$(dsdn key 2/validator.key)")
for m in 1 2; do succeeds dsdn-validator agree --data $m/data "${next[@]}"; done
succeeds dsdn-validator declare --genesis genesis.json --da "$CELESTIA" --token-file token.write --coordinator "http://${peer[1]}" "${next[@]}"
shows 1 /status '"set":1'
exit "$failed"
