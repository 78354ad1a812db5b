#!/bin/bash
# Transactions reach the real pool through the peers alone: that of a single sequencer, after its restart, and that of the committee that
# follows it.  No coordinator has an HTTP port.
# usage: test_peer_submit.sh DIRECTORY with dsdn, dsdn-coordinator and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export HOME=$work

dsdn-devnet --listen 127.0.0.1:0 --home home --blocks every=100 --first-blocks 3 --token-file token >devnet.out 2>devnet.err &
pid[devnet]=$!
wait_line devnet.out
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d726f757465"
accounts=(--account "$(dsdn key user.key)=1000")
for m in 1 2 3 4; do accounts+=(--account "$(dsdn key "$m.key")=100000"); done
succeeds dsdn-coordinator init --network test --key 0.key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json \
    --feature-level 1 "${accounts[@]}" --parameter rotation=1 --parameter committee_seats=4 --parameter ceremony_ms=15000 \
    --parameter complaint_ms=2000 --parameter handoff_ms=4000 --parameter validator_epoch_ms=3000
coordinator() { # NUMBER OPTION...
    rm -f "line.$1"
    dsdn-coordinator --genesis genesis.json --key "$1.key" --data "data.$1" --da "$da" --token-file token.write --poll 50 --delay 50 \
        --idle 1000 "${@:2}" >"line.$1" 2>"log.$1" </dev/null &
    pid[$1]=$!
    wait_line "line.$1"
}
kill_first() {
    kill -KILL "${pid[0]}"
    wait "${pid[0]}" 2>/dev/null
    unset "pid[0]"
}
first=127.0.0.1:$(free_port)
coordinator 0 --peers "$first"
for m in 1 2 3 4; do coordinator "$m" --seat "127.0.0.1:$(free_port)" --peers 127.0.0.1:0 --join "$first"; done
ends 0 dsdn init --join "127.0.0.1:$(number peers line.1)" --da "$url" --token-file token.read
nobody=$(printf '%064d' 5)
echo "{\"type\":\"Transfer\",\"payload\":{\"to\":\"$nobody\",\"amount\":{\"asset\":0,\"units\":\"1\"},\"max_fee\":{\"asset\":0,\"units\":\"0\"}}}" >gift.json
send() { # KEY FILE
    dsdn send "$2" --key "$1" --timeout "$patience"
}

ends 0 send user.key gift.json
# A key without an account does the work, and its transaction reaches the log.
dsdn key stranger.key >/dev/null
ends 3 send stranger.key gift.json
says "the log rejected it: BALANCE_TOO_LOW" err

kill_first
coordinator 0 --peers "$first"
for m in 1 2 3 4; do
    key=$(dsdn key "$m.key")
    echo "{\"type\":\"StakeDeposited\",\"payload\":{\"staker\":\"$key\",\"beneficiary\":\"$key\",\"role\":2,
        \"amount\":{\"asset\":0,\"units\":\"6000000000000\"},\"proof\":null}}" >stake.json
    ends 0 send "$m.key" stake.json
done
until_says "a committee is the sequencer now" log.0
kill_first
dsdn watch --home .dsdn >feed 2>/dev/null &
pid[watch]=$!
ends 0 send user.key gift.json
until_says " soft sequence=" feed # the committee promises its batches
exit $failed
