#!/bin/bash
# Members of the fallback layers that misbehave on real sockets: responses that stop halfway, never end or contain control characters.
# Each such member is reported and holds nobody up.  The other cases are in tests/simulator/scenarios/bad_layers.c.
# usage: test_bad_layers.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-validator, dsdn-replay, dsdn-devnet and bad_line
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
export PATH=$bin:$PATH
work=$(in_memory)
declare -A pid=() port=() line=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

# ---- three validators and an emergency store; `c` and the store are behind a faulty proxy.  `d` is not a member and follows the log
primary=$(free_port)
dsdn-devnet --listen "127.0.0.1:$primary" --blocks every=250 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d6261642d31"
members=()
for name in a b c d store; do
    key=$(dsdn key "$name.key") || fail "no key"
    port[$name]=$(free_port) port[http.$name]=$(free_port) line[$name]=$(free_port)
    case $name in
        store) members+=(--emergency "$key") ;;
        d) ;;
        *) members+=(--validator "$key") ;;
    esac
done
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json \
    "${members[@]}"
is() { # NAME HOW: its line, from now on
    echo "$2" >"how.$1.new" && mv "how.$1.new" "how.$1"
}
for name in c store; do
    is $name good
    [ $name = store ] && to=${port[http.store]} || to=${port[$name]}
    bad_line "${line[$name]}" "$to" how.$name $name.key &
    pid[line.$name]=$!
done
bad_line "${line[a]}" "${port[a]}" /dev/null &
pid[line.a]=$!
layers() { # PORT OF A, B, C, THE STORE
    echo "quorum:127.0.0.1:$1,127.0.0.1:$2,127.0.0.1:$3 emergency:http://127.0.0.1:$4/witness"
}
direct=$(layers "${port[a]}" "${port[b]}" "${port[c]}" "${port[http.store]}")
spoiled=$(layers "${port[a]}" "${port[b]}" "${line[c]}" "${line[store]}")
validator() { # NAME LAYERS
    dsdn-validator --genesis genesis.json --da "$url" --token-file token.read --key "$1.key" --data "$1" --poll 50 \
        --listen "127.0.0.1:${port[$1]}" --http "127.0.0.1:${port[http.$1]}" --others "$2" >"line.$1" 2>>"log.$1" </dev/null &
    pid[$1]=$!
    wait_line "line.$1"
}
for name in a b c store; do validator $name "$direct"; done
validator d "$spoiled"
dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 50 --delay 50 --idle 250 \
    --listen 127.0.0.1:0 --fallback "$spoiled" --warning-latency-ms 2000 --fallback-trigger-secs 3 --health-check-interval-ms 100 \
    --drill 1 -v >line 2>log.coordinator </dev/null &
pid[coordinator]=$!
wait_line line
coordinator=$(text listening line)
status() { # [NAME]: of the coordinator, or of a validator
    local at=$coordinator
    [ $# = 0 ] || at=http://127.0.0.1:${port[http.$1]}
    fetch "$at/status" >"status.${1:-coordinator}"
}
until_says "a failover test succeeded" log.coordinator

said_of() { # NAME TEXT [WHO]: the entry for this member in the status has the text
    local pattern="\"address\":\"[^\"]*127.0.0.1:${line[$1]}[^}]*$2"
    status "${@:3}" && [[ $(<"status.${3:-coordinator}") =~ $pattern ]]
}
reported() { # NAME TEXT
    await said_of "$1" "$2" || fail "the coordinator does not report $2 for $1: $(grep -o '"fallback":.*"node":' status.coordinator)"
    await said_of "$1" "$2" d || fail "a follower does not report $2 for $1: $(grep -o '"others":.*' status.d)"
}
has() { # KEY NUMBER [NAME]: the figure in the status is at least this
    status "${@:3}" && [ "$(number "$1" "status.${3:-coordinator}")" -ge "$2" ]
}
goes_on() { # WHAT
    local to
    await status || fail "$1: the coordinator does not respond"
    to=$(($(number next status.coordinator) + 8))
    await has next $to || fail "$1: no batches: $(grep -o '"fallback":.*"node":' status.coordinator)"
    await has next $to d || fail "$1: a follower stays behind: $(grep -o '"others":.*' status.d)"
}

# ---- the primary fails.  A member that is far behind it at that moment could judge no batch.
for name in a b c; do await has next 21 $name || fail "the log of $name does not grow: $(cat status.$name)"; done
call devnet.Info '[]' >info
for name in a b c d store; do await has height "$(number head info)" $name || fail "$name does not read: $(cat status.$name)"; done
kill -KILL "${pid[devnet]}"
wait "${pid[devnet]}" 2>/dev/null
unset "pid[devnet]"

# ---- requests that time out, all at once: a member stops in the middle of a response, and the store sends none
# The reader asks the members in turn, so the faulty one comes first.
quorum=quorum:127.0.0.1:${line[c]},127.0.0.1:${port[a]},127.0.0.1:${port[b]}
skips() { # HOW: dsdn-replay reads the log from the two other members
    dsdn-replay --verify "$quorum" --genesis genesis.json --require authorised --json >replay.out 2>replay.err </dev/null ||
        fail "exit $? from a quorum with a member that is $1: $(head -c 600 replay.err)"
    [ "$(number batches replay.out)" -gt 20 ] || fail "$(number batches replay.out) batches from a quorum with a member that is $1"
    says "skipping 127.0.0.1:${line[c]}: " replay.err
    return $failed
}
is c "cut 200"
is store silent
skips cut &
pid[replay]=$!
reported c "the request timed out"
reported store "the request timed out"
goes_on "a member that stops in the middle of responses"

# ---- an emergency store with faulty HTTP responses
for how in "refuses:HTTP status 500" "endless:exceeds the size limit"; do
    is store "${how%%:*}"
    reported store "${how#*:}"
done
is store refuses
refuses 2 "HTTP status 500" dsdn-replay "${spoiled##* }" --genesis genesis.json
is store good
for name in coordinator d; do
    kib=$(sed -n 's/^VmRSS:[^0-9]*\([0-9]*\).*/\1/p' "/proc/${pid[$name]}/status")
    [ "$kib" -lt 200000 ] || fail "$name has $kib KiB in memory"
done

# ---- somebody on the path who ends TLS cannot speak for a member
refuses 2 "its TLS certificate is not that of the validator" dsdn-replay "quorum:127.0.0.1:${line[a]}" --genesis genesis.json

# ---- other faults of a member, as dsdn-replay reports them
wait "${pid[replay]}" || failed=1
unset "pid[replay]"
says "the request timed out" replay.err
for how in false away rude; do
    is c $how
    skips $how
done
says ": ?]0;rude?" replay.err # control characters do not reach the terminal

# ---- the connections recover
is c good
for name in c store; do reported $name '"trouble":null'; done
goes_on "after the faults"
exit $failed
