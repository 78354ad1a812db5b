#!/bin/bash
# What `dsdn` says and does about a gateway's public objects, and about objects under a customer's key (SSE-C).
# usage: test_s3_access.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../..")/scripts/dev-run.sh
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user HOME=$work
trap '"$run" kill s3; "$run" stop; clean_up' EXIT
cd "$work" || exit 1

answers() { # STATUS PATH OPTION...: the body goes to ./out
    local status
    status=$(curl -s -m "$patience" -o out -w '%{http_code}' "$AWS_ENDPOINT_URL/$2" "${@:3}")
    [ "$status" = "$1" ] || fail "status $status, not $1: $2 ($(head -c 400 out))"
}
s3() { answers "$@" --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H x-amz-content-sha256:UNSIGNED-PAYLOAD; }
in_query() { base64 | sed 's/+/%2B/g; s,/,%2F,g; s/=/%3D/g'; }

DSDN_S3=1 DSDN_PARAMETERS=$no_missed_challenges "$run" start >started 2>err || { cat err; exit 1; }
# shellcheck source=/dev/null
. dev/s3.env
head -c 300000 /dev/urandom >file
secret=a-key-that-only-the-customer-has sse=x-amz-server-side-encryption-customer
# curl 7.88 sorts these wrongly as headers.
with_key="$sse-algorithm=AES256&$sse-key=$(printf %s $secret | in_query)&$sse-key-md5=$(printf %s $secret | openssl md5 -binary | in_query)"

s3 200 media -X PUT
s3 200 "media/closed?$with_key" -T file
ends 0 dsdn bucket flush
ends 0 dsdn bucket status media --json
says '"served_publicly":false'
s3 200 media/open -T file -H x-amz-acl:public-read
s3 200 media/waste -T file
answers 200 media/open
cmp -s out file || fail "the public object differs"
ends 0 dsdn bucket flush
ends 0 dsdn bucket status media
says "lets anyone read objects"

nowhere "the customer's key is on a disk" -F -e $secret -e "$(printf %s $secret | base64)" -- dev
refuses 4 "customer's key" dsdn get dsdn://media/closed -o -
refuses 6 "customer's key" dsdn get dsdn://media/ -o fetched
cmp -s fetched/open file && [ ! -e fetched/closed ] || fail "a download has other files than the readable ones"
ends 0 dsdn bucket verify media --read-data --json
says '"files_read":3'

ends 0 dsdn bucket snapshot create media before
s3 204 media/closed -X DELETE
ends 0 dsdn bucket restore media --at before
ends 0 dsdn bucket snapshot delete media before
ends 0 dsdn mv dsdn://media/closed dsdn://media/moved
s3 204 media/waste -X DELETE
ends 0 dsdn bucket purge media
s3 400 media/moved
s3 200 "media/moved?$with_key"
cmp -s out file || fail "the object differs after a restore, a move and a purge"

# Older versions of rclone send the ACL `private` with every write.  Both ways out that the refusal names lead to the upload.
ends 0 dsdn bucket create pages --public
s3 400 pages/file -T file -H x-amz-acl:private
says "rclone: --s3-acl public-read"
says "start dsdn-s3 with --tolerate x-amz-acl."
s3 200 pages/file -T file -H x-amz-acl:public-read
if can_run "rclone in a public bucket" rclone; then
    unset AWS_CA_BUNDLE
    export RCLONE_CONFIG=$work/rclone.conf RCLONE_RETRIES=1 AWS_EC2_METADATA_DISABLED=true RCLONE_S3_ACL=private
    mkdir photos && cp file photos/
    succeeds rclone config create dsdn s3 provider=Other env_auth=true endpoint="$AWS_ENDPOINT_URL"
    refuses 1 "--tolerate x-amz-acl" rclone sync photos/ dsdn:pages/2026
    succeeds rclone sync photos/ dsdn:pages/2025 --s3-acl public-read
fi
"$run" kill s3
DSDN_S3=1 DSDN_S3_TOLERATE=x-amz-acl succeeds "$run" start
s3 200 pages/again -T file -H x-amz-acl:private
if [ -d photos ]; then
    succeeds rclone sync photos/ dsdn:pages/2026
    succeeds rclone check photos/ dsdn:pages/2026
fi
exit $failed
