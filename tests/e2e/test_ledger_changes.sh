#!/bin/bash
# On every way to a verdict, a ledger's new rules or approvers give status 6 until they are acknowledged (tests/matrix/changes.py).
# usage: test_ledger_changes.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi python3
work=$(in_memory) dist=$(realpath "$1")/../verifier/dist
trap clean_up EXIT

can_run "the browser verifier" node "$dist/verifier.wasm" || dist=
VERIFIER=$dist python3 -B "$tests_folder/matrix/changes.py" "$1" "$work" || fail "a change of rules is judged wrongly"
"$1/test_schema" replay <"$work/bank/results.json" || fail "a result does not fit the schema"
"$1/test_schema" sample <"$work/bank/sample.json" || fail "a sample's result does not fit the schema"
exit $failed
