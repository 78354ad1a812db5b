#!/bin/bash
# Uploads from pipes, redirections, /proc and missing mounts, and putting an earlier state back.
# usage: test_sync_sources.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
DSDN_PARAMETERS="$no_missed_challenges" "$run" start >out 2>err || { cat err; exit 1; }

holds() { # KEY TEXT
    ends 0 dsdn get "dsdn://backup/$1" -o -
    [ "$(<out)" = "$2" ] || fail "$1 holds \"$(head -c 200 out)\", not \"$2\""
}

# ---- streams ----
mkfifo pipe
: >empty
ends 0 dsdn upload <(echo dump) dsdn://backup/db
refuses 2 "use --force" sh -c 'false | dsdn upload - dsdn://backup/db'
refuses 2 "use --force" sh -c 'dsdn upload - dsdn://backup/db --dry-run <empty'
refuses 2 "use --force" sh -c 'dsdn upload /dev/stdin dsdn://backup/db <empty'
refuses 2 "use --force" dsdn upload /dev/stdin dsdn://backup/db </dev/null
refuses 2 "use --force" dsdn upload <(false) dsdn://backup/db
timeout "$patience" sh -c ': >pipe' &
refuses 2 "use --force" dsdn upload pipe dsdn://backup/db
holds db dump
timeout "$patience" sh -c 'echo piped >pipe' &
ends 0 dsdn upload pipe dsdn://backup/db
holds db piped
ends 0 dsdn upload - dsdn://backup/db --force </dev/null
holds db ""
ends 0 dsdn upload -q - dsdn://backup/new </dev/null
says "is empty" err
printf 'header\nrows\n' >table
ends 0 sh -c '{ read -r _ && dsdn upload /dev/stdin dsdn://backup/db; } <table'
holds db rows
ends 0 dsdn upload -q empty dsdn://backup/db
says "now empty" err
ends 0 dsdn upload /proc/version dsdn://backup/kernel
holds kernel "$(</proc/version)"
if can_run "a file of /sys" /sys/devices/system/cpu/possible; then
    ends 0 dsdn upload /sys/devices/system/cpu/possible dsdn://backup/kernel
    holds kernel "$(</sys/devices/system/cpu/possible)"
fi
ends 0 dsdn upload /proc/version table dsdn://backup/
holds version "$(</proc/version)"

# ---- a producer that fails in front of a compressor, or after its header ----
ends 0 dsdn upload <(seq 9999) dsdn://backup/db
for packer in gzip bzip2 xz zstd lz4 'tar -cT -' 'tar -czT -'; do
    command -v "${packer%% *}" >/dev/null || continue
    refuses 2 "an empty archive" sh -c "false | $packer | dsdn upload - dsdn://backup/db"
done
holds db "$(seq 9999)"
ends 0 dsdn upload -q <(echo header | gzip) dsdn://backup/db
says "almost empty" err

# ---- an earlier state becomes the current one ----
mkdir docs
echo good >docs/a
ends 0 dsdn sync docs dsdn://backup/docs
ends 0 dsdn bucket snapshot create backup before
echo spoilt | tee docs/a >docs/b
ends 0 dsdn sync docs dsdn://backup/docs
ends 0 dsdn sync dsdn://backup/docs restored --at before --delete
ends 0 dsdn sync restored dsdn://backup/docs --delete
holds docs/a good
ends 0 dsdn ls -r dsdn://backup
! grep -qE 'docs/b|conflicts' out || fail "the restore left: $(<out)"

# ---- a disk that is not mounted ----
mkdir docs/disk
if unshare -rm mount -t tmpfs none docs/disk 2>err; then
    ends 0 unshare -rm sh -c 'mount -t tmpfs none docs/disk && echo photo >docs/disk/p &&
        dsdn sync docs dsdn://backup/all && dsdn sync docs/disk dsdn://backup/disk'
    echo stray >docs/disk/s
    rm docs/b
    refuses 1 "mount it" dsdn sync docs/disk dsdn://backup/disk --delete
    ends 6 dsdn sync docs dsdn://backup/all --delete
    says "mount it" err
    says "1 deleted" err
    holds all/disk/p photo
    ends 0 dsdn sync docs dsdn://backup/all --delete --force
    says "1 deleted" err
else
    skip_part "missing mounts" "needs user namespaces"
fi
exit $failed
