#!/bin/bash
# bench/headline with small inputs, in a copy of bench/ without git, and the way of its figures into the manual.
# usage: test_headline.sh DIRECTORY with the programs and those of the race
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
source_dir=$(realpath "$(dirname "$0")/../..") bin=$(realpath "$1")
needs python3 jq curl "$bin/bench-old-network"
work=$(in_memory)
trap clean_up EXIT
after_failure() { exit 1; }
cd "$work" || exit 1
export TMPDIR=$work
cp -r "$source_dir/bench" "$source_dir/README.md" .
holds() { jq -e "$1" results >/dev/null || fail "$1 does not hold: $(head -c 2000 results)"; }
edit() { jq "$@" results >edited && mv edited results || fail "cannot apply $*"; }
all=(bench/all --small --results results)

# ---- the headline ----
ends 0 bench/headline --small --results results --bin "$bin"
says "every engine reached the digest ade8e5ddbd3664ad4129ecd727f83c1932bef0cb7aefe93bfdab12ffdeb6f922"
says "The verdict is canonical"
says "signature of 5,000 events in"
says "times SQLite's with the same checks"
holds '(.runs | keys) == ["busy", "month", "race", "verify"] and all(.runs[].figures[]; .value > 0)'
holds '["C loop", "LMDB", "SQLite", "SQLite, verified", "dsdn-replay --verify", "1,000 authors: dsdn-replay --verify",
    "New authors: SQLite, verified"] - [.runs.race.figures[].row] == []'

# Both kinds of log have the protocol that the result names, which is the newest.
protocol=$(jq -r .protocol results)
ends 0 "$bin/dsdn-replay" --version
says "to $protocol)"
ends 0 env PATH="$bin:$PATH" bash -c '. bench/lib/logs.sh && make_log events log.dsdn --events 50 && make_log network net --heights 20'
for log in log.dsdn net/data/log; do
    ends 0 "$bin/dsdn-replay" query $log --table head --format ndjson
    says "\"$((${protocol%%.*} << 32))\""
done

# ---- an engine with another state loses the race ----
race=(bench/race/run --bin "$bin" --events 1000 --rounds 1 --inputs stores --only lmdb --logs sequencer)
ends 0 "${race[@]}" --old "$bin"
says "Older dsdn-replay --verify"
ends 0 "${race[@]}" --seed 2
cp stores/sequencer-1000-2/lmdb stores/sequencer-1000-1/
ends 2 "${race[@]}"
says "the digest of lmdb" err
! grep 'An event' out || fail "a wrong result has figures"

# ---- a second run measures only what was disturbed, and a failure leaves no old figures ----
as_listed() { # OPTION...: gives every benchmark an undisturbed result with its command
    edit --rawfile list <(bench/all --list "$@") 'reduce ($list | scan("(\\S+) +(.*)")) as [$name, $command] (.;
        .runs[$name] |= {seconds: 1, met_targets: true, figures: [{row: $name, column: "Size", value: 12345.6, unit: "MB"}]} + . +
            {$command, other_work: 0})'
}
as_listed --small
edit '.runs.verify.other_work = 1'
ends 0 "${all[@]}" --bin "$bin"
[ "$(grep -o '^== [a-z-]*' out)" = "== verify" ] || fail "it did not continue: $(cat out)"
mkdir few && ln -s "$bin/dsdn-replay" few/
ends 2 "${all[@]}" --bin few periods
says "lacks bench-old-network" err
holds '.runs.periods == null and .runs.race != null'

# ---- a result says how its benchmark ended, and what ran beside it ----
periods_ends_with() { printf '%s\n' '#!/bin/sh' 'echo "A day | Time = 2 s"' "exit $1" >bench/periods; }
periods_ends_with 3
while :; do :; done &
spinner=$!
"${all[@]}" --bin "$bin" periods >out 2>err
status=$?
kill $spinner
[ $status = 0 ] || fail "a missed target gives status $status: $(cat err)"
says "Missed a target: periods"
holds '.runs.periods | .met_targets == false and .other_work > 0 and .figures[0].value == 2'
periods_ends_with 1
ends 2 "${all[@]}" --bin "$bin" periods
says "it ended with status 1" err
holds '.runs.periods == null'

# ---- one file has the results of one machine ----
ends 2 flock results.lock "${all[@]}" --bin "$bin"
says "another run is writing" err
edit '.machine = "another machine"'
ends 2 "${all[@]}" --bin "$bin"
says "on another machine, but this is" err

# ---- publishing ----
ends 2 bench/publish results
says "periods has no result" err
says "race ran as" err
as_listed
edit '.runs.month.other_work = 1'
ends 2 bench/publish results
says "month ran while other programs" err
cmp README.md "$source_dir/README.md" || fail "refused figures were published"

as_listed
edit '(.runs.race.figures[] | select(.column == "An event")) |= (.value = if .row == "SQLite" then 400 else 100 end)'
ends 0 bench/publish results
says "on another machine" README.md
without_figures() { sed '/^## Performance/,/^## /{/^## /!d}' "$1"; }
cmp <(without_figures README.md) <(without_figures "$source_dir/README.md") || fail "the rest of the README has changed"
page=docs/reference/benchmarks.md
says "| SQLite | 400 ns | 1 |" $page
says "| upload | 12,300 MB |" $page
while read -r name command; do grep -qxF "$command" $page || fail "the page lacks $name"; done < <(bench/all --list)
ends 0 python3 -c 'from xml.etree import ElementTree
*_, before, _, label, last, _ = ElementTree.parse("docs/pictures/race.svg").getroot()
assert (label.text, int(last.get("width"))) == ("SQLite", 4 * int(before.get("width")))'
ends 0 bench/publish --check
edit '.machine = "a third machine" | .runs.upload.figures[0].value = 1'
ends 2 bench/publish --add upload results
says "would not name the machine of upload" err
ends 0 bench/publish --add busy results
says "on another machine:" README.md
says "with a later build on a third machine" README.md
says "| upload | 12,300 MB |" $page
edit '.machine = "4 cores (A fourth; AVX2)"'
ends 0 bench/publish --add race results
says "(later build, A fourth)" README.md
says "with a later build on 4 cores (A fourth; AVX2)" $page
ends 0 bench/publish --check
echo "A note." >>$page
ends 2 bench/publish --check
says "$page is out of date" err

[ ! -e "$source_dir/bench/results.json" ] || ends 0 "$source_dir/bench/publish" --check
