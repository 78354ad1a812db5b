#!/bin/bash
# Stories under the newest protocol, and what helps their authors: <ready>, names beside keys, and the advice about the fair clock.
# Usage: test_fixture_newest.sh BIN
# shellcheck disable=SC2016 # stories have dollar signs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
root=$(realpath "$(dirname "$0")/../..") bin=$(realpath "$1") work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1
export PATH=$bin:$PATH HOME=$work
newest=$(sed -n 's/^#define DSDN_PROTOCOL_NEWEST *DSDN_PROTOCOL(\([0-9]*\), 0, 0)$/\1.0.0/p' "$root/roles/protocol.h")

story() { # FOLDER LINE...: the first of them is line 3
    mkdir -p "$1"
    rm -f "$1/expect.txt"
    printf '%s\n' 'title t' 'why w' "${@:2}" >"$1/story.txt"
}
recorded() { story "$@" && ends 0 dsdn-replay fixture record "$1"; }
# A story that has an expect.txt and no `protocol` line, as earlier releases recorded them.
released() { story "$@" && : >"$1/expect.txt" && ends 0 dsdn-replay fixture bless "$1"; }
lacks() { ! grep -qF -- "$1" "$2" || fail "\"$1\" in $2: $(head -c 600 "$2")"; }

# ---- the tenth way.  From 2.0.0 on, a transfer to a new account costs a row fee.
accounts=('level 1' 'keys ann bob' 'account ann 10')
pays=(batch '  bundle author=ann nonce=1' '    event Transfer {"to": "$bob", "amount": 1}' 'expect account $bob {"balance": "1t"}')
story fresh "${accounts[@]}" 'parameter row_fee 0' "${pays[@]}"
ends 0 dsdn-replay fixture record fresh
says "added \`protocol $newest\`" err
[ "$(sed -n 3p fresh/story.txt)" = "protocol $newest" ] || fail "a new story: $(cat fresh/story.txt)"
ends 0 dsdn-replay fixture check --newest fresh
says '9 ways'

released old "${accounts[@]}" "${pays[@]}"
lacks protocol old/story.txt
ends 0 dsdn-replay fixture check old
says '9 ways'
[ ! -s err ] || fail "a recorded story gets a warning: $(cat err)"
ends 3 dsdn-replay fixture check --newest old
says "under protocol $newest: line 8: Transfer gives PRECONDITION/FEE_ABOVE_MAX" err
ends 3 dsdn-replay fixture coverage --newest old
refuses 1 'works only with' dsdn-replay fixture bless --newest old

released mended "${accounts[@]}" 'since 2.0.0 parameter row_fee 0' "${pays[@]}"
ends 0 dsdn-replay fixture check mended old
says 'mended has lines that only --newest plays, such as line 6 of story.txt'
says 'verdict: 2 stories passed, 1 with lines that only --newest plays'
cmp -s old/expect.txt mended/expect.txt || fail "a condition that does not hold changes the recording"
ends 0 dsdn-replay fixture check --newest mended
says '10 ways'
lacks 'not played' out
echo 'since 2.0.0 expect account $bob absent' >>mended/story.txt
ends 3 dsdn-replay fixture check --newest mended
says 'line 11: account $bob: the row exists' err
sed -i '$d' mended/story.txt

recorded new "protocol $newest" "${accounts[@]}" 'parameter row_fee 0' "${pays[@]}"
[ ! -s err ] || fail "a story with a protocol gets a warning: $(cat err)"
ends 0 dsdn-replay fixture check --newest new
says '9 ways'

# ---- conditions hold from their own version on, and cover what is indented below them
echo 'before 3.0.0 account bob 2' >shared.inc # an included file may have lines for other stories' protocols
recorded conditions 'protocol 3.0.0' "${accounts[@]}" 'since 3.0.0 account bob 1' 'include ../shared.inc' batch \
    'since 4.0.0 batch' '  bundle author=ann nonce=1' '    since 1.0.0 event Transfer {"to": "$bob",' '"amount": 1}' \
    'since 2.0.0 before 4.0.0 expect account $bob {"balance": "1t"}' 'since 4.0.0 expect account $bob {"balance": "2t"}'
ends 0 dsdn-replay fixture check --newest conditions
says '1 batch, 0 refused, 0 events, 10 ways'
while IFS='|' read -r text first second; do
    story wrong "$first" "$second" batch
    refuses 4 "$text" dsdn-replay fixture record wrong
done <<'END'
there is no protocol 70.0.0|since 70.0.0 level 1|
write a version and a statement|since 3 level 1|
write a version and a statement|before 3.0.0|
must come before|since 2.0.0 level 1|protocol 3.0.0
from OLDER|protocol 3.0.0 from 3.0.0|
and the reason|superseded by new:|
not hidden|superseded by .new: a|
beside this one|superseded by ../new: a|
one successor only|superseded by new: a|superseded by mended: b
a power of two|tree t size=4096 leaf=3000|
END

