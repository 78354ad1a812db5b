# shellcheck shell=bash
# backup_paths.sh: what both engines of `dsdn backup` must do alike while an administrator links, unmounts and drops folders.
# A test sources this after cli.sh, with the options of its engine in `engine`.
needs namespaces python3
[ "${2:-}" = inside ] || exec unshare -Urm bash "$0" "$(realpath "$1")" inside
# shellcheck source=tests/e2e/scheduler.sh
. "${tests_folder:?}/e2e/scheduler.sh"
# shellcheck source=tests/e2e/journey.sh
. "$tests_folder/e2e/journey.sh"
start_storage_journey "$1"
private_scheduler "$work/cron"
trap 'umount -q "$work"/{srv,moved}/{disk,ram,covered}; "$dev_run" stop; clean_up' EXIT

night() { ends "$1" env -i -C / PATH=/usr/bin:/bin /bin/sh -c "$(crontab -l | cut -d' ' -f6-)"; } # STATUS
names_only() { # PATH...: below $work
    diff <(cat out err | sed "s|.* $work/\([^: ]*\): .*|\1|" | sort) <(printf '%s\n' "$@" | sed '/^$/d' | sort) || fail "it says: $(cat out err)"
}
newest() { dsdn bucket snapshot list web | grep -o 'backup-[^ ]*' | sort | tail -n 1; }
# It dies with the database open, unless it is told to close it.
sql() { # FILE STATEMENTS [close]
    python3 -c 'import os, sqlite3, sys
db = sqlite3.connect(sys.argv[1], isolation_level=None)
print(*[row[0] for statement in sys.argv[2].split(";") for row in db.execute(statement)][-1:], flush=True)
db.close() if sys.argv[3:] else os._exit(0)' "$@"
}

shop='srv/[my] shop' closed=$'caf\xe9/closed.db' rows='pragma journal_mode = wal; create table t(a); insert into t values (1), (2)'
mkdir -p srv/{disk,ram,covered,planned,media/2030,logs,app/cache,photos,old,tagged} "$shop/${closed%/*}" disk blank outside films empty v1 v2
for file in srv/{covered/a,media/2030/a,logs/a.log,app/cache/a,photos/a,old/a,notes} disk/{a,b,c} outside/a; do echo "$file" >"$file"; done
echo 'Signature: 8a477f597d28d172789f06886806bc55' >srv/tagged/CACHEDIR.TAG
echo tagged >srv/.dsdnignore
head -c 2000000 /dev/urandom >films/one
ln -s ../outside srv/away && ln -s ../films srv/near && chmod 2750 "$shop"
succeeds sql "$shop/$closed" "$rows" close
succeeds sql "$shop/busy.db" "$rows"
succeeds mount --bind disk srv/disk
succeeds mount -t tmpfs none srv/ram
printf '%s\n' '/media/*' '*.log' cache 'sh:**/tmp' >list
echo "/dev/sdz $work/srv/planned/ ext4 nofail 0 0" >fstab
[ ! -e /etc/fstab ] || succeeds mount --bind fstab /etc/fstab

# ---- the plan names each folder that it does not store ----
ln -s "$DSDN_BIN/dsdn" v1/dsdn && ln -s v1 current
[ -z "${engine:-}" ] || ln -s "$(type -P restic)" v1/restic
PATH=$work/current:$PATH ends 0 dsdn backup srv films empty dsdn://web ${engine:+"${engine[@]}"} --exclude-from list --nightly --quiet
for folder in srv/{media,logs,app/cache,away,ram} empty; do says "$work/$folder: " err; done
[ ! -e /etc/fstab ] || says "$work/srv/planned: " err
says "Borg's prefixes" err
! grep -E 'srv/(near|disk|tagged|media/2030)' err || fail "too much is named"

