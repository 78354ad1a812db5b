#!/bin/bash
# `dsdn bucket` on real nodes: heads move, with gas; the space is funded and pays its rent; two
# machines write at once; and the key alone brings the buckets back.
# usage: test_bucket.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
run=$(realpath "$(dirname "$0")/../../scripts/dev-run.sh")
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=50 DSDN_PORTS=$port_range DSDN_BIN=$bin PATH=$bin:$PATH
export DSDN_DEV=$work/network DSDN_HOME=$work/network/user
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1

new_home() { # NAME [KEY]: with the network's settings and nothing else
    mkdir "$1" && cp "$DSDN_HOME"/{network,genesis.json} "$1"
    if [ $# = 2 ]; then cp "$2" "$1/key"; else dsdn key "$1/key" >"$1.public"; fi
}
lacks() { ! file_has "$1" "${2:-out}" || fail "\"$1\" in ${2:-out}: $(head -c 600 "${2:-out}")"; }

# ---- arguments; no network is needed ----
refuses 1 "unknown subcommand" dsdn bucket make photos
refuses 1 "usage: dsdn bucket share NAME KEY" dsdn bucket share photos
refuses 1 "usage: dsdn bucket set" dsdn bucket set photos
refuses 1 "takes no --cipher" dsdn bucket create photos --public --cipher aes
refuses 1 "xchacha20-poly1305 or aes-256-gcm" dsdn bucket create photos --cipher des
for keep in 5 h 1w 99999999999999999999d 36501d; do refuses 1 "such as 0, 30m" dsdn bucket create photos --keep $keep; done

# ---- creating and changing ----
DSDN_PARAMETERS="$no_missed_challenges gas_price_min=8" "$run" start >started 2>err || { cat err; exit 1; }
new_home poor
refuses 6 "are missing" dsdn bucket create photos --home poor
refuses 1 "use a --space below 20" dsdn bucket create photos --space 20
ends 0 dsdn bucket create photos --cipher aes
says "to space 0" err
refuses 2 "exists already" dsdn bucket create photos

# The nonce lets one of two commits on the same head through, and the other is made again.
new_home laptop "$DSDN_HOME/key"
dsdn bucket share photos "$(dsdn address --home poor)" --home laptop >shared 2>shared.err &
ends 0 dsdn bucket set photos --keep 0
wait $! || fail "share: $(cat shared.err)"
ends 0 dsdn bucket status photos --json
says '"generation":3,'
says '"packs_short_of_copies":0,'
says "\"keep_ms\":0,"
says "\"readers\":[\"$(<poor.public)\"]"
says "$(<shared)"

ends 0 dsdn bucket take-over photos --home laptop
lacks "to space 0" err # the first transfer had fees to spare
refuses 2 "only the gateway on" dsdn bucket unshare photos "$(<poor.public)"
refuses 2 "or use --force" dsdn bucket release photos
ends 0 dsdn bucket release photos --force
ends 0 dsdn bucket create site --public --space 19 --copies 1

# ---- heads and containers are not files ----
IFS=/ read -r _ _ owner head <shared
ends 0 dsdn why "$head" --owner "$owner"
says "head of a bucket"
refuses 1 "not a file" dsdn status "$head" --owner "$owner"
ends 0 dsdn list --all --long
[ ! -s out ] || fail "buckets are listed as files: $(cat out)"

# ---- rent and tokens, without automatic renewal ----
ends 0 dsdn rent auto off
ends 0 dsdn rent --min-days 30 --metrics metrics
says "space 19 "
says "dsdn_rent_deletion_timestamp_seconds{owner=\"$owner\"} 1" metrics
ends 6 dsdn rent --min-days 2000
# A limit is for all spaces together.  This one is a little more than the first of them needs.
refuses 6 "more tokens are needed" dsdn rent renew 0.00000001 --days 3650
limit=$(sed -n 's/.* \([0-9.]*\) more tokens are needed.*/\1/p' err | awk '{ printf "%.8f", $1 * 1.001 }')
refuses 6 "raise the limit" dsdn rent renew "$limit" --days 3650
says "renewed      $limit tokens paid"
ends 0 dsdn rent renew --days 3650 --min-days 2000
ends 0 dsdn bucket withdraw all --space 19
ends 0 dsdn bucket status --space 19 --json
[ "$(text balance out)" -lt 100000 ] || fail "tokens are left in the space: $(cat out)"
ends 0 dsdn rent --min-days 30
refuses 6 "the rent of space 19 runs out" dsdn rent --min-days 60
refuses 6 "tokens to spare" dsdn bucket withdraw 1 --space 19
ends 0 dsdn bucket fund 2 --space 19
ends 0 dsdn balance
says "space 19 has 2.00" err
ends 0 dsdn invoice
ends 0 dsdn invoice --owner "$(sed -n 's/.*space 19 .*--owner //p' err)"
says "rent paid"
ends 0 dsdn bucket flush --space 19 --days 90 # with nothing to write, as a gateway does by itself
ends 0 dsdn rent --min-days 90
ends 0 dsdn bucket delete site --space 19
ends 0 dsdn bucket list --space 19
[ ! -s out ] || fail "a deleted bucket is listed: $(cat out)"

# ---- the key alone, with two of four nodes gone ----
"$run" kill 1
"$run" kill 2
new_home recovered "$DSDN_HOME/key"
ends 0 dsdn bucket list --home recovered --json
says '"name":"photos"'
says '"cipher":"aes"'
says '"writer":null'

# Three copies cannot be had now.  The change stays in the spool, and is published when the nodes are back.
refuses 2 "\`dsdn bucket flush\` resumes" dsdn bucket unshare photos "$(<poor.public)" --timeout 1
ends 0 dsdn bucket status photos
says "unpublished: 1 change"
"$run" again 1 >started
"$run" again 2 >started
ends 0 dsdn bucket flush
ends 0 dsdn bucket status photos --home recovered --json
says '"readers":[]'

[ $failed = 0 ] && echo "all good"
exit $failed
