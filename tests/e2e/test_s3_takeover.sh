#!/bin/bash
# Destroys a gateway and one node under load, and reads back every write and deletion that got an answer.  A gateway that is taken over
# confirms nothing, and a takeover is refused while too few nodes answer.
# usage: test_s3_takeover.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(mktemp -d)
gateway='' former='' writers=()
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user HOME=$work
trap '"$run" stop; clean_up $gateway $former' EXIT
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
DSDN_S3=0 DSDN_PARAMETERS=$no_missed_challenges "$run" start >started 2>err || { cat err; exit 1; }
prepare data
launch --volume-size 64MiB --copies 2 --commit-every 3600
says "synced on two nodes" gateway.err
answered_at log load -X PUT
await is_answered_at nodes load/first -T small || fail "the nodes confirm nothing: $(cat gateway.err)"
answered_at log load/lock -T small -H 'If-None-Match: *'

upload_in_parts() { # KEY FILE LEVEL
    local upload part
    s3 "$1?uploads=" -X POST -o out
    upload=$(element UploadId)
    answered_at spool "$1?partNumber=1&uploadId=$upload" -T "$2"
    part="<Part><PartNumber>1</PartNumber><ETag>$(md5sum <"$2" | cut -c-32)</ETag></Part>"
    answered_at "$3" "$1?uploadId=$upload" -H Content-Type:application/xml -d "<CompleteMultipartUpload>$part</CompleteMultipartUpload>"
    echo "$2 $1" >>answered
}

# ---- the gateway and a node are lost at once ----

upload_in_parts load/parts medium nodes
ends 0 dsdn get dsdn://load/lock -o lock
answered_at nodes load/first -X DELETE
erase_under_load first 2
"$run" kill 1
refuses 6 'but lacks the last writes' dsdn sync dsdn://load stale
says 'dsdn bucket take-over load' err
launch --take-over
has_all
ends 0 dsdn sync dsdn://load stale
! s3 load/first -o out || fail "a deleted object has returned"
"$run" again 1

# ---- a gateway that is still running ----

await is_answered_at nodes load/second -T small || fail "the new gateway gets no tail: $(cat gateway.err)"
echo "small load/second" >>answered
former=$gateway former_url=$url former_user=$user
kill -STOP $former
mv data former
prepare data
launch --take-over
kill -CONT $former
! url=$former_url user=$former_user s3 load/second -X DELETE || fail "the old gateway confirms a deletion"
kill -KILL $former
wait $former 2>/dev/null
former=''

# ---- too few nodes ----

await is_answered_at nodes load/third -T small || fail "the third gateway gets no tail: $(cat gateway.err)"
ends 0 dsdn bucket flush
erase
for node in 1 2 3 4; do "$run" kill $node; done
rm -r dev/node-[1-4]/chunks/tails
for node in 1 2 3 4; do "$run" again $node; done
refuses 2 "--accept-loss" dsdn bucket take-over load
refuses 2 "--accept-loss" timeout "$patience" dsdn-s3 --data data --listen 127.0.0.1:0 --poll 40 --take-over

launch --take-over --accept-loss --ack log
upload_in_parts load/more-parts medium log
erase_under_load logged 1
launch --take-over --erasure 8+4
until_says "needs nodes of 14 operators" gateway.err
has_all
echo "$(wc -l <answered) objects were read back"
exit $failed
