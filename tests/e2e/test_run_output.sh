#!/bin/bash
# A run's output in a bucket: whole or not at all, never for a wider audience, and also where an S3 gateway is the writer.
# usage: test_run_output.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
unset AWS_ENDPOINT_URL AWS_ENDPOINT_URL_S3
start_image_network "$1" DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges"
gateway=
trap 'stop_image_network $gateway' EXIT
mkdir laptop && cp "$DSDN_HOME"/{network,key} "$dev/genesis.json" laptop

stored() { # BUCKET/KEY TEXT: as a machine without a spool reads it
    ends 0 dsdn get "dsdn://$1" -o - --home laptop
    [ "$(<out)" = "$2" ] || fail "$1 is \"$(<out)\", not \"$2\""
}
generation() { dsdn bucket status "$1" --json --home laptop | jq -r '[.. | .generation? | numbers][0]'; }
workloads() { dsdn status --json | jq '.details.workloads | length'; }

cat >report.py <<'END'
import os, random, sys
word = sys.argv[1]
os.makedirs("/data/tables/empty")
open("/data/tables/a.csv", "w").write(word)
open("/data/large.bin", "wb").write(random.Random(1).randbytes(3_000_000))
if word == "bytes":
    open(b"/data/\xff", "w").close()
if word != "quiet":
    print("said", word)
sys.exit(word == "crash")
END
private=(dsdn run report.py --fast --private --on any)

# ---- a new bucket is private, and gets /data and standard output
ends 0 "${private[@]}" -o dsdn://results/first --json -- one
holds '.details | .output_folder == "dsdn://results/first" and .output_files == 3'
workload=$(jq -r .details.workload.id out)
stored results/first/tables/a.csv one
stored results/first/stdout "said one"
ends 0 dsdn get dsdn://results/first/large.bin -o large.bin --home laptop
python3 -c 'import random, sys; sys.stdout.buffer.write(random.Random(1).randbytes(3_000_000))' | cmp - large.bin || fail "large.bin differs"
refuses 1 "is private" dsdn sync laptop dsdn://results --public

# ---- a run that fails, and one with a file that cannot be stored, change nothing
before=$(generation results)
refuses 6 "nothing was written to dsdn://results/first" "${private[@]}" -o dsdn://results/first -- crash
refuses 6 "must be UTF-8" "${private[@]}" -o dsdn://results/first -- bytes
[ "$before" -ge 1 ] && [ "$(generation results)" = "$before" ] || fail "the bucket has changed since commit $before"
stored results/first/tables/a.csv one

# ---- the next run replaces its files in one commit, and leaves others alone
echo mine >note
ends 0 dsdn upload note dsdn://results/first/
before=$(generation results)
ends 0 "${private[@]}" -o dsdn://results/first/ -- quiet
[ "$(generation results)" = $((before + 1)) ] || fail "the output took $(($(generation results) - before)) commits"
stored results/first/tables/a.csv quiet
stored results/first/stdout ""
stored results/first/note mine

# ---- later, and from this machine
ends 0 dsdn result "$workload" -o dsdn://results/again
stored results/again/tables/a.csv one
ends 0 dsdn run report.py --fast --local -o dsdn://results/here -- local
stored results/here/tables/a.csv local

# ---- a second commit of a result leaves the same files, and a lock holds each version
ends 0 dsdn bucket create kept --lock 1d
for n in 1 2; do
    ends 0 dsdn result "$workload" -o dsdn://kept/run
    stored kept/run/tables/a.csv one
    ends 0 dsdn bucket status kept --json
    holds ".details.locks | .sealed.count == 3 * $n and .unsealed.count == 0"
done

# ---- what is refused before anything is paid
mkdir site && echo page >site/index.html
ends 0 dsdn sync site dsdn://site --public
before=$(workloads)
refuses 1 "public" "${private[@]}" -o dsdn://site -- secret
refuses 1 "public" dsdn run report.py --fast --local -o dsdn://site -- secret
refuses 1 "public" dsdn result "$workload" -o dsdn://site
refuses 1 "a link can only be read" "${private[@]}" -o "dsdn://$(printf %064d 1)/$(printf %064d 2)" -- one
refuses 1 "--output dsdn://results commits /data" "${private[@]}" --data dsdn://results -- one
refuses 1 "reads a bucket with --dir" dsdn run report.py --fast --public --input dsdn://results/first/note -- one
[ "$(workloads)" = "$before" ] || fail "a refused run was submitted"
ends 0 dsdn run report.py --fast --public -o dsdn://site/open -- public
stored site/open/tables/a.csv public

# ---- a bucket whose writer is a gateway outside this home, which has a write that it has not published
ends 0 dsdn s3 key add lab --data s3-data --json
user=$(text access_key_id out):$(text secret_access_key out)
start_gateway() {
    : >gateway.out
    dsdn-s3 --data s3-data --listen 127.0.0.1:0 --poll 40 --commit-every 86400 >gateway.out 2>gateway.err </dev/null &
    gateway=$!
    wait_line gateway.out
    url=$(text listening gateway.out)
}
start_gateway
s3() { ends 0 curl -sSf --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$user" -H x-amz-content-sha256:UNSIGNED-PAYLOAD -X "$1" "$url/$2" "${@:3}"; }
s3 PUT served
s3 PUT served/run/tables/a.csv -d older
ends 0 "${private[@]}" -o dsdn://served/run -- beside
s3 GET served/run/tables/a.csv
says beside
refuses 2 "only the gateway" dsdn upload note dsdn://served/
s3 PUT served/later -d later
ends 0 dsdn bucket flush served
stored served/later later
stored served/run/tables/a.csv beside

# ---- a home that cannot reach that gateway
ends 0 dsdn result "$workload" -o dsdn://served/far --home laptop
await curl -sfo out --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$user" -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$url/served/far/stdout" ||
    fail "the gateway does not serve the output"
says "said one"

# ---- a gateway that is killed keeps what it has confirmed, and later serves what was committed meanwhile
s3 PUT served/confirmed -d confirmed
kill -KILL "$gateway" && wait "$gateway" 2>/dev/null
ends 0 dsdn result "$workload" -o dsdn://served/meanwhile
refuses 6 "but lacks the last writes" dsdn get dsdn://served/meanwhile/stdout -o - --home laptop
says "said one"
refuses 6 "but lacks the last writes" dsdn bucket verify served
start_gateway
await curl -sfo out --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$user" -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$url/served/meanwhile/stdout" ||
    fail "the gateway does not serve the output after its restart"
ends 0 dsdn bucket flush served
stored served/confirmed confirmed
stored served/meanwhile/tables/a.csv one
exit $failed
