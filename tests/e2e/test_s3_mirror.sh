#!/bin/bash
# Erases the data directory of a gateway under load, with a mirror and with --ack log, and reads back every object that got a 200.
# The mirror is also filled and unmounted.
# usage: test_s3_mirror.sh DIRECTORY with the programs
set -u
if [ "${2:-}" != inside ] && unshare --map-root-user --mount true 2>/dev/null; then
    exec unshare --map-root-user --mount bash "$0" "$1" inside
fi
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs namespaces
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(mktemp -d)
gateway='' writers=()
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user HOME=$work
trap '"$run" stop; umount -lq "$work/outer"; clean_up $gateway' EXIT
cd "$work" || exit 1

prepare() { # DATA OPTION...
    ends 0 dsdn s3 key add test --json --data "$@"
    user=$(text access_key_id out):$(text secret_access_key out)
}
launch() { # OPTION...: sets $url
    : >gateway.out
    dsdn-s3 --data data --listen 127.0.0.1:0 --poll 40 "$@" >gateway.out 2>gateway.err </dev/null &
    gateway=$!
    wait_line gateway.out
    url=$(text listening gateway.out)
    await curl -sfo out "$url/ready" || fail "the gateway is not ready: $(cat gateway.err)"
}
s3() { curl -sf -m "$patience" --aws-sigv4 aws:amz:us-east-1:s3 -u "$user" -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$url/$1" "${@:2}"; }
is_answered_at() { s3 "${@:2}" -D headers -o out && file_has "x-dsdn-durability: $1" headers; } # LEVEL PATH OPTION...
answered_at() { is_answered_at "$@" || fail "$2 was not answered at $1: $(cat headers)"; }
reports() { curl -so out "$url/$1" && file_has "$2" out; }
element() { [[ $(<out) =~ \<$1\>([^<]*) ]] && echo "${BASH_REMATCH[1]}"; }

write_until_refused() { # FILE PREFIX
    local n
    for ((n = 0; ; n++)); do
        s3 "load/$2-$1-$n" -T "$1" || return 0
        echo "$1 load/$2-$1-$n" >>answered
    done
}
has_answered() { (($(grep -c "^large load/$1-" answered) >= $2)); }
erase() {
    rm -rf data 2>/dev/null
    kill -KILL "$gateway"
    wait "$gateway" "${writers[@]}" 2>/dev/null
    writers=()
    rm -rf data
    prepare data
}
erase_under_load() { # PREFIX COUNT of large objects
    local file
    for file in small medium large; do
        write_until_refused $file "$1" &
        writers+=($!)
    done
    await has_answered "$@" || fail "the writes are not answered: $(cat gateway.err)"
    erase
}
has_all() {
    local file key
    while read -r file key; do
        s3 "$key" -o got && cmp -s got "$file" || fail "$key is lost"
    done <answered
}

echo small >small
head -c 300000 /dev/urandom >medium
head -c 9M /dev/urandom >large
: >answered
mirror=outer/disk/mirror
mount_disk() { mkdir -p "$1" && mount -t tmpfs -o size=1G none "$1" || exit 1; }
mount_disk outer
mount_disk outer/disk
DSDN_S3=0 DSDN_PARAMETERS=$no_missed_challenges "$run" start >started 2>err || { cat err; exit 1; }
prepare second
prepare data
refuses 1 "same device as the spool" dsdn-s3 --data data --mirror near
refuses 1 "needs --mirror" dsdn-s3 --data data --ack mirror
refuses 1 "use --ack mirror" dsdn-s3 --data data --ack spool --mirror $mirror

launch --mirror $mirror --volume-size 64MiB
says "and to the mirror" gateway.err
says "does not survive a reboot" gateway.err
refuses 2 "a running gateway uses it" dsdn-s3 --data second --take-over --mirror $mirror
s3 load -X PUT || fail "no bucket"
await is_answered_at mirror load/first -T small || fail "the mirror is not used"
answered_at log load/lock -T small -H 'If-None-Match: *'

# ---- a mirror that fails ----

mount -o remount,size=1M outer/disk
answered_at log load/full -T large
await reports ready MIRROR || fail "a full mirror is not reported: $(cat out)"
reports metrics "dsdn_s3_mirror_failing 1" || fail "the metric is not set"
umount -l outer/disk
await reports ready "no longer mounted" || fail "a missing mount is not reported: $(cat out)"
answered_at log load/unmounted -T small
[ ! -e $mirror ] || fail "it has written under the mount point"
mount_disk outer/disk
await reports metrics "dsdn_s3_mirror_failing 0" || fail "the mirror does not catch up"

# ---- losing the disk ----

erase_under_load mirrored 10
refuses 1 "--take-over" dsdn-s3 --data data --mirror $mirror
launch --take-over --mirror $mirror
says "replayed" gateway.err
erase_under_load again 2
launch --take-over --mirror $mirror
has_all
ends 0 dsdn bucket flush
erase

launch --take-over --ack log
s3 load/parts?uploads= -X POST -o out
upload=$(element UploadId)
answered_at spool "load/parts?partNumber=1&uploadId=$upload" -T medium
part="<Part><PartNumber>1</PartNumber><ETag>$(md5sum <medium | cut -c-32)</ETag></Part>"
answered_at log "load/parts?uploadId=$upload" -H Content-Type:application/xml -d "<CompleteMultipartUpload>$part</CompleteMultipartUpload>"
echo "medium load/parts" >>answered
erase_under_load logged 2
launch --erasure 8+4
until_says "needs nodes of 14 operators" gateway.err
has_all
echo "$(wc -l <answered) objects were read back"
exit $failed