# ---- a healthy night is silent, and runs the upgraded program ----
for program in v1/*; do
    printf '#!/bin/sh\ntouch %q\nexec %q "$@"\n' "$work/used/${program#*/}" "$work/$program" >"v2/${program#*/}"
done
mkdir used && chmod +x v2/* && ln -sfn v2 current
mkdir srv/media/2031 && rm srv/logs/a.log && ln -s nobody@nowhere srv/lock
python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("srv/socket")'
night 0
names_only
[ "$(ls used)" = "$(ls v2)" ] || fail "the timer has not followed the link"

# ---- a subfolder, restored over databases that have crashed since ----
ends 0 dsdn restore "dsdn://web$work/$shop/" shop --home laptop
succeeds sql "shop/$closed" 'delete from t'
succeeds sql shop/busy.db 'delete from t'
succeeds sql shop/other.db "$rows"
ends 0 dsdn restore "dsdn://web$work/$shop" shop --home laptop --force
diff <(stat -c '%a %y' "$shop" "$shop/${closed%/*}") <(stat -c '%a %y' shop "shop/${closed%/*}") || fail "the folders' attributes differ"
for db in "$closed" busy.db other.db; do [ "$(sql "shop/$db" 'select count(*) from t' close)" = 2 ] || fail "$db has lost rows"; done
refuses 2 "has nothing in" dsdn restore "dsdn://web$work/srv/none" none
refuses 1 "that is one file" dsdn restore "dsdn://web$work/srv/notes" none

# ---- each change is named once, and a missing disk every night ----
mv srv/{photos,notes} outside && ln -s ../outside/{photos,notes} srv && rm -r srv/old && ln -s /nowhere srv/old
mkdir srv/cache && echo more >srv/logs/b.log
mkdir srv/app/cache/uploads && ln -s app/cache/uploads srv/uploads
succeeds mount --bind blank srv/covered
succeeds umount srv/disk
echo stray >srv/disk/a
night 6
sed -i '/1 of the files failed/d' err
names_only srv/{photos,notes,old,uploads,cache,covered,disk}
rm -rf "$DSDN_HOME/sync" && echo new >srv/new
mv films films.old && mkdir films
night 6
sed -i '/2 of the files failed/d' err
names_only srv/disk films
refuses 6 "$work/srv/disk: in the backup" dsdn restore "dsdn://web$work" gaps --at "$(newest)" --home laptop
diff -r disk gaps/srv/disk && diff -r films.old gaps/films || fail "a last copy is lost"
[[ -s gaps/srv/new && -s gaps/srv/tagged/CACHEDIR.TAG ]] || fail "the rest is not stored"

# ---- a path moves behind a link, and another is dropped ----
succeeds mount --bind disk srv/disk
mv srv moved && ln -s moved srv
refuses 0 "$work/srv: a link now leads" dsdn backup dsdn://web --nightly --drop films --drop empty
ends 0 dsdn bucket status web
(($(awk '$1 == "content:" { print $2 }' out) < 500000)) || fail "the dropped path still costs rent: $(<out)"
head -c 1000000 /dev/urandom >srv/new
night 0
names_only
before=$(newest)

# ---- --force gives up a disk, and replaced data stays only in earlier snapshots ----
succeeds umount srv/disk
mv srv/new replaced
ends 0 dsdn backup --plan web --force
ends 0 dsdn bucket status web
(($(awk '$1 == "content:" { print $2 }' out) < 500000)) || fail "the next lock would pay for replaced data: $(<out)"
ends 0 dsdn restore dsdn://web before --at "$before" --home laptop
cmp replaced "before$work/srv/new" && diff -r disk "before$work/srv/disk" || fail "the earlier snapshot differs"
night 0
names_only
refuses 0 "still has its patterns" dsdn backup moved dsdn://web --drop srv --nightly --dry-run --quiet

# ---- a running database is a gap, but a copy of its folder is none ----
mkdir -p srv/pg/global && echo whole >srv/pg/global/pg_control
night 0
coproc server { cd srv/pg && echo "$BASHPID" >postmaster.pid && echo && read -r; }
read -r <&"${server[0]}"
echo mixed >srv/pg/global/pg_control && cp -a srv/pg srv/snapshot
night 6
says pg_dumpall err
sed -i '/1 of the files failed/d' err
names_only srv/pg srv/pg
refuses 6 pg_dumpall dsdn backup --check dsdn://web
refuses 6 "$work/srv/pg: in the backup" dsdn restore "dsdn://web$work/srv" databases --at "$(newest)" --home laptop
[ "$(cat databases/{pg,snapshot}/global/pg_control | xargs)" = "whole mixed" ] || fail "the wrong copies are stored"
refuses 6 pg_dumpall dsdn backup moved/pg dsdn://only ${engine:+"${engine[@]}"}
refuses 6 pg_dumpall dsdn backup --check dsdn://only
echo >&"${server[1]}"
wait "$!"
night 0
