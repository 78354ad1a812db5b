#!/bin/bash
# An auditor's read-only server signs its answers, but only while it can vouch for them; and `dsdn-replay answer` tells true from false.
# Usage: test_ledger_answers.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc jq python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"

module 1
module 2
catalogue=v1.so
start_devnet --blocks every=150 --first-blocks 3
found_ledger --parameter attest_every=2 --parameter fork_window=4 --unsafe
start a --standby "$(new_key b)"
until_answers a ledger '"standby":"'
new_key auditor >/dev/null

read_only=(dsdn-coordinator --read-only --genesis genesis.json --da "$da" --token-file token.read --poll 30)
audit() { # NAME MODULE OPTION...: starts a read-only server with that data directory
    address[$1]=${address[$1]:-http://127.0.0.1:$(free_port)}
    "${read_only[@]}" --key auditor.key --data "$1" --listen "${address[$1]#http://}" --catalogue "${@:2}" >"$1.out" 2>"$1.log" &
    pid[$1]=$!
}
vouches() { until_answers "$1" ready '"ready":true' && until_answers "$1" rows/note '"as_of_ms":'; }
withholds() { until_answers "$1" ready "\"code\":\"$2\"" && until_answers "$1" rows/note "{\"code\":\"$2\""; }
check() { succeeds timeout $((3 * patience)) python3 "$notes/answers.py" "$1" "${address[a]}" "${address[r]}" --catalogue "$catalogue" "${@:2}"; }
node=("$da" --genesis genesis.json --token-file token.read)

# ---- it does not start with the operator's keys, or in the operator's directory
refused=("${read_only[@]}" --catalogue v1.so --listen 127.0.0.1:0)
refuses 1 "is the sequencer's key" "${refused[@]}" --key a.key --data with-a
refuses 1 "is the standby's key" "${refused[@]}" --key b.key --data with-b
refuses 1 --take-over "${refused[@]}" --key auditor.key --data r --take-over 1
refuses 1 --rules "${refused[@]}" --key auditor.key --data r --rules absent.txt
start b
stop b
refuses 1 "use a new --data" "${refused[@]}" --key auditor.key --data b

# ---- true and false answers
: >rules.txt
audit r v1.so --rules rules.txt
vouches r
check honest "${node[@]}"
check lies "${node[@]}"
check once "${node[@]}"
await dsdn-replay answer evidence.json r --catalogue v1.so &>log || fail "its own proofs never reach the answer's block"
until_answers r metrics 'dsdn_ready 1'
! file_has 'ability="post"' page || fail "it is expected to post"
succeeds python3 -c 'import sys, urllib.request
print(urllib.request.urlopen(sys.argv[1] + "/transactions?timeout=0", bytes(200)).read())' "${address[r]}"

# ---- it signs nothing while it is cut off
call devnet.Fault '[{"kind":"status","method":"header.*","value":503}]' >/dev/null
until_answers r rows/note '{"code":"'
call devnet.Clear '[0]' >/dev/null
vouches r

# ---- nor after a breach or a false root, also after a restart.  These modules differ from the sequencer's.
variant() { # NAME SED_SCRIPT
    sed "$2" "$notes/notes.c" >"$1.c"
    succeeds cc -shared -fPIC -I"$root" -I"$bin/../include" "$1.c" -o "$1.so"
}
variant roots 's/count += e->add/count += 2 * e->add/'
variant breach 's/^DSDN_DEFINE_CATALOGUE(/static bool is_empty(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *, char *, size_t)\
{ return !s->tables[notes_TABLE_note].live_cnt; }\
static const struct dsdn_invariant invariants[] = {{"empty", "there is no note", is_empty}, {0}};\
&.invariants = invariants, /'
variant books 's/^DSDN_DEFINE_CATALOGUE(/static const struct dsdn_balance balances[] = {DSDN_BALANCE(note, count), {0}};\
static const struct dsdn_bookkeeping books = {.unit = "counts", .balances = balances};\
&.bookkeeping = \&books, /'
refuses 6 "vouch for yours" "${refused[@]/v1.so/roots.so}" --key auditor.key --data unvouched
identity=$(grep -oE '@[0-9a-f]{64}' err)
for fault in roots:FALSE_ROOT breach:BREACH books:BREACH; do
    for _ in first again; do
        audit "${fault%:*}" "${fault%:*}.so$identity"
        withholds "${fault%:*}" "${fault#*:}"
        stop "${fault%:*}"
    done
done
stop r
refuses 1 "of a read-only server" dsdn-coordinator --genesis genesis.json --da "$da" --token-file token.read --catalogue v1.so --key b.key --data r

# ---- nor under rules that its auditor has not accepted
audit r v2.so --rules rules.txt
withholds r LATER_MODULE
stop a
catalogue=v2.so
start a --upgrade
approve v2.so "${address[a]}"
withholds r UNACKNOWLEDGED
grep -oE '[0-9a-f]{64}' page | head -n 1 >rules.txt
vouches r
check once "${node[@]}"
: >rules.txt
withholds r UNACKNOWLEDGED

next_ledger() { # NAME OPTION...
    for host in a r; do stop $host; done
    mkdir "$work/$1" && cp v1.so auditor.key token.* "$work/$1" && cd "$work/$1" || exit 1
    catalogue=v1.so
    found_ledger "${@:2}"
}

# ---- nor for a state that a quorum could roll back
next_ledger quorum --parameter fork_window=100000 --unsafe
add_quorum
start a --idle 100
audit r v1.so
withholds r NOT_FINAL

# ---- a private ledger
next_ledger private --private
api_token=$(cat api.token)
export api_token
keys=(--reading-key host-reading.key --api-token-file api.token)
start a "${keys[@]}" --idle 3600000
audit r v1.so "${keys[@]}"
withholds r NO_BATCH
api_token='' answers r rows/note UNAUTHORIZED || fail "it answers without a token"
check once "${node[@]}" --reading-key reading.key
refuses 6 --reading-key dsdn-replay answer evidence.json "${node[@]}" --catalogue v1.so
exit $failed
