#!/bin/bash
# A WebAssembly ledger changes its rules twice and its key once in a month, of which Celestia keeps a week.  No reader gets a
# --catalogue.  Then a native ledger moves to WebAssembly, one begins with a large module, and one has an upgrade rolled back.
# Usage: test_ledger_month.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc clang wasm-ld python3 curl jq
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
# shellcheck source=tests/e2e/postgres.sh
. "$root/tests/e2e/postgres.sh"
trap 'postgres_stop; clean_up "${pid[@]}"' EXIT
library=$root/tests/e2e/library guest=$root/sdks/ledger/c

wasm() { # NAME FLAG...
    succeeds clang "@$guest/flags.txt" -I"$guest" -I"$root" -I"$library" "${@:2}" "$library/library.c" -o "$1.wasm"
}
pad() { { printf '\0\x80\x80\x18' && head -c 393216 /dev/zero; } >>"$1"; } # with a custom section
send() {                                                                   # HOST TYPE TITLE [OPTION...]
    echo "{\"type\":\"$2\",\"payload\":{\"title\":\"$3\"}}" >event.json
    ends 0 dsdn send event.json --key reader.key --coordinator "${address[$1]}" --timeout "$patience" --json "${@:4}"
    sequence=$(jq -r .details.sequence out)
}
pass_time() { # DAYS_AGO HOST
    local height
    truncate -s $(($1 - 1)) days_ago # each batch moves the chain on by half an hour
    height=$(call devnet.CatchUp "[$(($1 * 86400))]" | jq .result)
    await curl -sfo /dev/null "${address[$2]}/proofs/$height" || fail "$2 lacks the proof of height $height"
}
cannot_start() { # TEXT HOST OPTION...
    coordinate "${@:2}" &>err &
    pid[refused]=$!
    until_says "$1" err
    wait "${pid[refused]}"
    [ $? = 6 ] || fail "$catalogue is not refused: $(cat err)"
}
start_mirror() {
    dsdn-mirror --genesis genesis.json --da "$url" --token-file token.read --data mirror --listen 127.0.0.1:0 --poll 50 "$@" &>mirror.log &
    pid[mirror]=$!
}
is() { [ "$(jq -r "$1" out)" = "$2" ] || fail "$1 is $(jq -r "$1" out), not $2"; }
has_loans() { # ROWS SOURCE [OPTION...]
    ends 0 dsdn-replay query "${@:2}" --table loan --format ndjson
    [ "$(jq -r 'select(.title != "Late") | "\(.title):\(.fine):\(.renewals // 0)"' out | xargs)" = "$1" ] || fail "the loans of ${*:2}: $(cat out)"
}

wasm v1
wasm v2 -DRULES=2 -DFINE=6
wasm v3 -DRULES=3 -DFINE=7
wasm fields -DRULES=2 -DOTHER_FIELDS
wasm moved -DRULES=2
pad v2.wasm
succeeds cc -shared -fPIC -I"$library" -I"$root" -I"$bin/../include" "$library/library.c" -o v1.so
ends 0 dsdn key reader.key
sha256sum v[23].wasm moved.wasm >rules.txt

start_devnet --age 32d --time-step 1800000 --first-blocks 3 --blocks submit --keep-for 169h
truncate -s 31 days_ago
export LD_PRELOAD=$bin/days_ago.so
catalogue=v1.wasm
found_ledger --parameter attest_every=2 --parameter fork_window=2
start a
send a BookLent A
first=$sequence
dsdn-replay inspect a --require authorised --follow --where 'outcome == OK' >inspected 2>inspect.log &
pid[inspect]=$!
dsdn-replay --verify a --rules rules.txt --require authorised --follow --to seq:9 &>follow.log &
pid[follow]=$!
if can_run "the mirror" postgres; then
    LD_PRELOAD='' postgres_init -c fsync=off
    start_mirror --events
fi
mirrors() { [ -z "${pid[mirror]:-}" ] || [ "$(sql "$1" 2>&1)" = "$2" ]; }
await mirrors "SELECT title FROM dsdn.loan" A || fail "the mirror does not start"
until_says BookLent inspected
pass_time 27 a
send a BookLent Late # it is due at about the time of the upgrade
approve v2.wasm "${address[a]}"
stop a

# ---- an upgrade: a wrong one, and one that is killed after its batch was signed
catalogue=fields.wasm cannot_start "needs a new version of the event BookLent" a --upgrade
catalogue=v1.so cannot_start "has recorded the WebAssembly module" a
catalogue=v2.wasm
call devnet.Fault '[{"kind":"drop","method":"blob.Submit"}]' | grep -q result || fail "the devnet refuses the fault"
coordinate a --upgrade &>killed.log &
pid[a]=$!
await grep -qa LoanRenewed a/signer* || fail "the module is not signed"
stop a -KILL
call devnet.Clear '[0]' >/dev/null
start a --standby "$(new_key b)"
until_answers a ledger '"protocol":"5.2.0"'
send a LoanRenewed A
renewal=$sequence
until_says LoanRenewed inspected
stop inspect
await mirrors "SELECT title FROM dsdn.loan, dsdn.renewer WHERE renewals = 1" A || fail "the mirror lacks the new column or table"
mirrors "SELECT payload->>'title' FROM dsdn.dsdn_events WHERE type = 'LoanRenewed'" A || fail "the history lacks the new event"
[ -z "${pid[mirror]:-}" ] || stop mirror
send a BookLent C
pass_time 22 a
send a LoanRenewed A
approve v3.wasm "${address[a]}"
stop a
catalogue=v1.wasm cannot_start "ends at rules 1" a
catalogue=moved.wasm cannot_start "has recorded the WebAssembly module" a

until_says "; rules 2, module" follow.log
wait "${pid[follow]}" || fail "--verify --follow"

# ---- another key, and newer rules
catalogue=v3.wasm
start a --key b.key --take-over 1 --upgrade
send a BookLent D
for ago in 17 12 7 2; do
    pass_time $ago a
    send a LoanRenewed D
done
has_month() { [ "$(fetch "${address[a]}/index.txt" | wc -l)" -gt 29 ]; }
await has_month || fail "days are missing"

# ---- readers, with the real clock
unset LD_PRELOAD
rm days_ago
ledger=${address[a]} loans="A:5:2 C:6:0 D:7:4"
ends 0 dsdn-replay --verify "$ledger" --rules rules.txt --genesis genesis.json --json
is .assurance canonical
is '[.rules[].identity] | join(" ")' "$(sha256sum v[123].wasm | cut -c-64 | xargs)"
dist=$bin/../verifier/dist
if can_run "the browser verifier" browser "$dist/verifier.html"; then # the log may grow meanwhile
    ends 0 node "$dist/verify.js" "$ledger" --rules rules.txt --genesis genesis.json --json
    cp out verified.json
    ends 0 dsdn-replay --verify "$ledger" --rules rules.txt --to "seq:$(jq .last_seq out)" --expect-root "$(jq -r .root out)"
    ends 0 node "$tests_folder/browser/verifier_page.js" "$dist" "$ledger" "$(jq -r .genesis verified.json)" "$(<rules.txt)"
    [[ $(<out) =~ ^Valid.*atches\ 0\ to\ ([0-9]+).*State\ root(.{64})Assurancecanonical ]] || fail "the page says: $(cat out)"
    ends 0 dsdn-replay --verify "$ledger" --rules rules.txt --to "seq:${BASH_REMATCH[1]:-}" --expect-root "${BASH_REMATCH[2]:-}"
fi
ends 0 dsdn-replay query "$ledger" --table head --format ndjson
is .authority_epoch 1
for _ in new saved; do ends 0 dsdn-replay --verify "$ledger" --rules rules.txt --genesis genesis.json --state audit; done
ends 0 dsdn-replay record "$ledger" -o all.dsdn
for source in "$ledger" a all.dsdn; do has_loans "$loans" "$source"; done
has_loans A:0:0 a --at "seq:$first"
if [ -n "${pid[mirror]:-}" ]; then # the header in its genesis has expired
    ends 0 dsdn-mirror --genesis genesis.json --ledger "$ledger" --data by-url --schema by_url --listen 127.0.0.1:0 --once
    same_history by_url "" "$ledger" --to "seq:$(sql "SELECT sequence - 1 FROM by_url.position")" || fail "the history from the ledger's URL"
fi
ends 0 dsdn-replay why "$ledger" --table loan --key A
says LoanRenewed
stop a

ends 0 dsdn-replay --verify all.dsdn --rules rules.txt --genesis genesis.json --json
state=$(jq -r .root out)
succeeds dsdn-replay - --expect-root "$state" < <(cat all.dsdn)
has_loans "$loans" <(cat all.dsdn)
refuses 6 "Readers need no --catalogue" dsdn-replay --verify all.dsdn --catalogue moved.wasm
mkdir checkpoints
for at in $first $renewal; do
    ends 0 dsdn-replay checkpoint create all.dsdn --at "seq:$at" -o "checkpoints/$at.checkpoint"
    ends 0 dsdn-replay export all.dsdn --from "seq:$((at + 1))" -o "rest$at.dsdn"
    ends 0 dsdn-replay "rest$at.dsdn" --from "checkpoint:checkpoints/$at.checkpoint" --expect-root "$state"
    has_loans "$loans" "rest$at.dsdn" --from "checkpoint:checkpoints/$at.checkpoint"
done
ends 0 dsdn-replay --verify all.dsdn --rules rules.txt --genesis genesis.json --checkpoints checkpoints -j 2 --expect-root "$state"
ends 0 dsdn-replay --verify a/days --rules rules.txt -j 2 --genesis genesis.json
ends 0 dsdn-replay export all.dsdn --rules rules.txt --genesis genesis.json --format sqlite -o all.sqlite
says renewer all.sqlite
ends 0 dsdn-replay fixture extract all.dsdn --from "seq:$first" --to "seq:$renewal" -o incident
ends 0 dsdn-replay fixture check incident
ends 3 dsdn-replay fixture check incident --catalogue v3.wasm
if [ -n "${pid[mirror]:-}" ]; then
    ends 0 dsdn-mirror --log all.dsdn --schema whole --listen 127.0.0.1:0 --once
    mirrors "SELECT sum(renewals) FROM whole.loan" 6 || fail "the mirror of an archive"
fi

# ---- from native rules to WebAssembly
rm -r a genesis.json
catalogue=v1.so
found_ledger --parameter attest_every=2
start a
for title in A B C D; do send a BookLent $title --catalogue v1.so; done
approve moved.wasm "${address[a]}"
stop a
catalogue=v2.wasm cannot_start "rows of batch" a --upgrade
catalogue=moved.wasm
start a --upgrade
send a LoanRenewed A
for past in v1.so moved.wasm; do ends 0 dsdn-replay --verify "$ledger" --rules rules.txt --genesis genesis.json --catalogue $past; done
stop a
ends 0 dsdn-replay --verify a --rules rules.txt --genesis genesis.json --json
is '[.rules[].kind] | join(" ")' "native webassembly"
refuses 6 "whose approval was not checked" dsdn-replay --verify a --rules rules.txt --genesis genesis.json --to seq:1
ends 0 dsdn-replay --verify a --rules rules.txt --genesis genesis.json --to seq:1 --catalogue v1.so
has_loans "A:5:1 B:5:0 C:5:0 D:5:0" a

# ---- a large first module
rm -r a genesis.json
catalogue=v2.wasm
found_ledger
catalogue='' cannot_start "first module is not in its log yet" a
start a
send a BookLent Late
stop a
catalogue='' start a
send a BookLent A
ends 0 dsdn-replay --verify "$ledger" --genesis genesis.json
has_loans A:0:0 "$ledger" --at "seq:$sequence"
stop a

# ---- an upgrade is rolled back under its followers, and another takes its place
rm -rf a genesis.json mirror
catalogue=v1.wasm
found_ledger --parameter attest_every=1000
jq --arg key "$(new_key quorum)" '.payload += {quorum_members: [$key], quorum_threshold_pct: 67}' genesis.json >edited && mv edited genesis.json
start a --idle 3600000 --standby "$(new_key c)"
send a BookLent A
approve v3.wasm "${address[a]}" # the rollback brings this approval back
stop a
dsdn-replay query a --table head --format ndjson >head.json 2>err
[ -z "${pid[mirror]:-}" ] || start_mirror --schema forked
catalogue=v2.wasm
start a --upgrade
approve v2.wasm "${address[a]}"
until_answers a ledger '"protocol":"5.2.0"'
send a LoanRenewed A
stop a
await mirrors "SELECT count(*) FROM forked.renewer" 1 || fail "the mirror does not follow the upgrade"
succeeds python3 -c 'import json, sys, rival; rival.roll_back(sys.argv[1], json.load(open("head.json")))' "$url"
await mirrors "SELECT count(*) FROM forked.dsdn_rules" 1 || fail "the mirror does not roll back"
catalogue=v3.wasm
start c --take-over 1 --upgrade
send c BookLent B
ends 0 dsdn-replay query "${address[c]}" --table dsdn_rules --format ndjson
is .number $'1\n3'
await mirrors "SELECT count(*) || ' ' || sum(renewals) FROM forked.loan" "2 0" || fail "the mirror does not follow the other branch"
mirrors "SELECT count(*) FROM forked.renewer" 0 || fail "the mirror keeps rows of the first branch"
mirrors "SELECT count(*) FROM forked.dsdn_events WHERE type = 'LoanRenewed'" 0 || fail "the mirror keeps the history of the first branch"
exit $failed
