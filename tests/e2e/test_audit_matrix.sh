#!/bin/bash
# Every source, command, period, saved state and number of threads gives the verdict of a serial replay (tests/matrix).
# usage: test_audit_matrix.sh DIRECTORY with the programs [--seed N] [--thorough] [--only REGEX] [--keep FOLDER]
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc python3
work=$(in_memory)
trap clean_up EXIT

python3 -B "$tests_folder/matrix/matrix.py" --keep "$work/matrix" "$@" || fail "the matrix has failed"
exit $failed
