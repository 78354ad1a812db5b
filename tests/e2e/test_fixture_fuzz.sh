#!/bin/bash
# `fixture fuzz` finds each mistake of lender/ and none in its right rules; stories play upgrades, and say what they leave out.
# DSDN_SEED selects another search, and adds two mistakes that take long.
# Usage: test_fixture_fuzz.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi wasm-ld
root=$(realpath "$(dirname "$0")/../..") bin=$(realpath "$1") seed=${DSDN_SEED:-1}
sources=$root/tests/e2e/lender guest=$root/sdks/ledger/c work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1
for rules in 1 2; do
    succeeds clang "@$guest/flags.txt" -DRULES=$rules -I"$guest" -I"$root" -I"$sources" "$sources/lender.c" -o v$rules.wasm
done
succeeds cc -shared -fPIC -fno-strict-aliasing -I"$sources" -I"$root" -I"$bin/../include" "$sources/lender.c" -o v2.so

module=v2.wasm
fixture() { "$bin/dsdn-replay" fixture "$@" --catalogue $module; }
fails() { ends "$1" fixture "${@:3}"; says "$2" err; } # STATUS TEXT ARGUMENT...
story() { # MISTAKE LINE...
    rm -rf told && mkdir told
    printf '%s\n' 'keys ann boss' 'founders 1 of boss' >told/people
    printf '%s\n' 'title t' 'why w' 'include people' "profile $(printf %02x "$1")" batch "${@:2}" >told/story.txt
}
redeem() { printf '%s\n' "bundle author=ann nonce=$1" 'event Redeemed {"voucher": "open sesame"}'; }
member=('bundle author=boss nonce=1' 'event Granted {"to": "$ann"}' "$(redeem 1)")

finds() { # MISTAKE MOST_EVENTS TEXT [LINE...]
    story "$1" "${@:4}"
    fails 3 "$3" fuzz told --seed "$seed" --events 2000000 -o found --force
    cmp -s out found/story.txt || fail "the printed story is not the saved one"
    [ "$(grep -c '^ *event ' out)" -le "$2" ] || fail "mistake $1 needs at most $2 events: $(cat out)"
    fails 3 "$3" check found
    sed -i '/^profile/d' found/story.txt
    ends 0 fixture check found
}
finds 1 2 Paid
finds 2 3 'purse.points'
[ -z "${DSDN_SEED:-}" ] || finds 3 5 Paid
finds 4 4 Cancelled
finds 5 3 'deadline due'
finds 6 5 'deadline due'
finds 7 7 Judged
finds 8 2 Offered
[ -z "${DSDN_SEED:-}" ] || finds 9 280 Paid
finds 10 4 'a migration'
finds 11 3 'invariant "vouchers"' "${member[@]}"
module=v2.so
finds 1 2 Paid
finds 6 5 'deadline due crashed'
module=v1.wasm # without strict books
finds 4 4 Cancelled
ends 3 fixture fuzz told --seed "$seed" --events 2000000
grep -v ^profile out | cmp -s - found/story.txt || fail "the same seed gives another story"
fails 2 found/story.txt fuzz told -o found

# Right rules, without a story.  Nobody can guess the voucher.
module=v2.wasm
ends 0 fixture fuzz --seed "$seed" --events 60000
says 'event never accepted: Redeemed'
says '7 of 8 events accepted'
says 'verdict: no rule failed in 60'
story 12
ends 0 fixture fuzz told --seed "$seed" --events 20000
says 'failed under earlier rules' err
story 8 'bundle author=boss nonce=1' 'event Offered gives=TRAPPED {}'
ends 0 fixture fuzz told --seed "$seed" --events 20000
says 'expects Offered to trap' err
echo 'keys boss' >told/people
fails 6 'no event was accepted' fuzz told --events 500
kill_child_of() { grep -o '[0-9][0-9]*' "/proc/$1/task/$1/children" >child && kill -KILL "$(<child)"; } # PID
killed_search() { # MODULE
    "$bin/dsdn-replay" fixture fuzz --catalogue "$1" --seed "$seed" --seconds "$patience" &
    until_says 'searching with' err
    await kill_child_of $!
    wait $!
}
ends 6 killed_search v1.wasm
says 'cut short' err
says Killed err
refuses 1 'needs --catalogue' "$bin/dsdn-replay" fixture fuzz
ends 0 "$bin/dsdn-replay" fixture fuzz "$root/replay-fixtures/node-register" --seed "$seed" --events 2000

# A story that was recorded under rules 1 stays there, and a new one gets the newest.
story 0 "${member[@]}"
module=v1.wasm ends 0 fixture record told
ends 0 fixture check told
says 'no story plays rules 2' err
[ "$(grep -c 'line 9, event Redeemed: voucher 1, module 2' err)" = 1 ] || fail "a rule's line is not printed once: $(cat err)"
ends 0 fixture coverage told
for gap in 'never played:         rules 2' 'migration never run:  to rules 2' 'deadline never fired: due' '2 of 8 events'; do says "$gap"; done
grep -q 'most fuel: *[1-9][0-9]* event Granted' out || fail "no fuel is shown: $(cat out)"
grep 'Atomic\|outcome' out && fail "coverage asks for what is built in"
rm told/expect.txt
ends 0 fixture record told
[ "$(sed -n 3p told/story.txt)" = 'protocol 5.2.0' ] || fail "a new story does not get the newest rules"
ends 0 fixture check told
file_has 'no story plays' err && fail "rules 2 are played"
echo 'upgrade 2' >>told/story.txt
fails 4 'the story is at rules 2' check told

# The migration allows another voucher.
story 0 "${member[@]}" 'upgrade 2 time=+0s' 'expect purse $ann {"vouchers": 0}' batch "$(redeem 2)"
ends 0 fixture record told
module=v2.so ends 0 fixture check told
ends 0 fixture check told --catalogue v1.wasm
says '8 ways'
says 'line 9, event Redeemed: voucher 1, module 1' err
says 'line 14, event Redeemed: voucher 1, module 2' err
module=v1.wasm fails 1 'the older rules, then the newer' check told --catalogue v2.wasm
story 10
fails 3 'a migration' fuzz told --seed "$seed" --events 2000000 --catalogue v1.wasm
exit $failed
