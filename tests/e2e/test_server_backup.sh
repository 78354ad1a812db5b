#!/bin/bash
# `dsdn backup` on real nodes: what it keeps, its snapshots, sources that fail, and its schedule; and the settings of a bucket.
# usage: test_server_backup.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
# shellcheck source=tests/e2e/scheduler.sh
. "$(dirname "$0")/scheduler.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(realpath "$(in_memory)")
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user DSDN_S3=0
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
DSDN_PARAMETERS="$no_missed_challenges fork_window=2 storage_price=66666666 row_deposit=1000000 row_fee=1000000 gas_price_min=8" "$run" start >started 2>err || { cat err; exit 1; }
private_scheduler "$work/cron"

data="server/it's \$data"
mkdir -p other "$data/shared" server/empty && cp "$DSDN_HOME"/{network,genesis.json,key} other
echo tool >"$data/tool" && echo note >"$data/shared/note" && echo settings >server/settings && ln -s tool "$data/link"
chown -hR 1234:5678 "$data" 2>/dev/null || echo "[  SKIPPED ] other owners: not root"
chmod 4755 "$data/tool" && chmod 3770 "$data/shared" && chmod 710 server
owners() { (cd "$1" && find . -printf '%p %U %G %m %y\n' | sort); }
restores() { # OPTION...
    rm -rf restored
    ends 0 dsdn sync dsdn://web restored --home other "$@"
    diff -r server "restored$work/server" || fail "the content differs"
    diff <(owners server) <(owners "restored$work/server") || fail "owners or modes differ"
}
snapshots() { dsdn bucket snapshot list web | grep -o 'backup-[^ ]*' | xargs; }

# ---- refusals come before any upload ----
refuses 1 "overlap" dsdn backup server "$data" dsdn://web
refuses 1 "m means minutes" dsdn backup server dsdn://web --lock 6m --nightly
refuses 1 "m means minutes" dsdn backup server dsdn://web --keep 6m --nightly
refuses 6 "no bucket named web" dsdn backup --check web
refuses 6 "failed: no-list" dsdn backup server dsdn://web --exclude-from no-list
refuses 1 "shorter than --lock" dsdn backup server dsdn://web --lock 9d --keep 8d
refuses 1 "14 operators" dsdn backup server dsdn://web --erasure 8+4
ends 0 dsdn backup server dsdn://web --lock 1d --nightly --dry-run
says "its lock of 24 hours cost about" err
[ -z "$(dsdn bucket list)$(crontab -l 2>/dev/null)" ] || fail "a refusal or a dry run has changed something"

# ---- the first night ----
echo '0 1 * * * another job' | crontab -
ends 0 dsdn backup "$data" server/settings server/empty dsdn://web --keep 0 --nightly --json
first=$(text snapshot out)
restores --at "$first"
refuses 1 "also covers $work/server/settings" dsdn backup "$data" dsdn://web --nightly
next_night=(env -i -C / /bin/sh -c "$(crontab -l | grep dsdn-web | cut -d' ' -f6-)")

# ---- a source that is gone stays in the bucket, and so does the last complete snapshot ----
mv "$data" away && mkdir "$data" && echo changed >server/settings
refuses 6 "all its files are gone" "${next_night[@]}"
[[ $(snapshots) == "$first "*-incomplete ]] || fail "the snapshots are $(snapshots)"
ends 0 dsdn backup --check dsdn://web --json
[ "$(text snapshot out)" = "$first" ] || fail "an incomplete backup passes the check"
rmdir "$data" && mv away "$data"
restores

# ---- deletions and changes of only the mode arrive, and old snapshots go ----
rm "$data/shared/note" && chmod u-s "$data/tool"
ends 0 "${next_night[@]}"
[[ $(snapshots) != *" "* && $(snapshots) != "$first" ]] || fail "the snapshots are $(snapshots)"
restores
ends 0 dsdn backup --stop dsdn://web --json
[ "$(crontab -l)" = '0 1 * * * another job' ] || fail "the crontab is $(crontab -l)"

