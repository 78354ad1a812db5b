#!/bin/bash
# What scripts cost when nodes disagree or decline, and how the SDK and a deployment run them.  All runs are fast.
# usage: test_run_costs.sh DIRECTORY with the programs
set -u
root=$(realpath "$(dirname "$0")/../..")
# shellcheck source=tests/e2e/images.sh
. "$root/tests/e2e/images.sh"
library=$(realpath "$1")/../lib/libdsdn-sdk.so.1
start_image_network "$1" DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges"

row() { dsdn-replay query "$dev/coordinator/log" --require authorised --table workload --format ndjson --quiet | jq -c "select($1)"; }
balance() { dsdn balance --json | jq -r .details.balance; }

echo "== the SDK"
echo 'import sys; print(input(), sys.argv[1])' >echo.py
cat >use.py <<'END'
import sys, dsdn
with dsdn.connect() as net:
    print(net.run("echo.py", ["two"], audience=sys.argv[1], input=b"one\n", mode="fast").wait().output.decode(), end="")
END
sdk_runs() { # AUDIENCE
    ends 0 env DSDN_SDK_LIBRARY="$library" PYTHONPATH="$root/sdks/python" PYTHONDONTWRITEBYTECODE=1 python3 use.py "$1"
    says "one two"
}
sdk_runs public
sdk_runs local

echo "== a disagreement"
echo 'import os; print("dice:"); print(os.urandom(16).hex()); open("/data/thrown", "w")' >dice.py
mkdir kept && touch kept/old
ends 3 dsdn run --public dice.py --fast --data kept
thrown=$(tail -1 out)
for text in "first differ in line 2" ": $thrown" "was not repeated"; do says "$text" err; done
[ "$(grep -oE ': [0-9a-f]{32}$' err | sort -u | wc -l)" = 2 ] || fail "two different lines are not shown: $(cat err)"
[ ! -e kept/thrown ] || fail "a result that is not confirmed has replaced --data"
is_timed() { [ -n "$(row '.state == 3 and (.second_cpu_ns // 0 | tonumber) > 0')" ]; }
await is_timed || fail "the second node has stated no time: $(row true)"
ends 3 dsdn run dice.py --fast --on any
says "first differ in line 2" err

echo "== a refusal"
# The first run again, as an exact one on a machine that no catalog has.
row '.state == 2' | jq --arg id "$(printf %064d 1)" '{type: "WorkloadSubmitted", version: 1, payload: (
    {kind, "module": .["module"], input, store, program: $id, input_hash, state_root_before, cpu, memory_mb, steps_max: "1800000000000",
     workload: $id, deadline: ((now + 600) * 1000 | floor | tostring), max_fee: {asset: 0, units: "1000000000"}, disk_gb: 0, gpu: 0,
     replicas: 2, consensus: 0})}' >event.json
before=$(balance)
ends 0 dsdn send event.json
ends 6 dsdn result "$(dsdn status --json | jq -r '.details.workloads[-1].id')"
says "declined it; the fee was refunded" err
[ $((before - $(balance))) -lt 1000000 ] || fail "it cost $((before - $(balance))) base units"

echo "== the SDK, privately"
sdk_runs private
says "it ran privately on 2 nodes" err

echo "== a deployment"
mkdir large
echo 'print(len(b"x" * (470 << 20)))' >large/main.py # it fits into 512 MiB, but only just
printf '%s\n' "type: ai" "visibility: public" "tier: silver" "max_cost: 0.0001" >large/dsdn.yaml
count=$(row true | wc -l)
ends 6 dsdn deploy large
says "max_cost is 0.0001" err
says "and 1024 MiB" err
[ "$(row true | wc -l)" -le "$count" ] || fail "a run above max_cost was submitted"
echo 'print(len(b"x" * (600 << 20)))' >large/main.py
sed -i 's/max_cost: .*/max_cost: 5/' large/dsdn.yaml
ends 0 dsdn deploy large --json
holds '.details | .intent.tier == "silver" and .spec.memory_mb == 1024 and .outcome == "succeeded"'
echo 'print(len(b"y" * (601 << 20)))' >large/main.py
ends 0 dsdn deploy large
says 630194176
! grep -q measuring err || fail "the second version was measured too"
exit "$failed"
