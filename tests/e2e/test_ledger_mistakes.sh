#!/bin/bash
# A ledger with mistakes in its rules loses nothing, and tells what happened: natively, and with traps as WebAssembly.  Also the guards
# of native modules.
# Usage: test_ledger_mistakes.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1") root=$(realpath "$(dirname "$0")/../..") work=$(mktemp -d)
club=$root/tests/e2e/club
declare -A pid
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
export PATH=$bin:$PATH HOME=$work

native() { succeeds cc -shared -fPIC -fno-strict-aliasing -I"$club" -I"$root" -I"$bin/../include" "$@"; }
wasm() { succeeds clang "@$root/sdks/ledger/c/flags.txt" -I"$root/sdks/ledger/c" -I"$root" -I"$club" "$club/club.c" "$@"; }
holds() { [ "$(jq "$@" out)" = true ] || fail "not $*: $(cat out)"; }
no_warning() { ! file_has warning err || fail "an unexpected warning: $(cat err)"; }
replay() { dsdn-replay "$@" --catalogue "$module"; }
has_cash() { # SOURCE MEMBER CENTS [OPTION...]
    ends 0 replay query "$1" --table member --key "$2" --format ndjson "${@:4}"
    holds ".cash == \"$3\""
}

native -c "$club/club.c" -o club.o
native club.o -o club.so
native "$club/club.c" -DGIFT=7 -o mean.so

# ---- imports
echo '__attribute__((constructor)) static void start(void) { fopen("ran", "w"); CALL; }' >start.c
native club.o start.c -include stdio.h -include time.h '-DCALL=time(0)' -s -o clock.so
native club.o start.c -include stdio.h -DCALL= -o file.so
refuses 6 "the module calls time:" dsdn-replay "$club/story" --catalogue clock.so
[ ! -e ran ] || fail "code of a refused module has run"
ends 0 dsdn-replay "$club/story" --catalogue file.so
says "warning: file.so imports fopen;" err
[ -e ran ] || fail "the constructor leaves no trace"

# ---- checkpoints of a log that does not record its rules
import() { # SEQUENCE
    ends 0 replay checkpoint create kept --at "seq:$1" -o "saved$1" --json
    ends 0 replay checkpoint import "saved$1" kept --expect-root "$(text root out)"
    says "may have been computed by another module" err
}
module=club.so
ends 0 replay export "$club/story" -o kept/
no_warning
cp -r kept adopted
import 0
first_root=$(replay checkpoint info saved0 --json | jq -r .root)
module=mean.so
ends 0 replay checkpoint import saved0 adopted --expect-root "$first_root"
says "another module than mean.so" err
has_cash adopted 1 7 --no-cache # a question uses no checkpoint that the user has not named
has_cash kept 1 7 --no-cache
has_cash kept 1 1000 --from checkpoint:saved0
says "saved0 may have been computed by another module than mean.so" err
import 1
has_cash kept 1 7 --no-cache --at seq:0
module=club.so
has_cash kept 1 1000 --no-cache

# ---- a story finds an overflow
cp -r "$club/story" overdrawn
echo '    event Paid {"from": 1, "to": 2, "cents": 1001}' >>overdrawn/story.txt
replay fixture record overdrawn >out 2>&1 && fail "a story with an unexplained movement was recorded"
says "more in member.cash than its movements explain"

# ---- strict books cannot be put off to later rules
sed 's/[.]balances = balances/&, .since = DSDN_RULES(2)/; s/[.]codes = codes/&, .strict_since = DSDN_RULES(1)/' "$club/club.c" >late.c
native late.c -o late.so
refuses 6 ".since of strict books" dsdn-replay overdrawn --catalogue late.so

# ---- running ledgers
dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --skip-auth >devnet 2>devnet.log &
pid[devnet]=$!
wait_line devnet
url=$(text url devnet) author=$(dsdn key author.key)

