#!/bin/bash
# The `fixture` commands when things go wrong: faulty rules, odd folders, large stories, and stories as people type them.
# Usage: test_fixture_runner.sh BIN
# shellcheck disable=SC2016 # stories have dollar signs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
root=$(realpath "$(dirname "$0")/../..") bin=$(realpath "$1")
sources=$root/tests/e2e/faulty work=$(in_memory) runner=
trap 'clean_up $runner' EXIT
cd "$work" || exit 1
mkdir tmp
export PATH=$bin:$work:$PATH HOME=$work TMPDIR=$work/tmp
ulimit -c 0 -s 8192

for step in 1 2; do
    succeeds cc -shared -fPIC -DSTEP=$step -I"$sources" -I"$root" -I"$bin/../include" "$sources/faulty.c" -o $step.so
done
echo -e '#!/bin/sh\nexec dsdn-replay fixture "$@" --catalogue "${rules:-1.so}"' >fixture
chmod +x fixture
story() { # FOLDER LINE...: the first of them is line 6, until `record` adds the newest protocol
    mkdir -p "$1"
    printf '%s\n' 'title t' 'why w' 'keys ann' batch ' bundle author=ann nonce=1' "${@:2}" >"$1/story.txt"
}
count='  event Counted {"box": 1}'
faulty() { # FOLDER FAULT PLACE
    story "$1" "$count" "  event Counted {\"fault\": \"$2\", \"in\": \"$3\"}" "$count" ' authority' '  event RulesAdopted {"rules": 2}' batch
    touch "$1/expect.txt"
}
both() { grep -F -- "$1" err | grep -qF -- "$2" || fail "no line with \"$1\" and \"$2\": $(grep -F -- "$1" err)"; }

# ---- whatever a rule does, its story and its line are named, and the other stories are played
for fault in row abort exit loop stack memory print flood; do faulty bad/$fault $fault event; done
for place in deadline migration invariant; do faulty bad/in-$place exit $place; done
faulty bad/in-genesis print event
sed -i '3a profile text:!' bad/in-genesis/story.txt
story bad/well "$count"
ends 0 fixture bless bad/well bad/print
ends 3 fixture check bad --timeout 1 --max-memory 64 --junit results.xml -j 3
says '11 of 13 stories failed'
both bad/row/ 'line 7: event Counted crashed'
says 'did not find: box 99' err
says '"fault":1,' err
both bad/abort/ 'line 7: event Counted crashed: Abort'
both bad/exit/ 'line 7: event Counted ended the program with exit(0)'
both bad/loop/ 'line 7: event Counted does not return'
both bad/flood/ 'line 7: event Counted does not return'
both bad/stack/ 'line 7: event Counted crashed'
both bad/in-deadline/ 'line 11: deadline later ended'
both bad/in-migration/ 'line 11: a migration ended'
both bad/in-invariant/ 'invariant calm ended'
both bad/in-genesis 'genesis function crashed'
says '| verdict: ?[2J<forged>' err
! file_has forged out && [ "$(wc -c <err)" -lt 60000 ] || fail "what a rule prints is not kept apart, or not cut"
sed '$d' out | cut -c6- | LC_ALL=C sort -c || fail "the verdicts are out of order"
says 'tests="13" failures="0" errors="11"' results.xml
succeeds python3 -c 'import xml.etree.ElementTree as xml; xml.parse("results.xml")'
ends 3 fixture check bad/memory --timeout 600 --max-memory 64 # on a slow machine, a short time limit comes first
both bad/memory/ 'line 7: event Counted was stopped, because the rules took over 64 MiB'
for verb in bless coverage; do refuses 3 'line 7: event Counted ended' fixture $verb bad/exit bad/well; done
says 'catalogue faulty, 1 story: 1 of'
[ ! -s bad/exit/expect.txt ] || fail "a crash was blessed"
ends 0 fixture minimize bad/exit
[ "$(grep -c '^ *event' out)" = 1 ] && file_has '"exit"' out || fail "the smallest crash: $(cat out)"
refuses 3 'event Counted ended' fixture extract bad/exit -o never
says 'batch 0, bundle 0, event 1' err
[ -z "$(find tmp never -mindepth 1)" ] || fail "a crash leaves files"

