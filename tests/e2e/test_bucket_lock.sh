#!/bin/bash
# On real nodes: locked versions and snapshots survive their own master key and the end of the lease.
# usage: test_bucket_lock.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
gateway=
unset AWS_ENDPOINT_URL AWS_ENDPOINT_URL_S3
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user DSDN_S3=0
trap '"$run" stop; clean_up $gateway' EXIT
cd "$work" || exit 1
prices="storage_price=6666666666 row_fee=10000 row_deposit=1000000 gas_price_min=8 rent_grace_ms=0 rent_look_ms=1000"
DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts $prices fork_window=2" "$run" start >started 2>err || { cat err; exit 1; }
exec </dev/null

start_gateway() { # OPTION...
    : >gateway.out
    dsdn-s3 --data service --listen 127.0.0.1:0 --poll 40 "$@" >gateway.out 2>gateway.err &
    gateway=$!
    wait_line gateway.out
    url=$(text listening gateway.out)
}
stop_gateway() { kill "$1" "$gateway" && wait "$gateway" 2>/dev/null; }
s3() { # STATUS METHOD PATH OPTION...
    ends 0 curl -sSi --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$user" -H x-amz-content-sha256:UNSIGNED-PAYLOAD -X "$2" "$url/$3" "${@:4}"
    says "HTTP/1.1 $1"
}
header() { sed -n "s/^$1: \([^\r]*\).*/\1/p" out; }
is() { jq -e ".details | $1" out >/dev/null || fail "not $1: $(<out)"; }
has() { [ "$(cat "$1" 2>&1)" = "$2" ] || fail "$1 is not \"$2\""; }
new_home() { mkdir "$1" && cp "$DSDN_HOME"/{network,genesis.json} "$1"; }
is_sealed() { s3 200 HEAD "$1" -I && [ "$(header x-dsdn-sealed)" = true ]; }

# ---- a locked snapshot, and a default retention that commands pay for ----
mkdir -p files/empty
head -c 3000000 /dev/urandom >files/large
echo true >files/tool && chmod 750 files/tool && touch -d 2020-02-02 files/tool
ln -s tool files/link
ends 0 dsdn sync files dsdn://files --space 1
refuses 6 "holds no seal" dsdn bucket locks files --space 1
refuses 1 "such as 90d" dsdn bucket snapshot create files night --lock 90 --space 1
ends 0 dsdn bucket snapshot create files night --lock 90d --yes --space 1 --json
says "cannot be undone" err
is '.locked_bytes > 3000000 and .locked_until_ms > 1000 * (now + 89 * 86400)'
ends 0 dsdn bucket snapshot list files --space 1 --json
is '.snapshots[0].sealed'
refuses 2 "locked until" dsdn bucket snapshot delete files night --space 1
refuses 2 "locked until" dsdn bucket delete files --force --space 1

ends 0 dsdn bucket create archive --lock 2y
ends 0 dsdn sync files dsdn://archive
says "cannot be undone" err
ends 0 dsdn bucket status archive --json
is '.locks | .sealed.count == 4 and .unsealed.count == 0'

# ---- a gateway ----
ends 0 dsdn bucket create dumps --lock 30d
ends 0 dsdn s3 key add backup --admin --data service --json
user=$(text access_key_id out):$(text secret_access_key out)
start_gateway
s3 200 PUT dumps/db -d monday -H x-amz-meta-host:db1
says "x-dsdn-sealed: false"
monday=$(header x-amz-version-id)
ends 0 dsdn bucket flush
is_sealed dumps/db || fail "a flush did not seal"
s3 403 DELETE "dumps/db?versionId=$monday" -H x-amz-bypass-governance-retention:true
ends 0 dsdn bucket snapshot create dumps monday --lock 1d --yes

s3 200 PUT dumps/db -d tuesday
stop_gateway -KILL
start_gateway --ack sealed
await is_sealed dumps/db || fail "a restarted gateway did not seal: $(<gateway.err)"
s3 200 POST "dumps/parts?uploads="
upload=$(sed -n 's/.*<UploadId>\(.*\)<\/UploadId>.*/\1/p' out)
s3 200 PUT "dumps/parts?partNumber=1&uploadId=$upload" -d whole
s3 200 POST "dumps/parts?uploadId=$upload" \
    -d "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>$(header ETag)</ETag></Part></CompleteMultipartUpload>"
