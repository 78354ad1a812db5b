#!/bin/bash
# `dsdn run --each`: jobs are spread, limited in cost and committed once, whatever changes or is killed.
# usage: test_run_each.sh DIRECTORY with the programs
set -u
root=$(realpath "$(dirname "$0")/../..")
# shellcheck source=tests/e2e/images.sh
. "$root/tests/e2e/images.sh"
start_image_network "$1" DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges network_price=20000000 contract_hour_ms=3600000"
client=
trap 'stop_image_network $client' EXIT
mkdir laptop && cp "$DSDN_HOME"/{network,key} "$dev/genesis.json" laptop

control() { DSDN_BIN=$(dirname "$(command -v dsdn)") succeeds "$root/scripts/dev-run.sh" "$@"; }
id_of() { text node "$dev/node-$1.out"; }
rows() { dsdn-replay query "$dev/coordinator/log" --require authorised --table workload --format ndjson --quiet; }
submitted() { rows | wc -l; }
has_submitted() { [ "$(submitted)" -ge "$1" ]; }
seen=0
costs() { # COUNT: so many workloads have come since the last call
    local now
    now=$(submitted)
    [ $((now - seen)) = "$1" ] || fail "line ${BASH_LINENO[0]}: $((now - seen)) workloads were submitted, not $1"
    seen=$now
}
# outputs_are ADDRESS SUFFIX: it has exactly one output for each file of ./texts.
outputs_are() {
    rm -rf got
    ends 0 dsdn sync "$1" got --home laptop
    diff <(find got -name '*.out' -printf '%f ' -exec cat {} \; | sort) \
        <(find texts -type f -printf '%f.out ' -exec sed "s/.*/\U&\E$2/" {} \; | sort) || fail "line ${BASH_LINENO[0]}: the outputs in $1 differ"
}

cat >upper.py <<'END'
import os, pathlib, sys, time
time.sleep(float(os.environ.get("PAUSE", 0)))
for path in pathlib.Path("/in").rglob("*.txt"):
    text = path.read_text().strip()
    if text == "crash":
        raise ValueError(f"{path} is broken")
    pathlib.Path(f"/data/{path.name}.out").write_text(text.upper() + "".join(sys.argv[1:]) + "\n")
