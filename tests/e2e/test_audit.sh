#!/bin/bash
# What dsdn-replay tells auditors: verdicts, stories, reasons, what would be otherwise.
# usage: test_audit.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
replay=$bin/dsdn-replay
source_dir=$(realpath "$(dirname "$0")/../..")
work=$(in_memory)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1

# run STATUS ARGUMENTS...: runs the program, output in ./out and ./err, and compares the exit status.
run() {
    ends "$1" "$replay" "${@:2}"
}

# verdict TEXT: the report ends with it.
verdict() {
    tail -n 1 out | grep -qE "^verdict: +$1" || fail "the last line is no verdict \"$1\": $(tail -n 1 out)"
}

run 0 generate --seed 11 --events 6000 --events-per-batch 50 -o log.dsdn
genesis=$(genesis_of log.dsdn)

# ---- a report in a file says by itself what it comes to
run 6 --verify log.dsdn
verdict 'INCOMPLETE: .*pass its --genesis'
run 0 --verify log.dsdn --genesis "$genesis"
verdict 'valid: batches 0 to 119 are intact and signed'
# The report is short, names what was not proven, and leaves the details to -v.
says 'not proven:   that the batches are on Celestia'
for label in system: transcript: 'event ids:' root:; do says "$label"; done # scripts read them
rejected=$(awk '$1 == "rejected:" { print $2 }' out)
script -qec "$(printf %q "$bin/dsdn-replay") --verify log.dsdn --genesis $genesis --progress never" /dev/null >out </dev/null
[ "$(grep -cE '[0-9a-f]{64}' out)" = 2 ] && [ "$(sed '$d' out | wc -L)" -le 120 ] && [ "$(wc -L <out)" -le 200 ] || # the verdict is last
    fail "the report on a terminal is not short: $(cat out)"
run 0 --verify log.dsdn --genesis "$genesis" -v
[ "$(awk '/^ +[A-Z_:]+ [0-9]+$/ { sum += $2 } END { print sum }' out)" = "$rejected" ] || fail "-v does not list $rejected rejected events: $(cat out)"
run 0 log.dsdn
verdict 'replayed: .*signatures were not checked'
run 0 log.dsdn --hashes
verdict consistent:
run 3 --verify log.dsdn --expect-root "$(printf '%064d' 7)"
verdict 'FAILED: false: ROOT'
run 6 --verify log.dsdn --genesis "$genesis" --to seq:500
verdict 'INCOMPLETE: .*ends after batch 119'
cp log.dsdn bad.dsdn
printf xx | dd of=bad.dsdn bs=1 seek=100000 conv=notrunc 2>/dev/null
run 4 --verify bad.dsdn
verdict 'FAILED: damaged: '
run 4 --verify bad.dsdn --json
says '"verdict":"FAILED: damaged: '
head -c 20 log.dsdn >short.dsdn
run 4 --verify short.dsdn
verdict 'FAILED: damaged: '
run 1 --verify log.dsdn --nonsense
[ -s out ] && fail "a mistyped command line has a verdict"
run 0 diff log.dsdn log.dsdn
verdict equal:
run 0 fixture check "$source_dir/replay-fixtures/wire-chain"
verdict '1 story passed'

# ---- the same argument works in every command, and a wrong one is explained
mkdir -p home/follow dev/coordinator
run 0 export log.dsdn --to seq:4 -o home/follow/log/
run 0 export log.dsdn --to seq:5 -o dev/coordinator/log/
run 0 checkpoint create home -o four.checkpoint --json
state_root=$(jq -r .root out)
run 0 checkpoint import four.checkpoint dev/coordinator --expect-root "$state_root"
run 0 checkpoint list dev
says "$state_root"
for command in bisect diff; do
    run 3 $command home dev
    says 'one source ends before this batch' err
done
for words in 'query home --table zone' 'inspect home' 'why home --event 1.0.0'; do
    read -ra command <<<"$words"
    run 0 "${command[@]}" --format json
    mv out wanted
    run 0 "${command[@]}" --json
    cmp -s out wanted || fail "$words: --json is not --format json"
