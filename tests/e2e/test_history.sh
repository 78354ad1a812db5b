#!/bin/bash
# History on real nodes: --at, snapshots, verify and purge, by a command and through the gateway.
# usage: test_history.sh DIRECTORY with the programs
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

reads() { # TEXT WHEN
    ends 0 dsdn get dsdn://notes/a -o - --at "$2"
    [ "$(<out)" = "$1" ] || fail "at $2: $(head -c 100 out), not $1"
}
holders() { grep -rlFe "$1" --exclude-dir=log --exclude-dir=heights dev/node-? dev/user; } # proofs of storage put samples into the log
is_stored() { [ -n "$(holders "$1")" ]; }
s3() { curl -sSf --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@"; }

for when in 2026-02-30 2026-01-31T25:00 2026-01-31T12:00x seq: seq:-1 12; do refuses 1 "needs a time such as" dsdn ls dsdn://notes --at $when; done
refuses 1 "needs an address" dsdn ls --at seq:1
refuses 1 "is for buckets" dsdn get file --at seq:1
refuses 1 "is for downloads" dsdn sync . dsdn://notes --at seq:1
refuses 1 "usage: dsdn bucket snapshot" dsdn bucket snapshot notes
refuses 1 "begins with a letter" dsdn bucket snapshot create notes 2026

# ---- earlier states.  The bucket is public, so its bytes can be found on the nodes ----
mkdir notes
echo first-secret >notes/a
ends 0 dsdn sync notes dsdn://notes --public
ends 0 dsdn bucket snapshot create notes before
echo second-secret >notes/a
ends 0 dsdn sync notes dsdn://notes --public
echo third >notes/a
ends 0 dsdn sync notes dsdn://notes --public
ends 0 dsdn bucket history notes
read -r _ time batch _ < <(sed -n 3p out)
read -r _ _ created _ <out
reads second-secret "$time"
reads second-secret "$batch"
reads first-secret "seq:$((${batch#seq:} - 1))"
reads second-secret "$(TZ=UTC-7 date -d "$time" +%FT%T.%3N%:z)"
TZ=UTC+5 reads second-secret "$(TZ=UTC+5 date -d "$time" +%FT%T.%3N)"
ends 0 dsdn sync dsdn://notes restored --at before
says first-secret restored/a
refuses 2 "did not exist then" dsdn ls dsdn://notes --at "seq:$((${created#seq:} - 1))"
refuses 2 "no batch 99999 yet" dsdn ls dsdn://notes --at seq:99999
ends 0 dsdn bucket status notes
says "bytes for the history"
says "bytes for snapshots"

ends 0 dsdn share dsdn://notes
mkdir stranger && cp "$DSDN_HOME"/{network,genesis.json} stranger && dsdn key stranger/key >/dev/null
ends 0 dsdn bucket verify "$(<out)" --home stranger
says "4 commits, 1 snapshot and 4 packs"

# ---- purge ----
is_stored second-secret || fail "the old bytes are not found before the purge"
refuses 6 "remove those snapshots" dsdn bucket purge notes
says "these snapshots still hold"
says before
! is_stored second-secret || fail "a purge has left: $(holders second-secret)"
refuses 6 "no longer kept" dsdn ls dsdn://notes --at "$batch"
reads first-secret before

# ---- the gateway purges the buckets that it writes to ----
# shellcheck disable=SC1091
. dev/s3.env
url=http://127.0.0.1:$(<dev/s3.port)/notes/b
ends 0 s3 -X PUT --data-binary gateway-secret "$url"
ends 0 s3 -X PUT --data-binary last-version "$url"
ends 0 dsdn bucket snapshot delete notes before
ends 0 dsdn bucket purge notes --json
says '"left_packs":0,"left_bytes":0,"snapshot_bytes":0'
! is_stored first-secret && ! is_stored gateway-secret || fail "a purge has left: $(holders -secret)"
ends 0 s3 "$url"
says last-version
ends 0 dsdn bucket compact notes
ends 0 dsdn bucket compact notes --json
says '"rewritten_packs":0,'

# ---- a writing command compacts once a day ----
touch -d '2 days ago' "$DSDN_HOME/buckets/0/upkeep"
ends 0 dsdn sync notes dsdn://other
says "compacting the buckets" err
! file_has warning err || fail "$(<err)"
refuses 2 "no bucket named none" dsdn bucket purge none

[ $failed = 0 ] && echo "all good"
exit $failed
