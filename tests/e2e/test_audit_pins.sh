#!/bin/bash
# A wrong pin never gives status 0, and a true one does, in sequences of commands that share one --state (tests/matrix/pins.py).
# usage: test_audit_pins.sh DIRECTORY with the programs [--seed N] [--earlier PROGRAM] [--scripted]
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs python3
work=$(in_memory)
trap clean_up EXIT

python3 -B "$tests_folder/matrix/pins.py" "$1" "$work" "${@:2}" || fail "a property does not hold"
exit $failed
