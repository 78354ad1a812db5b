#!/bin/bash
# `dsdn backup --with restic` on real nodes: what a night sends, a live database, a damaged repository, and restores after a theft.
# usage: test_backup_restic.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/scheduler.sh
. "$(dirname "$0")/scheduler.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
needs restic python3
start_storage_journey "$1"
private_scheduler "$work/cron"

attributes() { (cd "$1" && find . ! -name 'shop.db*' ! -path '*.tmp*' -printf '%p %y %m %U %T@\n' -type f -printf '%p %n\n' | sort); } # FOLDER
# It dies with the database open, so that the row is only in shop.db-wal.
add_row() {
    python3 -c 'import os, sqlite3
db = sqlite3.connect("server/shop.db")
db.executescript("pragma journal_mode = wal; create table if not exists t(a); insert into t values (1)")
os._exit(0)'
}
restores() { # STATUS ROWS [OPTION...]
    local tree=restored$work/server
    rm -rf restored
    ends "$1" dsdn restore dsdn://web restored --home laptop "${@:3}"
    diff -r -x 'shop.db*' -x '*.tmp' server "$tree" || fail "the content differs"
    diff <(attributes server) <(attributes "$tree") || fail "the attributes differ"
    [ -z "$(find restored -name '*.tmp' -o -name 'shop.db-*' -o -name '.dsdn*')" ] || fail "too much is restored: $(find restored)"
    python3 -c 'import sqlite3, sys
sys.exit(len(sqlite3.connect(sys.argv[1]).execute("select * from t").fetchall()) != int(sys.argv[2]))' "$tree/shop.db" "$2" || fail "rows are missing"
}

# This restic lists inode numbers of 64 bits, as it does for mergerfs.  With $FAULTY it also warns, loses a file, and cuts its listing.
mkdir tools
install /dev/stdin tools/restic <<END
#!/bin/bash
set -o pipefail
case " \$* \${FAULTY:-}" in
*" ls "*yes) echo "the cache is old" >&2; $(type -P restic) "\$@" | head -c -20 ;;
*" ls "*) $(type -P restic) "\$@" | sed -E 's/"inode":[0-9]+,//; s/"path":/"inode":12297829382473034410,&/' ;;
*" restore --target "*yes) $(type -P restic) "\$@" && rm -f "$work/faulty/archive/film" ;;
*) exec $(type -P restic) "\$@" ;;
esac
END
PATH=$work/tools:$PATH

mkdir -p server/{photos,cache.tmp} mail
head -c 3000000 /dev/urandom >server/photos/film
ln server/photos/film server/link
touch "server/ [a] \$HOME *.tmp" server/$'two\nlines.tmp' server/$'caf\xe9.tmp' server/cache.tmp/x mail/inbox
add_row

# ---- refusals ----
balance=$(dsdn balance)
refuses 2 "install the package restic" env PATH="$DSDN_BIN" dsdn backup server dsdn://web --with restic --lock 2d --yes
refuses 1 "only restic" dsdn backup server dsdn://web --with tar
ends 0 dsdn backup server dsdn://web --with restic --dry-run
[ "$(dsdn balance)" = "$balance" ] || fail "a refusal or a dry run has cost tokens"
ends 0 dsdn backup mail dsdn://plain
says "1 file copied" err
refuses 1 "needs one of its own" dsdn backup mail dsdn://plain --with restic

# ---- a snapshot that was made again with other files is restored, but is no success ----
ends 0 dsdn bucket snapshot list plain --json
night=$(jq -r '.details.snapshots[0].name' out)
ends 0 dsdn bucket snapshot delete plain "$night"
ends 0 dsdn upload tools/restic "dsdn://plain$work/mail/planted"
ends 0 dsdn bucket snapshot create plain "$night"
refuses 6 "has other files than its run has stored; --at" dsdn restore dsdn://plain altered
[ -e "altered$work/mail/inbox" ] || fail "the altered snapshot is not restored"

# ---- two nights ----
RESTIC_PASSWORD_FILE=/dev/null ends 0 dsdn backup server mail dsdn://web --with restic --lock 2d --yes --exclude '*.tmp' --nightly
mv server/photos server/archive && add_row
ends 0 dsdn backup --plan web --json
(($(number bytes out) < 100000)) || fail "the second night has stored too much: $(<out)"
ends 0 dsdn backup --check web --home laptop
says "locked in the log" out
refuses 6 "no file was measured" env PATH="$DSDN_BIN" dsdn backup --check web --home laptop
restores 0 2
refuses 1 "without --delete" dsdn restore "dsdn://web$work/server" part --delete
FAULTY=yes refuses 6 "is not JSON" dsdn restore "dsdn://web$work/server" faulty
says "archive/film: it is missing" err
says "restic: the cache is old" err

# ---- the pack with the film is overwritten, and a path is gone: the rest is whole again after one night ----
ends 0 dsdn sync dsdn://web repository
pack=$(cd repository && find data -size +2M)
flip "repository/$pack" 1000
ends 0 dsdn upload "repository/$pack" "dsdn://web/$pack"
ends 0 dsdn upload repository/config "dsdn://web/locks/${pack##*/}" # in place of the lock of a killed restic
rm mail/inbox
refuses 6 "all its files are gone" env -i -C / /bin/sh -c "$(crontab -l | cut -d' ' -f6-)"
says "somebody has changed" err
ends 2 dsdn get "dsdn://web/locks/${pack##*/}" -o lock

# ---- a theft ----
ends 0 dsdn rm -r dsdn://web/
refuses 6 "has removed all" dsdn backup --check web --home laptop
restores 6 2 --before now
says "$work/mail: in the backup" err
[ -e "restored$work/mail/inbox" ] || fail "the last copy of the emptied path is lost"

dsdn bucket recover web --before now --serve --home laptop >settings 2>serving &
server=$!
await file_has RESTIC_PASSWORD settings || fail "nothing is served: $(<serving)"
[ "$(stat -c %a settings)" = 600 ] || fail "others can read the password"
served() { (eval "$(<settings)" && "$@"); }
ends 0 served restic --no-lock --no-cache dump --path "$work/server" latest "$work/server/link"
cmp out server/link || fail "restic reads another file"
status_of() { # METHOD PATH
    curl -s -o /dev/null -w '%{http_code}' --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
        -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -X "$1" "$AWS_ENDPOINT_URL/$2"
}
statuses="$(served status_of DELETE web/config) $(served status_of GET web/config) $(served status_of GET "plain$work/mail/inbox")"
[[ $statuses == "403 200 40"[34] ]] || fail "a deletion, a read and a read of another bucket give $statuses"
kill $server
wait $server || fail "the server does not end in order: $(<serving)"

# ---- the timer begins a new repository ----
ends 0 dsdn backup --nightly --yes dsdn://web --drop mail
restores 0 2