is_sealed dumps/parts || fail "--ack sealed answered before the seal"
has_counted() { curl -s --noproxy '*' "$url/metrics" >out && file_has "dsdn_s3_sealed_locks 4" out; }
await has_counted || fail "the metrics lack locks: $(grep '^dsdn.*locks' out)"

ends 0 dsdn bucket locks dumps --json
address=$(text address out)
theft=$(date -u -d "@$(jq '[.details.locks[].declared_ms] | (max + 1.5) / 1000' out)" +%FT%T.%3NZ)
new_home heir
ends 0 dsdn key heir/key
ends 0 dsdn bucket locks "$address" --home heir --json
is '[.locks[] | select(.kind == "seal")] | length == 4'

# ---- a gateway refuses a lock that it cannot pay for, and a flush pays for one that it has accepted ----
stop_gateway -TERM
start_gateway
long=(-T files/large -H x-amz-object-lock-mode:COMPLIANCE -H "x-amz-object-lock-retain-until-date:$(date -u -d '360 days' +%FT%TZ)")
s3 400 PUT archive/late -d text
says "--lock-max"
s3 200 PUT archive/late "${long[@]}"
await dsdn ls dsdn://archive/late >out 2>err || fail "the gateway does not commit: $(<err)"
ends 0 dsdn rent auto off
ends 0 dsdn bucket withdraw all
ends 0 dsdn bucket fund 5
is_poor() { fetch "$url/metrics" >out && grep -Eqx 'dsdn_s3_balance_units [0-5]?[0-9]{1,8}' out; } # under 6 tokens
await is_poor || fail "the gateway does not see the withdrawal: $(grep ^dsdn_s3_balance out)"
s3 403 PUT archive/later "${long[@]}"
ends 0 dsdn bucket flush
is_sealed archive/late || fail "a flush did not pay for the lock"
ends 0 dsdn bucket fund 50

# ---- the key forges, deletes, purges, and ends the leases ----
s3 200 PUT dumps/db -d forged
s3 204 DELETE dumps/parts
stop_gateway -TERM
ends 0 dsdn bucket take-over dumps
ends 0 dsdn rm -r dsdn://files --space 1
ends 6 dsdn bucket purge files --space 1
ends 0 dsdn s3 key add other --space 1 --data other
for key in service other; do ends 0 dsdn rent withdraw all --key $key/space.key; done
new_home laptop && cp "$DSDN_HOME/key" laptop
is_gone() { ! dsdn ls "$@" --home laptop >out 2>err && file_has "bucket recover" err; }
await is_gone dsdn://dumps || fail "the lease has not ended: $(<err)"
await is_gone dsdn://files --space 1 || fail "the lease of space 1 has not ended: $(<err)"

# ---- recovery, also by a key without tokens ----
ends 0 dsdn bucket recover --home laptop --json
is '[.buckets[] | [.name, .space]] | sort == [["archive", 0], ["dumps", 0], ["files", 1]]'
ends 0 dsdn bucket recover dumps --list --home laptop --json
is '.seals | length == 5'
refuses 1 "give --before" dsdn bucket recover dumps -o early --home laptop
refuses 2 "its first is of" dsdn bucket recover dumps --before 2020-01-01 -o early --home laptop
recover() { ends 0 dsdn bucket recover --home heir --from-key laptop/key --before "$theft" "$@"; }
for bucket in files archive; do
    recover $bucket -o "again-$bucket"
    diff -r --no-dereference files "again-$bucket" || fail "$bucket came back different"
    [ "$(stat -c '%a %Y' "again-$bucket/tool")" = "$(stat -c '%a %Y' files/tool)" ] || fail "$bucket lost a mode or a time"
done
recover dumps -o all --versions --json
is '.later_seals == 1'
has all/db tuesday
has all/parts whole
has "all/.dsdn/versions/$monday/db" monday
recover dumps -o monday --at monday --full
has monday/db monday
ends 0 dsdn bucket recover dumps --before now -o late --home laptop
says "left out as deleted" err
refuses 2 "--force replaces" dsdn bucket recover dumps --before "$theft" -o late --home laptop

ends 0 dsdn pay --yes "$(dsdn key heir/key)" 1000
recover dumps -o dsdn://rescued
ends 0 dsdn sync dsdn://rescued rescued --home heir
has rescued/db tuesday
has rescued/parts whole

[ $failed = 0 ] && echo "all good"
exit $failed
