#!/bin/bash
# A service with 256 MiB of memory keeps more than that in /data.  A save costs what has changed, and a move brings everything along.
# usage: test_service_large.sh DIRECTORY with the programs [MIB]
set -u
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
needs jq
mib=${2:-320}
start_image_network "$1" DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges contract_hour_ms=3600000"
deploy_notes 'memory: 256M' "disk: $((mib + 64))M" 'save_seconds: 20' 'start_seconds: 3000'

# A large file may take longer than one wait.
patiently() { for _ in $(seq $((1 + mib / 100))); do await "$@" && return; done; return 1; }
save() { patiently is_saved "$(date +%s%3N)" || fail "no save: $(<status)"; }
declared() { # the bytes of all chunks in the log
    dsdn-replay query "$dev/coordinator/log" --require authorised --table chunk --format ndjson --quiet | jq -r '"\(.chunk) \(.size)"' | sort
}
digest() { ends 0 dsdn exec notes -- cksum /data/large && cat out; }

ends 0 dsdn exec notes -- dd if=/dev/urandom of=/data/large bs=1M count="$mib" iflag=fullblock conv=fsync
save
declared >before
ends 0 dsdn exec notes -- dd if=/dev/urandom of=/data/large bs=1M count=1 seek=$((mib / 2)) iflag=fullblock conv=notrunc,fsync
save
added=$(declared | comm -13 before - | awk '{ sum += $2 } END { printf "%.0f\n", sum }')
echo "$mib MiB in /data; a change of 1 MiB added $added bytes"
((added >= 1 << 20 && added < 3 << 20)) || fail "a change of 1 MiB added $added bytes"

wanted=$(digest)
await_pair
end_node KILL "$active"
patiently has_role "$standby" serving || fail "the standby does not take over: $(<status)"
[ "$(digest)" = "$wanted" ] || fail "the file has changed in the move"
exit "$failed"
