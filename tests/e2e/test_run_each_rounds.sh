#!/bin/bash
# `dsdn run --each` with many small jobs: they are submitted together, whatever their keys and their audience, and
# their results outlast a killed client and a killed node.
# usage: test_run_each_rounds.sh DIRECTORY with the programs
set -u
root=$(realpath "$(dirname "$0")/../..")
# shellcheck source=tests/e2e/images.sh
. "$root/tests/e2e/images.sh"
start_image_network "$1" DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges contract_hour_ms=3600000"
client=
trap 'stop_image_network $client' EXIT

id_of() { text node "$dev/node-$1.out"; }
workloads() { dsdn-replay query "$dev/coordinator/log" --require authorised --table workload --format ndjson --quiet; }
accepted() { # EVENT
    dsdn-replay inspect "$dev/coordinator/log" --require authorised --where "type == $1 && outcome == OK" --format ndjson --quiet
}
rounds() { accepted WorkloadSubmitted | jq -r .transaction_id | sort -u | wc -l; }
control() { DSDN_BIN=$(dirname "$(command -v dsdn)") succeeds "$root/scripts/dev-run.sh" "$@"; }

cat >copy.py <<'END'
import pathlib
for path in pathlib.Path("/in").rglob("*"):
    if path.is_file():
        pathlib.Path("/data/copy").write_bytes(bytes(path) + b":" + path.read_bytes())
END
# outputs_are BUCKET FOLDER: it has exactly one output for each file of that folder.
outputs_are() {
    local name
    rm -rf got expected
    ends 0 dsdn sync "dsdn://$1" got
    while IFS= read -r name; do
        mkdir -p "expected/$name"
        { printf '/in/%s:' "$name" && cat "$2/$name"; } >"expected/$name/copy"
    done < <(find "$2" -type f -printf '%P\n')
    diff -r expected got || fail "line ${BASH_LINENO[0]}: the outputs in $1 differ"
}

echo "== odd keys, in a whole public bucket"
mkdir -p texts/a.d texts/ab
for name in a a.txt a.d/a ab/c 'a b' ' lead' 'naïve 日本.txt' '-x' '100%' "it's*?"; do echo "text $name" >"texts/$name"; done
: >texts/empty
ends 0 dsdn sync texts dsdn://texts --public
public=(dsdn run copy.py --fast --public --nodes 1 --each dsdn://texts -o dsdn://copies --json)
ends 0 "${public[@]}"
holds '.details | [.inputs, .finished] == [11, 11]'
outputs_are copies texts
(($(rounds) == 2)) || fail "11 jobs took $(rounds) rounds, and not one for the first and one for the rest"
ends 0 "${public[@]}"
holds '.details | [.finished_before, .spent_at_most] == [11, "0"]'

echo "== a folder whose name begins other keys, and one without files"
ends 0 dsdn run copy.py --fast --public --each dsdn://texts/ab -o dsdn://one
outputs_are one texts/ab
ends 0 dsdn bucket create none
refuses 2 "has no files" dsdn run copy.py --fast --private --on any --each dsdn://none -o dsdn://nothing

echo "== each private job finds a draw of the two chosen operators"
mkdir few && for i in 1 2 3 4; do echo "$i" >"few/$i"; done
ends 0 dsdn sync few dsdn://few
ends 0 dsdn run copy.py --fast --nodes 2 --on "$(id_of 1)" --on "$(id_of 2)" --each dsdn://few -o dsdn://drawn
outputs_are drawn few
(($(workloads | wc -l) == 16)) || fail "$(workloads | wc -l) workloads were submitted for 16 jobs"

echo "== the client is killed, and then the node that has a job's result"
slot=(dsdn run copy.py --fast --on "$(id_of 3)" --each dsdn://few -o dsdn://survived)
is_submitted() { (($(workloads | wc -l) > 16)); }
"${slot[@]}" >out 2>err </dev/null &
client=$!
await is_submitted || fail "no job was submitted: $(<err)"
kill -9 $client
wait $client 2>/dev/null
all_ended() { workloads | jq -es 'all(.state == 2)' >/dev/null; }
await all_ended || fail "the jobs have not ended: $(workloads | jq -c .state)"
control kill 3
control again 3
ends 0 "${slot[@]}"
outputs_are survived few
(($(workloads | wc -l) == 20)) || fail "$(($(workloads | wc -l) - 16)) workloads were submitted for 4 jobs"
(($(accepted OrderPosted | wc -l) == 1)) || fail "the slot was rented $(accepted OrderPosted | wc -l) times"
exit "$failed"
