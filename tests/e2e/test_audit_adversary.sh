#!/bin/bash
# Whatever an adversary does to an honest source, status 0 means the true figures (tests/matrix/adversary.py).
# usage: test_audit_adversary.sh DIRECTORY with the programs [--seed N] [--seeds COUNT] [--only REGEX] [--keep FOLDER]
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs python3
work=$(in_memory)
trap clean_up EXIT

can_run "the ledger" wasi || set -- "$@" --no-ledger
python3 -B "$tests_folder/matrix/adversary.py" --keep "$work/adversary" "$@" || fail "a property does not hold"
exit $failed
