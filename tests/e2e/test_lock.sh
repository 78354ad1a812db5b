#!/bin/bash
# What `dsdn` says about retention locks and deposits.  The simulator covers a stolen key.
# usage: test_lock.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
prices="storage_price=66666666 row_fee=10000 row_deposit=1000000 gas_price_min=8"
DSDN_S3=0 DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts $prices" "$run" start >out 2>err || { cat err; exit 1; }
exec </dev/null
head -c 1500000 /dev/urandom >ledger
echo junk >junk
mkdir folder
balance() { dsdn rent --json 2>/dev/null | jq -r .details.balance; }
lock_end() { dsdn status "$1" --json 2>/dev/null | jq .details.locked_ms; }

before=$(balance)
for time in 30 1.5y -1d 6mo; do refuses 1 "such as 90d" dsdn upload ledger --lock=$time; done
for time in 0 11y 99999999999999999999y; do refuses 1 "ten years" dsdn upload ledger --lock $time; done
refuses 1 "single files" dsdn upload junk folder --lock 1d
refuses 1 "single files" dsdn upload junk dsdn://bucket --lock 1d
truncate -s 400G sparse # too large even with the largest chunks
ends 0 dsdn upload ledger --lock 1d --dry-run
dsdn upload sparse --lock 1d --yes >out 2>err && fail "a file with too many chunks was locked"
says "at most 256" err
[ "$(balance)" = "$before" ] || fail "a refused lock cost tokens"

ends 0 dsdn estimate ledger --lock 1y --json
[ "$(jq -r .details.deposit out)" = 11000000 ] || fail "the deposit of 11 rows is not quoted: $(<out)"
quoted=$(jq '.details | [.rent_due, .fee, .lock | tonumber] | add' out)
refuses 1 "Add --yes" dsdn upload ledger --lock 1y
ends 0 dsdn upload ledger --lock 1y --yes --quiet
[ "$(grep -c 'cannot be undone' err)" = 1 ] || fail "the lock was not announced once: $(<err)"
read -r object _ <out
paid=$((before - $(balance)))
((paid <= quoted && paid > quoted * 9 / 10)) || fail "the upload cost $paid, and was quoted $quoted"
ends 0 dsdn rent
says "deposits     0.11000000"
for command in ls "status ledger"; do
    # shellcheck disable=SC2086
    ends 0 dsdn $command
    says "locked until"
done
refuses 6 "nobody can delete it" dsdn rm ledger

end=$(lock_end ledger)
ends 0 dsdn lock --yes ledger 1d
says "cannot be shortened" err
ends 0 dsdn lock ledger 10y --dry-run
[ "$(lock_end ledger)" = "$end" ] || fail "the lock has moved"
ends 0 dsdn lock --yes ledger 10y --json
jq -e '.details.locked_ms > 1000 * (now + 9 * 365 * 86400)' out >/dev/null || fail "lock --json: $(<out)"
(($(lock_end ledger) > end)) || fail "the lock was not extended"

# A newer version does not hide it, also without the cache of names.
ends 0 dsdn upload junk --name ledger
rm "$DSDN_HOME/files"
ends 0 dsdn get ledger -o - --quiet
says "${object:0:16} is locked" err
refuses 6 "nothing was deleted" dsdn rm ledger --all
dsdn get "${object:0:16}" -o - | cmp - ledger || fail "the locked version came back with other bytes"

# A public file that had an earlier life.
ends 0 dsdn upload junk --public
ends 0 dsdn rm junk
ends 0 dsdn upload junk --public --lock 1d --yes
ends 0 dsdn upload ledger --name junk --erasure 2+1 --lock 1s --yes
read -r brief _ <out
refuses 6 "delete the newer versions" dsdn upload junk --public
await dsdn rm "$brief" >out 2>err || fail "a lock did not end: $(<err)"

# A lock outlasts the lease.
ends 0 dsdn upload junk --name unlocked
ends 0 dsdn rent auto off
ends 0 dsdn rent withdraw all
for command in status verify; do
    ends 0 dsdn $command "$object" --min-days 3000
    ends 6 dsdn $command unlocked --min-days 3000
done

[ $failed = 0 ] && echo "all good"
exit $failed
