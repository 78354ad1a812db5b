# shellcheck shell=bash
# journey.sh: what the journeys on a development network share.  Each follows one feature from end to end in a few seconds, so that every CI run can
# include it.  Variations belong in the feature's longer tests.  A journey sources this after cli.sh, or after a helper that includes it.

# start_storage_journey DIRECTORY: goes to a new folder $work, where `dsdn` uses four nodes in $dev.  The home ./laptop has the same key,
# and nothing cached.
start_storage_journey() {
    local prices="storage_price=66666666 row_fee=10000 row_deposit=1000000 gas_price_min=8"
    PATH=$(realpath "$1"):$PATH
    work=$(realpath "$(in_memory)")
    dev=$work/dev
    export LC_ALL=C DSDN_DEV=$dev DSDN_HOME=$dev/user DSDN_PORTS=${port_range:?} DSDN_BLOCK_MS=100 DSDN_BIN=${PATH%%:*} DSDN_FAIL_FAST=1
    dev_run=${tests_folder:?}/../scripts/dev-run.sh
    trap '"$dev_run" stop; clean_up' EXIT
    cd "$work" || exit 1
    DSDN_GATEWAY=0 DSDN_PARAMETERS="${no_missed_challenges:?} ${no_storage_receipts:?} $prices" ends 0 "$dev_run" start
    mkdir -m 700 laptop && cp "$DSDN_HOME"/{network,genesis.json,key} laptop
}

# start_image_journey DIRECTORY [VARIABLE=VALUE...]: start_image_network of images.sh, with an empty cache and without downloads.  The base `node` gets
# journey_runtime.c in place of the Debian packages that products/compute/client/images/base.sh would fetch.  All later steps are the real ones.
start_image_journey() {
    needs cc
    [ "$(uname -m)" = x86_64 ] || skip "needs x86-64"
    export DSDN_FAIL_FAST=1 DSDN_BLOCK_MS=100
    start_image_network "$1" DSDN_OPERATORS=2 DSDN_NODE_COMPUTE_ISOLATION=sandbox DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts" "${@:2}"
    mkdir -p tools base/usr/bin
    succeeds cc -static -s -o base/usr/bin/node "$tests_folder/e2e/journey_runtime.c"
    cat >tools/bash <<END
#!/bin/sh
[ "\$3" = base.sh ] || exec "$BASH" "\$@"
[ "\$4" = node ] && cp -r "$work/base" root && printf node=20.0.0
END
    chmod +x tools/bash
    export PATH=$work/tools:$PATH XDG_CACHE_HOME=$work/cache
}
