#!/bin/bash
# Two servers back up with limited keys.  One key is stolen and revoked, and the owner's key alone restores both backups.
# usage: test_backup_keys.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/scheduler.sh
. "$(dirname "$0")/scheduler.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
start_storage_journey "$1"

new_home() { ends 0 dsdn init "http://127.0.0.1:$(<"$dev/coordinator.port")" --da "http://127.0.0.1:$(<"$dev/devnet.port")" --home "$1"; }
restores() { # SERVER [OPTION...]
    rm -rf restored
    ends 0 dsdn restore "dsdn://$1" restored "${@:2}"
    diff -r "$1.files" "restored$work/$1.files" || fail "the restore of $1 differs"
}
for home in web mail stranger; do new_home $home; done
mkdir web.files mail.files forged
head -c 500000 /dev/urandom >web.files/orders
echo letter >mail.files/inbox
echo forged >forged/inbox

# ---- what is about to be locked is not also leased for 30 days ----
head -c 120000000 /dev/zero >large
first_price() { dsdn backup large dsdn://large --lock 30d --yes --home stranger "$@" 2>&1 | grep -o 'up to [0-9.]*' | tr -dc 0-9; }
((10#$(first_price) < 10#$(first_price --days 30))) || fail "the lease is prepaid"
rm large

# ---- enrolling ----
refuses 1 "--limit TOKENS" dsdn backup enrol web
refuses 1 "above 0" dsdn backup enrol web --limit 0
refuses 1 "at most 32" dsdn backup enrol "$(printf %033d 0)" --limit 1
refuses 1 "different forms" dsdn backup --servers --revoke web
refuses 2 "no server web" dsdn backup --revoke web
ends 0 dsdn backup enrol web --limit 0.01 -o web.ticket --json
address=$(text address out) space=$(number space out)
[ "$(stat -c %a web.ticket)" = 600 ] || fail "others can read the ticket"
refuses 2 "exists" dsdn backup enrol mail --limit 100 -o web.ticket
ends 0 dsdn backup enrol mail --limit 100
mv out mail.ticket
refuses 1 "damaged" dsdn backup --install-key <(sed s/:web:/:wed:/ web.ticket) --home web
refuses 2 "in use" dsdn backup --install-key web.ticket
ends 0 dsdn backup --install-key web.ticket --home web
ends 0 dsdn backup --install-key mail.ticket --home mail
refuses 1 "owner's machine" dsdn backup enrol web --limit 1000 --home web
refuses 1 "owner decides" dsdn rent limit 1000 --home web
for action in fund withdraw; do refuses 1 "draws from its owner's account" dsdn bucket $action 1 --home web; done
refuses 1 "no other backup" dsdn backup web.files dsdn://mail --home web
refuses 1 "enrolled server" dsdn backup web.files dsdn://web
refuses 1 "could take" dsdn sync forged dsdn://private --space "$space"

# ---- the limit ----
refuses 6 "no lock" dsdn backup --monitor "$address" --lock 2d --home stranger
refuses 6 "dsdn backup enrol web --limit" dsdn backup web.files --lock 2d --yes --home web
says "nothing was uploaded" err
ends 0 dsdn backup enrol web --limit 2.5
[ ! -s out ] || fail "a new limit has printed the ticket"
ends 0 dsdn backup web.files --lock 2d --yes --quiet --home web
says "the limit pays for only about" err
ends 0 dsdn backup mail.files --lock 2d --yes --quiet --home mail
[ ! -s err ] || fail "an ample limit draws a warning: $(<err)"
ends 0 dsdn backup --check --home web
ends 0 dsdn backup --check web --home laptop
restores web --before now --home web

# ---- the owner reads a server's backup by its name ----
ends 0 dsdn ls "dsdn://mail$work/mail.files/" --home laptop
says inbox
ends 0 dsdn bucket snapshot list mail --home laptop
ends 0 dsdn get "dsdn://mail$work/mail.files/inbox" --at "$(grep -o 'backup-[^ ]*' out)" -o inbox --home laptop
cmp inbox mail.files/inbox || fail "another file is downloaded"
refuses 2 "no bucket named post" dsdn ls dsdn://post --home laptop

# ---- the standard is in the owner's account, and a new one replaces the rows of the old ----
owners_rows() { dsdn-replay query "$dev/coordinator/log" --require authorised --table object --format ndjson --quiet | grep -c "$(dsdn key laptop/key)"; }
has_rows() { (($(owners_rows) >= $1 && $(owners_rows) <= $2)); } # LEAST MOST
private_scheduler "$work/cron"
ends 0 dsdn backup --check mail --lock 2d --quiet
! grep -v "web is near or at its limit" err || fail "a first check soon after the enrolment warns"
refuses 6 "shorter lock than --lock" dsdn backup --check mail --lock 3d --daily
! grep -- --daily "$DSDN_HOME/checks/check-mail.sh" | grep -v '^#' || fail "the timer would install itself again"
refuses 6 "shorter lock than --lock" env -i -C / /bin/sh -c "$(crontab -l | cut -d' ' -f6-)"
ends 0 dsdn backup --check --stop mail
[ -z "$(crontab -l)" ] || fail "the daily check goes on: $(crontab -l)"
ends 0 dsdn backup mail.files --lock 2d --yes --nightly --exclude-from <(seq 300) --home mail
refuses 1 "only its owner's key" dsdn backup --check --accept --home mail
refuses 1 "goes with --check" dsdn backup --accept mail
refuses 6 "now leaves out 300" dsdn backup --check mail --space $((space + 1)) --home laptop
refuses 0 "accepted: the plan now leaves out 300" dsdn backup --check mail --accept --home laptop
await has_rows 40 60 || fail "the standard takes $(owners_rows) rows"
ends 0 dsdn backup --check mail
ends 0 dsdn backup --nightly --yes --no-exclude --home mail
ends 0 dsdn backup --check mail
await has_rows 4 20 || fail "$(owners_rows) rows are left"
ends 0 dsdn ls
[ ! -s out ] || fail "the standard is listed: $(<out)"

# ---- monitoring ----
ends 0 dsdn backup --monitor "$address" --lock 2d --home stranger
refuses 6 "no lock of 3d" dsdn backup --monitor "$address" --lock 3d --home stranger
refuses 1 "OWNER/HEAD" dsdn backup --monitor dsdn://web --lock 2d --home stranger
nap 1.1
refuses 6 "overdue" dsdn backup --monitor "$address" --lock 2d --max-age 1s --home stranger

# ---- the theft ----
break_in=$(date -u +%FT%TZ)
ends 0 dsdn backup --servers --json --home laptop
mail_address=$(grep -o 'dsdn://[0-9a-f/]*' out | tail -1)
ends 2 dsdn ls "$mail_address" --home web
refuses 1 "only one space" dsdn ls dsdn://mail --space $((space + 1)) --home web
ends 0 dsdn rm -r dsdn://web/ --home web
ends 0 dsdn sync forged dsdn://mail --home web
ends 0 dsdn bucket snapshot create mail forged --lock 2d --yes --home web
truncate -s 20G forged/large
refuses 6 "the limit of 2.5" dsdn sync forged dsdn://mail --home web

ends 0 dsdn backup --revoke web --home laptop
refuses 6 "is revoked" dsdn backup web.files --lock 2d --yes --home web
refuses 1 "is revoked" dsdn backup --install-key web.ticket --home stranger
refuses 1 "could take" dsdn bucket fund 1 --space "$space"
refuses 1 "could take" dsdn rent limit 5 --space "$space"
ends 0 dsdn rent auto off
ends 0 dsdn rent auto on
! grep "space $space" out err || fail "the owner is asked to pay for the stolen key"
ends 0 dsdn backup --servers
says "web  space $space  revoked" out
says "of 100.00000000 tokens" out

# ---- the recovery ----
refuses 6 "--before" dsdn restore dsdn://web restored --home laptop
restores mail --home laptop
refuses 2 "snapshot list mail --space " dsdn restore dsdn://mail none --at yesterday --home laptop
inbox=dsdn://mail$work/mail.files/inbox
refuses 1 "that is one file" dsdn restore "$inbox" one --home laptop
read -ra advised < <(sed -n 's/.*`dsdn get ADDRESS \(.*\)`.*/\1/p' err)
ends 0 dsdn get "$inbox" "${advised[@]}" -o - --home laptop
says letter
restores mail --before now --home laptop
ends 0 dsdn backup enrol web --limit 100 -o new.ticket
! cmp -s web.ticket new.ticket || fail "the stolen key is used again"
restores web --before "$break_in" --home laptop
restores web --before "$break_in" --from-key laptop/key --home stranger

# ---- an account that was emptied is not asked for tokens ----
ends 0 dsdn pay --yes "$(dsdn address --home stranger)" all
refuses 6 "--from-key" dsdn bucket recover web --before "$break_in" -o dsdn://saved --home laptop
! grep -iE "send|more tokens" err || fail "it asks for tokens"
refuses 6 "the owner of mail has too few" dsdn sync forged dsdn://mail --home mail --exclude inbox
ends 0 dsdn bucket recover web --before "$break_in" -o dsdn://saved --from-key laptop/key --home stranger
exit $failed
