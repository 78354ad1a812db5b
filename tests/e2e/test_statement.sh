#!/bin/bash
# An auditor's questions about money: statement, export to SQLite, the report's flows, and why.
# usage: test_statement.sh DIRECTORY with dsdn-replay
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
needs python3
DSDN_NO_CACHE=1 python3 "$tests_folder/e2e/statement.py" "$(realpath "$1")/dsdn-replay" || fail "the books"
