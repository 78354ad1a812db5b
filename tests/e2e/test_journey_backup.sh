#!/bin/bash
# On the harsh network, a server is backed up on two nights, and then lost.  Another machine restores each night, with only the key.
# usage: test_journey_backup.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
# shellcheck source=tests/harsh/backups.sh
. "$(dirname "$0")/../harsh/backups.sh" "$1"

attributes() { (cd "$1" && find . -printf '%p %y %m' \( -type f -printf ' %Ts' -o -true \) -printf '\n' | sort); } # FOLDER
restores() { # FOLDER [OPTION...]
    ends 0 dsdn sync dsdn://web "$1.restored" --home laptop "${@:2}"
    succeeds diff -r --no-dereference "$1" "$1.restored$work/server"
    succeeds diff <(attributes "$1") <(attributes "$1.restored$work/server")
}

mkdir -p server/{empty,shop}
head -c 1500000 /dev/urandom >server/shop/pictures
echo "the confidential orders of Monday" >server/shop/orders
echo old >server/obsolete
echo true >server/tool && chmod 750 server/tool && touch -d 2020-02-02 server/tool && ln -s tool server/link
cp -a server monday
echo excluded >server/cache
refuses 6 "no bucket named web" dsdn backup --check dsdn://web
ends 0 dsdn backup server dsdn://web --exclude cache --nightly --json
first=$(text snapshot out)

# A dry run prices the lock of a later backup, with its new data.
quote() { dsdn backup server dsdn://web --exclude cache --lock 2d --dry-run 2>&1 | sed -n 's/.*cost about \([0-9]*\)\.\([0-9]*\) .*/\1\2/p'; }
unchanged=$(quote)
head -c 20M /dev/urandom >server/large
grown=$(quote)
rm server/large
[ "$unchanged" -gt 0 ] && [ "$grown" -gt "$unchanged" ] || fail "the prices are '$unchanged' and '$grown'"

# The second backup is made by the command that cron has.
echo "and those of Tuesday" >>server/shop/orders
echo new >server/added
rm server/obsolete
ends 0 env -i -C / /bin/sh -c "$(crontab -l | grep dsdn-web | cut -d' ' -f6-)"
nowhere "the network can read the backup" "confidential orders" -- n[1-3] v1 devnet

rm -r server/cache "$DSDN_HOME"
mv server tuesday
add_laptop laptop
ends 0 dsdn backup --check dsdn://web --home laptop --json
[[ $(text snapshot out) > $first ]] || fail "the check does not find the second backup: $(<out)"
restores tuesday
restores monday --at "$first"
ends 0 dsdn restore "dsdn://web$work/server" newest --home laptop
succeeds diff -r --no-dereference tuesday newest
refuses 2 "is not empty" dsdn restore "dsdn://web$work/server" newest --at "$first" --home laptop
ends 0 dsdn restore "dsdn://web$work/server" newest --at "$first" --force --delete --home laptop
succeeds diff -r --no-dereference monday newest
refuses 2 "no such backup" dsdn restore dsdn://web older --at 2020-01-01 --home laptop
says "means the start of that day" err
TZ=UTC ends 0 dsdn restore dsdn://web today --at "$(date -u +%F)" --dry-run --home laptop
refuses 2 "neither a snapshot nor a time such as" dsdn restore dsdn://web older --at yesterday --home laptop
ends 0 dsdn get "dsdn://web$work/server/shop/orders" --at "$first" -o orders --home laptop
succeeds cmp monday/shop/orders orders