faulty broken invariant invariant
refuses 3 'line 7: event Counted breaks the invariant "calm": box 0 is calm; it writes box 0' fixture bless broken
echo 'checks no: it is known' >>broken/story.txt
ends 0 fixture bless broken
faulty broken books event
refuses 3 'line 7: ' fixture bless broken
says coins err
faulty broken reject event
refuses 3 'the row is box 0' fixture bless broken
faulty broken remember event
ends 0 fixture bless broken
refuses 3 'line 7 of story.txt writes box 0; a rule depends on more' fixture check broken

# ---- a change to a rejected event shows in no row, and is not blamed on its neighbour
mkdir rejected
printf '%s\n' 'title t' 'why w' 'protocol 8.0.0' 'level 1' 'keys ann ben' 'account ann 100t' batch ' bundle author=ann nonce=1' \
    '  event Transfer {"to": "$ben", "amount": "5t", "max_fee": "1t"}' \
    '  event Transfer gives=BALANCE_TOO_LOW {"to": "$ben", "amount": "500t", "max_fee": "1t"}' >rejected/story.txt
ends 0 dsdn-replay fixture record rejected
sed -i s/500t/600t/ rejected/story.txt
ends 3 dsdn-replay fixture check rejected
cat out err >said
says 'the batch in line 7 of story.txt is not the recorded one' said
says 'event Transfer in line 10 of story.txt may be the cause' said
! file_has 'line 9 of story.txt' said || fail "an event that has not changed is named: $(cat said)"

# ---- a JUnit file never outlives its run
ends 0 fixture check bad/well --junit results.xml
rules=none.so ends 2 fixture check bad/well --junit results.xml
says '<error' results.xml
dsdn-replay fixture check bad/loop --catalogue 1.so --timeout 1000 >out 2>err &
runner=$!
await compgen -G 'tmp/*/*' >log || fail "the story does not start"
kill $runner
wait $runner
[ $? = 5 ] && [ -z "$(ls tmp)" ] || fail "an interrupted run: $(cat err)"
runner=

# ---- everything in a folder is passed, failed or left out
mkdir -p all/{empty,common,misnamed} elsewhere
for name in all/a all/a/nested all/.hidden elsewhere/linked $'all/odd\033[2J'; do cp -r bad/well "$name"; done
cp bad/well/story.txt all/misnamed/Story.txt
cp bad/well/story.txt all/loose.txt
mv all/a/story.txt all/common/start.txt
echo 'include ../common/start.txt # shared' >all/a/story.txt
ln -s ../elsewhere all/link
ln -s . elsewhere/cycle
ln -s nothing all/dangling
ends 0 fixture check all --junit results.xml
for name in nested linked 'odd?[2J'; do says "ok   $name"; done
for name in .hidden empty misnamed/Story.txt loose.txt dangling link/cycle; do says "left out all/$name:"; done
says '4 stories passed, 6 left out'
says 'skipped="6"' results.xml
cp bad/well/expect.txt all/misnamed
mkfifo all/empty/story.txt
refuses 2 'recorded results, but no story.txt' fixture check all
says '2 of 6 stories failed'
mkdir -p many/b{1..70} # more than can wait for the verdict of the first
cp -r bad/well many/a
ends 0 fixture check many -j 2
says ' passed, 70 left out'

# ---- review
for name in a b c d; do story review/$name "$count" "$count"; done
ends 0 fixture record review/{a,b,c}
printf '%s\n' what n y | rules=2.so fixture bless review --review >out 2>err
[ $? = 3 ] && [ "$(grep ^wrote out)" = 'wrote review/b/expect.txt' ] || fail "a review: $(cat out err)"
says 'names: 2 -> 3'
ends 0 fixture check review/{a,c}
echo a | rules=2.so fixture bless review --review >out 2>err || fail "accepting all: $(cat err)"
rules=2.so ends 0 fixture check review

# ---- an extracted story lists every row, and one of release 0.2.0 still passes
story hall '  event Counted {"box": 50}' batch ' bundle author=ann nonce=2' "$(seq -f '  event Counted {"box": %g}' 13)" \
    '  event Counted {"box": 7}' '  event Counted {"box": 50, "fault": "erase"}'
