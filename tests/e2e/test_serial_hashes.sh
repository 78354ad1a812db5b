#!/bin/bash
# Midstates reach real nodes from each kind of writer, and from other nodes, so that they need not hash serially.
# usage: test_serial_hashes.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
grep -qw avx2 /proc/cpuinfo || skip "needs a processor with AVX2"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(mktemp -d)
export LC_ALL=C DSDN_BLOCK_MS=200 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user
export DSDN_S3=0 DSDN_GATEWAY=0 DSDN_CPU=-sha
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
truncate -s 8 counter
SERIAL_BYTES=$work/counter LD_PRELOAD=$bin/serial_bytes.so DSDN_PARAMETERS="$no_missed_challenges" "$run" start >started 2>err ||
    { cat err; exit 1; }
mkdir small large
head -c 24M /dev/urandom >small/file
head -c 68M /dev/urandom >large/file

serial_passes() { # COUNT FILE COMMAND...: how often all daemons together hash the file serially, to the nearest number
    local before size bytes
    before=$(od -An -tu8 counter) size=$(stat -c %s "$2")
    ends 0 "${@:3}"
    bytes=$(($(od -An -tu8 counter) - before))
    (((bytes + size / 2) / size == $1)) || fail "${*:3}: $bytes bytes were hashed serially, for a file of $size"
}

serial_passes 0 small/file dsdn upload small/file
serial_passes 0 large/file dsdn upload large/file
serial_passes 0 large/file dsdn upload --erasure 2+1 large/file
ends 0 dsdn get "$(sed -n '1s/ .*//p' out)" -o copy
cmp large/file copy || fail "the coded file differs"
serial_passes 0 small/file dsdn sync small dsdn://packs
serial_passes 0 large/file dsdn sync large dsdn://volume

# This writer sends none, so the first node makes them for the others.
serial_passes 1 small/file env DSDN_CPU=-sha,-avx2 dsdn upload --public small/file

exit $failed
