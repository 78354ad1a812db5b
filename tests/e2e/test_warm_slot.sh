#!/bin/bash
# A rented slot: a queued run keeps its input through a purge, starts at once, and finds what the slot has fetched, until the contract ends.
# usage: test_warm_slot.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
start_image_network "$1" DSDN_OPERATORS=2 DSDN_S3=0 DSDN_NODE_COMPUTE_ISOLATION=sandbox \
    DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges contract_hour_ms=120000"

run() { ends 0 dsdn run show.py --dir dsdn://doomed --fast --private --on "$(text node "$dev/node-1.out")" --seconds 30 "$@"; }
fetched() { fetch "$(<"$dev/node-1/http")/metrics" | awk '$1 == "dsdn_images_fetched_bytes_total" { print $2 }'; }
kept() { grep -rlsF --exclude-dir=user 'kept in the slot' "$dev"; }
is_gone() { [ -z "$(kept)" ]; }
batch_of() { jq -r --arg type "$1" --arg id "$2" 'select(.type == $type and .payload.workload == $id) | .seq' events | head -n 1; }
pins() { dsdn bucket snapshot list doomed --json | jq '[.details.snapshots[] | select(.name | startswith("run-input."))] | length'; }

cat >show.py <<'END'
import hashlib, os, sys, time
time.sleep(len(sys.argv[1:]) * 20)
for name in sorted(os.listdir("/in")):
    print(hashlib.sha256(open("/in/" + name, "rb").read()).hexdigest(), name, sep="  ")
END
mkdir doomed
echo 'kept in the slot' >doomed/note
head -c 2M /dev/urandom >doomed/table
(cd doomed && sha256sum note table) >expected
ends 0 dsdn sync doomed dsdn://doomed
ends 0 dsdn bucket set doomed --keep 0

# ---- the second run waits for the slot while its files are deleted and purged

run --no-wait -- slowly
first=$(<out)
run --no-wait
second=$(<out)
ends 0 dsdn rm dsdn://doomed/table
ends 0 dsdn rent renew
ends 6 dsdn bucket purge doomed
says run-input.
ends 0 dsdn result "$second"
cmp -s out expected || fail "after the purge, the run saw $(<out)"
ends 0 dsdn result "$first"

dsdn-replay inspect "$dev/coordinator/log" --require authorised --format ndjson >events 2>err
ended=$(batch_of ExecutionCommitted "$first") began=$(batch_of WorkloadAssigned "$second")
submitted=$(jq -r 'select(.type == "WorkloadSubmitted") | .seq' events | tail -n 1)
[ "$began" -le $(((ended > submitted ? ended : submitted) + 2)) ] || fail "the slot was free from batch $ended, and the run of batch $submitted began in $began"

# ---- two runs in one contract; a slow machine may need a new one in between

contract=
for _ in 1 2 3 4; do
    previous=$contract before=$(fetched)
    run --json
    holds ".details.output == \"$(head -n 1 expected)\n\""
    contract=$(jq -r .details.workload.contract out)
    [ "$contract" != "$previous" ] || break
done
[ "$contract" = "$previous" ] || fail "no two runs shared a slot"
[ "$before" -gt 0 ] && [ "$(fetched)" = "$before" ] || fail "the slot has fetched $(fetched) bytes after $before"
patience=300 await is_gone || fail "after the contract, $(kept) is still there"

# ---- the pins go with the files of the runs

[ "$(pins)" = 2 ] || fail "two versions have $(pins) pins"
ends 0 dsdn rent renew
says "of workloads whose results are final" err
[ "$(pins)" = 0 ] || fail "$(pins) pins have outlasted the files of their runs"
ends 0 dsdn bucket purge doomed
exit "$failed"
