#!/bin/bash
# Buckets from a network of protocol 5.0.0, with snapshots and a gateway's unpublished writes, pass through the activation of 6.0.0
# and `bucket upgrade` to versions, locks and merging.  Their old commits stay readable.
# usage: test_bucket_upgrade.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs curl jq
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user
export DSDN_S3=1 DSDN_S3_COMMIT_EVERY=3600
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
DSDN_PROTOCOL=5.0.0 DSDN_PARAMETERS="$no_missed_challenges fork_window=2" "$run" start >started 2>err || { cat err; exit 1; }
# shellcheck source=/dev/null
. dev/s3.env

put() { # PATH CONTENT
    ends 0 curl -sSf --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
        -H x-amz-content-sha256:UNSIGNED-PAYLOAD -X PUT "$AWS_ENDPOINT_URL/$1" -d "$2"
}
has() { # PATH CONTENT OPTION...: a home without a spool reads it
    ends 0 dsdn get "dsdn://$1" -o - --home other "${@:3}"
    [ "$(<out)" = "$2" ] || fail "$1 ${*:3} has \"$(<out)\", not \"$2\""
}
status_is() { dsdn bucket status files --json 2>err | jq -e ".details | $1" >out; }
runs_6() { dsdn estimate files --lock 1d >out 2>err; }
is_merged() { dsdn bucket compact files >out 2>err && status_is '.volumes > 0 and .stored_bytes < 3e6'; }

# ---- protocol 5.0.0 ----
mkdir files other && cp "$DSDN_HOME"/{network,genesis.json,key} other
head -c 2000000 /dev/urandom >files/large && echo first >files/note && cp -a files first
ends 0 dsdn sync files dsdn://files
ends 0 dsdn bucket snapshot create files first
refuses 1 "needs protocol 6.0.0" dsdn bucket upgrade files
put objects "" && put objects/key committed
ends 0 dsdn bucket snapshot create objects first
put objects/key spooled
"$run" kill s3

# ---- 6.0.0, with format 1 ----
mapfile -d '' coordinator <"/proc/$(<dev/coordinator.pid)/cmdline"
"$run" kill coordinator
"${coordinator[@]}" --upgrade >dev/coordinator.out 2>>dev/coordinator.log </dev/null &
echo $! >dev/coordinator.pid
await runs_6 || { fail "6.0.0 is not activated: $(<err)"; exit 1; }
"$run" again s3
echo second >files/note
ends 0 dsdn sync files dsdn://files
dsdn bucket status files | grep -q '^format: *1$' || fail "a write has changed the format"
refuses 1 "dsdn bucket upgrade files" dsdn bucket set files --versioning on

# ---- format 2 ----
for bucket in files objects; do
    ends 0 dsdn bucket upgrade $bucket
    ends 0 dsdn bucket set $bucket --versioning on
done
status_is '.format == 2 and .volumes == 0 and .stored_bytes < 3e6' || fail "the upgrade has moved data"
put objects/key versioned
refuses 0 "dry run may leave out" dsdn bucket restore objects --at first --dry-run
put 'objects?lifecycle=' '<LifecycleConfiguration><Rule><Prefix>tmp/</Prefix><Status>Enabled</Status>
    <Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>'
ends 0 dsdn bucket flush
has objects/key versioned
has objects/key spooled --version-id null
has objects/key committed --at first
ends 0 dsdn bucket status objects
says "lifecycle:" out

# ---- a lock merges the packs of format 1, which are then deleted ----
ends 0 dsdn bucket snapshot create files locked --lock 1d
ends 0 dsdn rm -r dsdn://files/
await is_merged || fail "the old packs stay: $(dsdn bucket status files)"
ends 0 dsdn bucket verify files first --at first --home other
has files/note first --at commit:1
ends 0 dsdn bucket recover files --before now -o recovered --home other
diff -r files recovered || fail "the locked snapshot differs"
exit $failed
