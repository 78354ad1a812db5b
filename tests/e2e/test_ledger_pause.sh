#!/bin/bash
# A ledger's sequencer is off for twelve days.  Celestia keeps seven, and its trusted header has expired.  It goes on from a recording
# with a new header, and a new standby then reads the whole ledger from its URL.
# usage: test_ledger_pause.sh DIRECTORY with the programs
# shellcheck disable=SC2317 # await calls functions
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc python3 curl faketime
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
day=86400 written=0 catalogue=v1.so
library=(/usr/lib/*/faketime/libfaketimeMT.so.1)

go_to() { # DAYS_AGO: Celestia, and the clock of the programs that start from now on
    call devnet.CatchUp "[$(($1 * day))]" >/dev/null
    export LD_PRELOAD=${library[0]} FAKETIME=-$(($1 * day - 3600)) FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0
    (($1)) || unset LD_PRELOAD FAKETIME
}
write() { # HOST
    LD_PRELOAD='' succeeds python3 -c 'import sys, dsdn.ledger as l
l.connect(sys.argv[1]).send(l.Key.generate(), {"type": "Written", "payload": {"topic": "t", "number": 0, "add": 1}})' "${address[$1]}"
    written=$((written + 1))
}
has_all() { until_answers "$1" rows/note "\"count\":\"$written\""; }
launch() { # HOST OPTION...: it may not get ready
    address[$1]=${address[$1]:-http://127.0.0.1:$(free_port)}
    coordinate "$@" >"$1.out" 2>"$1.log" &
    pid[$1]=$!
}
verifies() { dsdn-replay --verify "${address[$1]}" --genesis genesis.json --catalogue v1.so --require canonical >verified.log 2>&1; }

module 1
start_devnet --age 13d --time-step 150000 --first-blocks 3 --blocks submit --keep-for 7d --validators 1 --rotate-every 2000
go_to 12
found_ledger
start a --standby "$(new_key b)"
write a
stop a
for ago in 8 4; do
    go_to $ago
    ends 0 dsdn-replay record "$da" --genesis genesis.json --token-file token.read --catalogue v1.so -o log.dsdn
done
go_to 0

# ---- each message names the next step
launch a
until_says "restart with --history-from" a.log
stop a
(coordinate a --history-from log.dsdn) >a.out 2>a.log
[ $? = 6 ] || fail "the sequencer goes on from an expired header"
says "dsdn-replay doctor celestia:URL --genesis FILE" a.log
dsdn-replay doctor "celestia:$url" --genesis genesis.json --token-file token.read >doctor.log 2>&1
header=$(grep -Eo -m1 '[0-9]+:[0-9a-f]{64}' doctor.log) || fail "the doctor prints no header"

start a --history-from log.dsdn --trusted-header "$header"
write a
has_all a
await verifies a || fail "the ledger does not verify from its sequencer"

# ---- a standby that has no data, and whose Celestia node is down
da="celestia:http://127.0.0.1:$(free_port)?${da#*\?}"
launch b --history-from "${address[a]}" --trusted-header "$header"
has_all b
write a
has_all b
await verifies b || fail "the ledger does not verify from its standby"
exit $failed
