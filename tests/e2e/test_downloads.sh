#!/bin/bash
# Paid downloads on real nodes: who pays how much, restarts, readers who do not pay, repair, and the gateways.
# usage: test_downloads.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
tests=$(realpath "$(dirname "$0")/..")
run=$tests/../scripts/dev-run.sh
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
after_failure() { exit 1; }

payment=5000000 payment_bytes=$((256 << 20))
prices="network_price=$((4 * payment)) row_fee=1000000 gas_price_min=8"
export DSDN_S3=1 DSDN_S3_CACHE=1 DSDN_NODE_FREE_MBIT=1 DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts $prices"
"$run" start >started 2>err || { cat err; exit 1; }

get() { curl -fsS --noproxy '*' "$@"; }
metric() { get "$(<"dev/node-$1/http")/metrics" | awk -v name="dsdn_$2" '$1 == name { print $2 }'; } # NODE NAME
charged() { metric "$1" reads_charged_bytes_total; }
income() { dsdn balance --key "dev/node-$1/key" --json 2>/dev/null | jq -r .details.balance; }
incomes() { echo $(($(income 1) + $(income 2) + $(income 3) + $(income 4))); }
earns_more_than() { [ "$(incomes)" -gt "$1" ]; }
is_paid_for() { [ "$(income "$1")" = $(($2 / payment_bytes * payment)) ]; } # NODE BYTES

head -c 60M /dev/urandom >film
ends 0 dsdn upload film --public --copies 1
object=$(cut -d' ' -f1 out) owner=$(dsdn balance --json 2>/dev/null | jq -r .details.owner)
read_film() { for ((n = 0; n < $1; n++)); do dsdn get film -o - 2>>reads | cmp -s - film || fail "the download: $(<reads)"; done; }

# ---- small downloads add up, also beside a writer and across a restart ----
read_film 1
[ "$(incomes)" = 0 ] || fail "less than one payment was paid for"
holder=$(for node in 1 2 3 4; do echo "$(charged $node) $node"; done | sort -n | tail -1 | cut -d' ' -f2)
rounds=$((payment_bytes / $(charged "$holder") + 1)) # for one payment
(i=0 && until [ -e enough ]; do echo $((++i)) >note && dsdn upload note >/dev/null 2>>writes || exit 1; done) &
writer=$!
read_film $((2 * rounds))
touch enough
wait $writer || fail "a write beside the payments: $(<writes)"
says "tokens for downloads" reads
for node in 1 2 3 4; do await is_paid_for $node "$(charged $node)" || fail "node $node has earned $(income $node) for $(charged $node) bytes"; done
ends 0 dsdn invoice --csv
says download out
ends 0 dsdn rewards
says "in the node's own account" out

earlier=$(charged "$holder")
"$run" stop >/dev/null && "$run" start >started 2>err || fail "the restart: $(<err)"
read_film $rounds
await is_paid_for "$holder" $((earlier + $(charged "$holder"))) || fail "after a restart the node has earned $(income "$holder")"

# ---- readers who do not pay ----
ends 0 dsdn key poor.key
head -c 2500000 film >clip
ends 0 dsdn upload clip --public --copies 1
ends 0 dsdn get clip --owner "$owner" --key poor.key -o part --quiet
says "free rate: full speed costs 0.20000000 tokens a GiB" err
cmp -s part clip || fail "the slow download differs"
before=$(charged 1; charged 2; charged 3; charged 4)
ends 0 dsdn get clip --read-budget 0.1 -o part2
says "read budget of 0.10000000 tokens is used up" err
[ "$(charged 1; charged 2; charged 3; charged 4)" = "$before" ] || fail "a reader beyond its budget was charged"
refuses 1 --read-budget dsdn get film --read-budget much

# ---- gateways; at the free rate each of these downloads would take eight minutes ----
before=$(incomes)
account=$(dsdn balance --key dev/gateway/reads.key --json 2>/dev/null | jq -r .details.owner)
ends 0 dsdn pay --yes "$account" 1
for _ in $(seq $((rounds + 1))); do get -m "$patience" "http://127.0.0.1:$(<dev/gateway.port)/object/$object?owner=$owner" | cmp -s - film || fail "the gateway's download"; done
await earns_more_than "$before" || fail "the gateway has not paid"

# shellcheck source=/dev/null
. dev/s3.env
s3() { # PATH OPTION...
    get -m "$patience" --aws-sigv4 aws:amz:us-east-1:s3 --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
        -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$AWS_ENDPOINT_URL/$1" "${@:2}"
}
mkdir album && ln film album/
ends 0 dsdn sync album dsdn://album --copies 2
before=$(incomes)
# The downloads are counted and not timed, because they take as long as the machine needs.  One of four nodes sends at least a quarter.
for _ in $(seq $((4 * rounds + 1))); do
    s3 album/film | cmp -s - film || fail "the S3 download"
    ! earns_more_than "$before" || break
done
await earns_more_than "$before" || fail "the S3 gateway has not paid"
succeeds s3 album/note -T note -H 'If-None-Match: *'

# ---- a new home pays for a bucket, and repair is not throttled ----
mkdir second && cp "$DSDN_HOME"/{key,genesis.json,network} second/
ends 0 timeout "$patience" dsdn sync dsdn://album restored --home second
ends 0 dsdn upload film --name everywhere --copies 4
"$run" wipe "$holder" >/dev/null
is_repaired() { [ "$(metric "$holder" chunks_fetched_bytes_total)" -ge $((60 << 20)) ]; }
await is_repaired || fail "the repair is slow"
exit $failed
