#!/bin/bash
# With a long fork window, a poll of `dsdn-replay --verify --follow` reads only the new heights, from a Celestia node and from peers.
# usage: test_watch_window.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
trap 'clean_up ${auditor:-} ${coordinator:-} ${devnet:-}' EXIT
cd "$work" || exit 1
export HOME=$work
unset DA_AUTH_TOKEN
after_failure() { exit 1; }

chain_head() { call devnet.Info '[]' | jq .result.head; }
has_read() { fetch -f "$metrics" >page && file_has $'\n'"dsdn_auditor_height $1"$'\n' page; }
poll() {
    call devnet.Produce '[1]' >/dev/null
    await has_read "$(chain_head)" || fail "the auditor stays behind: $(cat told)"
}
overtake() { # SOURCE OPTION...: between two polls, another command appends a batch to the auditor's log
    local status=1
    kill -STOP "$auditor"
    if ! grep -q "FLOCK.* $auditor " /proc/locks; then
        if [ -z "${coordinator:-}" ]; then
            succeeds dsdn-coordinator sample --genesis genesis.json --events 10 --seed 99 -o more
            succeeds timeout "$patience" "${sequencer[@]}" --bundles more --once --quiet
            root=$(dsdn-replay data --json | jq -r .root)
        fi
        ends 0 dsdn-replay --verify "$@" --state state --expect-root "$root"
        status=0
    fi
    kill -CONT "$auditor"
    return $status
}
watch() { # BYTES SOURCE OPTION...: the command BYTES prints what the source has sent so far
    local before first later
    rm -rf told state
    before=$($1)
    dsdn-replay --verify "${@:2}" --follow --state state --json --http 127.0.0.1:0 >report 2>told </dev/null &
    auditor=$!
    until_says /metrics told
    metrics=$(sed -n 's/^metrics: //p' told)
    await has_read "$(chain_head)" || fail "the first pass does not end: $(cat told)"
    poll
    first=$(($($1) - before))
    poll && poll && poll
    later=$(($($1) - before - first))
    echo "the first pass and poll took $first bytes, and three more polls $later"
    [ $((2 * later)) -lt "$first" ] || fail "the polls read the window again"
    ends 0 dsdn-replay --verify state --require authorised --expect-root "$root"
    await overtake "${@:2}" || fail "--state stays locked"
    poll
    kill "$auditor"
    wait "$auditor" || fail "the auditor ends with $?: $(cat told)"
    jq -e --arg root "$root" '.root == $root and .assurance == "canonical"' report >/dev/null || fail "the report: $(cat report)"
}

dsdn-devnet --listen 127.0.0.1:0 --blocks submit --first-blocks 3 --token-file token --time-step 100 \
    --genesis-time "$(date -u -d "-120 seconds" +%FT%TZ)" >devnet.out 2>devnet.err &
devnet=$!
wait_line devnet.out
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d7761746368"
sequencer=(dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 20 --delay 20 --idle 3600000)
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json \
    --parameter fork_window=2000
succeeds dsdn-coordinator sample --genesis genesis.json --events 20000 -o bundles
succeeds timeout "$patience" "${sequencer[@]}" --bundles bundles --once --quiet
call devnet.Produce '[100]' >/dev/null
root=$(dsdn-replay data --json | jq -r .root)

sent_by_node() { call devnet.Counters '["/"]' | jq .result.bytes; }
watch sent_by_node "$da" --genesis genesis.json --token-file token.read

http=127.0.0.1:$(free_port)
"${sequencer[@]}" --listen "$http" --peers "127.0.0.1:$(free_port)" >coordinator.log 2>&1 &
coordinator=$!
has_ticket() { dsdn peers invite --data data >ticket 2>err; }
await has_ticket || fail "no ticket: $(cat err)"
sent_by_peer() { fetch -f "http://$http/metrics" | sed -n 's/^dsdn_peers_sent_bytes_total //p'; }
watch sent_by_peer "$(<ticket)" --genesis genesis.json