coordinate() {
    exec dsdn-coordinator --catalogue "$module" --genesis "$data.json" --key "$data.key" --da "$da" --data "$data" \
        --listen "127.0.0.1:$port" --poll 50 --delay 20 "$@"
}
start() {
    coordinate "$@" >started 2>>sequencer.log &
    pid[sequencer]=$!
    await fetch -f "http://127.0.0.1:$port/ledger" >/dev/null || fail "the sequencer does not start: $(tail -3 sequencer.log)"
}
stop() { kill "${pid[sequencer]}"; wait "${pid[sequencer]}"; }
is_upgraded() { fetch -f "http://127.0.0.1:$port/ledger" | grep -qF '"protocol":"5.2.0"'; }
upgrade() {
    start --upgrade
    approve "$module" "http://127.0.0.1:$port"
}
refuses_upgrade() { # MODULE MESSAGE
    start
    approve "$1" "http://127.0.0.1:$port"
    stop
    (module=$1 coordinate --upgrade) >out 2>err
    [ $? = 6 ] || fail "$1 is not refused: $(tail -3 err)"
    says "$2" err
}
found() { # MODULE NUMBER
    module=$1 data=data$2 port=$(free_port) da="celestia:$url?namespace=$(printf %038d 0)636c756230303030303$2"
    ends 0 dsdn-coordinator init --public --catalogue "$module" --network club --key "$data.key" --da "$da" -o "$data.json" \
        --parameter deadline_budget=1000
    start
}
event() { echo "{\"type\": \"$1\", \"payload\": {$2}}"; }
joined() { event Joined "\"member\": $1"; }
paid() { event Paid "\"from\": $1, \"to\": $2, \"cents\": $3"; }
send() { # STATUS EVENTS [OPTION...]; sets $batch
    echo "[$2]" >events.json
    ends "$1" dsdn send events.json --catalogue "$module" --key author.key --coordinator "http://127.0.0.1:$port" --timeout "$patience" \
        --json "${@:3}"
    batch=$(text sequence out)
    await replay query "$data" --at "seq:$batch" --table head >/dev/null 2>&1 || fail "batch $batch is not stored"
}
why_event() { # TYPE: the last one
    ends 0 replay inspect "$data" --where "type == $1" --format ndjson
    ends 0 replay why "$data" --event "$(tail -1 out | jq -r '"\(.seq).\(.bundle).\(.event)"')" --format json
}

check_undo() {
    send 3 "$(joined 1), $(paid 1 9 300), $(joined 2)" --no-atomic
    send 3 "$(paid 1 2 50), $(joined 3), $(paid 1 9 1)" --atomic
    says "no event of the transaction was applied"
    says NO_MEMBER
    has_cash "$data" 1 1000
    why_event Joined
    holds '.verdict | test("UNDONE: .*\\.2 \\(Paid\\) was rejected")'
    ends 0 replay inspect "$data" --where "code == UNDONE" --format ndjson
    holds -s 'map(.type) == ["Paid", "Joined", "Atomic"]'
    send 0 "$(joined 3), $(paid 1 3 5), $(event Pledged '"member": 1, "parts": 5')" --atomic
    saving_batch=$((batch + 1)) # the sequencer may make it before the next transaction comes
    send 0 "$(joined 4)"
    ends 0 replay why "$data" --table member --key 1 --state "$data.index"
    holds -s 'map(.row.cash) == ["1000", "995", "796"]'
}

check_books() {
    ends 0 replay statement "$data" --genesis "$data.json" --account 1 --format json
    holds '.account == "member.cash:1" and .closing_balance.balance == "7.96" and
           (.movements | map([.cause, .reason, .counterparty_kind, .counterparty, .paid])) ==
           [["Joined", "mint", "issuance", null, null], ["Paid", "transfer", "member.cash", "3", "0.05"],
            ["saving", "transfer", "member.saved", "1", "1.99"]]'
    ends 0 replay statement "$data" --genesis "$data.json" --account member.saved:1 --format text
    grep -qE 'saving +\+1\.99 +1\.99 +member\.cash:1$' out || fail "the savings: $(cat out)"
    refuses 2 "no such row" dsdn-replay statement "$data" --genesis "$data.json" --account member:9 --catalogue "$module"
    ends 0 replay report "$data" --genesis "$data.json" --from "seq:$saving_batch" --json
    holds '(.books.balances | sort_by(.name) | map([.opening, .closing])) == [["3000", "3801"], ["0", "199"]] and
           (.books.flows | map(.units) | sort) == ["1000", "199"] and (.run.invariants | map([.name, .holds])) == [["movements", true], ["luck", true]]'
    ends 0 replay export "$data" --genesis "$data.json" --from "seq:$saving_batch" --format sqlite -o "$data.db"
    ends 0 python3 -c 'import sqlite3, sys; print(*sqlite3.connect(sys.argv[1]).execute(sys.argv[2]))' "$data.db" \
        "SELECT reason, tokens FROM movements WHERE to_owner = '1' ORDER BY id"
    says "('opening', '9.95') ('transfer', '1.99')"
}

