#!/bin/bash
# A lock file's sources and hashes apply, and so does the project's version of Python.
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/../e2e/cli.sh"
needs python3 pip3
python3 -B "$tests_folder/checks/python_locks.py" || fail "python_locks.py has failed"
exit "$failed"
