#!/bin/bash
# An honest audit gathers all its evidence, whatever the source (tests/matrix/evidence.py).
# usage: test_audit_evidence.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs python3
work=$(in_memory)
trap clean_up EXIT

python3 -B "$tests_folder/matrix/evidence.py" "$1" "$work" || fail "an honest audit lacks evidence"
exit $failed
