#!/bin/bash
# Unattended nights with restic on real nodes: what each sends, beside a local repository, and the night after the nodes have lost the index.
# usage: test_backup_nights.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/scheduler.sh
. "$(dirname "$0")/scheduler.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
needs restic python3 strace
start_storage_journey "$1"
private_scheduler "$work/cron"

# A shop's day: new and edited rows, their dump, and a longer log.
trade() { # ROWS
    python3 - "$1" <<'END'
import random, sqlite3, sys
db = sqlite3.connect("server/shop.db")
db.execute("create table if not exists orders(note)")
random.seed(db.execute("select count(*) from orders").fetchone()[0])
db.executemany("insert into orders values (?)", ((random.randbytes(50).hex(),) for _ in range(int(sys.argv[1]))))
db.execute("update orders set note = upper(note) where rowid % 500 = ?", (random.randrange(500),))
db.commit()
open("server/dump.sql", "w").write("\n".join(db.iterdump()))
END
    seq "$1" >>server/log
}
bytes_in() { find "$1" -type f -printf '%s\n' | awk '{ sum += $1 } END { print sum + 0 }'; }
local_restic() { (eval "$(grep RESTIC_PASSWORD= settings)" && restic --no-cache -q -r ./local "$@"); }

# All that dsdn sends over TCP counts: packs, transactions, requests, and even its answers to restic.
measure_night() {
    local added sent
    added=$(bytes_in local)
    ends 0 local_restic backup "$work/server"
    added=$(($(bytes_in local) - added))
    ends 0 strace -f -b execve -qq -z -yy -s0 -e trace=write,writev,sendto,sendmsg,sendfile -o trace dsdn backup --plan web
    sent=$(awk '/<TCP/ { sum += $NF } END { print sum + 0 }' trace)
    echo "the night sent $sent bytes, and restic adds $added"
    ((2 * sent >= added && 2 * sent <= 3 * added)) || fail "the night sent $sent bytes where restic adds $added"
}
restores() { # [OPTION...]
    rm -rf restored
    ends 0 dsdn restore dsdn://web restored --home laptop "$@"
    succeeds diff -r server "restored$work/server"
}

mkdir -p server/{etc,photos}
seq 60000 | split -l 200 - server/etc/
head -c 3000000 /dev/urandom | split -b 500000 - server/photos/
truncate -s 8M server/image
trade 10000
ends 0 dsdn backup server dsdn://web --with restic --copies 3 --lock 30d --yes --nightly

# The local repository is a copy, so that it cuts files at the same places.
ends 0 dsdn sync dsdn://web local
dsdn restore dsdn://web --serve >settings 2>serving &
await file_has RESTIC_PASSWORD settings || fail "nothing is served: $(<serving)"
kill $! && wait $!

trade 50
measure_night
trade 50 && mv server/photos server/archive
head -c 4096 /dev/urandom | dd of=server/image bs=4096 seek=300 conv=notrunc status=none
measure_night

# ---- the nodes lose the small packs, which have the index, and the server has no cache ----
find "$dev"/node-*/chunks/objects -type f -size -200k -exec truncate -s 0 {} + -delete
mkdir -m 700 later && cp -r "$DSDN_HOME"/{network,genesis.json,key,backups} later
ends 6 dsdn backup --check web --home laptop
trade 50
night() { dsdn backup --plan web --home later >out 2>err; }
await night || fail "no night succeeds after the loss: $(<err)" # the log must show it first
says "dsdn://web.dsdn-spare-1 has the snapshot" out
refuses 6 "has met damaged copies" dsdn backup --check web --home laptop # those of the first bucket
says "restored 3 files as a sample" err
restores
restores --before now

# ---- deleting the damaged bucket frees its name ----
ends 0 dsdn bucket delete web --force --home later
ends 0 dsdn backup --check web --home laptop
ends 0 dsdn backup --plan web --home later
says "dsdn://web has the snapshot" out
says "no longer used" err