# ---- the plan keeps its patterns, although they came through a pipe ----
ends 0 dsdn backup "$data" dsdn://planned --nightly --exclude-from <(echo tool) --keep=9d
refuses 1 "runs the plan as it is" dsdn backup --plan planned --keep 1d
refuses 1 "need --nightly" dsdn backup server dsdn://planned --drop server
refuses 1 "contradict" dsdn backup --nightly dsdn://planned --lock 1d --no-lock
ends 0 dsdn backup "$data" server/settings dsdn://planned --nightly
ends 0 env -i -C / /bin/sh -c "$(crontab -l | grep dsdn-planned | cut -d' ' -f6-)"
ends 0 dsdn restore dsdn://planned planned --home other --json
[[ $(text snapshot out) == *-9d && -L planned$work/$data/link && ! -e planned$work/$data/tool ]] || fail "the plan has changed: $(<out)"

# ---- a lock; and no scheduler ----
stop_private_scheduler
refuses 6 "neither systemd nor cron" dsdn backup "$data" dsdn://web --lock 2d --yes --nightly
refuses 6 "has shrunk by half" dsdn backup --check dsdn://web --home other
ends 0 dsdn backup --check dsdn://web --home other --accept
ends 0 dsdn backup --check dsdn://web --home other
says "locked in the log until" out

# ---- an option that would be ignored stops a deletion or a lock ----
refuses 1 "--exclude has no effect" dsdn bucket restore web --at commit:1 --delete --exclude tool
refuses 1 "--before has no effect" dsdn bucket purge web --before 2020-01-01
refuses 1 "--lock-mode has no effect" dsdn bucket snapshot create web soft --lock 1y --lock-mode governance
if can_run "the question before a lock" script; then
    echo n | script -qec "dsdn bucket snapshot create web long --lock 9y" /dev/null >out && fail "a declined lock succeeded"
    says "Sign and send" out
    echo n | script -qec "dsdn backup server dsdn://asked --lock 1d" /dev/null >out
    refuses 2 "no bucket named asked" dsdn ls dsdn://asked
    echo y | script -qec "dsdn backup server dsdn://asked --lock 1d" /dev/null >out || fail "an agreed lock: $(<out)"
    [ "$(grep -c "Sign and send" out)" = 1 ] || fail "it does not ask once: $(<out)"
fi

# ---- a file that becomes excluded leaves the backup, and a pattern need not match in every path ----
echo log >server/empty/log
ends 0 dsdn backup "$data" server/empty dsdn://web --exclude tool --quiet
[ ! -s err ] || fail "cron would mail: $(<err)"
ends 2 dsdn get "dsdn://web$work/$data/tool" -o -
refuses 6 "all its files are gone" dsdn backup server/empty dsdn://web --exclude '*'

# ---- after a break-in ----
ends 0 dsdn rm -r dsdn://web/
refuses 0 "dsdn bucket recover web" dsdn sync dsdn://web nothing
refuses 0 "is in the future" dsdn bucket recover web --before 2099-01-01 -o recovered
cmp "$data/tool" "recovered$work/$data/tool" || fail "the locked snapshot has lost the excluded file"

# ---- an account that is nearly empty ----
mkdir poor && cp "$DSDN_HOME"/{network,genesis.json} poor && head -c 100M /dev/zero >server/large
ends 0 dsdn pay "$(dsdn key poor/key)" 0.8 --yes
refuses 6 "nothing was uploaded" dsdn backup "$data" dsdn://web --lock 30d --yes --home poor
ends 0 dsdn pay "$(dsdn key poor/key)" 2.2 --yes
refuses 6 "nothing was uploaded" dsdn backup server dsdn://web --lock 9y --yes --home poor
[ "$(dsdn balance --home poor)" = 3.00000000 ] || fail "the refused backup has cost tokens"
refuses 0 "pay for only about" dsdn backup server dsdn://web --lock 9y --yes --home poor --exclude large --quiet

# ---- settings ----
ends 0 dsdn bucket create vault --versioning on --volume-size 128MiB --json
says '"volume_size":134217728,"versioning":"on","object_lock":false' out
refuses 6 "no complete backup" dsdn backup --check dsdn://vault
refuses 1 "64 MiB to 4 GiB" dsdn bucket set vault --volume-size 5G
refuses 1 "days or years" dsdn bucket set vault --lock 6m
ends 0 dsdn bucket set vault --lock 3d --lock-mode governance --json
says '"volume_size":134217728,"versioning":"on","object_lock":true' out
refuses 1 "versioning stays on" dsdn bucket set vault --versioning suspended
exit $failed