done
run 1 inspect home --json --format csv
run 0 prove home --table zone --key nowhere -o absent.proof --json
run 0 prove --check absent.proof --expect-root "$state_root"
run 3 prove --check absent.proof --expect-root "$(printf '%064d' 7)"
run 0 prove home --table zone --key nowhere -o other.proof --expect-root "$state_root"
run 3 prove home --table zone --key nowhere -o refused.proof --expect-root "$(printf '%064d' 7)"
[ ! -e refused.proof ] || fail "a proof with another root than the expected one"
gzip <short.dsdn >packed
for wrong in four.checkpoint:'is a checkpoint' absent.proof:'is a proof' packed:gzip wanted:'like JSON'; do
    run 4 --verify "${wrong%%:*}"
    says "${wrong#*:}" err
done
run 3 --verify log.dsdn --genesis "$state_root"
says WRONG_GENESIS err
mkdir -p stories/one
cp "$source_dir/replay-fixtures/wire-chain/story.txt" stories/one
run 2 fixture record stories
says 'such as stories/one' err

# ---- numbers that stand for something have their name
run 0 query log.dsdn --table node
says ' Active '
says ' storage and compute '
run 0 query log.dsdn --table node --format ndjson
says '"status":1,'
says '"names":{"status":"Active","cause":"stake","role":"storage and compute","node_class":'
node=$(sed -n '1s/.*"id":"\([0-9a-f]*\)".*/\1/p' out)
run 0 inspect log.dsdn --where 'type == NodeRegistered' --format ndjson
says '"names":{"role":"storage and compute"'
run 0 inspect log.dsdn --where 'outcome == PRECONDITION'
says ' PRECONDITION:STATUS_TRANSITION '

# ---- what is shown can be asked for: places, times, names
listed() { # EXPRESSION: how many events
    run 0 inspect log.dsdn --where "$1"
    echo $(($(wc -l <out) - 1))
}
[ "$(listed 'place == 9.1.0')" = 1 ] || fail "one event at one place"
[ "$(listed 'place == 9')" = 50 ] || fail "a batch has 50 events"
[ "$(listed 'place == 9.1')" = "$(listed 'seq == 9 && bundle == 1')" ] || fail "bundle and place differ"
[ "$(listed 'payload.status == Active')" = "$(listed 'payload.status == 1')" ] || fail "a name is another number"
shown=$("$replay" inspect log.dsdn --where 'place == 60.0.0' | sed -n '2s/^[^ ]* *\([^ ]*\).*/\1/p')
[ "$(listed "time < '$shown'")" = 3000 ] || fail "time < $shown"
run 0 log.dsdn --to "time:$shown"
says '(0..60)'
run 1 query log.dsdn --table nod
says 'did you mean node?' err

# ---- why, as a story
run 0 why log.dsdn --table node --key "$node" --format story
says '  NodeRegistered by '
says '    status             Active'
says '  (was '
"$replay" why log.dsdn --table node --key "$node" | head -c 1 | grep -q '{' || fail "why gives no JSON to a pipe"

# This log is known to have each refusal that is explained below.
run 0 generate --protocol 1.0.0 --seed 11 --events 6000 --events-per-batch 50 -o refusals.dsdn
# refused OUTCOME TYPE: the place of the first such event.
refused() {
    "$replay" inspect refusals.dsdn --where "outcome == $1 && type == $2" --format ndjson |
        sed -n '1s/.*"seq":"\([0-9]*\)","bundle":\([0-9]*\),"event":\([0-9]*\),.*/\1.\2.\3/p'
}

