#!/bin/bash
# twin-replay agrees on logs of every protocol and on upgrades, names a planted bug, and fails the script that left such a log.
# usage: test_twin_logs.sh DIRECTORY with dsdn-replay, twin-replay and twin-replay-planted
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH
fixtures=$tests_folder/../replay-fixtures
work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1

agrees() { # LOG
    ends 0 twin-replay "$1"
    grep -Eq '^the twin agrees on ([0-9]+) of \1 batches' out || fail "$1: $(cat out)"
}

for protocol in 1 2 3 4 5 6 7; do
    succeeds dsdn-replay generate --protocol $protocol.0.0 --seed 1 --events 500 --events-per-batch 50 -o $protocol.dsdn
    agrees $protocol.dsdn
    says "with 500 events, up to protocol $protocol"
done
for story in "$fixtures"/{v?-*upgrade*,takeover-certified,v4-delegation,supply}; do
    succeeds dsdn-replay export "$story" -o "${story##*/}.dsdn"
    agrees "${story##*/}.dsdn"
done

ends 1 twin-replay-planted v4-delegation.dsdn
grep -Eq '^the twin differs at batch [0-9]+: table .*, column .*: engine [0-9]+, twin [0-9]+$' out || fail "a wrong row: $(cat out)"
ends 1 twin-replay-planted supply.dsdn
says "(Transfer): engine LIMIT"

succeeds dsdn-replay export 7.dsdn --from seq:2 -o part.dsdn
ends 2 twin-replay part.dsdn
says "not compared: INCOMPLETE: the log lacks its beginning"
flip 7.dsdn $(($(stat -c %s 7.dsdn) / 2))
ends 2 twin-replay 7.dsdn

# A script leaves two copies of one log, of which the longer is compared.
cat >test_journey.sh <<'END'
. "$1/e2e/cli.sh"
work=$(in_memory)
trap clean_up EXIT
dsdn-replay export supply.dsdn --to seq:0 -o "$work/node/" && dsdn-replay export supply.dsdn -o "$work/the sequencer/"
END
journey() { env -u DSDN_VERDICT TMPDIR="$work" DSDN_TWIN="$1" DSDN_TWIN_SECONDS=100 bash test_journey.sh "$tests_folder"; }
ends 0 journey twin-replay
says "the sequencer: the twin agrees on 3 of 3 batches"
! file_has "node: " out || fail "one log was compared twice"
ends 1 journey twin-replay-planted
says "FAIL: the sequencer: the twin differs at batch"
ends 1 twin-replay-planted twin-log.*
