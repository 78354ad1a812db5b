#!/bin/bash
# The race's verifying peer does the work of `dsdn-replay --verify`: it reaches the same root, and refuses forgeries.
# usage: test_race.sh DIRECTORY with the programs and those of the race
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
source_dir=$(realpath "$(dirname "$0")/../..") bin=$(realpath "$1")
needs python3 jq openssl "$bin/bench-race"
work=$(in_memory)
trap clean_up EXIT
after_failure() { exit 1; }
cd "$work" || exit 1
export TMPDIR=$work

race() { # OPTION...: a missed target is no failure here
    "$source_dir/bench/race/run" --bin "$bin" --events 3000 --rounds 1 --inputs stores --only command "$@" || (($? == 3))
}
ends 0 race
says "3000 events and 3 signatures"
says "1000 events and 1001 signatures"
says "New authors: SQLite, verified"
sequencer=stores/sequencer-3000-1/verified authors=stores/authors-1000-1/verified

forge() { # STORE STEP...
    cp "$1" forged && python3 -B "$source_dir/tests/e2e/race_forge.py" forged "${@:2}" || fail "cannot forge: ${*:2}"
}
refuses() { # REASON STORE STEP...
    forge "${@:2}"
    ends 2 "$bin/bench-race" replay verified forged
    says "$1" err
    [ ! -s out ] || fail "a forgery has a result: $(cat out)"
}
refuses "batch 2: the body does not have its hash" $sequencer event
refuses "batch 2: the sequencer's signature is false" $sequencer event hash
refuses "batch 2: the sequencer's signature is false" $sequencer signature
refuses "batch 2: it is not the sequencer's" $sequencer event hash stranger
refuses "batch 2: it does not continue the chain" $sequencer prev sign
refuses "batch 0: an author's signature is false" $authors event hash sign
refuses "batch 0: an author's signature is false" $authors authors-signature hash sign
refuses "batch 0: an author's key is invalid" $authors weak-author hash sign

# ---- events that the sequencer publishes twice count once, if they have nonces ----
digest() { "$bin/bench-race" replay verified "$1" | jq -er .digest; }
forge $authors repeat sign
once=$(digest $authors) && twice=$(digest forged) && [ "$once" = "$twice" ] || fail "a used nonce was accepted"
forge $sequencer repeat sign
once=$(digest $sequencer) && twice=$(digest forged) && [ "$once" != "$twice" ] || fail "the repeated events have no effect anyway"

# ---- a valid log with the same rows, but another root, loses the race ----
forge $sequencer event hash sign
mv forged $sequencer
ends 1 race --logs sequencer
says "what verified found" err
! grep 'An event' out || fail "a wrong result has figures"
