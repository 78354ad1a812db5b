#!/bin/bash
# A ledger's approvers, through the programs: `init`, a sequencer that waits for consent, a takeover meanwhile, withdrawals,
# new approvers, and the adoption by an older ledger.  test_approvers.c has the rules themselves.
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc clang wasm-ld python3 jq
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
for rules in 1 2 3; do wasm_module "$notes/notes.c" $rules; done
start_devnet --blocks every=100 --first-blocks 3
ann=$(new_key ann) ben=$(new_key ben) cat=$(new_key cat) dan=$(new_key dan) standby=$(new_key b)

as() { dsdn approve --key "$1.key" --timeout "$patience" "${@:2}"; } # WHO ARGUMENT...
cannot_approve() { # STATUS TEXT WHO ARGUMENT...
    ends "$1" as "${@:3}"
    says "$2" err
}
shows() { fetch -f "$DSDN_COORDINATOR_URL/ledger" >page && jq -e "$1" page >/dev/null; }
until_shows() { await shows "$1" || fail "/ledger does not have $1: $(cat page)"; }
write() {
    echo '{"type": "Written", "payload": {"topic": "t", "number": 0, "add": 1}}' >event.json
    succeeds dsdn send event.json --key dan.key --timeout "$patience"
}
cannot_start() { # TEXT OPTION...
    (coordinate a "${@:2}") >out 2>err
    [ $? = 1 ] || fail "${*:2} is not refused: $(tail -3 err)"
    says "$1" err
}

# ---- init
catalogue=v1.wasm
init=(dsdn-coordinator init --public --catalogue v1.wasm --network notes --key a.key --da "$da" --token-file token.read -o refused.json)
refuses 1 "both an approver and the sequencer" "${init[@]}" --approver "$(dsdn key a.key)"
refuses 1 "number of approvals" "${init[@]}" --approver "$ann" --approvals 2
refuses 1 "--notice" "${init[@]}" --notice 7
refuses 1 "--approver" "${init[@]}" --approver "$ann,$ann,$ben"
found_ledger --founder "$ann" --founder "$ben" --founder "$cat" --founder "$(dsdn key a.key)" --notice 1h
[ ! -e approver.key ] || fail "init has made a key beside the founders"

# ---- the old rules go on, and so do preconfirmations and the standby
link=127.0.0.1:$(free_port)
address[a]=http://127.0.0.1:$(free_port)
cannot_start "can never be its standby" --standby "$ann"
catalogue=v2.wasm
start a --upgrade --standby "$standby" --standby-address "$link"
start b --upgrade --standby-listen "$link" --idle 3600000
export DSDN_COORDINATOR_URL=${address[a]}
until_says "rules 2 are not approved yet, with 0 of 2 approvals" a.log
until_shows '.no_preconfirmations == null and .upgrade.code == "NOT_APPROVED" and (.approvers | .threshold == 2 and (.keys | length) == 3)'
until_answers a status '"code":"NOT_APPROVED"'
until_answers a module '"rules":1'
until_answers a ready '"ready":true'
write

cannot_approve 3 "not one of the ledger's approvers" dan v2.wasm
cannot_approve 1 "need a higher number" ann v1.wasm
cannot_approve 1 "pass it with --catalogue" ann v2.so
ends 0 as ann v2.wasm --dry-run
says "$(sha256sum <v2.wasm | cut -c-64)"
shows '.approvers.proposals == []' || fail "--dry-run has approved"
ends 0 as ann v2.wasm
says "with 1 of 2 approvals"
ends 0 as ben v2.wasm --waive-notice --json
jq -e '.details | .state == "IN_NOTICE" and .notice_end_ms > 1000 * (now + 3000)' out >/dev/null || fail "no notice: $(cat out)"
until_shows '.upgrade.code == "IN_NOTICE" and .protocol == "5.1.0"'

# A withdrawal needs no server.
DSDN_COORDINATOR_URL='' ends 0 as ben --withdraw --direct --genesis genesis.json --da "$url" --token-file token.write
until_shows '.upgrade.code == "NOT_APPROVED"'

stop a -KILL
stop b
start b --upgrade --take-over 1 --idle 3600000
DSDN_COORDINATOR_URL=${address[b]}
until_shows '.epoch == 1 and .upgrade.code == "NOT_APPROVED"'
write

# ---- all waive the notice, and nothing restarts
for who in ann ben; do ends 0 as $who v2.wasm --waive-notice; done
shows '.protocol == "5.1.0"' || fail "two of three have waived the notice"
ends 0 as cat v2.wasm --waive-notice --direct --da "$url" --token-file token.write
until_shows '.protocol == "5.2.0" and .upgrade == null and .approvers.proposals == []'

# ---- other approvers, whose short notice ends although the ledger is idle
cannot_approve 1 "both an approver and the sequencer" ann --approver "$standby" --notice 0
cannot_approve 1 "give the new approvers' --notice" ann --approver "$dan"
for who in ann ben cat; do ends 0 as $who --approver "$dan" --notice 2s --waive-notice; done
says "these are the ledger's approvers now"
stop b
catalogue=v3.wasm start b --upgrade --idle 3600000
cannot_approve 3 "not one of the ledger's approvers" ann v3.wasm
ends 0 as dan v3.wasm
until_shows '.protocol == "5.3.0"'
ends 0 dsdn-replay query "${address[b]}" --genesis genesis.json --table dsdn_consent --format ndjson
[ "$(jq -r '"\(.rules):\(.approver_set):\(.needed)"' out | xargs)" = "2:1:3 3:2:1" ] || fail "who has consented: $(cat out)"

# ---- one repetition after the notice appoints, and further ones do nothing
ends 0 as dan --approver "$ann,$dan" --notice 2s
until_shows '.approvers.proposals[0].state == "APPROVED"'
for who in dan dan ann; do
    ends 0 as $who --approver "$ann,$dan" --notice 2s
    says "these are the ledger's approvers now"
done
shows '.approvers.proposals == [] and .approvers.threshold == 2' || fail "a repetition has left a proposal: $(cat page)"
stop b

# ---- a ledger of release 0.5.0 adopts approvers
rm -r a genesis.json
catalogue=v1.wasm DSDN_COORDINATOR_URL=${address[a]}
found_ledger
says "Move it off this host" log
as_released_genesis
rm approver.key
start a
cannot_approve 1 "--adopt-approvers" ann v2.wasm
cannot_approve 3 "has no approvers" ann --withdraw
stop a
start a --adopt-approvers
until_shows '.approvers | .threshold == 1 and .notice_s == 604800'
says "Move it off this host" a.log
[ "$(grep -c "warn  approvers" a.log)" = 1 ] || fail "the adoption has other warnings: $(cat a.log)"
stop a
cannot_start "has approvers already" --adopt-approvers --approver "$ann"
catalogue=v2.wasm start a --adopt-approvers --upgrade
until_shows '.upgrade.code == "NOT_APPROVED"'
approve v2.wasm "${address[a]}"
until_shows '.protocol == "5.2.0"'
exit $failed
