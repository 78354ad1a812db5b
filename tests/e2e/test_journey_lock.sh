#!/bin/bash
# A file, a snapshot and a backup are locked.  A thief with all the keys then asks the log itself to delete every object, which no check of
# the client can prevent.  What was not locked is lost, and the rest is restored.
# usage: test_journey_lock.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
start_storage_journey "$1"

rows() { dsdn-replay query "$dev/coordinator/log" --require authorised --table "$1" --format ndjson --quiet; } # TABLE
locked_chunks() {
    rows chunk | jq -c --slurpfile objects objects 'select(.object | IN($objects[] | select(.locked_ms).object)) | [.chunk, .deleted, .holders]'
}

destroy() { # KEY: sends all three kinds of removal for all that it owns.  The events of a transaction succeed or fail one by one.
    jq -s --arg owner "$(dsdn key "$1")" --slurpfile chunks chunks '[.[] | select(.owner == $owner) | .object as $object |
        ($chunks[] | select(.object == $object) |
            {type: "ReplicaRemoved", payload: {chunk, node: .holders[], reason: 0}},
            {type: "DeleteRequested", payload: {target: .chunk, kind: 1, reason: 0}}),
        {type: "DeleteRequested", payload: {target: .root, kind: 0, reason: 0}}]' objects >events
    ends 3 dsdn send events --key "$1"
}
refusals() { dsdn-replay inspect "$dev/coordinator/log" --require authorised --format ndjson --quiet | grep -c '"code":"OBJECT_LOCKED"'; }
all_refused() { [ "$(refusals)" = $((5 * $(wc -l <before))) ]; } # an object, its one chunk and three replicas

mkdir photos server
for file in ledger contract unlocked photos/a server/b; do head -c 200000 /dev/urandom >$file; done
month=$((($(date +%s) + 29 * 86400) * 1000))
ends 0 dsdn upload ledger --lock 30d --yes
ends 0 dsdn upload contract unlocked
ends 0 dsdn lock --yes contract 30d
ends 0 dsdn sync photos dsdn://photos
ends 0 dsdn bucket snapshot create photos kept --lock 30d --yes
ends 0 dsdn backup server dsdn://web --lock 30d --yes
ends 0 dsdn bucket verify web server
ends 0 dsdn rent
says "when its locks end, your locked data costs" err
says "next month"
ends 0 dsdn rent --json
jq -e '.details | ([., .spaces[]] | map(.bytes | tonumber) | add) as $bytes | $bytes > (.bytes | tonumber) and
    ((.funds.rent_per_month | tonumber) - $bytes * (.price | tonumber) / 1073741824 | fabs <= 1)' out >/dev/null ||
    fail "next month's rent is not that of the files and the buckets: $(<out)"

refuses 6 "nobody can delete it" dsdn rm ledger
refuses 2 "locked until" dsdn bucket snapshot delete photos kept
ends 0 dsdn s3 key add thief --data stolen # writes the key that owns the buckets' objects

rows object >objects
rows chunk >chunks
jq -es --argjson month "$month" 'all(.locked_ms // $month | tonumber >= $month)' objects >out || fail "a lock ends too early"
locked_chunks >before
destroy "$DSDN_HOME/key"
destroy stolen/space.key
await all_refused || fail "the log has refused $(refusals) removals of $(wc -l <before) locked objects"
succeeds diff before <(locked_chunks)

rm -r "$DSDN_HOME"
ends 2 dsdn get unlocked -o - --home laptop
! dsdn ls dsdn://web --home laptop >out 2>err || fail "the thief has not destroyed the bucket"
for file in ledger contract; do
    ends 0 dsdn get $file -o - --home laptop
    succeeds cmp $file out
done
for bucket in photos web; do ends 0 dsdn bucket recover $bucket --before now -o $bucket.recovered --home laptop; done
succeeds diff -r photos photos.recovered
succeeds diff -r server "web.recovered$work/server"