# ---- why an event was refused: the fact in the way, and the event that made it, without which it is applied
place=$(refused CONFLICT ObjectDeclared)
run 0 why refusals.dsdn --event "$place" --format story
says 'blocked by'
says '  ObjectDeclared by '
says '    owner '
verdict 'rejected with CONFLICT: it would have been applied without event [0-9.]+'
maker=$(sed -n 's/^verdict: .*without event \([0-9.]*\)$/\1/p' out)
run 0 why refusals.dsdn --event "$place"
says "\"since\":\"$maker\""
[ "$(jq -r '.. | .made_by? // empty | "\(.seq).\(.bundle).\(.event)"' out)" = "$maker" ] || fail "made_by is not event $maker: $(cat out)"
run 0 whatif refusals.dsdn --without "$maker"
says "$place ObjectDeclared: OK, not CONFLICT"
place=$("$replay" inspect refusals.dsdn --where 'code == STATUS_TRANSITION' | sed -n '2s/ .*//p')
run 0 why refusals.dsdn --event "$place" --format story
verdict 'rejected with PRECONDITION:STATUS_TRANSITION: status of the node is Active since event'
place=$("$replay" inspect refusals.dsdn --where 'code == CHUNK_UNKNOWN' | sed -n '2s/ .*//p')
run 0 why refusals.dsdn --event "$place" --format story
says 'missing: chunk '
place=$(refused DUPLICATE ObjectDeclared)
run 0 why refusals.dsdn --event "$place" --format story
verdict 'rejected with DUPLICATE: transaction [0-9.]+ of the same author already used nonce'
run 0 why log.dsdn --event 0.0.0 --format story
verdict applied:
run 2 why log.dsdn --event 0.0.999
run 2 why log.dsdn --event 999.0.0
run 1 why log.dsdn --event 0.0
run 1 why log.dsdn --event 0.x.0
run 1 why log.dsdn --event 0.0.0 --table node

# ---- what would be without an event
run 0 whatif log.dsdn --without 0.3.0 --json
says '"left_out":1,'
says '"was":"OK","is":"PRECONDITION:CHUNK_UNKNOWN"'
says '"invalid_from":null'
run 0 whatif log.dsdn --without 0.3.0 --to seq:0
run 2 whatif log.dsdn --without 0.99
run 1 whatif log.dsdn
# Without the hand-off the next committee's batches are nobody's.
run 0 whatif "$source_dir/replay-fixtures/committee-handoff" --without 0 --json
says '"verdict":'

# ---- a long story with one wrong expectation: what is left of it shows the one thing
mkdir long small
sed 's/gives=TLS_EXPIRED //' "$source_dir/replay-fixtures/node-status/story.txt" >long/story.txt
echo '# a comment may open a {' | cat - long/story.txt >small/story.txt
mv small/story.txt long/story.txt
run 3 fixture record long
says 'NodeStatusSet gives PRECONDITION/TLS_EXPIRED; the story expects OK' err
run 0 fixture minimize long
cp out small/story.txt
[ "$(grep -c '^ *event' small/story.txt)" = 2 ] && ! grep -q '#' small/story.txt || fail "the smallest story: $(cat small/story.txt)"
run 3 fixture record small
says 'NodeStatusSet gives PRECONDITION/TLS_EXPIRED; the story expects OK' err
run 2 fixture minimize "$source_dir/replay-fixtures/node-status"

# ---- the first batch where two logs, or two programs, part
run 0 bisect log.dsdn log.dsdn
verdict 'equal: '
run 0 export log.dsdn -o head.dsdn --to seq:59
cp log.dsdn copy.dsdn
flip copy.dsdn $(($(stat -c %s copy.dsdn) * 2 / 5))
run 4 bisect log.dsdn copy.dsdn
says 'file copy.dsdn, ' err
run 3 bisect log.dsdn head.dsdn
verdict 'equal up to batch 59, where one log ends'
run 0 bisect log.dsdn head.dsdn --to seq:30
run 0 generate --seed 11 --events 3010 --events-per-batch 50 -o fork.dsdn
run 3 diff log.dsdn fork.dsdn
parted=$(sed -n 's/^first different batch: \([0-9]*\) (batch)$/\1/p' out)
run 3 bisect log.dsdn fork.dsdn --json
says "\"what\":\"batch\",\"seq\":${parted:-none},"
run 0 generate --seed 12 --events 60 -o other.dsdn
run 3 bisect log.dsdn other.dsdn
says WRONG_GENESIS err
cat >older <<END
#!/bin/bash
# A version of the program that comes to another state from batch 40 on.
[ "\${3#seq:}" -lt 40 ] && exec "$replay" "\$@"
printf '{"ok":true,"root":"%064d"}\n' 7
END
chmod +x older
run 3 bisect log.dsdn log.dsdn@engine=./older --json
says '"what":"root","seq":40,'
run 0 bisect log.dsdn "log.dsdn@engine=$replay"
run 2 bisect log.dsdn log.dsdn@engine=./nothing
"$replay" bisect log.dsdn - <log.dsdn >out 2>err && fail "a stream is bisected"

