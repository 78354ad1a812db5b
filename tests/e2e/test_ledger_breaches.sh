#!/bin/bash
# Randomly faulty modules, with upgrades, forced transactions and rollbacks, end no audit (tests/matrix/breaches.py).
# usage: test_ledger_breaches.sh BIN [--seed N] [--histories N]
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi python3
work=$(in_memory) dist=$(realpath "$1")/../verifier/dist
trap clean_up EXIT

can_run "the browser verifier" node "$dist/verifier.wasm" || dist=
VERIFIER=$dist python3 -B "$tests_folder/matrix/breaches.py" "$1" "$work" "${@:2}" || fail "a history has failed"
exit $failed
