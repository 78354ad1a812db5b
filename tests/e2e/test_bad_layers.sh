#!/bin/bash
# Fallback layers whose members are slow, silent, half-dead or lie: each is named, keeps nobody else from anything, and takes no more
# time and memory than it may.  Batches that some members signed are certified however long that takes.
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

stop() { # NAME SIGNAL
    kill "-$2" "${pid[$1]}"
    wait "${pid[$1]}" 2>/dev/null
    unset "pid[$1]"
}

# ---- three validators and an emergency store, each behind a line that can be spoiled; `d` is no member, and follows the log
primary=$(free_port)
devnet() {
    rm -f devnet.out
    dsdn-devnet --listen "127.0.0.1:$primary" --home home --blocks every=250 --first-blocks 3 --token-file token >devnet.out 2>>devnet.err &
    pid[devnet]=$!
    wait_line devnet.out
}
devnet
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
for name in a b c store; do
    is $name good
    [ $name = store ] && to=${port[http.store]} || to=${port[$name]}
    bad_line "${line[$name]}" "$to" how.$name &
    pid[line.$name]=$!
done
layers() { # PORT OF A, B, C, THE STORE
    echo "quorum:127.0.0.1:$1,127.0.0.1:$2,127.0.0.1:$3 emergency:http://127.0.0.1:$4/witness"
}
direct=$(layers "${port[a]}" "${port[b]}" "${port[c]}" "${port[http.store]}")
spoiled=$(layers "${line[a]}" "${line[b]}" "${line[c]}" "${line[store]}")
validator() { # NAME LAYERS
    dsdn-validator --genesis genesis.json --da "$url" --token-file token.read --key "$1.key" --data "$1" --poll 50 \
        --listen "127.0.0.1:${port[$1]}" --http "127.0.0.1:${port[http.$1]}" --others "$2" >"line.$1" 2>>"log.$1" </dev/null &
    pid[$1]=$!
    wait_line "line.$1"
}
for name in a b c; do validator $name "$direct"; done
if [ -e "$bin/fail_sync.so" ]; then # not beside sanitizers
    FULL=$work/full LD_PRELOAD=$bin/fail_sync.so validator store "$direct"
else
    validator store "$direct"
fi
validator d "$spoiled"
dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 50 --delay 50 --idle 500 \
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
next() {
    status "$@" && number next "status.${1:-coordinator}"
}
until_says "a failover test succeeded" log.coordinator

# ---- one member signed a batch when the others fell silent, and the primary goes on for longer than a batch may wait for it
vouched() { status a && [ "$(number signed status.a)" -gt "$1" ]; }
status a
before=$(number signed status.a)
is b silent
is c silent
await vouched "$before" || fail "nobody signs the batch of a drill"
newest() { status && grep -o '"head":[0-9]*' status.coordinator | head -1 | sed 's/.*://'; }
until=$(($(newest) + 65))
late() { [ "$(newest)" -gt $until ] && status b && [ "$(number height status.b)" -ge $(($(newest) - 5)) ]; }
await late || fail "the primary stands still, or b reads nothing: $(cat status.b)"
stop devnet KILL
is b good
marked() { status && grep -q "\"markers\":{\"state\":\"$1\"" status.coordinator; }
await marked open || fail "what one member signed is certified by nobody: $(grep -o '"fallback":.*"node":' status.coordinator)"

# ---- the line to one of them is bad: the two others certify, followers read from them, and both say what is wrong
said_of() { # NAME TEXT [WHO]
    status "${@:3}" && grep -o "\"address\":\"[^\"]*127.0.0.1:${line[$1]}[^}]*" "status.${3:-coordinator}" | grep -q "$2"
}
has() { # BATCHES [NAME]
    [ "$(next "${@:2}")" -ge "$1" ]
}
goes_on() { # WHAT
    local to
    to=$(($(next) + 8))
    await has $to || fail "$1: no batches: $(grep -o '"fallback":.*"node":' status.coordinator)"
    await has $to d || fail "$1: a follower stays behind: $(grep -o '"others":.*' status.d)"
}
bad() { # NAME HOW TEXT [TEXT IN THE FOLLOWER]
    is "$1" "$2"
    await said_of "$1" "$3" || fail "nobody says that $1 is $2: $(grep -o '"fallback":.*"node":' status.coordinator)"
    await said_of "$1" "${4:-$3}" d || fail "a follower does not say that $1 is $2: $(grep -o '"others":.*' status.d)"
}
bad c silent "the request timed out"
goes_on "a silent member"
bad c "slow 2500" '"took_ms":[2-9][0-9][0-9][0-9]'
goes_on "a slow member"
bad c "cut 3000" "the request timed out"
goes_on "a member that stops in the middle of answers"
bad c false '"false_answers":[1-9]'
goes_on "a member that lies"
is c away
goes_on "a member that is away"

# ---- who reads the log from them for himself gets it from the others
for how in false "cut 3000" away rude; do
    is a "$how"
    ends 0 dsdn-replay --verify "${spoiled%% *}" --genesis genesis.json --json
    [ "$(number batches out)" -gt 20 ] || fail "$(number batches out) batches from a quorum with a member that is $how"
    says "skipping 127.0.0.1:${line[a]}: " err
done
says ": ?]0;rude?" err # its words do nothing to a terminal
is a good

# ---- the quorum goes: the emergency store alone is left, and may be as bad
stop a KILL
stop b KILL
is c away
routed() { status && grep -q '"route":"emergency"' status.coordinator; }
await routed || fail "batches go on to the quorum: $(grep -o '"fallback":.*"node":' status.coordinator)"
goes_on "the emergency store"
for how in "refuses:HTTP status 500" "endless:exceeds the size limit" "silent:the request timed out"; do
    bad store "${how%%:*}" "${how#*:}"
    is store good
    goes_on "the store after it was bad (${how%%:*})"
done
if [ -e "$bin/fail_sync.so" ]; then
    touch full
    await said_of store "No space left" || fail "nobody says that the disk of the store is full: $(grep -o '"fallback":.*"node":' status.coordinator)"
    rm full
    goes_on "the store after its disk was full"
fi
refuses 2 "HTTP status 500" env PATH="$PATH" bash -c 'echo refuses >how.store; dsdn-replay "$0" --genesis genesis.json' "${spoiled##* }"
is store good

# ---- nobody keeps what such members send, and the primary gets what it lacks
for name in coordinator d; do
    kib=$(sed -n 's/^VmRSS:[^0-9]*\([0-9]*\).*/\1/p' "/proc/${pid[$name]}/status")
    [ "$kib" -lt 200000 ] || fail "$name has $kib KiB in memory"
done
devnet
await marked reconciled || fail "the primary lacks batches: $(grep -o '"fallback":.*"node":' status.coordinator)"
exit $failed
