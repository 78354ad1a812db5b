# shellcheck shell=bash
# backups.sh: opens the harsh network with three nodes for a journey of backups.  `dsdn` is then the user `owner`.

# shellcheck source=tests/e2e/scheduler.sh
. "$(dirname "${BASH_SOURCE[0]}")/../e2e/scheduler.sh"
# shellcheck source=tests/harsh/network.sh
. "$(dirname "${BASH_SOURCE[0]}")/network.sh" "$1"

# A new machine, which has only the owner's key and the network's ticket.
add_laptop() { # HOME
    must dsdn keys import owner.key --home "$1"
    must dsdn init --join "$ticket" --home "$1"
}

work=$(realpath "$work")
export DSDN_FAIL_FAST=1
open_network
add_nodes n1 n2 n3
add_user owner 500
cp owner/key owner.key
export DSDN_HOME=$work/owner
private_scheduler "$work/cron"