END
mkdir -p texts/sub
for name in a b c d e f sub/g sub/h z; do echo "text $name" >"texts/$name.txt"; done
echo crash >texts/c.txt
store() { ends 0 dsdn sync texts dsdn://texts/all --delete; }
store
each=(dsdn run upper.py --fast --each dsdn://texts/all)
slots=("${each[@]}" --on "$(id_of 1)" --on "$(id_of 2)" --on "$(id_of 3)" --json)

# ---- what is refused before anything is paid
refuses 1 "needs a bucket for the outputs" "${slots[@]/--json/--quiet}"
refuses 1 "this run is local" "${each[@]}" --local -o dsdn://upper
refuses 1 "dsdn sync" dsdn run upper.py --fast --private --each texts -o dsdn://upper
refuses 1 "overlap" "${each[@]}" --private --on any -o dsdn://texts/all/out
refuses 1 "private" "${each[@]}" --public -o dsdn://upper
refuses 1 "is a file" dsdn run upper.py --fast --private --on any --each dsdn://texts/all/a.txt -o dsdn://upper
refuses 2 "missing" dsdn run upper.py --fast --private --on any --each dsdn://texts/missing -o dsdn://upper
refuses 6 "of the limit of 0.00000100" "${each[@]}" --private --on any -o dsdn://upper --max-cost 0.000001
costs 0

# ---- five jobs on three nodes, of which one crashes
ends 6 "${slots[@]}" --group 2 --env NOTE=x -o dsdn://upper
holds '.details | [.inputs, .jobs, .finished, .failed] == [9, 5, 4, 1] and [.failures[].input] == ["c.txt"]'
holds '.details | (.spent_at_most | tonumber) as $spent | $spent > 0 and $spent <= (.cost_limit | tonumber)'
says "/in/c.txt is broken" err
says "the cost limit is" err
says "4 of 5 jobs finished, 0 running, 1 failed" err
diff <(rows | jq -r .node | sort -u) <(for n in 1 2 3; do id_of $n; done | sort) || fail "the jobs did not run on the three allowed nodes"
costs 5

# ---- repeating does only what is missing
ends 6 "${slots[@]}" --group 2 --env NOTE=x -o dsdn://upper
holds '.details | [.finished_before, .finished, .failed] == [4, 4, 1]'
costs 1
echo "text c" >texts/c.txt && store
ends 0 "${slots[@]}" --group 2 --env NOTE=x -o dsdn://upper
costs 1
outputs_are dsdn://upper ""
[ -e got/sub/g.txt/h.txt.out ] || fail "a job's folder is not named after its first input: $(find got -type f)"
ends 0 "${each[@]}" --on any --json --group 7 --env NOTE=x --memory 300 --seconds 99 -o dsdn://upper --home laptop
holds '.details | [.jobs, .finished_before, .spent_at_most] == [5, 5, "0"]'
costs 0

# ---- another program replaces all outputs, also in other groups
ends 0 "${slots[@]}" --group 3 -o dsdn://upper -- '!'
costs 3
outputs_are dsdn://upper '!'

# ---- a lost output costs no job; a new input, and a group without its first one, cost one each
ends 0 dsdn rm dsdn://upper/a.txt/b.txt.out
ends 0 "${slots[@]}" --group 3 -o dsdn://upper -- '!'
holds '.details | [.jobs, .finished_before] == [3, 2]'
costs 0
echo "text 0" >texts/0.txt && rm texts/d.txt && store
ends 0 "${slots[@]}" --group 3 -o dsdn://upper -- '!'
holds '.details | [.jobs, .finished_before] == [4, 2]'
costs 2
outputs_are dsdn://upper '!'

# ---- a killed client pays for no job twice, even if another home goes on
drawn=("${each[@]}" --private --on any --group 2 --env PAUSE=1 -o dsdn://upper)
for count in 1 3; do
    "${drawn[@]}" -- '?' >out 2>err </dev/null &
    client=$!
    await has_submitted $((seen + count)) || fail "no jobs were submitted: $(cat err)"
    kill -9 $client
    wait $client 2>/dev/null
done
ends 0 "${drawn[@]}" --home laptop -- '?'
costs 5
outputs_are dsdn://upper '?'

# ---- the limit stops a command midway, and the next one goes on
ends 0 "${each[@]}" --private --on any --group 5 --json -o dsdn://priced/measured
two_jobs=$(jq -r '.details.spent_at_most | tonumber / 1e8' out)
costs 2
ends 6 "${each[@]}" --private --on any --group 2 --json -o dsdn://priced/limited --max-cost "$two_jobs"
holds '.details | .finished >= 1 and .finished < 5 and (.spent_at_most | tonumber) <= (.cost_limit | tonumber)'
ends 0 "${each[@]}" --private --on any --group 2 -o dsdn://priced/limited
costs 5
outputs_are dsdn://priced/limited ""

# ---- a node is killed while it has a job, and does not return
"${slots[@]}" --group 2 --env PAUSE=6 --timeout 40 -o dsdn://upper -- . >killed.out 2>killed.err </dev/null &
client=$!
find_victim() {
    local busy n
    busy=$(rows | jq -r 'select(.state == 1) | .node')
    for n in 1 2 3; do [[ $busy != *"$(id_of $n)"* ]] || victim=$n; done
    [ -n "${victim:-}" ]
}
await find_victim || fail "no job runs: $(cat killed.err)"
control kill "$victim"
wait $client || fail "the jobs did not go to the other nodes: $(cat killed.err)"
says "does not answer" killed.err
outputs_are dsdn://upper .
(($(submitted) - seen <= 7)) || fail "more than the two jobs of the killed node's slot were repeated"
exit $failed
