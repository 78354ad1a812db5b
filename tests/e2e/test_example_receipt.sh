#!/bin/bash
# examples/hidden-receipt: forgeries without a network, then its script and the steps of its README on one.
# Usage: test_example_receipt.sh BIN
# examples: hidden-receipt
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wallycore
example=$tests_folder/../examples/hidden-receipt
PATH=$(realpath "$1"):$PATH
work=$(in_memory)
export DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user DSDN_PORTS=$port_range DSDN_PLAYGROUND=0
trap 'dsdn dev stop >/dev/null; clean_up' EXIT
cd "$work" || exit 1
PYTHONPATH=$example succeeds "$example/python.sh" "$tests_folder/examples/test_receipt.py"

ends 0 dsdn dev start
ends 0 dsdn dev shell -- "$example/run.sh" "first item=184467440737.09551615" 0
says "This is a prototype" err
says "first item: 184467440737.09551615"
says "changed-amount: error: the amounts do not add up"
says "forged-proof: error: the range proof of 'first item' is invalid"
refuses 1 "'-5' is not an amount" dsdn dev shell -- "$example/run.sh" 7 -5

cp -r "$example"/. .
steps=$(sed -n '/^issuer=/,/^```/p' README.md | sed '$d')
ends 0 dsdn dev shell -- env DSDN_FULL=1 bash -ec "$steps"
says "power: 85.4"
! grep -E 'rent: 1200|total: 1285' out || fail "the auditor saw another amount"
[ "$(stat -c %a secret.json)" = 600 ] || fail "others can read the openings"
refuses 1 "File exists" dsdn dev shell -- bash -ec "$steps"

ends 0 ./python.sh main.py verify receipt.json --issuer "$(dsdn address)"
verify=(./python.sh main.py verify receipt.json --issuer "$(dsdn key "$DSDN_HOME/key")")
refuses 1 "the receipt's label" "${verify[@]}" --label "invoice 3"
sed -i 's/"85.4"/"85.5"/' power.json
refuses 1 "does not match" "${verify[@]}" --openings power.json
exit $failed
