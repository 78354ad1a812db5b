#!/bin/bash
# On real nodes: a sync fills volumes and resumes after kill -9, and a gateway stores an object larger than its spool.
# usage: test_volume_uploads.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(mktemp -d)
writer=
unset AWS_ENDPOINT_URL AWS_ENDPOINT_URL_S3
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user DSDN_S3=0
trap '"$run" stop; clean_up $writer' EXIT
cd "$work" || exit 1
DSDN_PARAMETERS="$no_missed_challenges" "$run" start >started 2>err || { cat err; exit 1; }
mkdir laptop files && cp "$DSDN_HOME"/{network,genesis.json,key} laptop
for i in {1..30}; do head -c 7000000 /dev/urandom >"files/$i"; done

kill_writer() { kill -9 "$writer" 2>/dev/null; wait "$writer" 2>/dev/null; }
has_volumes() { # BUCKET COUNT: at least so many, as another machine sees it
    dsdn bucket status "$1" --json --home laptop >status 2>/dev/null && [ "$(number volumes status)" -ge "$2" ]
}

# ---- a sync ----
ends 0 dsdn bucket create files --volume-size 64MiB
dsdn sync files dsdn://files >/dev/null 2>&1 &
writer=$!
await has_volumes files 1 || fail "no volume was declared"
kill_writer
ends 0 dsdn sync files dsdn://files
# Each of the two runs may leave less than 64 MiB loose.
if ! has_volumes files 2 || has_volumes files 5; then fail "200 MiB are not in two to four volumes: $(<status)"; fi
ends 0 dsdn sync dsdn://files copy --home laptop
diff -r files copy || fail "the files differ"

# ---- a gateway ----
start_gateway() {
    : >gateway.out
    dsdn-s3 --listen 127.0.0.1:0 --poll 40 --spool 192 --cache 1 >gateway.out 2>gateway.err </dev/null &
    writer=$!
    wait_line gateway.out
    url=$(text listening gateway.out)
}
s3() { # PATH OPTION...
    ends 0 curl -sSf --retry 20 --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$user" -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$url/$1" "${@:2}"
}
ends 0 dsdn s3 key add backup --json
user=$(text access_key_id out):$(text secret_access_key out)
cat files/* files/1* >large
rm -r files copy
start_gateway
s3 dumps -X PUT
s3 dumps/large -T large
kill_writer
start_gateway
s3 dumps/large -o copy
cmp large copy || fail "the restarted gateway returns other bytes"
ends 0 dsdn bucket flush dumps
has_volumes dumps 3 || fail "the object is not in volumes: $(<status)"
dsdn get dsdn://dumps/large -o - --home laptop --full | cmp - large || fail "the nodes have other bytes"

exit $failed
