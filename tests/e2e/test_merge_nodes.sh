#!/bin/bash
# Merging on real nodes: by commands and by the gateway, recoding, and purges of volumes.
# usage: test_merge_nodes.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user DSDN_S3=1
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
DSDN_PARAMETERS="$no_missed_challenges fork_window=2" "$run" start >started 2>err || { cat err; exit 1; }

holders() { grep -rlFe "$1" --exclude-dir=log --exclude-dir=heights dev/node-? dev/user; } # proofs of storage put samples into the log
figure() { dsdn bucket status "$1" --json | grep -o "\"$2\":[0-9]*" | head -n 1 | cut -d: -f2; }
is_merged() { [ "$(figure "$1" volumes)" = 1 ] && [ "$(figure "$1" chunks)" -lt 12 ]; }
s3() { curl -sSf --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@"; }

# ---- commands merge by themselves, and a later one deletes.  The bucket is public, so its bytes can be found ----
mkdir notes
for i in $(seq 32); do
    echo "secret-$i." >"notes/$i"
    ends 0 dsdn sync notes dsdn://notes --public
    ! file_has "not compacted" err || fail "$(<err)"
done
[ "$(figure notes volumes)" = 1 ] || fail "no merge: $(dsdn bucket status notes)"
[ "$(figure notes chunks)" -lt 16 ] || fail "no deletion: $(dsdn bucket status notes)"
ends 0 dsdn bucket history notes
read -r _ time _ < <(sed -n 3p out)
ends 0 dsdn bucket verify notes --read-data --at "$time"
says "volumes:     1, of which 0"

# ---- another number of copies ----
head -c 70M /dev/urandom >notes/large
echo beside-large >notes/small
ends 0 dsdn sync notes dsdn://notes --public
[ "$(figure notes paid_bytes)" -gt $((210 << 20)) ] || fail "$(dsdn bucket status notes)"
ends 0 dsdn bucket set notes --copies 2
ends 0 dsdn bucket compact notes
says "merged: "
[ "$(figure notes paid_bytes)" -lt $((145 << 20)) ] || fail "$(cat out; dsdn bucket status notes)"

# ---- purge ----
rm notes/7 notes/small
ends 0 dsdn sync notes dsdn://notes --public --delete
[ -n "$(holders secret-7.)" ] || fail "the old bytes are not found before the purge"
ends 0 dsdn bucket purge notes
head -n 1 out | grep -qE '^to rewrite:  about 73[0-9]{6} bytes' || fail "$(<out)"
[ -z "$(holders secret-7.; holders beside-large)" ] || fail "a purge has left: $(holders secret-7.; holders beside-large)"
ends 0 dsdn bucket verify notes notes

# ---- what a purge cannot remove ----
mkdir kept
echo one >kept/a
ends 0 dsdn bucket create kept --versioning on
ends 0 dsdn sync kept dsdn://kept
ends 0 dsdn bucket snapshot create kept first --lock 2d --yes
echo second >kept/a
ends 0 dsdn sync kept dsdn://kept
refuses 6 "locked volumes keep" dsdn bucket purge kept
says "in 1 volume until 2"
says "4 bytes remain in 1 old version" err
ends 6 dsdn bucket purge kept --json
says '"until_ms":'

# ---- the gateway ----
# shellcheck disable=SC1091
. dev/s3.env
url=http://127.0.0.1:$(<dev/s3.port)/served
ends 0 s3 -X PUT "$url"
for i in $(seq 21); do ends 0 s3 -X PUT -H 'If-None-Match: *' --data-binary "text-$i" "$url/$i"; done
await is_merged served || fail "the gateway has not merged: $(dsdn bucket status served)"
ends 0 dsdn bucket verify served --read-data
says "in 21 files"

[ $failed = 0 ] && echo "all good"
exit $failed
