#!/bin/bash
# `dsdn-replay --verify --follow` keeps watching through outages and a double signature, and its metrics show the verdict.
# usage: test_watch.sh DIRECTORY with the programs, batch_forge and archive_cut
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
trap 'clean_up ${auditor:-} ${devnet:-}' EXIT
cd "$work" || exit 1
unset DA_AUTH_TOKEN

start_auditor() { # SOURCE OPTION...
    rm -f told
    dsdn-replay --verify "$@" --follow --json --http 127.0.0.1:0 >report 2>told </dev/null &
    auditor=$!
    until_says /metrics told
    metrics=$(sed -n 's/^metrics: //p' told)
}
stop_auditor() { # STATUS
    kill "$auditor"
    wait "$auditor"
    local status=$?
    [ $status = "$1" ] || fail "the auditor ends with $status, not $1: $(tail -c 600 told)"
}
has_series() { fetch -f "$metrics" >page && file_has $'\n'"dsdn_auditor_$1"$'\n' page; }
shows() {
    local series
    for series; do await has_series "$series" || fail "no $series in $(grep -v '^#' page; cat told)"; done
}
publish() { # SEED
    succeeds dsdn-coordinator sample --genesis genesis.json --seed "$1" --events 40 --per-bundle 20 -o "bundles.$1"
    succeeds timeout "$patience" dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write \
        --poll 20 --delay 20 --idle 600000 --bundles "bundles.$1" --once --quiet
}
chain_head() { call devnet.Info '[]' | jq .result.head; }
begin_outage() { call devnet.Fault '[{"kind":"status","value":503,"method":"header.*"}]' >/dev/null; }
end_outage() { call devnet.Clear '[0]' >/dev/null; }

# Posts another batch in the place of the newest one.
sign_twice() {
    local height
    height=$(chain_head)
    succeeds dsdn-replay export data --to "seq:$(($(dsdn-replay data --json | jq .last_seq) - 1))" -o before.dsdn
    batch_forge before.dsdn key "$height" "$(header_hash "$height")" "$(date +%s%3N)" >second || fail "signing"
    call devnet.Post "[[{\"namespace\":\"$(basenc -d --base16 <<<"${namespace^^}" | base64)\",\"data\":\"$(base64 -w0 second)\",\"share_version\":0}]]" >out
    says '"result"'
    call devnet.Produce '[1]' >/dev/null
}

dsdn-devnet --listen 127.0.0.1:0 --blocks submit --first-blocks 3 --token-file token --time-step 100 \
    --genesis-time "$(date -u -d "-60 seconds" +%FT%TZ)" >devnet.out 2>devnet.err &
devnet=$!
wait_line devnet.out
url=$(text url devnet.out)
namespace=$(printf '%038d' 0)6473646e2d7761746368
da="celestia:$url?namespace=$namespace"
log=("$da" --genesis genesis.json --token-file token.read --known known.txt)
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json
publish 1
touch known.txt
refuses 1 'requires --verify --follow' dsdn-replay --verify data --http 127.0.0.1:0

# ---- it answers before it has a verdict
begin_outage
DA_RETRY_DELAY_MS=10 start_auditor "${log[@]}" --state state --events-out events
until_says AGAIN told
shows 'starting 1'
! grep dsdn_auditor_valid page || fail "there is a verdict before the first pass"
end_outage
shows 'starting 0' 'valid 1' 'exit_status 0' 'assurance{level="canonical"} 1' 'invariants_hold 1'
if can_run "the syntax of the metrics" promtool; then check_metrics auditor page; fi
while read -r name; do says $'\n'"$name" page; done < <(grep -o 'dsdn_[a-z_]*' "$tests_folder/../packaging/monitoring/auditor.rules.yml")

# ---- a double signature is still counted when its batch is final, and after an outage
publish 2
sign_twice
shows 'misconduct{kind="double_signature",known="false"} 1' 'exit_status 3' 'valid 1'
call devnet.Produce '[100]' >/dev/null
shows "height $(chain_head)"
has_failed_again() { [ "$(grep -c AGAIN told)" -ge 2 ]; }
begin_outage
await has_failed_again || fail "the outage is not reported"
end_outage
until_says 'responding again' told
publish 3
ends 3 dsdn-replay --verify "${log[@]}" --json
shows "height $(chain_head)" "batch $(number last_seq out)" "invariants_batch $(number last_seq out)" 'exit_status 3'
[ "$(grep -c EQUIVOCATION told)" = 1 ] || fail "the case is not reported once: $(cat told)"

# ---- it does not go on reading a log that was replaced
mv state lost
publish 4
shows "batch $(dsdn-replay data --json | jq .last_seq)" "height $(chain_head)" 'exit_status 3'

# ---- it is acknowledged without a restart
echo 'no ID' >known.txt
until_says 'the earlier list stays in use' told
jq -r .misconduct.id events >known.txt
shows 'misconduct{kind="double_signature",known="true"} 1' 'misconduct{kind="double_signature",known="false"} 0' 'exit_status 0'
stop_auditor 0
ends 0 dsdn-replay --verify "${log[@]}" --json
# Since it started again, it names a header of its saved progress as trusted.
results() { jq 'del(.anchor, .seconds, .events_per_second, .peak_rss_bytes, .apply_cpu_seconds)' "$1"; }
diff <(results report) <(results out) || fail "a fresh audit has another report"

# ---- the verdict on a forged log stays visible
succeeds dsdn-replay generate --seed 7 --protocol 4.0.0 --events 200 --events-per-batch 50 -o honest.dsdn
succeeds archive_cut honest.dsdn forged.dsdn 0 0 2
succeeds dsdn-replay export forged.dsdn -o forged/
start_auditor forged
until_says 'the audit has ended' told
shows 'valid 0' 'exit_status 3' 'assurance{level="none"} 1'
stop_auditor 3
says SIGNATURE report
exit $failed