# ---- a log that grows while it is read
run 0 export log.dsdn -o growing/ --to seq:59
"$replay" inspect growing --follow --format ndjson >events 2>err </dev/null &
listing=$!
"$replay" --verify growing --genesis "$genesis" --follow >report 2>told </dev/null &
verifying=$!
until_says '"seq":"59",' events
until_says 'batch 59: 3000 events so far, no problems' told
"$bin/log_grow" log.dsdn growing || fail "the log does not grow"
until_says '"seq":"119","bundle"' events
until_says 'batch 119: 6000 events so far, no problems' told
kill -INT $listing $verifying
wait $listing || fail "inspect --follow ends with $?"
wait $verifying || fail "--follow ends with $?"
"$replay" inspect log.dsdn --format ndjson | cmp - events || fail "other events are followed"
cp report out
verdict 'valid: batches 0 to 119 '
run 1 log.dsdn --follow
says "does not grow" err

# ---- the report as a page: one file, whose data is JSON, in which nobody's text is markup
mkdir 'a<'
cp log.dsdn 'a</script><img src=x>.dsdn'
run 0 report 'a</script><img src=x>.dsdn' --genesis "$genesis" -o page.html
says '"source":"a\u003c/script>\u003cimg src=x>.dsdn"' page.html
says "default-src 'none'; style-src 'sha256-" page.html
grep -qE "(src|href)=[\"']?(https?:)?//|https?://" page.html && fail "the page names another host"
sed -n 's/.*id="data">//p' page.html | head -c 10 | grep -q '^{"source":' || fail "the page has no data"
run 2 report log.dsdn -o page.html
run 0 report log.dsdn --genesis "$genesis" --json
says '"spans":[{"first":0,"last":0,'
says '"reason":"CHUNK_UNKNOWN","meaning":"the chunk has not been declared",'
[ "$(grep -o '"refused":[0-9]*' out | cut -d : -f 2 | paste -sd +)" ] || fail "no refused events"
refused=$(($(grep -o '"refused":[0-9]*' out | cut -d : -f 2 | paste -sd +)))
[ "$refused" = "$(("$("$replay" inspect log.dsdn --where 'outcome != OK' | wc -l)" - 1))" ] || fail "$refused refused events"
# Two chunks lose a copy twice.  One of the four losses is healed in a later batch.
mkdir slow
sed '/ReplicaHealed {"chunk": "%video", "node": "$east1"}/i batch time=+30s\nbatch time=+60s\n  authority' \
    "$source_dir/replay-fixtures/heal-zone-lost/story.txt" >slow/story.txt
run 0 report slow --require authorised --json
says '"recovery":{"healed":{"count":1,"longest_ms":90000,"chunk":"'
says '"open":{"count":0}}'
run 0 report slow --require authorised --json --to seq:4
says '"recovery":{"healed":{"count":0},"open":{"count":1,"longest_ms":30000,"chunk":"'
# What is wrong is what a report is for.
run 4 report bad.dsdn -o bad.html
says '"verdict":"FAILED: damaged: ' bad.html
# Many batches share a bar; none is lost.
run 0 generate --seed 5 --events 3000 --events-per-batch 2 -o many.dsdn
run 0 report many.dsdn --require authorised --json
[ "$(($(sed 's/"tables".*//' out | grep -o '"events":[0-9]*' | tail -n +2 | cut -d : -f 2 | paste -sd +)))" = 3000 ] ||
    fail "the bars do not add up to 3000 events"
# DSDN_BROWSER=chromium also runs the page.
if [ -n "${DSDN_BROWSER:-}" ]; then
    "$DSDN_BROWSER" --headless=new --no-sandbox --disable-gpu --user-data-dir="$work/browser" --dump-dom \
        --host-resolver-rules='MAP * ~NOTFOUND' --no-proxy-server \
        "file://$work/page.html" >dom 2>/dev/null
    says '<strong>Valid</strong>' dom
    says 'role="slider"' dom
    says 'a&lt;/script&gt;&lt;img src=x&gt;.dsdn' dom
fi

exit $failed
