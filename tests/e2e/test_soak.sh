#!/bin/bash
# tests/soak/soak.py survives kill -9, passes on a healthy network, and fails if an acknowledged write of any kind is lost.
# usage: test_soak.sh DIRECTORY with the programs [service]
# With `service` it includes that, which takes minutes of CPU time without KVM.
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs ip nft tc dnsmasq lab gnuplot python3
bin=$(realpath "$1") soak=$(realpath "$(dirname "$0")/../soak/soak.py")
work=$(mktemp -d) running='' patience=900
trap 'clean_up $running' EXIT
cd "$work" || exit 1
export PYTHONDONTWRITEBYTECODE=1
after_failure() { cat out err; tail -n 5 run/logs/*.log; exit 1; }

touch out err
succeeds python3 "$tests_folder/soak/test_rules.py"

command=("$soak" run --bin "$bin" --rate 5 --harsh --block-ms "${DSDN_BLOCK_MS:-500}" --replace)
[ "${2:-}" = service ] || command+=(--no-service)
sql() { python3 -c 'import sqlite3, sys; print(*sqlite3.connect("run/records.db", isolation_level=None).execute(sys.argv[1]).fetchone() or ())' "$1"; }

"${command[@]}" >out 2>err &
running=$!
has_begun() { (file_has "minute 0 of" out && [ "$(sql 'SELECT count(*) > 10 FROM payments')" = 1 ]) || ! kill -0 $running; }
await has_begun && says "minute 0 of"
! "${command[@]}" 2>second && says "another soak is running" second || fail "two soaks share a folder"
kill -9 $running && wait $running
await flock -n run true || fail "the network outlives the soak"
refuses 2 "began with another --rate" "${command[@]}" --rate 6

command+=(--for "$(sql 'SELECT CAST(1.5 * total(seconds) AS INT) + 20 FROM sessions')s")
ends 0 "${command[@]}"
says "starting the network again"
for line in "ok     payments" "ok     s3" "ok     backups" "ok     audit: canonical" "ok     auditor" "ok     twin: the twin agrees" \
    "v2 was destroyed and replaced" "Sustained: " ${2:+"ok     service"}; do
    says "$line" run/report.txt
done
[ "$(head -c 4 run/plots.png | tail -c 3)" = PNG ] || fail "there is no plot"

# The records now claim acknowledgements that the network does not have, and other bytes for one backup.
sql "INSERT INTO payments SELECT max(serial) + 1, '', 0, 0, 1, NULL FROM payments"
sql "INSERT INTO writes VALUES ('s3', 'lost', 'digest', 1, 1), ('service', 'lost', '', 1, 1)"
sql "UPDATE writes SET digest = 'other' WHERE rowid = (SELECT min(rowid) FROM writes WHERE load = 'backups')"
ends 1 "${command[@]}"
for load in payments s3 backups ${2:-}; do says "WRONG  $load: 1 of"; done
says "ok     audit: canonical"
