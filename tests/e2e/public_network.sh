# shellcheck shell=bash
# Runs sections of the guides that open a network, as they are printed, on hosts of scripts/lab.  All hosts share one stand-in for
# Celestia.  Source it after harness.sh, with the test's arguments.
root=$(realpath "$(dirname "$0")/../..")
lab=$root/scripts/lab
if [ "${2:-}" != inside ]; then
    needs ip nft tc dnsmasq lab jq
    exec "$lab" run bash "$(realpath "$0")" "$(realpath "$1")" inside
fi
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
work=$(in_memory)
declare -A pids
trap 'kill -9 ${pids[*]} 2>/dev/null; clean_up' EXIT # other processes end with the lab
cd "$work" || exit 1
patience=300
[ -v hosts ] || hosts=(celestia coordinator v{1..5} node{1..3} laptop stranger)
"$lab" host "${hosts[@]}" && mkdir bin "${hosts[@]}" || exit 1
unset DA_AUTH_TOKEN
export PATH=$work/bin:$1:$PATH LANG=C CELESTIA NS DA QUORUM KEY NEW HOST TICKET POWER=10000000
for n in 1 2 3 4; do "$lab" name "h$n.lab" "v$n" && export "H$n=h$n.lab"; done
eval "$(grep '^QUORUM=' "$root/docs/reference/manual-setup.md")"
CELESTIA=http://$("$lab" address celestia):26658 NS=$(printf '%038d' 0)6473646e2d64656d6f31
DA="celestia:$CELESTIA?namespace=$NS"

on() { # HOST COMMAND...
    env -C "$work/$1" HOME="$work/$1" NAME="$1" "$lab" on "$@"
}

give_up() { # REASON
    fail "$1"
    tail -n 12 ./*.log
    exit 1
}

start_celestia() { # BLOCK_MS OPTION...
    override --blocks --blocks "every=$1" --first-blocks 3 --token-file token "${@:2}"
    on celestia dsdn-devnet --chain-id celestia --listen "${CELESTIA#http://}" "${merged[@]}" >devnet.log 2>&1 &
    until_says '"url"' devnet.log
    publish celestia/token.write
}

publish() { # FILE: copies it to every host
    local host
    for host in "${hosts[@]}"; do [ "$host" = "${1%/*}" ] || cp "$1" "$host/"; done
}

# What a reader copies after a command.
take_result() { # HOST COMMAND
    case $2 in
    *"keys make"*) KEY=$(<"$1.out") ;;
    "dsdn key "*) NEW=$(<"$1.out") && export "K${1#v}=$NEW" ;;
    *"peers invite"*) TICKET=$(<"$1.out") ;;
    *"-o genesis.json" | *"-o draft") publish "$1/${2##* }" ;;
    *"genesis sign"*) publish "$1/${1/laptop/wallet}.entry" ;;
    *--invitation*) ;;
    dsdn-node*)
        until_says 'dsdn node adopt' "$1.log"
        export "CODE${1#node}=$(sed -n 's/.*run: dsdn node adopt //p' "$1.log" | tail -1)"
        ;;
    esac
}

run_step() { # COMMAND HOST...: on all of them at once
    local command host
    local -A running
    command=$(confirmed "$1")
    for host in "${@:2}"; do
        case $command in
        *' &')
            env -C "$host" HOME="$work/$host" "$lab" on "$host" bash -c "exec ${command% &}" >>"$host.log" 2>&1 </dev/null &
            pids[$host]+=" $!"
            disown
            continue
            ;;
        *invite* | *' ready') await on "$host" bash -c "sleep 0.5; $command" >"$host.out" 2>"$host.err" & ;;
        *) on "$host" timeout "$patience" bash -c "$command" >"$host.out" 2>"$host.err" </dev/null & ;;
        esac
        running[$host]=$!
    done
    for host in "${@:2}"; do
        [ -z "${running[$host]:-}" ] || wait "${running[$host]}" || give_up "$host\$ $command: $(tail -n 5 "$host.err")"
        [ -z "${running[$host]:-}" ] || cat "$host.err" >>"$host.said"
        take_result "$host" "$command"
    done
}

steps_of() { # PAGE SECTION; the page is a path below docs/, without .md
    sed -n "/^## $2\$/,/^## /p" "$root/docs/$1.md" | grep -E '^[a-z0-9,]+\$ '
}

follow() { # PAGE SECTION [THE HOST "new"]
    local step steps prompt machines
    mapfile -t steps < <(steps_of "$1" "$2")
    ((${#steps[@]})) || give_up "$1 has no commands under \"$2\""
    echo "$SECONDS s: $2"
    for step in "${steps[@]}"; do
        prompt=${step%%\$*} prompt=${prompt/each/v1,v2,v3,v4}
        IFS=, read -ra machines <<<"${prompt/new/${3:-}}"
        run_step "${step#*\$ }" "${machines[@]}"
    done
}

cut_off() { # HOST
    "$lab" cut "$1" "$(printf '%s\n' "${hosts[@]}" | grep -vx "$1" | paste -sd,)"
}

# Without a word to its peers, as when the power fails.
destroy() { # HOST
    cut_off "$1"
    # shellcheck disable=SC2086
    kill -9 ${pids[$1]}
    rm -rf "${work:?}/$1"/*
}

shows() { # HOST PORT/ROUTE PATTERN
    on "$1" curl -s "http://127.0.0.1:$2" >shown
    grep -qE "$3" shown || ! sleep 0.5
}

until_shows() { # HOST PORT/ROUTE PATTERN
    await shows "$@" || give_up "$1:$2 does not show $3"
}

# The times are only printed: the simulator checks them.
pay_and_upload() { # LABEL
    local begun=$SECONDS paid
    run_step "dsdn pay --yes $NEW 1" laptop
    paid=$SECONDS
    head -c 100000 /dev/urandom >"laptop/$1"
    run_step "dsdn upload $1" laptop
    echo "$1: a payment took $((paid - begun)) s, and an upload $((SECONDS - paid)) s"
    run_step "dsdn get $1 -o $1.copy && cmp $1 $1.copy" laptop
}

replace_v1() {
    "$lab" name h1.lab v5
    HOST=h1.lab
    follow reference/manual-setup "Add a validator" v5
    follow reference/manual-setup "Replace a lost member"
}

verify_log() {
    run_step "dsdn-replay '$DA' --genesis genesis.json --token-file token.write --verify" laptop
    says canonical laptop.out
}
