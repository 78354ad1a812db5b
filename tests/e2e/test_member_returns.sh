#!/bin/bash
# A committee member returns after Celestia has pruned, with the command line that it always had, and gets a checkpoint from
# the other members.  A follower that knows no coordinator reports the pruning, and does not blame the Celestia node.
# usage: test_member_returns.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-validator and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(in_memory)
export PATH=$bin:$PATH LC_ALL=C
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

start() { # NAME COMMAND...
    rm -f "$1.out"
    "${@:2}" >"$1.out" 2>>"$1.log" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}
info() { call devnet.Info '[]' | number "$1" /dev/stdin; }
member() {
    start "$1" dsdn-coordinator --genesis genesis.json --key "$1.key" --share "$1.share" --committee "$1.json" --data "$1" \
        --da "celestia:$url" --poll 20 --delay 20 --idle 40 --listen 127.0.0.1:0
}

# Only batches and the test make blocks, so nothing is pruned before the running members have read it.
start devnet dsdn-devnet --listen 127.0.0.1:0 --blocks submit --first-blocks 3 --keep 80 --skip-auth --token-file token \
    --time-step 0
url=$(text url devnet.out)
members=()
for m in a b c; do members+=(--member "$(dsdn key $m.key)@127.0.0.1:$(free_port)"); done
for m in a b c; do
    dsdn-coordinator ceremony --key $m.key --share $m.share -o $m.json --threshold 2 "${members[@]}" >/dev/null 2>&1 &
    pid[$m]=$!
done
for m in a b c; do wait "${pid[$m]}" || fail "the ceremony"; done
succeeds dsdn-coordinator init --network test --chain-id devnet-1 --committee a.json --parameter attest_every=5 \
    --parameter fork_window=5 --da "celestia:$url?namespace=$(printf '%038d' 0)6473646e2d7265747572" -o genesis.json
for m in a b c; do member $m; done
until_says "serving the declared checkpoint" c.log

{ kill -9 "${pid[c]}" && wait "${pid[c]}"; } 2>/dev/null
away=$(info head)
has_read() { fetch "$(text listening "$1.out")/status" >status && [ "$(number height status)" -ge "$head" ]; }
while [ "$(info tail)" -le "$away" ]; do
    call devnet.Produce '[30]' >produced
    head=$(number result produced)
    await has_read a && await has_read b || { fail "the members do not follow: $(cat status)" && exit 1; }
done

alone=127.0.0.1:$(free_port)
dsdn key alone.key >/dev/null
start alone dsdn-validator --genesis genesis.json --da "$url" --key alone.key --data alone --listen 127.0.0.1:0 --http "$alone"
member c
# A batch that is exactly origin_lag_max heights old can be neither posted nor replaced, so the chain must not stand still.
moved=$SECONDS
has_joined() {
    [ $((SECONDS - moved)) -le 1 ] || { call devnet.Produce '[1]' >produced && moved=$SECONDS; }
    file_has "continuing from the checkpoint" c.log
}
await has_joined || fail "the member got no checkpoint: $(cat c.log)"
signs() { fetch -f "$(text listening <(tail -n 1 c.out))/ready" >ready; }
await signs || fail "the member is not ready: $(cat ready)"

has_a_reason() { curl -sm "$patience" "http://$alone/ready" >ready && ! file_has CATCHING_UP ready; }
await has_a_reason || fail "a follower that cannot go on is still catching up"
says '"code":"READING"' ready
says "pruned" ready
says "name a coordinator" ready
exit $failed
