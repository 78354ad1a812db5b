#!/bin/bash
# A bucket as the input of runs: any files, from any writer, in every mode, and with priced reads.
# usage: test_bucket_input.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
needs qemu-system-x86_64 curl
start_image_network "$1" DSDN_OPERATORS=5 DSDN_S3=1 DSDN_NODE_COMPUTE_ISOLATION=sandbox \
    DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges network_price=20000000"

metric() { # NAME: the sum over the nodes
    local file
    for file in "$dev"/node-*/http; do fetch "$(<"$file")/metrics"; done | awk -v name="$1" '$1 == name { sum += $2 } END { printf "%.0f\n", sum }'
}
cat >sum.py <<'END'
import hashlib, os, sys
for top in map(os.fsencode, sys.argv[1:] or ["/in"]):
    total, count = hashlib.sha256(), 0
    for folder, folders, names in os.walk(top):
        folders.sort()
        total.update(folder[len(top):])
        for name in sorted(names):
            path = os.path.join(folder, name)
            with open(path, "rb") as file:
                total.update(name + hashlib.file_digest(file, "sha256").digest() + bytes([os.stat(path).st_mode & 0o100]))
            count += 1
    print(count, total.hexdigest())
END
sees() { [ "$(<out)" = "$(python3 sum.py "$@")" ] || fail "the run saw $(<out), and $* has $(python3 sum.py "$@")"; }
private=(--fast --private --on any)
pins() { dsdn bucket snapshot list "$1" --json | jq '[.details.snapshots[] | select(.name | startswith("run-input."))] | length'; }

# ---- any files, from a private bucket

mkdir -p odd/{chosen/{many,a/b,"empty folder"},other}
for n in {1..600}; do echo "document $n" >"odd/chosen/many/$n.txt"; done
: >odd/chosen/empty
head -c 3000000 /dev/urandom >odd/chosen/a/b/large
for name in '!first' -rf a.txt ' ' $'line\nbreak' $'\xff\xfe' 'ü::x' ... "$(printf 'n%.0s' {1..255})"; do echo "$name" >"odd/chosen/$name"; done
chmod +x odd/chosen/a.txt
echo unchosen >odd/other/secret-name
ends 0 dsdn sync odd dsdn://odd
refuses 1 private dsdn run sum.py --dir dsdn://odd/chosen --fast --public
refuses 2 "no key or folder" dsdn run sum.py --dir dsdn://odd/chose "${private[@]}"
refuses 2 "no bucket named" dsdn run sum.py --dir dsdn://missing "${private[@]}"
refuses 1 "outside /data" dsdn run sum.py --dir dsdn://odd::/data "${private[@]}"
[ "$(pins odd)" = 0 ] || fail "a refused run has pinned the bucket"

ends 0 dsdn run sum.py --dir dsdn://odd/chosen "${private[@]}"
sees odd/chosen
ends 0 dsdn run sum.py --dir dsdn://odd/chosen/ --fast --local
sees odd/chosen
cat >look.py <<'END'
import os
print(os.listdir("/in"), open("/in/secret-name").read().strip())
for path in "/in/secret-name", "/in/new":
    try:
        open(path, "w")
    except OSError:
        print("read-only")
END
ends 0 dsdn run look.py --dir dsdn://odd/other/secret-name "${private[@]}"
[ "$(xargs <out)" = "[secret-name] unchosen read-only read-only" ] || fail "one file looks like $(<out)"
[ "$(pins odd)" = 1 ] || fail "runs over an unchanged bucket have taken $(pins odd) pins"

printf '\0asm\1\0\0\0' >module.wasm
refuses 1 "container image has no such limit" dsdn run module.wasm --dir dsdn://odd --private --on any

# ---- written through the gateway, into a public bucket; an exact run, which anybody can repeat

