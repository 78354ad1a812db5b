#!/bin/bash
# Exports of a ledger are filtered, sorted, joined and summed, and compared with a model.  Also the spans of dates.
# usage: test_accountant.sh DIRECTORY with dsdn-replay
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs python3
bin=$(realpath "$1") bank=$tests_folder/e2e/bank work=$(mktemp -d)
trap clean_up EXIT
cd "$work" || exit 1
succeeds cc -shared -fPIC -fno-strict-aliasing -I"$bank" -I"$tests_folder/.." -I"$bin/../include" "$bank/bank.c" -o bank.so
PATH=$bin:$PATH DSDN_NO_CACHE=1 python3 "$tests_folder/e2e/accountant.py" || fail "the exports"
