#!/bin/bash
# The tools of the engine on a Phantom log: replay, checkpoints, resuming, queries, proofs, the mirror and the dashboard.
# usage: test_phantom_tools.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/../e2e/cli.sh"
needs postgres
tests=$(realpath "$(dirname "$0")/..")
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
declare -A pid=()
trap 'postgres_stop; clean_up "${pid[@]}"' EXIT
# shellcheck source=tests/e2e/postgres.sh
. "$tests/e2e/postgres.sh"
cd "$work" || exit 1
export TMPDIR=$work

holds() { jq -e "$1" out >/dev/null || fail "not $1: $(head -c 900 out)"; }

# The fixture, and then more empty anchors than a pipe holds lines of findings.
mkdir story
cp "$tests/phantom/fixtures/mine-bond-and-pay/story.txt" story
last=$(($(dsdn-replay story --json | jq .batches) - 1))
printf 'batch\n%.0s' {1..800} >>story/story.txt
succeeds dsdn-replay export story -o long.dsdn
succeeds dsdn-replay export long.dsdn --to "seq:$last" -o log.dsdn
succeeds dsdn-replay export log.dsdn -o directory/

# ---- every source has the same root, with and without verification
ends 0 dsdn-replay log.dsdn --json
root=$(jq -r .root out)
for source in log.dsdn directory; do
    ends 0 dsdn-replay --verify "$source" --jobs 3 --expect-root "$root" --json
    holds '.assurance == "authorised"'
done
succeeds dsdn-replay --verify - --expect-root "$root" <log.dsdn
succeeds dsdn-replay checkpoint create log.dsdn --at seq:5 -o checkpoint
succeeds dsdn-replay --verify log.dsdn --from checkpoint:checkpoint --expect-root "$root"
refuses 1 'browser verifier' dsdn-replay capsule log.dsdn -o capsule.html

# ---- interrupted and resumed.  The pipe for findings holds the program up until it is read.
mkfifo pipe
dsdn-replay --verify long.dsdn --root-every 1 --fingerprint --state saved --events-out pipe >out 2>err &
pid[replay]=$!
exec 3<>pipe
read -r -t "$patience" _ <&3 || fail "no line of findings came"
kill -INT "${pid[replay]}"
exec 4<pipe 3<&-
cat <&4 >/dev/null
wait "${pid[replay]}"
[ $? = 5 ] || fail "the run was not interrupted: $(head -c 300 err)"
succeeds dsdn-replay --verify long.dsdn --root-every 1 --fingerprint --state saved --resume --expect-root "$(dsdn-replay long.dsdn --json | jq -r .root)"

# ---- queries, explanations and proofs
ends 0 dsdn-replay query log.dsdn --table output --at seq:0 --format ndjson
holds '.value == "12503000000" and .mature_at == "2"'
mint=$(jq -r .id out)/0
ends 0 dsdn-replay why log.dsdn --table output --key "$mint" --format story
says 'anchor 0 '
says MintSubmitted
says UtxoTxSubmitted
ends 0 dsdn-replay why log.dsdn --event 1.0.1 --format story
says IMMATURE
ends 0 dsdn-replay inspect log.dsdn --where 'outcome == CONFLICT' --format table
says 'anchor 2 '
ends 0 dsdn-replay explain IMMATURE
says 'catalogue phantom'
succeeds dsdn-replay prove log.dsdn --table route --key 0/1 -o present.proof
ends 0 dsdn-replay prove --check present.proof --root "$root"
says 500000000
succeeds dsdn-replay prove log.dsdn --table output --key "$mint" -o spent.proof
ends 0 dsdn-replay prove --check spent.proof --root "$root"
holds ".present == false"
ends 3 dsdn-replay prove --check spent.proof --root "$(dsdn-replay log.dsdn --to seq:0 --json | jq -r .root)"

# ---- the mirror
postgres_init -c autovacuum=off -c fsync=off || exit 1
succeeds dsdn-mirror --log directory --once --events --listen 127.0.0.1:0
same_tables log.dsdn || fail "the mirror's tables are not the state"
[ "$(sql "SELECT encode(root, 'hex') FROM dsdn.position")" = "$root" ] || fail "the mirror has another root"
[ "$(sql "SELECT count(*) FROM dsdn.event WHERE type = 'BondLocked'")" = 4 ] || fail "the mirror lacks events"

# ---- the dashboard shows the rows that `query` has at the same batch
dsdn-replay serve log.dsdn --listen 127.0.0.1:0 >line 2>err </dev/null &
pid[serve]=$!
wait_line line
url=$(text listening line)
for at in "$last" 0 3 6; do
    fetch "$url/dashboard/rows?at=$at" >out
    holds ".state.time_ms == $at and .state.recent[0].sequence == $at"
    for table in ledger seat route; do
        dsdn-replay query log.dsdn --table $table --at "seq:$at" --format ndjson | jq -c 'del(.names)' >rows
        jq -c ".state.tables.$table.list[]" out | cmp -s - rows || fail "table $table differs at batch $at: $(head -c 600 rows)"
    done
done
holds '.state.tables.seat | .count == 4 and .sums.bond == "4000000000"'
fetch "$url/dashboard/catalogue" >out
holds '.time_unit == "anchor" and .view == "phantom" and .pages == ["state", "log"]'
if can_run "the page" browser; then
    succeeds node "$tests/browser/dashboard.js" "$url/" phantom
fi
exit $failed
