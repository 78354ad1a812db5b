#!/bin/bash
# A network on Avail, with a stand-in for the light client: publishing, following, a manual fallback, and the operator's commands in an
# outage.  Avail and the quorum give the same log.
# usage: test_avail.sh DIRECTORY with dsdn, dsdn-coordinator, dsdn-validator and dsdn-replay
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
light=$(realpath "$(dirname "$0")/../support/avail_light.py")
bin=$(realpath "$1")
export PATH=$bin:$PATH
work=$(in_memory)
pids=()
trap 'clean_up "${pids[@]}"' EXIT
cd "$work" || exit 1

python3 "$light" 42 300 >light &
pids+=($!)
wait_line light
url=$(text url light) ns=$(printf '%038d' 0)6473646e2d617661696c
fault() { fetch -f "$url/test/$1/$2" >/dev/null || fail "no fault $1"; }
create=(dsdn-coordinator init --network test --key key --da "avail:$url?namespace=$ns" -o genesis.json --validator "$(dsdn key a.key)")
refuses 6 "start the light client with --app-id 7" "${create[@]}" --chain-id avail-7
succeeds "${create[@]}" --chain-id avail-42 --parameter origin_lag_max=2000 --unsafe

port=$(free_port) http=$(free_port)
dsdn-validator --genesis genesis.json --da "$url" --key a.key --data a --poll 200 --listen "127.0.0.1:$port" --http 127.0.0.1:0 \
    >line.a 2>log.a </dev/null &
validator=$!
pids+=($!)
wait_line line.a
export DSDN_COORDINATOR_URL=http://127.0.0.1:$http
FALLBACK_TRIGGER_SECS=600 dsdn-coordinator serve --genesis genesis.json --key key --data data --da "$url" \
    --listen "127.0.0.1:$http" --fallback "quorum:127.0.0.1:$port" --warning-latency-ms 2500 \
    --health-check-interval-ms 100 >line 2>log </dev/null &
pids+=($!)
wait_line line

shows() { fetch "$DSDN_COORDINATOR_URL$1" >status && file_has "$2" status; }
until_shows() { await shows "$@" || fail "no $2 in $1: $(head -c 1500 status) $(tail -n 3 log log.a)"; }
# in_log PATTERN COUNT [DATA]: so many events match.
in_log() { dsdn-replay inspect "${3:-data}/log" --format ndjson >events 2>err && [ "$(grep -c "$1" events)" -ge "$2" ]; }
until_in_log() { await in_log "$@" || fail "no $1 in the log: $(tail -n 3 err log log.a)"; }
publish() { # SEED
    local before=0
    shows /status events && before=$(number events status)
    dsdn-coordinator sample --genesis genesis.json --events 10 --seed "$1" -o bundles >/dev/null 2>&1 || fail "no sample"
    await curl -sf -m "$patience" -o answer --data-binary @bundles "$DSDN_COORDINATOR_URL/bundles" || fail "the transactions are refused"
    until_in_log . $((before + 10))
}

until_shows /ready '"ready":true'
await dsdn-coordinator ready >out || fail "the coordinator is not ready: $(<out)" # after any pause it catches up again
until_shows /fallback/status \
    '"warning_latency_ms":2500,"fallback_trigger_secs":600,"emergency_trigger_secs":1800,"health_check_interval_ms":100,"reconcile_batch_size":10'
publish 1

# ---- a manual fallback while Avail works
until_shows /fallback/status '"state":"closed"'
until_shows /fallback/status '"enabled":true,"type":"quorum"'
ends 0 dsdn-coordinator fallback enter
says '"manual": true'
until_in_log 'FallbackActivated.*"reason":"manual"' 1
until_shows /da/routing '"layer":"quorum","reason":"fallback was entered manually"'

# ---- an outage
fault down 1
publish 2
until_shows /ready '"ready":false'
ends 0 dsdn-coordinator fallback leave
says '"manual": false'
says '"status": "Degraded"'
ends 1 dsdn-coordinator ready
ends 0 dsdn-coordinator fallback pending
says '"tag": "pending_reconcile"'
ends 0 dsdn-coordinator fallback reconcile
says "will be posted when it returns"
until_shows /fallback/consistency '"consistent":true'
ends 0 dsdn-coordinator fallback consistency
says '"differ": 0'
ends 0 dsdn-replay --verify "quorum:127.0.0.1:$port" --genesis genesis.json --json
last=$(($(number batches out) - 1)) root=$(text root out)

# ---- Avail gets what it lacks, and gives the root that the quorum gave
fault down 0
until_shows /fallback/pending '"pending":0'
until_in_log FallbackDeactivated 1 a
until_shows /ready '"ready":true'
ends 0 dsdn-replay --verify "avail:$url" --genesis genesis.json --to "seq:$last" --expect-root "$root" --json
says '"assurance":"authorised"'
ends 0 dsdn-replay bisect "avail:$url" "quorum:127.0.0.1:$port" --genesis genesis.json --to "seq:$last"
refuses 1 "this network is on Avail" dsdn-replay "celestia:$url" --genesis genesis.json

# ---- the validator stops
ends 0 dsdn-coordinator fallback enter
kill "$validator"
until_shows /metrics 'dsdn_fallback_members_absent 1'
await file_has "too few are left to certify batches" log || fail "the absent validator is not logged: $(cat log)"
ends 0 dsdn-coordinator fallback leave
refuses 3 "the log would stop" dsdn-coordinator fallback enter

fault first 1000000
refuses 6 "lower its sync_start_block" dsdn-replay "avail:$url" --genesis genesis.json
exit $failed
