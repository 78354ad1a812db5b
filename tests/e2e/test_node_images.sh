#!/usr/bin/env bash
# What an operator sees of images: missing packages, the self-test and its memory, and the choice of isolation.
#   test_node_images.sh DIRECTORY
set -u
root=$(realpath "$(dirname "$0")/../..")
# shellcheck source=tests/e2e/images.sh
. "$root/tests/e2e/images.sh"
needs qemu-system-x86_64
start_image_network "$1" DSDN_PARAMETERS="$no_storage_receipts $no_missed_challenges"

control() { DSDN_BIN=$(dirname "$(command -v dsdn)") succeeds "$root/scripts/dev-run.sh" "$@"; }
restart() { control kill 1 && control again 1; }
page_has() { fetch "$(cat "$dev/node-1/http")$1" >page && file_has "$2" page; }
shows() { await page_has "$@" || fail "$1 lacks \"$2\": $(grep -e '^{' -e ^dsdn_images page)"; }
metric() { shows /metrics $'\n'"$1"$'\n'; }
passes() { stat -c '%n %y' "$dev"/node-1/self-tests/????????*; }
node=$(text node "$dev/node-1.out")

metric 'dsdn_worker_images 0'
ends 0 dsdn image publish machine-512 --image-publisher "$(dsdn key "$dev/user/key")"
DSDN_IMAGE_PUBLISHER=$(dsdn key "$dev/user/key")
export DSDN_IMAGE_PUBLISHER

# The node's PATH has everything but the two tools.
mkdir tools
ln -s /usr/bin/* tools/
ln -sf "$(dirname "$(command -v dsdn)")"/dsdn* tools/
rm -f tools/{qemu-system-x86_64,fsck.erofs}
DSDN_NODE_COMPUTE_ISOLATION=sandbox PATH=$work/tools restart
shows /ready 'install the package qemu-system-x86'
says ISOLATION page
ln -s "$(command -v qemu-system-x86_64)" tools/
if [ ! -e /usr/sbin/fsck.erofs ]; then # that one is found without PATH
    shows /ready 'install the package erofs-utils'
    metric 'dsdn_worker_images 0'
    ln -s "$(command -v fsck.erofs)" tools/
fi
metric 'dsdn_worker_images 1'
metric 'dsdn_ready 1'
passed=$(passes)

# A QEMU that does not work is noticed without a restart.
ln -sf /usr/bin/false tools/qemu-system-x86_64
shows /ready ISOLATION
metric 'dsdn_worker_images 0'

DSDN_NODE_COMPUTE_ISOLATION=emulation restart
metric 'dsdn_worker_images 1'
metric 'dsdn_images_fetched_bytes_total 0'
[ "$(passes)" = "$passed" ] || fail "the self-test was repeated after a restart"

cat >kernel.c <<END
#include <stdio.h>
#include <sys/utsname.h>
int main(void)
{
    struct utsname names;
    return uname(&names) || puts(names.release) < 0;
}
END
succeeds cc -static -o kernel kernel.c
has_offer() { dsdn market book --json | grep -q "$node"; }
await has_offer || fail "the node offers no slot"
ends 0 dsdn run ./kernel --on "$node" --seconds 900
says cloud-amd64
metric 'dsdn_images_memory_mb 0'
