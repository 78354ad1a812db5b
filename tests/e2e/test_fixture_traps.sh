#!/bin/bash
# Stories with WebAssembly rules: a trap names its function, and what failed is undone.
# Usage: test_fixture_traps.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi wasm-ld
root=$(realpath "$(dirname "$0")/../..") bin=$(realpath "$1")
sources=$root/tests/e2e/faulty guest=$root/sdks/ledger/c work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1
succeeds clang "@$guest/flags.txt" -I"$guest" -I"$root" -I"$sources" "$sources/faulty.c" -o rules.wasm
fixture=("$bin/dsdn-replay" fixture --catalogue rules.wasm)
story() { # LINE...: the first is line 6
    printf '%s\n' 'title t' 'why w' 'keys ann' batch 'bundle author=ann nonce=1' "$@" >story.txt
}
fails() { # TEXT LINE...
    story "${@:2}"
    touch expect.txt # a new story would get another line
    refuses 3 "$1" "${fixture[@]}" bless .
}

fails 'line 6: Counted gives PRECONDITION/TRAPPED' 'event Counted {"fault": "row"}'
says go_wrong err
fails 'line 6: Counted gives PRECONDITION/OUT_OF_FUEL' 'event Counted {"fault": "loop"}'
says go_wrong err
fails descend 'event Counted {"fault": "stack"}'
fails 'line 7: deadline later fails' 'event Counted {"fault": "row", "in": "deadline"}' 'run 5s every=1s'
says go_wrong err
fails 'line 9: a migration fails' 'event Counted {"fault": "row", "in": "migration"}' authority 'event RulesAdopted {"rules": 2}' batch
fails 'line 6: event Counted breaks the invariant "calm"' 'event Counted {"fault": "row", "in": "invariant"}'
fails 'no deadline or migration fails' 'event Counted {}' 'batch traps'

story 'event Counted gives=TRAPPED {"box": 1, "fault": "row"}' 'event Counted gives=CONFLICT {"box": 1, "fault": "reject"}' \
    'event Counted {"box": 2, "fault": "remember"}' 'event Counted {"fault": "row", "in": "deadline"}' 'batch traps' 'expect box 1 absent'
rm expect.txt
ends 0 "${fixture[@]}" record .
ends 0 "${fixture[@]}" check .
exit $failed
