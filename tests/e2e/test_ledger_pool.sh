#!/bin/bash
# A ledger's pool on the harsh network: a flood, forced inclusion, the daily cost across a restart and a take-over, and a rollback.
# Usage: test_ledger_pool.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi python3 jq
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
# shellcheck source=tests/harsh/ledger.sh
. "$root/tests/harsh/ledger.sh"
purses=$root/tests/e2e/purses catalogue=purses.wasm
succeeds clang "@$root/sdks/ledger/c/flags.txt" -I"$root/sdks/ledger/c" -I"$root" -I"$purses" -DWITH_INVARIANT "$purses/purses.c" -o $catalogue

open_purse() { # KEY ID OPTION...
    override --timeout --timeout "$patience" "${@:3}"
    echo "{\"type\": \"Opened\", \"payload\": {\"id\": $2}}" | dsdn send - --key "$1.key" "${merged[@]}"
}
force() { open_purse user "$@" --direct --da "$url" --token-file token.write; }
fails() { ends "$1" "${@:3}"; says "$2" err; } # STATUS TEXT FUNCTION...
client() { succeeds python3 "$purses/client.py" "$1" "${address[a]}"; }
metric() { fetch "${address[$1]}/metrics" | sed -n "s/^dsdn_ledger_daily_$2_utia //p"; }
has_spent() { [ "$(metric "$1" cost)" = "$2" ]; }

start_celestia
found_harsh_ledger
file_has "public for ever" log || fail "init does not warn that events are public"
policy=(--priority-key "$(new_key app)" --batch-fuel 20000000) standby=$(new_key b)
new_key user >/dev/null
start a "${policy[@]}" --standby "$standby"
DSDN_PRIORITY_KEY=$standby,${policy[1]} start b "${policy[@]:2}"
export DSDN_COORDINATOR_URL=${address[b]},${address[a]}
[ "$(metric b cost_limit)" = 2000000 ] || fail "a new ledger has no daily cost"
ends 0 open_purse app 1
has_spent a 0 || fail "a priority key counts against the daily cost"
truncate -s 1 days_ago # the sender's clock is a day slow
LD_PRELOAD=$bin/days_ago.so ends 0 open_purse user 2
client flood
client oversize
client large

# ---- forced inclusion, with a server and without
ends 0 force 3
fails 3 CONFLICT force 3 --full --genesis genesis.json
stop a
for id in 4 5; do DSDN_COORDINATOR_URL='' fails 6 "is at Celestia height" force $id --genesis genesis.json --timeout 2; done
start a "${policy[@]}"
for id in 4 5; do until_answers b "row/purse?key=$id" coins; done

# ---- the daily cost outlasts finality, pruning, a crash and a take-over
spent=$(metric a cost)
await has_spent b "$spent" || fail "the sequencer counts $spent utia, and the standby $(metric b cost)"
pass_period window a b
stop a -KILL
limit=$(printf 0.%06d $((spent + 500))) # one more batch
DSDN_DAILY_COST=$limit start a "${policy[@]}"
policy+=(--daily-cost "$limit")
has_spent a "$spent" || fail "a restart makes $(metric a cost) of $spent utia"
until_says "most of their daily cost" a.log
ends 0 open_purse user 6
stop a -KILL
stop b
start b "${policy[@]}" --take-over 1
ends 0 open_purse app 7
fails 6 "--daily-cost" open_purse user 8 --coordinator "${address[b]}"
succeeds timeout "$patience" python3 "$purses/client.py" over-daily-cost "${address[b]}"
ends 0 force 8
ends 0 dsdn-replay --verify "${address[b]}" --genesis genesis.json --require canonical
stop b

# ---- a ledger of release 0.3.0 is rolled back while its sequencer is down
stop devnet
rm -r a b genesis.json devnet.out
start_devnet --chain-id celestia --blocks submit --first-blocks 3 # so that nothing becomes final on a slow machine
found_harsh_ledger
jq --arg key "$(new_key quorum)" '.payload += {quorum_members: [$key], quorum_threshold_pct: 67} | del(.payload.params[] | select(.key == "gate_pilot"))' \
    genesis.json >edited && mv edited genesis.json
DSDN_COORDINATOR_URL=${address[a]} policy=("${policy[@]:0:2}" --delay 2000)
start a "${policy[@]}"
[ -z "$(metric a cost_limit)" ] || fail "an old ledger has got a daily cost"
ends 0 open_purse app 1
fetch "${address[a]}/row/head?key=0" | jq .row >head.json
ends 0 open_purse user 2
client pay
await compgen -G 'a/published/*[0-9]' >/dev/null || fail "published transactions stay in memory"
stop a -KILL
succeeds python3 -c 'import json, sys, rival; rival.roll_back(sys.argv[1], json.load(open("head.json")))' "$url"
start a "${policy[@]}"
until_answers a 'row/purse?key=2' '"row":null'
pass_period fork_window a
until_answers a 'row/purse?key=2' '"coins":"1017000"'
exit $failed