found club.so 1
check_undo
check_books
ends 0 replay checkpoint create "$data" -o recorded
has_cash "$data" 1 796 --from checkpoint:recorded
no_warning
ends 0 dsdn draft events.json --atomic --catalogue "$module" --genesis "$data.json" --author "$author" -o draft
ends 0 dsdn draft draft --atomic --catalogue "$module" --genesis "$data.json" --author "$author"
holds '.events | map(.type) == ["Joined", "Atomic"]'
send 0 "$(paid 2 3 1001)"
ends 3 replay --verify "$da" --genesis "$data.json"
says "batch $batch breaks the invariant \"movements\": event Paid leaves"
says "movements BROKEN"
ends 3 replay statement "$data" --genesis "$data.json" --account 2 --format csv
says ,unexplained,unknown,

# ---- the operator is told of breaches, and an upgrade may keep an old one, but not add one
has_alert() { fetch "http://127.0.0.1:$port/metrics" | grep -qxF "dsdn_ledger_breach{of=\"$1\"} 1"; }
says "batch $batch breaks the invariant" sequencer.log
has_alert books && ! has_alert invariants || fail "the alerts after an overdraft"
send 0 "$(for member in 5 6 7 8; do joined $member; echo ,; done) $(joined 9)"
stop
native "$club/club.c" -DRULES=2 -DUNLUCKY=5 -o unlucky.so
refuses_upgrade unlucky.so 'would break their invariant "luck"'
start
send 0 "$(joined 13)"
await has_alert invariants || fail "a broken invariant raises no alert"
stop
ends 3 replay --verify "$data" --genesis "$data.json" --json
holds '.valid and (.misconduct.cases | map(.evidence.invariant)) == ["movements", "luck"]'
jq -r '.misconduct.cases[].id' out >known
native "$club/club.c" -DRULES=2 -DBONUS=1 -o bonus.so
refuses_upgrade bonus.so '"movements": a migration leaves 1 more in member.cash'
native "$club/club.c" -DRULES=2 -o next.so
module=next.so
upgrade
await is_upgraded || fail "an old breach prevents an upgrade"
send 0 "$(joined 10)"
has_alert invariants && ! has_alert books || fail "the alerts after an upgrade"
acknowledge replay --verify "$data" --genesis "$data.json" --known known
ends 0 replay --verify "$data" --genesis "$data.json" --known known --rules rules.txt
says 'the last state breaks the invariant "luck"'

dsdn-replay --verify "$data" --catalogue "$module" --follow --require authorised --known known --events-out followed --json >followed.json 2>follow.log &
pid[auditor]=$!
until_says "2 cases of misconduct" follow.log
send 0 "$(paid 1 3 5000)"
until_says "3 cases of misconduct" follow.log
kill "${pid[auditor]}"
wait "${pid[auditor]}"
[ $? = 3 ] || fail "--follow does not end with status 3"
ends 3 replay --verify "$data" --genesis "$data.json" --known known --json
[ "$(jq -c '.misconduct.cases[0]' out)" = "$(jq -c .misconduct followed)" ] || fail "--follow has other cases: $(cat followed)"
stop
: >sequencer.log

