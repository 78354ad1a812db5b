#!/bin/bash
# The date of a lease under writes, renewal without changes, and the files of workloads, with the prices of a public network
# and automatic renewal turned off.
# usage: test_rent.sh DIRECTORY with the programs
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

prices="storage_price=5000000 row_fee=10000 gas_price_min=8 rent_grace_ms=604800000"
DSDN_S3=1 DSDN_NODE_COMPUTE=1 DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts $prices claim_ms=86400000 challenge_ms=1000" \
    "$run" start >started 2>err || { cat err; exit 1; }

rent() { dsdn rent --json 2>/dev/null | jq -r ".details | $1"; }
lasts() { # LEASE LEAST MOST: its paid days
    local days
    days=$(rent "($1.arrears_ms / 1000 - now) / 86400 | round")
    [[ $days -ge $2 && $days -le $3 ]] || fail "lease \"$1\" lasts for $days days, not $2 to $3 ($(<err))"
}
random() { head -c "$1" /dev/urandom >"$2"; }

ends 0 dsdn rent auto off

# ---- single files ----
echo letter >letter
random 4M film
ends 0 dsdn upload letter --days 3650
ends 0 dsdn estimate film --json
quoted=$(jq '.details | (.rent_due | tonumber) + (.fee | tonumber)' out) before=$(rent .balance)
ends 0 dsdn upload film
says "still last until" err
lasts "" 3649 3650
paid=$((before - $(rent .balance)))
((paid <= quoted + 100 && paid > quoted * 8 / 10)) || fail "the upload cost $paid, and was quoted $quoted"

ends 0 dsdn rent withdraw all
ends 0 dsdn upload letter
says "already stored" err
lasts "" 30 30

# ---- a new account needs no more than the estimate says ----
mkdir -p trip/2026/may trip/empty
random 3M trip/2026/may/holiday
ln -s 2026 trip/latest
for subject in trip film; do
    home=owner-of-$subject
    mkdir -m 700 $home && cp "$DSDN_HOME"/{network,genesis.json} $home
    ends 0 dsdn keys make --home $home
    ends 0 dsdn estimate $subject --home $home
    needed=$(sed -n 's/.*; \([0-9.]*\) to pay now.*/\1/p' out)
    ends 0 dsdn pay "$(dsdn address --home $home)" "$needed" --yes
    ends 0 dsdn upload $subject --home $home
done

# ---- workloads ----
succeeds wat2wasm "$tests/wasm/wasi_echo.wat" -o echo.wasm
random 300K input
ends 0 dsdn rent renew --days 365
ends 0 dsdn upload input --public --copies 2
before=$(rent .balance)
fixed=(--seed same --time 5) # so that later runs find their input stored
ends 0 dsdn estimate echo.wasm --input input "${fixed[@]}" --json
quoted=$(jq '.details | (.run_cost_max | tonumber) + (.run_files_cost | tonumber)' out)
ends 0 dsdn run --public echo.wasm --input input "${fixed[@]}"
paid=$((before - $(rent .balance)))
((paid <= quoted && paid > quoted * 8 / 10)) || fail "the run cost $paid, and was quoted $quoted"
for copies in 2 9; do ends 0 dsdn run --public echo.wasm --input input "${fixed[@]}" --copies $copies; done
ends 0 dsdn run --public echo.wasm --input letter --copies 9
lasts "" 365 365
file_cnt() { dsdn list 2>/dev/null | wc -l; }
[ "$(file_cnt)" = 3 ] || fail "the runs have left files: $(dsdn list)"

before=$(rent .balance)
is_cleaned_up() { dsdn rent withdraw all >/dev/null 2>>cleaned && [ "$(rent '.workload_files | .bytes | tonumber')" = 0 ]; }
await is_cleaned_up || fail "the files of the workloads stay: $(<cleaned)"
says "came back" cleaned
[[ $(rent .balance) -gt $before && $(file_cnt) = 3 ]] || fail "after cleaning up: $(dsdn rent) $(dsdn list)"
ends 0 dsdn run --public echo.wasm --input input "${fixed[@]}"

# ---- a date that was asked for, and that is too expensive to keep ----
ends 0 dsdn pay --yes "$(dsdn key poor.key)" 1
poor() { dsdn "$@" --key poor.key; }
ends 0 poor rent auto off
mkdir notes && cp letter notes/
ends 0 poor upload letter --days 3650
ends 0 poor sync notes dsdn://notes --days 3650
cp film notes/
for write in "upload film" "sync notes dsdn://notes"; do
    read -ra words <<<"$write"
    ends 6 poor "${words[@]}"
    says "or --days 30 to give it up" err
    ends 0 poor "${words[@]}" --days 30 --quiet
    says "warning: with this, all data of the lease is deleted earlier" err
done

# ---- buckets ----
space='.spaces[0]'
mkdir album site
random 8M album/one
ends 0 dsdn sync album dsdn://album --days 365
random 20M album/two
ends 0 dsdn sync album dsdn://album
says "more tokens of rent" err
lasts "$space" 364 367

# shellcheck source=/dev/null
. dev/s3.env
succeeds curl -fsS --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
    -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -T film "$AWS_ENDPOINT_URL/album/film"
ends 0 dsdn bucket flush
lasts "$space" 364 367
echo '<h1>Hello</h1>' >site/index.html
cp film site/
ends 0 dsdn deploy site --public
lasts "$space" 364 367
"$run" kill s3 >/dev/null

# Withdrawing with the space's key stands in for the passing of time.
run_down() { ends 0 dsdn rent withdraw all --key "$DSDN_HOME/s3/space.key"; }
run_down
ends 0 dsdn sync album dsdn://album
lasts "$space" 30 31
ends 0 dsdn bucket withdraw all --days 1 --quiet
says "deleted earlier" err
ends 0 dsdn deploy site --public
lasts "$space" 30 31

ends 0 dsdn bucket fund 1
ends 0 dsdn bucket withdraw all --days 1
ends 0 dsdn rent pay "$(rent '(.balance | tonumber) - 300000 | tostring | .[:-8] + "." + .[-8:]')"
refuses 6 "stored only until" dsdn sync album dsdn://album --quiet
exit $failed
