#!/bin/bash
# A user's catalogue as a module: which modules are refused, questions about its log, `bisect` with two builds, and a sequencer that
# restarts with another build.  test_ledger.sh has the long cases.
# Usage: test_catalogue.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
root=$(realpath "$(dirname "$0")/../..") bin=$(realpath "$1")
library=$root/tests/e2e/library work=$(in_memory) sequencer=
export PATH=$bin:$PATH HOME=$work
trap 'clean_up $sequencer' EXIT
cd "$work" || exit 1

module() { # NAME [FLAG...]
    succeeds cc -shared -fPIC "${@:2}" -I"$library" -I"$root" -I"$bin/../include" "$library/library.c" -o "$1.so"
}
module v1
module v2 -DRULES=2
module outcome -DOTHER_OUTCOME
module row -DOTHER_ROW
module fields -DOTHER_FIELDS
module layout -fshort-enums

ends 0 dsdn-replay export "$library/story" --catalogue v1.so -o log.dsdn
genesis=$(genesis_of log.dsdn --catalogue v1.so)
ends 0 dsdn-replay --verify log.dsdn --genesis "$genesis" --catalogue v1.so

# ---- a valid log is never called false
unchecked() { # TEXT [OPTION...]
    refuses 6 "$1" dsdn-replay --verify log.dsdn --genesis "$genesis" "${@:2}"
    ! file_has FAILED out || fail "${*:2}: $(grep FAILED out)"
}
{ read -r _ _ release && read -r _ _ headers; } < <(tr -d '"' <"$bin/../include/statemachine/release.h")
LC_ALL=C sed "s/${release//./\\.}/${release//[0-9]/9}/" v1.so >release.so
LC_ALL=C sed "s/$headers/${headers//?/0}/" v1.so >build.so
LC_ALL=C sed 's/\x00library\x00/\x00lottery\x00/g' v1.so >lottery.so
head -c 9000 v1.so >cut.so
unchecked "uses the catalogue library, which is not built in"
unchecked "is for release 9" --catalogue release.so
unchecked "another build" --catalogue build.so
unchecked "other struct layouts" --catalogue layout.so
unchecked "lottery.so has lottery" --catalogue lottery.so
unchecked "truncated" --catalogue cut.so
unchecked "needs a module" --catalogue "$library/library.c"
unchecked "cannot read an event of type 0x1F01" --catalogue fields.so

# ---- mistakes in declarations and reducers are named
declares() { # LINE TEXT
    sed "/KEY(str/a $1" "$library/tables.def" >wrong.def
    module wrong "-DDSDN_CATALOGUE_TABLES=\"$work/wrong.def\""
    unchecked "$2" --catalogue wrong.so
}
declares 'KEY(addr, shelf, 0, "")' "the key shelf of table loan needs the length 32"
declares 'INDEX(by_fine, {3})' "column numbers from 0 to 2"
declares 'COL(str, note, 200, "") INDEX(by_note, {1})' "have 224 bytes"
module mistakes -DMISTAKES
mkdir mistake
commits() { # TITLE TEXT
    sed -e "s/Ulysses/$1/" -e 's/gives=CONFLICT.*/{"title": "Eve"}/' "$library/story/story.txt" >mistake/story.txt
    ! (ulimit -c 0 && dsdn-replay fixture record mistake --catalogue mistakes.so; exit) >out 2>err || fail "$1 passes"
    says "$2" err
}
commits Raise "event BookLent damages table loan: it changes an indexed column"
commits Decrease "it changes an indexed column"
commits Key "changes a key"
commits Long "longer than its column"
commits Timer "kind 0x1F02 is due"
commits Insert "inserts 2 rows into table loan, but reserves 1"
commits '!' "crashed, probably in a reducer"

# ---- jobs
cp v1.so "it's \$1.so"
ends 0 dsdn-replay shard plan log.dsdn --shards 1 -o plan --catalogue "it's \$1.so"
ends 0 env -C / SLURM_ARRAY_TASK_ID=0 sh "$work/plan/slurm.sh"
ends 0 dsdn-replay shard merge plan --genesis "$genesis" --catalogue v1.so
says "/it's \$\$1.so" plan/kubernetes.json