if can_run "WebAssembly rules" wasi; then
    wasm -o club.wasm
    wasm -DRULES=2 -DDECIMALS=4 -o next.wasm
    found club.wasm 2
    check_undo
    check_books
    send 3 "$(paid 2 1 1), $(event Counted '"step": 0')" --atomic
    why_event Counted
    holds '(.function | test("counted")) and (.verdict | test("OUT_OF_FUEL: function .*counted.* ran out of fuel"))'
    send 0 "$(event Pledged '"member": 2, "parts": 0')"
    send 0 "$(paid 2 1 1)"
    stop
    module=next.wasm
    refuses_upgrade next.wasm "a migration fails on this ledger's rows: function round_down trapped"
    start
    send 0 "$(paid 2 1 1)"
    has_cash "$data" 2 998
    ends 0 dsdn-replay why "$data" --table member --key 2 --state "$data.index"
    holds -s 'map(.function) == [null, "save_a_part", null, null]'
    ends 0 dsdn-replay why "$data" --table member --key 2 --format story
    says "deadline saving failed, and was undone: function save_a_part trapped"
    ends 0 dsdn-replay statement "$data" --genesis "$data.json" --account 2 --format json
    holds '.movements | map(.balance) == ["10.00", "9.99", "9.98"]'
    holds '.warnings[0] | test("deadline saving failed")'
    ends 0 dsdn-replay statement "$data" --genesis "$data.json" --account 2 --format json --from "seq:$(jq '.movements[-1].seq' out)"
    holds '.warnings == []'
    ends 0 dsdn-replay report "$da" --genesis "$data.json" --json
    holds '.run | (.warnings | length) == 1 and (.verdict | test("deadline saving failed"))'
    ends 0 dsdn-replay --verify "$da" --genesis "$data.json" --require canonical
    says "deadline saving failed" err
    grep -q "^verdict: .*deadline saving failed" out || fail "the verdict lacks a failed deadline"
    ends 0 dsdn-replay cosign "$data" --genesis "$data.json" --key author.key -o cosignature
    says "deadline saving failed" cosignature
    ! is_upgraded || fail "the refused rules are adopted"

    # ---- deadlines that multiply stop neither transactions nor the upgrade that ends them
    send 0 "$(event Pledged '"member": 4, "parts": 255')"
    for member in 5 6 7 8 9; do send 0 "$(joined $member)"; done
    ends 0 replay query "$data" --table deadline --format ndjson
    holds -s 'length > 2000'
    stop
    wasm -DRULES=2 -DRENUMBERED -o renumbered.wasm
    refuses_upgrade renumbered.wasm 'the value "each" of Counted.step must keep its number 1'
    wasm -DRULES=2 -DUNLUCKY=5 -o unlucky.wasm
    module=unlucky.wasm start --upgrade # a sequencer that has waited for the consent stays up
    until_says "would fail even with consent" sequencer.log
    approve unlucky.wasm "http://127.0.0.1:$port"
    until_says "The old rules stay in force" sequencer.log
    fetch "http://127.0.0.1:$port/status" | grep -qF '"code":"REFUSED"' || fail "/status does not tell of the refusal"
    send 0 "$(joined 15)"
    stop
    refuses_upgrade unlucky.wasm 'would break their invariant "luck"'
    upgrade
    await is_upgraded || fail "the new rules are not adopted"
    ! file_has "replaying the ledger" sequencer.log || fail "an upgrade replays batches of WebAssembly rules"

    # ---- the new rules have four decimals, and earlier amounts keep two
    closed=$batch
    sha256sum next.wasm >rules.txt
    send 0 "$(paid 5 6 1)"
    ends 0 replay statement "$data" --genesis "$data.json" --account 5 --to "seq:$closed" --format json
    holds '.closing_balance.balance == "10.00" and (.warnings | map(select(test("decimals"))) == [])'
    ends 0 replay report "$data" --genesis "$data.json" --to "seq:$closed" --json
    holds '.books.decimals == 2'
    ends 0 replay statement "$data" --genesis "$data.json" --account 5 --format json --rules rules.txt
    holds '[.movements[0, -1].amount] == ["10.00", "-0.0001"] and (.warnings | any(test("decimals")))'
    ends 0 replay export "$data" --genesis "$data.json" --format sqlite -o upgraded.db --rules rules.txt
    ends 0 python3 -c 'import sqlite3, sys; print(*sqlite3.connect(sys.argv[1]).execute(sys.argv[2]))' upgraded.db \
        "SELECT amount, decimals, warnings LIKE '%decimals%' FROM movements, verdict WHERE to_key = 6 ORDER BY id"
    says "(10.0, 2, 1) (0.0008, 4, 1) (0.0001, 4, 1)" # the second is the migration's

    send 0 "$(joined 13)"
    ends 0 replay query "$data" --table member --key 2 --format ndjson
    holds '[.cash, .saved] == ["992", "6"]'
    ends 3 replay --verify "$data" --genesis "$data.json"
    says "batch $batch breaks the invariant \"luck\""

    # ---- if a failing migration gets into a log all the same, it is undone
    cp -r "$club/story" migrated
    printf '%s\n' authority 'event RulesAdopted {"rules": 2}' 'batch traps' >>migrated/story.txt
    ends 0 replay export migrated -o migrated.dsdn
    has_cash migrated.dsdn 2 1000
    ends 0 replay why migrated.dsdn --table member --key 2 --state migrated.index
    holds -s 'map(.function) == [null, "round_down"]'
    ends 0 replay why migrated.dsdn --table member --key 1
    holds -s 'map(.function) == [null, "round_down"]'
    ends 0 replay --verify migrated.dsdn --require authorised
    says "a migration failed" err
fi
exit $failed