# ---- no line is lost: some play reads each one, and a condition takes only its own statement's parts
while IFS='|' read -r text first second third; do
    story wrong 'protocol 2.0.0' "${accounts[@]}" batch 'expect account $bob absent' "$first" "$second" "$third"
    refuses 4 "$text" dsdn-replay fixture record wrong
done <<'END'
line 9: there is no protocol 0.4.0|before 0.4.0 expect account $ann absent
line 9: there is no protocol 2.5.0|since 2.5.0 expect account $ann absent
line 9: this line is never played: no protocol|before 1.0.0 expect account $ann absent
line 9: this line is never played: no protocol|since 5.0.0 before 3.0.0 expect account $ann absent
line 9: this line is never played: its conditions|before 2.0.0 expect account $ann absent
line 9: this line is never played: its conditions|since 3.0.0 before 5.0.0 expect account $ann absent
line 10: this line is never played|since 3.0.0 batch|  before 5.0.0 bundle author=ann nonce=1
line 9: unknown statement|since 3.0.0 expcet account $ann absent
line 9: the JSON is not closed|since 3.0.0 expect account $ann {"balance": "10t"|expect account $ann absent
line 9: the JSON is not closed|since 3.0.0 expect account $ann {"balance": "10t"|before 3.0.0 expect account $ann absent}
line 10: `expect` is indented below line 9|since 3.0.0 expect account $bob absent| expect account $ann absent
line 10: `expect` is indented below line 9|before 3.0.0 expect account $bob absent| expect account $bob absent
line 11: `expect` is indented below line 9|since 3.0.0 batch|  bundle author=ann nonce=1|  expect account $ann absent
line 11: `bundle` is indented below line 10|batch|  since 3.0.0 bundle author=ann nonce=1|   bundle author=ann nonce=2
indent the bundle below it|since 3.0.0 batch|bundle author=ann nonce=1
END
echo 'before 1.0.0 account bob 1' >shared.inc
refuses 4 'line 1: this line is never played' dsdn-replay fixture check conditions

# ---- an upgrade goes to the protocol under test
upgrade() { # MAJOR
    recorded upgrade 'protocol 3.0.0 from 2.0.0' 'recut no: heights' 'keys fay' 'founders 1 of fay' batch '  bundle author=fay nonce=1' \
        "    event UpgradeScheduled {\"major\": $1, \"height\": 1}" batch
}
upgrade '"protocol"'
ends 0 dsdn-replay fixture check --newest upgrade
says '7 ways'
ends 0 dsdn-replay fixture coverage --newest upgrade
says 'event never accepted: UpgradeScheduled' # it ran under 2.0.0
upgrade 3
refuses 4 "ends under protocol 3.0.0, but it tests $newest" dsdn-replay fixture check --newest upgrade

# ---- a superseded story must fail under the newest protocol, and its successor must pass
superseded() { # SUCCESSOR [LINE]
    released gone "superseded by $1: row fees" "${accounts[@]}" "${2:-}" "${pays[@]}"
}
for successor in new mended; do
    superseded $successor
    ends 0 dsdn-replay fixture check --newest gone
    says "not played under protocol $newest: gone is superseded by $successor"
    says '9 ways'
done
ends 0 dsdn-replay fixture check --newest gone new --junit report.xml
says 'verdict: 2 stories passed, 1 not played under the newest protocol'
says 'tests="3" failures="0" errors="0"' report.xml
grep -q 'name="gone (newest protocol)".*<skipped message="not played.* by mended"/>' report.xml || fail "not skipped: $(cat report.xml)"
superseded new 'since 2.0.0 parameter row_fee'
refuses 4 "under protocol $newest: line 7: write" dsdn-replay fixture check --newest gone
for successor in missing old gone; do
    superseded $successor
    refuses 3 "line 3: the successor $successor" dsdn-replay fixture check --newest gone
done
superseded new 'since 2.0.0 parameter row_fee 0'
refuses 3 'so it is not superseded' dsdn-replay fixture check --newest gone
ends 0 dsdn-replay fixture extract mended -o extracted
ends 0 dsdn-replay fixture check --newest extracted
says "not played under protocol $newest: extracted is extracted"
echo 'since 2.0.0 expect account $bob absent' >>extracted/story.txt
refuses 4 'cannot use `since` or `before`' dsdn-replay fixture check extracted

# ---- the list of exceptions to the coverage is exact
covers() { bash "$root/tests/checks/check_story_coverage.sh" "$bin/dsdn-replay" "$1" list; }
dsdn-replay fixture coverage --newest mended | sed -nE '/rejected/d; s/^(\w+) never \w+: +(.*)/\1 \2 for this reason/p' >exact
cp exact list
ends 0 covers mended
ends 1 covers old
grep -v FEE_ABOVE_MAX exact >list
ends 1 covers mended
says 'no story covers this under the newest protocol: code FEE_ABOVE_MAX'
echo 'event Transfer for this reason' | cat exact - >list
ends 1 covers mended
says 'remove it from the list: event Transfer'
sed '1s/ for this reason//' exact >list
ends 1 covers mended
says 'gives no reason'

# ---- <ready> works in any folder, and under every protocol that has rent
for protocol in 2.0.0 "$newest"; do
    recorded ready "protocol $protocol" 'include <ready>' 'expect replica %chunk $node1 {"state": "live"}'
done
ends 0 dsdn-replay fixture fuzz ready --seed 1 --events 100
story wrong "protocol $newest" 'include <redy>'
refuses 2 'comes with the program is <ready>' dsdn-replay fixture record wrong
story wrong "protocol $newest" 'keys uma' 'include <ready>'
refuses 4 'line 5: in line 2 of <ready>: the name uma is taken (file wrong/story.txt)' dsdn-replay fixture record wrong
for setting in 'level 1' 'parameter ring_wait_ms 5000' 'founders 2 of ann bob'; do
    story wrong "protocol $newest" 'keys ann bob' "$setting" 'include <ready>'
    refuses 4 "line 5: <ready> needs another value for \`${setting%% *}" dsdn-replay fixture record wrong
done
recorded agrees "protocol $newest" 'keys ann' 'level 2' 'parameter ring_wait_ms 0' 'founders 1 of ann' 'include <ready>'

# ---- a failure after time that the fair clock left out says so
silent() { # FOLDER TIME GIVES [LINE]
    story "$1" "protocol $newest" 'include <ready>' "$2" batch '  bundle author=uma nonce=1' \
        "    event SlashEvidenceSubmitted $3 {\"target\": \"\$node1\", \"kind\": 1}" "${4:-}"
}
advice='the fair clock left out 2870m at line 5 as an outage; to let time pass, use `run DURATION`'
silent cut 'batch time=+2d' ''
refuses 3 "$advice" dsdn-replay fixture record cut
says 'gives PRECONDITION/EVIDENCE_NOT_PROVEN' err
silent cut 'batch time=+2d' gives=EVIDENCE_NOT_PROVEN 'expect node $node1 {"status": "Quarantined"}'
refuses 3 "$advice" dsdn-replay fixture record cut
silent cut 'batch time=+2d' gives=EVIDENCE_NOT_PROVEN 'receipt pay node1 0'
refuses 4 "$advice" dsdn-replay fixture record cut
silent cut 'batch time=+2d' gives=EVIDENCE_NOT_PROVEN 'no such statement'
refuses 4 'unknown statement' dsdn-replay fixture record cut
lacks 'fair clock' err
silent cut 'batch time=+2d' gives=EVIDENCE_NOT_PROVEN
ends 0 dsdn-replay why cut --event 4.0.0 --format story
says "note: $advice"
silent fair 'run 2d' ''
ends 0 dsdn-replay fixture record fair
silent fair 'run 1h' ''
refuses 3 EVIDENCE_NOT_PROVEN dsdn-replay fixture record fair
lacks 'fair clock' err

# ---- people get the story's names beside its keys, and programs get what any log gives
ends 0 dsdn-replay export cut -o cut.dsdn
ends 0 dsdn-replay inspect cut.dsdn --format ndjson
node=$(grep -oP -m1 '"node_id":"\K\w+' out) olga=$(grep -oP -m1 '"operator":"\K\w+' out)
both() { # COMMAND ARGUMENTS...: `out` is the output for the story, and `plain` that for its archive
    ends 0 dsdn-replay "$1" cut.dsdn "${@:2}"
    sed 's/cut\.dsdn/cut/' out >plain
    ends 0 dsdn-replay "$1" cut "${@:2}"
}
same() { cmp -s "${2:-out}" plain || fail "$1 differs for a story: $(diff "${2:-out}" plain | head -c 600)"; }
both inspect
says '  # by $olga, node_id $node1, operator $olga, tls_fingerprint %tls'
sed 's/  # [a-z].*//' out >bare
same 'the table of inspect' bare
both why --table node --key "$node" --format story
says "NodeRegistered by $olga (\$olga)"
sed -E 's/ \([$%][^)]*\)//g' out >bare
same 'the text of why' bare
ends 0 dsdn-replay why cut --event 4.0.0 --format story
says '($uma)'
for line in 'inspect --format csv' 'inspect --format ndjson' "why --table node --key $node" 'why --event 4.0.0'; do
    # shellcheck disable=SC2086
    both $line
    same "$line"
done
exit $failed
