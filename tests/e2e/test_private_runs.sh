#!/usr/bin/env bash
# Private runs on five nodes: consent, every kind of program, and that only the chosen nodes ever see the marker text.
#   test_private_runs.sh DIRECTORY
set -u
root=$(realpath "$(dirname "$0")/../..")
# shellcheck source=tests/e2e/images.sh
. "$root/tests/e2e/images.sh"
needs wasi script qemu-system-x86_64
start_image_network "$1" DSDN_OPERATORS=5 DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges"

marker=marker$RANDOM$RANDOM$RANDOM
control() { DSDN_BIN=$(dirname "$(command -v dsdn)") succeeds "$root/scripts/dev-run.sh" "$@"; }
id_of() { text node "$dev/node-$1.out"; }
row() { dsdn-replay query "$dev/coordinator/log" --require authorised --table "$1" --format ndjson --quiet | jq -c "select(.$1 == \"$2\")"; }
traces() { grep -rlF --exclude-dir=user "$marker" "$dev" 2>/dev/null; find "$dev" -name "*$marker*" 2>/dev/null; }
has_traces() { [ -n "$(traces)" ]; }
has_no_traces() { ! has_traces; }

mkdir in data
cat >"$marker.py" <<END
import os, sys
found = ['$marker', sys.stdin.read(), sys.argv[1], os.environ['NOTE'], open('/in/$marker').read(), open('/data/old').read()]
print(found.count('$marker'), found[0])
print('log', found[0], file=sys.stderr)
open('/data/new', 'w').write(found[0])
END
printf %s "$marker" | tee input "in/$marker" >data/old
job=("$marker.py" --input input --dir in --env "NOTE=$marker" --data data)

# ---- an exact run on drawn nodes ----

refuses 1 "choose who may read this run" dsdn run --quiet "${job[@]}" -- "$marker"
ends 0 dsdn run --private --quiet --json "${job[@]}" -- "$marker"
holds ".details | .output == \"6 $marker\n\" and (.readers | length) == 4 and (.workload.nodes | length) == 2 and .workload.nodes - .readers == []"
says "operators of these nodes can read it: $(jq -r '.details.readers[0][:16]' out)" err
says "it ran privately on 2 nodes: $(jq -r '.details.workload.nodes[0][:16]' out)" err
says "$marker" data/new
workload=$(jq -r .details.workload.id out)
for n in 1 2 3 4 5; do
    if jq -e --arg id "$(id_of $n)" '.details.readers | index($id)' out >/dev/null; then reader=$n; else fifth=$n; fi
done

mkdir -m 700 second
cp "$dev"/user/{key,network} second/
cp "$dev/genesis.json" second/
ends 0 dsdn result "$workload" --home second --data restored
says "6 $marker"
says "$marker" restored/new
ends 0 dsdn logs "$workload" --home second --full
says "log $marker"
refuses 2 "the run is private" dsdn result "$workload" --home "$dev/operator"

# ---- the fifth node ----

row workload "$workload" >row.json
for part in module store input; do
    row object "$(jq -r .$part row.json)" >object.json
    get=(dsdn get "$(jq -r .root object.json)" --owner "$(jq -r .owner object.json)" --home second -o -)
    refuses 2 "not for this key" "${get[@]}" --key "$dev/node-$fifth/key"
    ends 0 "${get[@]}" --key "$dev/node-$reader/key"
done
says "$marker"

# ---- named nodes ----

cat >echo.c <<END
#include <stdio.h>
#include <unistd.h>
int main(void)
{
    char text[100] = "";
    FILE *input = fopen("/input", "r");
    if (!input || !fgets(text, sizeof text, input)) return sleep(600);
    printf("$marker %s", text);
    return 3;
}
END
succeeds cc -static -o echo echo.c
on() { ends "$1" dsdn run --on "$(id_of "$2")" --json "${@:3}"; } # STATUS NODE ARGUMENT...
contracts=()
for n in "$reader" "$fifth" "$fifth"; do
    on 6 "$n" ./echo --input input --seconds 600
    holds ".details | .output == \"$marker $marker\" and .exit_code == 3 and .readers == [\"$(id_of "$n")\"] and .workload.nodes == .readers"
    contract=$(jq -r .details.workload.contract out)
    [ "${contracts[n]:=$contract}" = "$contract" ] || fail "the second run did not reuse the slot"
done
refuses 6 "does not offer so much --memory" dsdn run ./echo --on "$(id_of 1)" --memory 5000
refuses 6 "more than --fee" dsdn run ./echo --on "$(id_of 1)" --seconds 1800 --fee 0.01

