#!/bin/bash
# Rent that renews itself, with the prices of a public network: payers, the date, and a gateway that draws within its limit.
# usage: test_renewal.sh DIRECTORY with the programs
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

prices="storage_price=66666666 row_fee=1000000 row_deposit=1000000 gas_price_min=8 rent_grace_ms=2592000000 rent_review_ms=2419200000"
DSDN_S3=1 DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts $prices" "$run" start >started 2>err || { cat err; exit 1; }

holds() { dsdn rent --json "${@:2}" 2>/dev/null | jq -e ".details | $1" >/dev/null; }
expect() { holds "$@" || fail "not $1: $(dsdn rent "${@:2}" 2>&1)"; }
mkdir album
head -c 8M /dev/urandom >album/film

# ---- a new user ----
user=(--key user.key)
ends 0 dsdn pay --yes "$(dsdn key user.key)" 10
ends 0 dsdn upload album/film "${user[@]}" --quiet
says "the rent of your files now renews" err
ends 0 dsdn sync album dsdn://album "${user[@]}"
says "the rent of space 0 now renews" err
expect '.funds | .renews and .deletion_ms / 1000 > now + 5 * 365 * 86400' "${user[@]}"
ends 0 dsdn bucket withdraw all "${user[@]}"
ends 0 dsdn pay --yes "$(dsdn key other.key)" 8 "${user[@]}" --quiet
! grep "deleted earlier" err || fail "it warns of a date that is two years away"
ends 0 dsdn pay --yes "$(dsdn key other.key)" 1 "${user[@]}" --quiet
says "your data is now deleted earlier" err
ends 0 dsdn pay --yes "$(dsdn key user.key)" 1
ends 0 dsdn rent auto off "${user[@]}"
ends 0 dsdn bucket create more --space 1 "${user[@]}"
expect '(.funds.renews | not) and (.spaces | length == 2 and all(.limit == null))' "${user[@]}"
refuses 1 "needs \`on\` or \`off\`" dsdn rent auto

# ---- the network renews, and the invoice shows it ----
ends 0 dsdn upload album/film
ends 0 dsdn rent withdraw all # leaves the rent of a minute
was_renewed() { sleep 3 && dsdn invoice --csv >invoice 2>/dev/null && grep -q renewal invoice; }
patience=$((patience + 70)) await was_renewed || fail "no renewal: $(dsdn rent)"
grep -q refund invoice && fail "the invoice takes a renewal for a refund"

# ---- a gateway ----
# shellcheck source=/dev/null
. dev/s3.env
put() { # PATH OPTION...
    curl --fail-with-body -sS --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
        -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -X PUT "$AWS_ENDPOINT_URL/$1" "${@:2}" >answer 2>&1
}
commits() { put "shop/$1" -T album/film -H 'If-None-Match: *'; } # a conditional write waits for the log
ends 0 dsdn bucket withdraw all
ends 0 dsdn bucket fund 0.02
await put shop || fail "no bucket: $(<answer)"
commits first || fail "the gateway has not drawn for a commit: $(<answer)"
await holds '.spaces[0] | (.drawn | tonumber) > 0 and .bytes > 24000000' || fail "nothing was drawn: $(dsdn rent)"

ends 0 dsdn rent limit 0.02
says "near or at its limit" err
has_seen_limit() { curl -s --noproxy '*' "$AWS_ENDPOINT_URL/metrics" | grep -q '^dsdn_s3_limit_used_percent [0-9]\{3\}'; }
await has_seen_limit || fail "the gateway does not report its limit"
commits second && fail "the gateway has exceeded its limit"
says "dsdn rent limit" answer
refuses 6 "its limit of 0.02000000" dsdn sync album dsdn://album # twice its own rent would not make room
ends 0 dsdn rent limit 0.035
ends 0 dsdn sync album dsdn://album
says "raised the limit of space 0" err
ends 0 dsdn rent limit 100
await commits second || fail "the gateway still refuses: $(<answer)"

# ---- the invoice has what the statements of the account and its space have ----
agrees() {
    dsdn invoice --from 2020-01-01 --json >invoice 2>err || return
    for key in $(jq -r '.details | .owner, .parts[].owner' invoice); do dsdn-replay statement dev --require authorised --account "$key" --json; done >statements 2>err
    jq -se '.[0].details as $invoice | [.[1:][].movements[] | select(.units | startswith("-"))] as $paid |
        def sum($reasons): -([$paid[] | select(.reason | test($reasons)).units | tonumber] | add) | tostring;
        $invoice | .parts[0].label == "space 0" and .totals.fee != .grand_totals.fee and
            (.grand_totals | .fee.amount == sum("^gas$|_fee$") and .rent_paid.amount == sum("rent_prepayment"))' invoice statements >/dev/null
}
await agrees || fail "the invoice differs from the statements: $(jq -c .details.grand_totals invoice) $(<err)"
exit $failed
