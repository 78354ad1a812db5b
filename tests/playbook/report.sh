# shellcheck shell=bash disable=SC2154
# The report covers the machines that answer, and names the others.  Neither it nor any earlier output has a secret.

shut_out_laptop node3 22
play report -vvv
does "cat report.txt"
says "dsdn-host.service"
says "validators    "
grep -A 1 '^======== node3' out | grep -q ssh || fail "the report does not name the silent node"
let_in_laptop node3
! grep -aE -m 5 -e "$marker|dsdn(invite|ticket)[a-z0-9]{20}|MNEMONIC|$(<token.write)" printed || fail "the output above has a secret"
