#!/bin/bash
# The options and output of `dsdn` for erasure-coded files.  The simulator covers repair.
# usage: test_erasure.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
DSDN_PARAMETERS=$no_missed_challenges "$run" start >out 2>err || { cat err; exit 1; }
head -c 1500000 /dev/urandom >film

for code in 8 8+ +4 8+4x; do refuses 1 "such as 8+4" dsdn upload film --erasure $code; done
for code in 0+4 8+0 12+5 99999999999999999999+1; do refuses 1 "at most 16 pieces" dsdn upload film --erasure $code; done
refuses 6 "needs 12 nodes, but only 4" dsdn upload film --erasure 8+4
refuses 1 "--copies has no effect" dsdn estimate film --erasure 2+2 --copies 2
ends 0 dsdn estimate film --erasure 2+2
says "7 pieces"

ends 0 dsdn upload film --erasure 2+2
says "4 pieces, but only 1 operator" err
ends 0 dsdn upload film --erasure 2+2
says "already stored" err
ends 0 dsdn verify film
says "7 of 7 pieces passed"
says "2+2, 3 zones" # of the stripe; its manifest may be in two
says "2 more of its nodes can fail"
dsdn invoice --json 2>err | jq -e '.details.buckets[0] | .data_bytes >= 1500000 and .data_bytes < 1600000 and .bytes > 3000000' >out ||
    fail "the invoice takes parity for data: $(dsdn invoice --json)"

"$run" kill 1
"$run" kill 2
ends 0 dsdn get film -o back
cmp film back || fail "the file came back with other bytes"
dsdn status film >out 2>err
says "erasure code 2+2"
says "0 more of its nodes can fail"
"$run" kill 3
refuses 6 "cannot be read now" dsdn status film
says "too few pieces"

[ $failed = 0 ] && echo "all good"
exit $failed
