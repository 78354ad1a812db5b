#!/bin/bash
# Joined nodes get the genesis and a checkpoint from peers and serve them in turn, and follow certified batches while Celestia is away.
# The validator's declarations reach the coordinator through the peers.
# usage: test_peer_history.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(in_memory)
declare -A pids http peers
trap 'clean_up "${pids[@]}"' EXIT
cd "$work" || exit 1
export PATH=$bin:$PATH HOME=$work
unset DA_AUTH_TOKEN
for name in da co v first second; do http[$name]=$(free_port) peers[$name]=$(free_port); done
url=http://127.0.0.1:${http[da]}

after_failure() { exit 1; } # each step needs those before it
start() { # NAME COMMAND...
    : >"$1.out"
    "${@:2}" >"$1.out" 2>>"$1.log" </dev/null &
    pids[$1]=$!
    wait_line "$1.out"
}
stop() {
    kill -9 "${pids[$1]}" && wait "${pids[$1]}" 2>/dev/null
    unset "pids[$1]"
}
node() { # NAME PEER
    start "$1" dsdn-node --join "127.0.0.1:${peers[$2]}" --data "$1" --peers "127.0.0.1:${peers[$1]}" \
        --listen 127.0.0.1:0 --http "127.0.0.1:${http[$1]}"
}
figure() { fetch "http://127.0.0.1:${http[$1]}/metrics" | awk -v name="dsdn_$2" '$1 == name { print $2 }'; }
is_live_beyond() { [ "$(figure "$1" host_phase)" = 1 ] && [ "$(figure "$1" log_next)" -gt "$2" ]; }
goes_on() { await is_live_beyond "$1" $(($(figure co log_next) + 3)) || fail "$1 does not follow: $(tail -3 "$1.log")"; }

start da dsdn-devnet --listen "127.0.0.1:${http[da]}" --home chain --skip-auth --token-file token --blocks every=50 --first-blocks 3
ends 0 dsdn-coordinator init --network test --key key --chain-id devnet-1 --validator "$(dsdn key v.key)" -o genesis.json \
    --da "celestia:$url?namespace=$(printf '%038d' 0)6473646e2d7465737435" --parameter attest_every=10
start v dsdn-validator --genesis genesis.json --da "$url" --key v.key --data v --poll 50 --peers "127.0.0.1:${peers[v]}" \
    --http "127.0.0.1:${http[v]}" --join "127.0.0.1:${peers[co]}"
start co dsdn-coordinator --genesis genesis.json --key key --data co --da "celestia:$url" --poll 50 --delay 20 --idle 200 \
    --listen "127.0.0.1:${http[co]}" --peers "127.0.0.1:${peers[co]}" --fallback "quorum:127.0.0.1:${peers[v]}" \
    --warning-latency-ms 500 --fallback-trigger-secs 2 --health-check-interval-ms 100
until_says "serving the declared checkpoint" co.log

node first co
until_says "continuing from the checkpoint after batch" first.log
says "from peer " first.log
until_says "serving the declared checkpoint" first.log
node second first
until_says "continuing from the checkpoint after batch" second.log
goes_on second

# A joined node's log begins at that checkpoint.  Its proofs go back to the genesis, and lead to the same state.
is_canonical() { dsdn-replay --verify first --genesis genesis.json --json >out 2>err && file_has '"assurance":"canonical"' out; }
await is_canonical || fail "a joined node's directory does not pass: $(cat err)"
says "is read from its own checkpoint" err
[ "$(number first_seq out)" -gt 0 ] || fail "the node has the whole log"

ends 0 dsdn init --join "127.0.0.1:${peers[first]}" --home user
ends 0 timeout "$patience" dsdn list --all --home user
says "continuing from the checkpoint after batch" err

stop da
until_says "batches go to the quorum" co.log
goes_on first
goes_on second

# No proof shows the batches of the outage.  The running coordinator's directory passes without them, and its operator can ask about them.
outage=$(($(figure co log_next) - 2))
ends 0 dsdn-replay --verify co --genesis genesis.json --json
jq -e ".assurance == \"canonical\" and .last_seq < $outage and .unproven.left_out and .unproven.from == .last_seq + 1" out >/dev/null ||
    fail "the outage's batches are not left out: $(jq -c '[.assurance, .last_seq, .unproven]' out)"
refuses 6 "--require authorised also reads" dsdn-replay query co --table head --at "seq:$outage"
ends 0 dsdn-replay query co --table head --at "seq:$outage" --require authorised --format json
[ "$(text sequence out)" = $((outage + 1)) ] || fail "not the state after batch $outage: $(cat out)"

stop second
node second first
goes_on second
next=$(figure first log_next)
ends 0 timeout "$patience" dsdn list --all --home user
ends 0 dsdn-replay query user/follow/log --require authorised --table head --format ndjson
[ "$(jq -r '.. | .sequence? // empty' out | head -1)" -ge "$next" ] || fail "the client lacks batches below $next: $(cat out)"
! grep banned ./*.log || fail "an honest peer was banned"
exit $failed
