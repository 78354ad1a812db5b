#!/bin/bash
# Storage tiers on the four nodes of a development network, for a light client: files, buckets, the gateway and the invoice.
# usage: test_storage_tiers.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=200 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH DSDN_DEV=$work/dev DSDN_HOME=$work/dev/user
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

export DSDN_PARAMETERS=liveness_timeout_ms=60000 # a quarantine after 45 seconds
DSDN_ECONOMY=1 DSDN_S3=1 DSDN_S3_TIER=gold DSDN_IDLE_MS=2000 "$run" start >started 2>err || { cat err; exit 1; }
is() { "${@:2}" --json >answer 2>err && jq -e ".details | $1" answer >/dev/null; } # CONDITION COMMAND...
holds() { is "$@" || fail "${*:2}: not $1 in $(cat answer err)"; }
fails() { ends "$1" "${@:3}"; says "$2" err; } # STATUS MESSAGE COMMAND...
mkdir folder && echo one >folder/a && echo two >b

# ---- files ----
holds '.tier == "gold" and .copies == 4' dsdn estimate folder --tier gold
fails 1 "needs at least 4 copies" dsdn upload b --tier gold --copies 3
fails 1 "needs at least 2 parity pieces" dsdn upload b --tier silver --erasure 3+1
fails 6 "needs 5 nodes" dsdn upload b --tier gold --copies 5
ends 0 dsdn upload b
ends 0 dsdn upload b --tier silver
says "tokens a GiB" err
holds '.tier == "silver" and .tier_met and .copies == 3' dsdn status b
ends 0 dsdn upload b
! file_has "has no tier" err || fail "an unchanged file is said to lose its tier"
ends 0 dsdn upload folder/a --name b --public --quiet
says "add --tier silver" err
ends 0 dsdn upload b --name coded --tier bronze --erasure 2+1
holds '.tier == "bronze" and .tier_met' dsdn status coded
ends 0 dsdn upload b --name best --tier gold --public --quiet
says "takes all 4 nodes" err
fails 2 "already stored with --tier gold" dsdn upload b --name best --tier silver --copies 4 --public

# ---- buckets ----
ends 0 dsdn backup folder dsdn://saved --tier bronze
holds '.tier == "bronze" and .tier_met and .copies == 2' dsdn bucket status saved
ends 0 dsdn bucket set saved --tier silver
says "whole bucket saved from bronze to silver" err
says "lack the tier's redundancy" err
holds '.tier == "silver" and .tier_met == false and .copies == 3' dsdn bucket status saved --full
fails 1 "needs at least 3 copies" dsdn bucket set saved --copies 2
fails 1 "needs at least 3 copies" dsdn sync folder dsdn://saved --copies 2
is_converted() { dsdn bucket compact saved >/dev/null 2>&1 && is .tier_met dsdn bucket status saved; }
await is_converted || fail "compaction does not give the bucket its tier: $(<answer)"

# shellcheck disable=SC1091
. dev/s3.env
put() {
    curl -fsSi --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -X PUT -d "${2:-}" \
        -H "x-amz-content-sha256: UNSIGNED-PAYLOAD" "http://127.0.0.1:$(<dev/s3.port)/$1"
}
ends 0 put orders
ends 0 put orders/1 paid
grep -Eq "x-dsdn-durability: (nodes|log)" out || fail "the write is only on the gateway: $(cat out)"
ends 0 dsdn bucket flush orders
holds '.tier == "gold" and .tier_met and .unpublished == 0' dsdn bucket status orders
space=$(dsdn bucket status --json 2>/dev/null | jq -r .details.key)

# ---- a node fails ----
"$run" kill 1 >/dev/null
holds '.tier_met == false' dsdn status best
holds '.tier_met == false' dsdn bucket status orders
is_quarantined() { nap 2 && ! dsdn estimate b --tier gold >out 2>err && file_has "needs 4 nodes" err; }
patience=$((patience + 60)) await is_quarantined || { fail "the node is not quarantined" && exit 1; }
fails 6 "needs 4 nodes" dsdn bucket create more --tier gold
"$run" again 1 >/dev/null
recovered='.tiers[0] | .tier == "gold" and .verdict != "breached" and (.incidents[0] | .end_ms and .events[0].type == "NodeStatusSet")'
from=$(date -u -d yesterday +%F)
await is "$recovered" dsdn invoice --from "$from" || fail "the incident is not on the invoice: $(<answer)"
holds '[.tiers[].tier] == ["gold", "silver", "bronze"]' dsdn invoice --from "$from"
await is "$recovered" dsdn invoice --from "$from" --owner "$space" || fail "the incident is not on the space's invoice: $(<answer)"
period=(--owner "$space" --from "$from" --to "$(jq -r '.details.end_ms / 1000 | floor | todate' answer)")
holds .tiers dsdn invoice "${period[@]}"
holds ".tiers == $(jq -c .details.tiers answer)" dsdn invoice "${period[@]}" --home dev/operator
exit $failed
