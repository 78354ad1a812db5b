#!/bin/bash
# Celestia's block time falls from 2.6 to 0.8 seconds in the middle of a mainnet log, and returns.  The printed commands end each alert.
# usage: test_block_time.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-validator, dsdn-replay and dsdn-devnet
# shellcheck disable=SC2317 # await calls functions
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(in_memory)
export PATH=$bin:$PATH DSDN_HOME=$work/user
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1

after_failure() {
    tail -n 12 ./*.err out err
    exit 1
}
launch() { # NAME COMMAND...
    : >"$1.out"
    "${@:2}" >"$1.out" 2>>"$1.err" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}
stop() {
    kill "${pid[$1]}"
    wait "${pid[$1]}"
    unset "pid[$1]"
}

launch devnet dsdn-devnet --listen 127.0.0.1:0 --blocks submit --first-blocks 610 --chain-id celestia --validators 1 --skip-auth \
    --token-file token --time-step 2600 --genesis-time "$(date -u -d '-6 hours' +%FT%TZ)"
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d7061636531"
install -d -m 700 user
init=(dsdn-coordinator init --profile mainnet --no-recovery --network pace --da "$da" --key sequencer.key
    --founder "$(dsdn key user/key)" --account "$(dsdn key user/key)=rest")
succeeds "${init[@]}" -o genesis.json
http=127.0.0.1:$(free_port)
coordinator() {
    launch coordinator dsdn-coordinator --genesis genesis.json --key sequencer.key --data data --da "$da" --poll 50 --delay 20 --idle 500 --listen "$http"
    await curl -sfo /dev/null "http://$http/ready" || fail "the coordinator is not ready"
}
coordinator
succeeds dsdn init --genesis genesis.json --da "$url" --coordinator "http://$http"
governs=(--key user/key --genesis genesis.json --da "$url" --coordinator "http://$http" --data governs --yes)

has_read() { fetch "http://$http/status" >status && [ "$(number height status)" -ge "$1" ]; }
blocks() { # COUNT MS
    call devnet.TimeStep "[$2]" >answer
    call devnet.Produce "[$1]" >answer
    await has_read "$(number result answer)" || fail "the blocks are not read"
}
drift_is() { fetch "http://$http/metrics" >metrics && grep -qx "dsdn_block_time_drift $1" metrics; }
drifts() { await drift_is "$1" || fail "not $1: $(grep ^dsdn_block_time_drift metrics)"; }
# The chain is hours behind the clock, so a command without a delay gets a height.
correct() {
    local words
    sed -n '/^block time/,$s/^    dsdn-validator //p' out >commands
    while read -ra words; do
        call devnet.Info '[]' >answer
        [[ ${words[*]} = *--delay* ]] || words+=(--height $(($(number head answer) + 100)))
        ends 0 dsdn-validator "${words[@]}" "${governs[@]}"
    done <commands
}

# ---- a halt is no change of the block time
blocks 350 2600
blocks 1 3600000
blocks 350 2600
ends 0 dsdn-validator decide parameter row_fee 1100000 --delay 22d "${governs[@]}"
blocks 20 2600
ends 6 dsdn network status # it has no nodes
says "block time    2600 ms" out
drifts 0

# ---- faster blocks, which a restart does not hide
stop coordinator
call devnet.TimeStep '[800]' >answer
coordinator
blocks 620 800
drifts 4
refuses 6 "the block time has changed" dsdn network status
says "The change of row_fee would arrive 15 days" out
says "decide parameter origin_lag_max 3900" out
says "decide parameter price_notice 757250" out
correct
blocks 120 800
drifts 0
fetch "http://$http/vitals" >vitals
hours=$((($(number time_ms vitals) / 1000 - $(date +%s)) / 3600))
((hours >= 22 * 24 - 2 && hours <= 22 * 24 + 2)) || fail "the price now rises in $hours hours"

# ---- a new genesis follows the block time, and values for the usual one still pass
succeeds "${init[@]}" -o fast.json
dsdn-replay doctor "$da" --genesis fast.json >out 2>&1
says "origin_lag_max 52 minutes, price_notice 7.0 days" out
ends 0 "${init[@]}" -o short.json --parameter fork_window=300 --parameter origin_lag_max=300
says "A safe value is at least 975" err
succeeds "${init[@]}" -o window.json --parameter fork_window=2000
refuses 1 "origin_lag_max 9000 is unsafe" "${init[@]}" -o long.json --parameter fork_window=9000 --parameter origin_lag_max=9000

# ---- with slower blocks again, the lag is too long
blocks 620 2600
drifts 1
ends 6 dsdn network status
says "decide parameter origin_lag_max 1200" out
correct
blocks 120 2600
drifts 0

exit "$failed"