# ---- questions
ends 0 dsdn-replay why log.dsdn --event 1.0.0 --catalogue v1.so
says "would have been applied without event 0.0.0"
ends 0 dsdn-replay whatif log.dsdn --without 0.0.0 --catalogue v1.so
says "1.0.0 BookLent: OK, not CONFLICT"
for build in v1 outcome v1; do # a module that is built again under the same name gets its own index
    cp $build.so rules.so
    dsdn-replay inspect log.dsdn --no-cache --catalogue rules.so >replayed
    ends 0 env -u DSDN_NO_CACHE dsdn-replay inspect log.dsdn --state index --catalogue rules.so
    cmp -s replayed out || fail "$build: the index gives other outcomes"
done
[ "$(find index -name 0.segment | wc -l)" = 2 ] || fail "two builds do not have two indexes"

ends 0 dsdn-replay explain BookLent --catalogue v1.so
says "Lends a book"
ends 0 dsdn-replay prove log.dsdn --table loan --key Emma -o proof --catalogue v1.so
refuses 6 "pass its module" dsdn-replay prove --check proof --root "$(text root out)"
says LEDGER_URL/module err

bisects() { # MODULE STATUS TEXT
    ends "$2" dsdn-replay bisect log.dsdn --catalogue v1.so --catalogue "$1.so"
    says "$3"
}
bisects v2 0 "equal: the same outcomes and rows for 3 events"
bisects outcome 3 "event 1.0.1 (BookLent) is the first with another outcome"
bisects fields 3 "event 0.0.0 (BookLent) is the first that b cannot read"
bisects row 3 "event 1.0.1 (BookLent) is the first that writes other rows" # the last states are equal
says '"fine":1'
ends 3 dsdn-replay bisect log.dsdn --catalogue v1.so --catalogue row.so --to seq:1
ends 0 dsdn-replay bisect log.dsdn --catalogue v1.so --catalogue row.so --to seq:0

# ---- the sequencer
port=$(free_port)
serve=(dsdn-coordinator serve --mock-da --data data --port "$port")
start() {
    "${serve[@]}" "$@" >started 2>sequencer.log &
    sequencer=$!
    until_says listening started
}
send() { # STATUS TYPE TITLE
    echo "{\"type\":\"$2\",\"payload\":{\"title\":\"$3\"}}" >event.json
    ends "$1" dsdn send event.json --catalogue v2.so --key reader.key --coordinator "http://127.0.0.1:$port" --timeout "$patience"
}
ends 0 dsdn key reader.key
start --catalogue v1.so
send 0 BookLent Ulysses
approver_key=data/approver.key approve v2.so "http://127.0.0.1:$port"
kill -9 $sequencer && wait $sequencer 2>/dev/null
refuses 6 "which would fork the ledger" "${serve[@]}" --catalogue row.so
vouched=$(grep -om1 '@[0-9a-f]\{64\}' err)
refuses 6 "rows of batch" "${serve[@]}" --catalogue "row.so$vouched"
rm started
start --catalogue v2.so --upgrade
send 0 LoanRenewed Ulysses
send 3 BookLent Ulysses
says "(BookLent) was rejected: CONFLICT" err
echo '[{"type":"BookLent","payload":{"title":"Emma"}},{"type":"LoanRenewed","payload":{"title":"Kim"}}]' >two.json
two=(dsdn send two.json --key reader.key --coordinator "http://127.0.0.1:$port" --timeout "$patience")
refuses 3 ".1 (LoanRenewed) was rejected" "${two[@]}" --catalogue v2.so --no-atomic
refuses 1 "pass its module with --catalogue" "${two[@]}"
kill $sequencer && wait $sequencer

# The signer's file keeps only recent batches; the older ones are in the log.
rm data/signer*
refuses 6 "rows of batch" "${serve[@]}" --catalogue "row.so$vouched"
exit $failed