# Submits the first run's files again, as another workload.
resubmit() { # NODE [JQ FILTER]
    submissions=$((submissions + 1))
    jq --arg contract "${contracts[$1]}" --arg id "$(printf %064d $submissions)" '{type: "WorkloadSubmitted", version: 2, payload: (
        {kind, "module": .["module"], input, store, program, input_hash, state_root_before, cpu, memory_mb, steps_max: (.steps_max | tostring),
         workload: $id, deadline: ((now + 600) * 1000 | floor | tostring), max_fee: {asset: 0, units: "0"}, pricing: 2, $contract,
         disk_gb: 0, gpu: 0, replicas: 0, consensus: 0, task_template: 0, rows: 0, inner: 0, columns: 0} | '"${2:-.})}" row.json >event.json
    ends 0 dsdn send event.json
}
submissions=0
resubmit "$fifth"
until_says "it is private, and not for this node" "$dev/node-$fifth.log"
resubmit "$reader"
until_says "its private files were not made for this workload" "$dev/node-$reader.log"
resubmit "$reader" '.program = .input_hash'
until_says "its machine is not in this node's catalog" "$dev/node-$reader.log"
[ "$(row contract "${contracts[fifth]}" | jq -c '[.state, .missed]')" = '[0,0]' ] || fail "declining has harmed the contract"

# ---- WebAssembly ----

link=-Wl,--stack-first,-z,stack-size=1048576
succeeds clang --target=wasm32-wasi --sysroot=/usr $link -o probe.wasm "$root/tests/wasi/probe.c"
succeeds clang --target=wasm32 -O2 -mbulk-memory -nostdlib $link,--no-entry -o words.wasm "$root/docs/examples/guest/words.c"
dsdn run probe.wasm --local --seed 1 --time 5 --env "NOTE=$marker" -- world >expected
ends 0 dsdn run probe.wasm --private --yes --seed 1 --time 5 --env "NOTE=$marker" -- world
cmp -s out expected || fail "a private WASI program prints $(cat out)"
ends 0 dsdn run probe.wasm --on any --time 5 -- world
! dsdn run probe.wasm --local --time 5 -- world | cmp -s - out || fail "the random bytes of a private run are predictable"
on 0 "$reader" probe.wasm --data data -- append /data/old x
holds '.details.workload.kind == "image"'
on 6 "$reader" probe.wasm --data data -- crash /data/old
holds '.details.log | contains("the module trapped")'
[ "$(cat data/old data/new)" = "${marker}x$marker" ] || fail "/data has $(cat data/*)"
ends 0 dsdn run words.wasm --local --input input --store-after first
ends 0 dsdn run words.wasm --local --input input --store first --store-after expected
ends 0 dsdn run words.wasm --on any --nodes 1 --input input --store first --store-after store
cmp -s store expected || fail "the store of a bare module differs"

# ---- on a terminal it asks who may read it; test_privacy has the question about an operator ----

reply() { echo "$1" | script -qec "dsdn run words.wasm --input input" /dev/null >out; }
! reply y || fail "it ran without an audience"
says "nothing was run"
reply private || fail "it did not run with an answer: $(cat out)"
says "Who may read the program"
says "it ran privately on 2 nodes"

# ---- only rented slots keep layers, and nothing remains after a crash ----

sellers=()
for n in 1 2 3 4 5; do
    dsdn-replay query "$dev/coordinator/log" --require authorised --table contract --format ndjson --quiet | grep -q "$(id_of $n)" && sellers+=("$n")
done
has_traces_only_in_slots() { ! traces | grep -qvE "/node-($(IFS='|' && echo "${sellers[*]}"))/layers/"; }
await has_traces_only_in_slots || fail "the marker is in $(traces)"
for n in "${sellers[@]}"; do control kill "$n" && control again "$n"; done
await has_no_traces || fail "after a restart, the marker is in $(traces)"
on 0 "$reader" ./echo --no-wait --seconds 600
await has_traces || fail "the search does not find the layer of a running program"
control kill "$reader"
DSDN_NODE_COMPUTE_IMAGES=0 DSDN_NODE_OFFER_IMAGES=0 control again "$reader"
await has_no_traces || fail "after a crash, the marker is in $(traces)"
ends 0 dsdn-replay inspect "$dev/coordinator/log" --require authorised --format ndjson
says "$workload"
! grep -e "$marker" -e "$(printf %s "$marker" | od -An -tx1 | tr -d ' \n')" out || fail "the log has the marker"
