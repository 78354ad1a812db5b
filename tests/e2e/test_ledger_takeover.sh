#!/bin/bash
# The link to a ledger's standby, and the rules of a takeover, one at a time.  test_ledger_exactly_once.sh mixes them with other faults.
# Usage: test_ledger_takeover.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc openssl python3
promised=$(realpath "$(dirname "$0")/payers/promised.py")
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"

module 1
catalogue=v1.so
lag=600
start_devnet --blocks every=200 --first-blocks 3
found_ledger --parameter origin_lag_max=$lag
link=127.0.0.1:$(free_port)
b=$(new_key b) c=$(new_key c)

gives() { until_answers "$1" ledger '"no_preconfirmations":null'; }
is_preconfirmed() { [ "$(python3 "$promised" one "${address[$1]}")" = preconfirmed ]; }
preconfirm() { await is_preconfirmed "$1" || fail "$1 gives no preconfirmation"; }
gives_none() { # HOST
    until_answers "$1" ledger '"no_preconfirmations":"STANDBY_SILENT"'
    ! is_preconfirmed "$1" || fail "$1 preconfirms without its standby"
}
stays() { nap "$2"; ! file_has "taking over as" "$1.log" || fail "$1 takes over $3"; } # HOST SECONDS WHEN
refuse_batches() { call devnet.Fault '[{"kind":"status","method":"blob.Submit","value":503}]' >/dev/null; }
accept_batches() { call devnet.Clear '[0]' >/dev/null; }
has_flight() { answers "$1" status flight && (($(number flight page) >= $2)); }
is_final() { answers "$1" "transaction/$(tail -1 preconfirmations.ndjson | jq -r .transaction)" '"state":"final"'; }
audit() { ends "$1" dsdn-replay --verify "$da" --genesis genesis.json --token-file token.read --catalogue v1.so --preconfirmation preconfirmations.ndjson --allow-rejected; }
all_are_kept() { await is_final "$1" || fail "the last preconfirmed transaction is not in the log"; audit 0; }

address[b]=http://127.0.0.1:$(free_port)
(coordinate b --take-over-after 3) >out 2>err
[ $? = 1 ] && file_has "needs --standby-listen" err || fail "an automatic takeover without a link: $(tail -3 err)"

# ---- the standby hears only the sequencer, and its silence means nothing before that
start a --standby "$b"
start b --standby-listen "$link" --take-over-after 1
until_answers b ready STANDBY
stays b 1.5 "from a sequencer that has no link"
genesis=$(fetch "${address[b]}/ledger" | jq -r .genesis)
calling() { ends 0 python3 "$notes/caller.py" "$link" "${@:2}"; says "$1"; } # ANSWER KEY GENESIS EPOCH
calling welcome a.key "$genesis" 1
calling closed c.key "$genesis" 1
calling "another ledger or epoch" a.key "$genesis" 2
calling "another ledger or epoch" a.key "$c" 1

# ---- only the standby that the log names counts
stop a
stop b
start c --standby-listen "$link"
start a --standby-address "$link" --preconfirm-alone
gives_none a
until_says "its TLS certificate is for another key" a.log
stop c

# ---- an idle ledger and an outage of Celestia are no reason to take over
start b --standby-listen "$link" --take-over-after 3
gives a
until_answers b status '"standby_linked":true'
until_answers a metrics 'dsdn_ledger_standby_linked 1'
stays b 3.5 "on an idle ledger"
call devnet.Fault '[{"kind":"status","value":503}]' >/dev/null
until_answers b ledger '"stale":"'
stop a || fail "a sequencer with a link does not stop cleanly"
stays b 3.5 "while Celestia is down"
stop b
accept_batches

# ---- the standby posts what the sequencer could not, and stays the standby
start a --standby-address "$link"
start b --standby-listen "$link"
gives a
refuse_batches
preconfirm a
await has_flight a 1 || fail "the batch is not closed"
kill -STOP "${pid[a]}"
accept_batches
call devnet.Produce "[$((lag / 2 + 1))]" >/dev/null
all_are_kept b
until_answers b ledger '"epoch":0'
stop a -KILL

# ---- a takeover that has begun ends the old key's preconfirmations for good, and the new key gives none before its first batch
start a --standby-address "$link" --delay 3600000 --batch-events 4
gives a
refuse_batches
for _ in 1 2 3; do preconfirm a; done
await has_flight a 1 || fail "no batch is closed before the open one"
stop b || fail "a standby with a link does not stop cleanly"
start b --standby-listen "$link" --take-over 1 --preconfirm-alone
until_answers b ledger '"no_preconfirmations":"KEYS_CHANGING"'
! is_preconfirmed b || fail "the new key preconfirms before its first batch is final"
stop b -KILL
start b --standby-listen "$link"
until_answers b ready STANDBY
until_says "the standby has begun to take over" a.log
gives_none a
stop a -KILL # or its next call would end this one
calling "begun to take over" a.key "$genesis" 1
stop b
accept_batches
start b --standby-listen 127.0.0.1:0 --take-over-after 3600 --standby "$c" --standby-address "$link"
all_are_kept b
until_answers b ledger "\"epoch\":1,\"sequencer\":\"$b\",\"standby\":\"$c\""

# ---- a new standby catches up, and takes over by itself.  After a long outage, a preconfirmation lapses, and nobody is accused.
start c --standby-listen "$link" --take-over-after 2
gives b
refuse_batches
rm preconfirmations.ndjson signed.tx
preconfirm b
stop b -KILL
until_says "the sequencer has been silent for" c.log
call devnet.Produce "[$((lag + 1))]" >/dev/null
accept_batches
until_answers c ledger '"epoch":2'
curl -sS -m "$patience" --data-binary @signed.tx "${address[c]}/transactions?timeout=$patience" >out
says '"state":"final"'
audit 6
says lapsed
ends 0 dsdn-replay --verify "${address[c]}" --genesis genesis.json --catalogue v1.so --require canonical

# ---- two hosts that name each other change places while both run
back=127.0.0.1:$(free_port)
rm preconfirmations.ndjson
stop c
start c --standby "$b" --standby-address "$link" --standby-listen "$back" --take-over-after 2
until_answers c ledger "\"standby\":\"$b\""
start b --standby "$c" --standby-address "$back" --standby-listen "$link" --take-over-after 2
replace() { # SEQUENCER STANDBY EPOCH
    gives "$1"
    refuse_batches
    preconfirm "$1"
    kill -STOP "${pid[$1]}"
    accept_batches
    until_answers "$2" ledger "\"epoch\":$3"
    kill -CONT "${pid[$1]}"
}
replace c b 3
replace b c 4
all_are_kept c

# ---- a replaced sequencer that could be the standby waits until the new one has named one
gives c
stop b
start b --standby-listen "$link" --take-over 5
until_says "has named no standby yet" c.log
until_answers c ledger '"epoch":5'
answers c ready '"ready":false' || fail "a replaced sequencer is ready: $(cat page)"
stop b
start b --standby "$(new_key d)"
until_says "this key was replaced: the sequencer of epoch 5 is $b" c.log
wait "${pid[c]}"
[ $? = 3 ] || fail "a sequencer that was replaced and not named does not exit with 3"
exit $failed
