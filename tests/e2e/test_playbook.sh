#!/bin/bash
# Follows docs/guide/pilot.md on machines that look like rented servers, and have nothing of DSDN but its package.  Each part is a file in
# tests/playbook, and says what it checks; all need `open` and `operators`.  Celestia is dsdn-devnet, and a script stands in for each light node.  It needs root.
# usage: [KEEP_UP=FOLDER] [PARTS="open ..."] test_playbook.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
bin=$(realpath "$1")
debian=$("$tests_folder/playbook/make-debian" --folder)
# shellcheck source=tests/playbook/images.sh
. "$tests_folder/playbook/images.sh"
if [ -z "${DSDN_LAB:-}" ]; then
    [ -d "$debian" ] || skip "needs Debian 13; run scripts/packages ansible as root"
    needs ssh-keygen openssl dpkg-deb jq "$bin/../CPackConfig.cmake"
    download_images || exit 1
    # shellcheck source=tests/drill/cgroup.sh
    . "$tests_folder/drill/cgroup.sh"
    "${isolated[@]}" "$tests_folder/../scripts/lab" open bash "$(realpath "$0")" "$bin"
    exit
fi
: "${DSDN_PATIENCE:=1200}" "${PARTS=open operators again customers funds skip launch upgrade guard runbook replace alerts report}"
# shellcheck source=tests/e2e/lab.sh
. "$tests_folder/e2e/lab.sh"
# shellcheck source=tests/drill/machines.sh
. "$tests/drill/machines.sh"
# shellcheck source=tests/playbook/keep_up.sh
. "$tests/playbook/keep_up.sh"
group=playbook
validators=(v1 v2 v3 v4) nodes=(node1 node2 node3)
servers=(gateway "${nodes[@]}" spare "${validators[@]}") # in the order of an upgrade

read_functions() {
    # shellcheck source=tests/playbook/servers.sh
    . "$tests/playbook/servers.sh"
    # shellcheck source=tests/playbook/outside.sh
    . "$tests/playbook/outside.sh"
    # shellcheck source=tests/playbook/owner.sh
    . "$tests/playbook/owner.sh"
}
part() { # NAME
    echo "$SECONDS s: part $1"
    read_functions
    # shellcheck disable=SC1090
    . "$tests/playbook/$1.sh"
}
after_failure() {
    if [ -n "${KEEP_UP:-}" ]; then mkdir -p "$KEEP_UP" && : >"$KEEP_UP/failed"; else show_journals; fi
    keep_up
    exit 1
}

read_functions
umask 022
mkdir -p shared/{first,second}
start_celestia mocha-5
start_receiver
pack_celestia first
pack_celestia second
pack_dsdn
make_image
buy_laptop
rent "${servers[@]}"
for name in $PARTS; do part "$name"; done
echo "$SECONDS s: done"
keep_up
