#!/bin/bash
# A sequencer without a standby preconfirms transactions, and is killed while their batch is open.  It gives the same preconfirmations
# again, and keeps them although it is then restarted for an upgrade, and without the option.  A read never shows what a standby lacks.
# Usage: test_ledger_open_batch.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc jq python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
asks() { succeeds timeout $((3 * patience)) python3 "$notes/open_batch.py" "$1" "${address[a]}"; }
start_alone() { # OPTION...
    start a --preconfirm-alone --idle 3600000 "$@"
    until_answers a ledger '"no_preconfirmations":null'
}

module 1
module 2
catalogue=v1.so
start_devnet --blocks submit --first-blocks 3
found_ledger
start a --idle 3600000
asks without_the_option
[ ! -e a/batches.journal ] || fail "a ledger without preconfirmations has their journal"
approve v2.so "${address[a]}"
stop a

start_alone --delay 3600000
asks first
until_answers a metrics 'dsdn_ledger_preconfirmations_open 4'
stop a -KILL
rm a/pool.journal # the journal of batches is enough
start_alone --delay 3600000
asks again
stop a -KILL

catalogue=v2.so
start a --idle 3600000 --upgrade
asks kept
until_answers a status '"kept":4,"lapsed":0'
until_answers a metrics 'ability="serve_history"} 1'
acknowledge dsdn-replay --verify "${address[a]}" --genesis genesis.json --catalogue v2.so
ends 0 dsdn-replay --verify "${address[a]}" --genesis genesis.json --catalogue v2.so --preconfirmation preconfirmations.json --allow-rejected --rules rules.txt
stop a
start_alone --delay 300
asks both_lines
asks large_table
stop a
start a --idle 3600000 --standby "$(new_key b)"
until_answers a ledger '"standby":"'
stop a

link=127.0.0.1:$(free_port)
start b --standby-listen "$link"
start_alone --delay 3600000 --standby-address "$link"
STANDBY_PID=${pid[b]} asks silent_standby
asks repetition
stop a
stop b

rm -r a genesis.json
found_ledger
add_quorum
(coordinate a --preconfirm-alone) >a.out 2>a.log && fail "a ledger with a quorum takes --preconfirm-alone"
says "names a quorum" a.log
exit $failed
