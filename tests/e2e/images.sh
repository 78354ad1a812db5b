# shellcheck shell=bash
# images.sh: a development network for tests of scripts, images and services.  A test sources it in place of cli.sh, and then calls
#
#     start_image_network DIRECTORY [VARIABLE=VALUE...]
#
# That leaves it in a new folder $work, where `dsdn` is the program of DIRECTORY and uses the network in $dev as its funded user.
# Bases and machines are built when they are first needed, and stay in the cache of whoever runs the test.

# shellcheck source=tests/e2e/cli.sh
. "$(dirname "${BASH_SOURCE[0]}")/cli.sh"

stop_image_network() { # PROCESS...: a test that sets its own EXIT trap calls this
    dsdn dev stop >/dev/null
    chmod -R u+rwX "$work" 2>/dev/null
    clean_up "$@"
}

start_image_network() {
    needs namespaces mkfs.erofs fsck.erofs apt-get
    PATH=$(realpath "$1"):$PATH
    work=$(mktemp -d) # not in memory: every node keeps the layers
    dev=$work/dev
    export LANG=C DSDN_DEV=$dev DSDN_HOME=$dev/user DSDN_PORTS=$port_range DSDN_PLAYGROUND=0 DSDN_BLOCK_MS=${DSDN_BLOCK_MS:-200}
    trap stop_image_network EXIT
    cd "$work" || exit 1
    ends 0 env DSDN_ECONOMY=0 DSDN_PARAMETERS="$no_storage_receipts" "${@:2}" dsdn dev start
    [ "$failed" = 0 ] || exit 1
}

holds() { # FILTER: it is true of the JSON in ./out
    jq -e "$1" out >/dev/null || fail "not $1: $(head -c 900 out)"
}
