#!/bin/bash
# On the harsh network, a thief weakens the plans of two enrolled servers, one in each mode.  The owner's new laptop notices it
# after Celestia has pruned all of that, and restores what was locked before.
# usage: test_journey_theft.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
needs restic
# shellcheck source=tests/harsh/backups.sh
. "$(dirname "$0")/../harsh/backups.sh" "$1"

passes_in_silence() { # SERVER [OPTION...]
    ends 0 dsdn backup --check --quiet "$@"
    [ -z "$(cat out err)" ] || fail "the check of $1 says: $(cat out err)"
}

mkdir etc srv
echo settings >etc/config
echo notes >srv/readme
seq 800000 >srv/orders.csv # more than the check restores of one file
for server in plain restic; do
    mode=()
    [ $server = plain ] || mode=(--with restic)
    must dsdn backup enrol $server --limit 100 -o $server.ticket
    must dsdn init --join "$ticket" --home $server
    must dsdn backup --install-key $server.ticket --home $server
    must dsdn backup etc srv --lock 30d --yes --nightly --home $server "${mode[@]}"
    passes_in_silence $server --lock 30d
done

break_in=$(date -u +%FT%TZ)
for server in plain restic; do must dsdn backup --nightly --no-lock --exclude '*.csv' --drop etc --home $server; done
prune_through "$(celestia_head)"
add_laptop laptop

for server in plain restic; do
    refuses 6 "below your standard" dsdn backup --check $server --quiet --home laptop
    for finding in "lock has fallen from 30 days to none" "now leaves out" "/etc is no longer backed up" "/srv has shrunk"; do says "$finding" err; done
    refuses 0 "you have not accepted" dsdn restore dsdn://$server $server.newest --home laptop
    must dsdn restore dsdn://$server $server.restored --before "$break_in" --home laptop
    for path in etc srv; do succeeds diff -r $path "$server.restored$work/$path"; done

    must dsdn backup --check $server --accept --home laptop --json
    [ "$(number restored_files out)" = 1 ] || fail "it has not restored the file that is left: $(<out)"
    await dsdn backup --check $server >out 2>err || fail "the first machine does not see the acceptance: $(<err)"
    passes_in_silence $server
    refuses 6 "no lock" dsdn backup --check $server --lock 30d
done
