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
compile=(cc -shared -fPIC -fno-strict-aliasing -I"$tests_folder/.." -I"$bin/../include" -o bank.so)
cp -r "$bank" indexed && sed -i '$i INDEX(a, {0}) INDEX(b, {0}) INDEX_LATE(c, {0}) INDEX_ASKED(d, {0})' indexed/tables.def
refuses 1 "table floor has more than three indexes" "${compile[@]}" -Iindexed indexed/bank.c
succeeds "${compile[@]}" -I"$bank" "$bank/bank.c"
PATH=$bin:$PATH DSDN_NO_CACHE=1 python3 "$tests_folder/e2e/accountant.py" || fail "the exports"
