#!/bin/bash
# Ten nodes are split, and joined again by the commands in docs/reference/partitions.md.  Celestia is down during the same
# minute, which must not make the sequencer's side report a partition.
# usage: test_lab_partition.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
near=(n1 n2 n3 n4 n5) far=(f1 f2 f3 f4 f5)
hosts v "${near[@]}" "${far[@]}" gateway user
near_side=co,v,n1,n2,n3,n4,n5 far_side=f1,f2,f3,f4,f5,gateway,user
export DSDN_NETWORKS=$work/networks

# follow NUMBER: runs the commands of that section on f1.
follow() {
    awk -v title="## $1. " '/^## / { wanted = index($0, title) == 1 } /^```/ { code = /sh/; next } wanted && code' \
        "$tests/../docs/reference/partitions.md" >commands
    [ -s commands ] || fail "the guide has no commands in section $1"
    DATA=f1 PEER=${ip[n1]}:45831 on f1 timeout "$patience" bash commands >out 2>err </dev/null
}
page_says() { [[ $(get "$1" "$2") = *"$3"* ]]; } # HOST PATH TEXT
reports() { await page_says "$@" || fail "no $3 in $2 of $1: $(get "$1" /ready) $(tail -3 "$1.log")"; }
is_beyond() { [ "$(metric "$1" log_next)" -gt "$2" ]; }
status_of() { curl -s -m "$patience" -o answer -w '%{http_code}' "$@"; }

start_devnet --blocks every=500
make_genesis --validator "$(dsdn key v.key)" --parameter "$no_missed_challenges"
start_coordinator --poll 200 --idle 2000 --fallback "quorum:${ip[v]}:45831" \
    --warning-latency-ms 2000 --fallback-trigger-secs 5 --health-check-interval-ms 500
network_file networks seeds.lab
"$lab" name seeds.lab co
start_validator v --join lab

# The file is uploaded while there are only the nodes that will be cut off.
for name in "${far[@]}"; do start_node "$name" --join lab; done
start_gateway gateway --join lab
becomes_ready "${far[@]}"
ends 0 on user dsdn init --join lab
head -c 50000 /dev/urandom >file
ends 0 on user dsdn upload file --public --timeout "$patience"
object=$(grep -oE '[0-9a-f]{64}' out | head -1)
for name in "${near[@]}"; do start_node "$name" --join lab; done
becomes_ready "${near[@]}" v gateway
same_root co gateway "${far[@]}"
passed "ten nodes have joined"

# ---- the split, and the outage ----
"$lab" cut $near_side $far_side
stop da
outage=$SECONDS
nap 55
for name in "${far[@]}" gateway; do reports "$name" /ready PARTITIONED; done
passed "the cut side reports PARTITIONED"
[ "$(status_of "http://${ip[gateway]}:8080/object/$object")" = 200 ] && cmp file answer || fail "the gateway does not read: $(head -c 300 answer)"
[ "$(status_of -d x "http://${ip[gateway]}:8080/claims")" = 503 ] || fail "the gateway accepts a write: $(cat answer)"
says PARTITIONED answer
follow 1 || fail "section 1: $(cat err)"
says "State: partitioned"
says "Signs of a partition: "
follow 2 || fail "section 2: $(cat err)"
says "seeds.lab at ${ip[co]}:45831: FAILED"
says timeout
passed "reads work, and the guide finds the cause"

# By now the other side has seen no block for more than a minute.
while [ $((SECONDS - outage)) -lt 65 ]; do nap 1; done
next=$(metric co log_next)
[ "$(metric co log_included)" -lt "$next" ] || fail "Celestia has all batches"
for name in "${near[@]}"; do
    await is_beyond "$name" "$next" || fail "$name gets no certified batches: $(tail -3 "$name.log")"
    reports "$name" /status '"state":"connected"'
    ! grep -i "partitioned\|cut off" "$name.log" || fail "$name has taken the outage for a partition"
done
passed "an outage is no partition"

# ---- one link is enough ----
"$lab" heal f1 n1
follow 3 || fail "section 3: $(cat err)"
for name in "${far[@]}" gateway; do await is_beyond "$name" "$next" || fail "$name does not catch up: $(tail -3 "$name.log")"; done
reports f1 /status '"state":"connected"'
follow 4 || fail "section 4: $(cat err)"
says "State: connected"
says "Blockchain sync"
passed "one link has joined the sides"

"$lab" heal co,v,n2,n3,n4,n5 $far_side && "$lab" heal n1 "${far_side#f1,}"
start_devnet --blocks every=500
becomes_ready co v gateway "${near[@]}" "${far[@]}"
head -c 50000 /dev/urandom >second
ends 0 on user dsdn upload second --timeout "$patience"
same_root co v gateway "${near[@]}" "${far[@]}"
no_bans
passed "all have one root"