ends 0 fixture extract hall --from seq:1 -o incident
rules=2.so refuses 3 "line $(grep -n 'outcome 0.13 ' incident/story.txt | cut -d: -f1) of story.txt writes box 7" fixture check incident
says 'names: 2 -> 3'
says 'box 50: no longer erased'
sed -i '/^erased/d' incident/expect.txt
ends 0 fixture check incident
sed -i '/^table faulty.box/,$d' incident/expect.txt
ends 0 fixture check incident
rules=2.so ends 3 fixture check incident
says 'writes box 7'

# ---- large stories
story long "$count" "$(seq -f 'batch name=b%g' 4000)" 'rollback b3000' batch 'rollback b40' batch
ends 0 fixture record long
[ "$(wc -c <long/expect.txt)" -gt 1048576 ] || fail "the story is too short for its purpose"
story forks "$count" 'run 1100s every=1s' 'batch name=fork' batch 'rollback fork' 'batch signer=ann refused=SIGNATURE' batch
ends 0 fixture record forks
ends 0 fixture check forks
story wide "$(seq -f '  event Counted {"box": %g}' 10000 | sed p)"
ends 0 fixture record wide
(ulimit -t 20 && rules=2.so fixture check wide) >out 2>err
says '... and 9980 more'
sed -i '9000s/}/, "fault": "abort"}/' wide/story.txt
ends 0 fixture minimize wide
[ "$(wc -l <out)" = 7 ] && file_has "protocol 5.2.0" out || fail "the smallest part of a large story: $(head out)"

# ---- comments, text and repeats
story typed '  event Counted {"box": 1,' '"label": "#1 } \" $5"}' '  event Counted {"label": "@1h"}' '  event Counted {"label": "$ann"}' \
    '  event Counted {"label": "#a"}' 'expect tag "#1 } \" $5" {"box": 1}' 'expect tag "@1h"' 'expect tag "$ann"' 'expect tag #a' \
    'batch time=2026-01-02T07:00+07:00' 'expect head {"time_ms": "@1d"}' 'run 1y every=1y' 'expect head' 'expect box 2 absent'
ends 0 fixture record typed
sed -i 's/$/ #a "note {/' typed/story.txt
ends 0 fixture check typed
story old '  event Counted {"label": "1767229200000"}'
ends 0 fixture record old
sed -i 's/1767229200000/@1h/' old/story.txt
refuses 0 'line 7: this line is read as by release 0.2.0' fixture check old --junit old.xml
says '<system-out>warning: line 7' old.xml
for edit in '3a level 0\nlevel 0' '3a defaults Counted {"box": 1}\ndefaults Counted {"box": 2}' 's/nonce=1/nonce=2 &/' 's/Counted/& gives=LIMIT gives=OK/'; do
    rm -rf twice && story twice "$count" && sed -i "$edit" twice/story.txt
    refuses 4 'given twice' fixture record twice
    cp bad/well/expect.txt twice
    refuses 0 'given twice' fixture check twice
done
sed -i '3a protocol 5.1' twice/story.txt
refuses 4 'line 4: write the version' fixture check twice
ends 0 dsdn-replay query bad/well --table box --json --catalogue 1.so
says '"@names":{"place":"nowhere, 1 hopes"}'

# ---- conditions on a ledger's rules
conditional() { story conditional "$count" "$@" && sed -i '2a protocol 5.1.0' conditional/story.txt; }
for version in 2.0.0 5.0.0 5.1.1; do
    conditional "since $version expect box 1 absent"
    refuses 4 "line 8: there is no protocol $version" fixture record conditional
done
conditional 'upgrade 2' 'since 5.2.0 expect box 1 absent'
refuses 4 'line 9: this line is never played' fixture record conditional
conditional 'since 5.2.0 expect box 1 absent'
ends 0 fixture record conditional
refuses 3 'under protocol 5.2.0: line 8' fixture check --newest conditional

# ---- atomic transactions
story atomic "$count" ' bundle author=ann nonce=2 atomic' "$count" '  event Counted gives=CONFLICT {"fault": "reject"}' \
    ' bundle author=ann nonce=3 atomic' "$count" 'expect box 1 {"names": 2}' 'expect box 0 absent'
ends 0 fixture record atomic
ends 0 fixture check atomic
sed -i 's/gives=CONFLICT//' atomic/story.txt
refuses 3 'line 10: Counted gives CONFLICT' fixture check atomic
exit $failed