s3() { # PATH [ARGUMENT of curl...]
    # shellcheck disable=SC2016
    ends 0 dsdn dev shell -- sh -c 'path=$1 && shift && curl -sSf --path-as-is --noproxy "*" --aws-sigv4 "aws:amz:$AWS_REGION:s3" \
        -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$AWS_ENDPOINT_URL/$path" "$@"' sh "$@"
}
mkdir -p gate/sub
head -c 5M /dev/urandom >part1
head -c 70000 /dev/urandom >part2
cat part1 part2 >gate/parts
echo small | tee gate/sub/copy >gate/small
ends 0 dsdn bucket create gate
s3 gate/small -T gate/small
s3 gate/sub/copy -X PUT -H x-amz-copy-source:/gate/small
s3 'gate/parts?uploads=' -X POST
upload=$(sed -n 's/.*<UploadId>\([^<]*\).*/\1/p' out) list=
for n in 1 2; do
    s3 "gate/parts?partNumber=$n&uploadId=$upload" -T part$n
    list+="<Part><PartNumber>$n</PartNumber><ETag>$(md5sum <part$n | cut -c1-32)</ETag></Part>"
done
s3 "gate/parts?uploadId=$upload" --data-binary "<CompleteMultipartUpload>$list</CompleteMultipartUpload>"
ends 0 dsdn run sum.py --dir dsdn://gate --dir dsdn://odd/other::/srv/more "${private[@]}" -- /in /srv/more
sees gate odd/other
s3 gate/small/inside -T gate/small
refuses 1 '"small" in bucket gate has the same name as a folder' dsdn run sum.py --dir dsdn://gate "${private[@]}"

ends 0 dsdn sync odd/chosen dsdn://open --public
ends 0 dsdn run sum.py --dir dsdn://open --public
sees odd/chosen
workload=$(sed -n 's/^workload //p' err)
ends 0 dsdn rm -r dsdn://open/many
ends 0 dsdn run --repeat "$workload"
sees odd/chosen
says "match the log" err

# ---- erasure-coded data, whose reads the submitter pays for

mkdir coded
head -c 80M /dev/urandom >coded/table
ends 0 dsdn bucket create coded --erasure 2+1
ends 0 dsdn sync coded dsdn://coded
before=$(metric dsdn_reads_charged_bytes_total)
ends 0 dsdn run sum.py --dir dsdn://coded "${private[@]}" --nodes 3 --memory 64
sees coded
says "download the input at full speed" err
charged=$(($(metric dsdn_reads_charged_bytes_total) - before))
[ $charged -gt $((40 << 20)) ] && [ $charged -lt $((280 << 20)) ] || fail "$charged bytes were served on the submitter's credit"

# ---- 100 GB, as copies that share their bytes, are refused before anything is pinned or paid

s3 'coded/copies/[1-1200]' -X PUT -H x-amz-copy-source:/coded/table
sent() { dsdn-replay inspect "$dev/coordinator/log" --require authorised --format ndjson 2>/dev/null | grep -c WorkloadSubmitted; }
before="$(pins coded) $(sent)"
refuses 4 "--each dsdn://" dsdn run sum.py --dir dsdn://coded/copies "${private[@]}"
says "10 GiB" err
refuses 4 "at most 4 GiB" dsdn run sum.py --dir dsdn://coded/copies --private --on any
[ "$(pins coded) $(sent)" = "$before" ] || fail "pins and workloads were $before, and are $(pins coded) $(sent)"

# ---- a pin goes with the files of its runs; those of a public run stay for a week

ends 0 dsdn rent renew
[ "$(pins open)" = 1 ] || fail "the public run has $(pins open) pins"
refuses 6 "max_cost" dsdn run sum.py --dir dsdn://open --public --fast --max-cost 0.000001
[ "$(pins open)" = 1 ] || fail "after a run that was not submitted, there are $(pins open) pins"

# ---- a network that may still have nodes of release 0.5.0

ends 0 dsdn dev clean
ends 0 env DSDN_ECONOMY=0 DSDN_PROTOCOL=7.0.0 DSDN_OPERATORS=2 DSDN_NODE_COMPUTE_ISOLATION=sandbox dsdn dev start
ends 0 dsdn sync odd/other dsdn://early
refuses 1 "protocol 8.0.0" dsdn run sum.py --dir dsdn://early "${private[@]}"
[ "$(pins early) $(sent)" = "0 0" ] || fail "pins and workloads: $(pins early) $(sent)"
ends 0 dsdn run sum.py --dir dsdn://early --fast --local
sees odd/other
exit "$failed"
