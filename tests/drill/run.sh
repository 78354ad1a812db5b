#!/bin/bash
# Runs events of one group inside a lab, for test_drill.sh.  A group's file defines `set_up`, and `event_ANCHOR` for each of its sections.
# usage: run.sh DIRECTORY with the programs GROUP EVENT...
set -u
: "${DRILL_CGROUP:?run tests/e2e/test_drill.sh}" "${DSDN_PATIENCE:=300}"
bin=$1 group=$2
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/../e2e/lab.sh"
# shellcheck source=tests/drill/machines.sh
. "$tests/drill/machines.sh"
# shellcheck source=tests/drill/runbook.sh
. "$tests/drill/runbook.sh"
# shellcheck source=tests/drill/network.sh
. "$tests/drill/network.sh"
# shellcheck source=/dev/null
. "$tests/drill/$group.sh"

section=set-up
after_failure() {
    echo "in $group, $section"
    show_journals
    exit 1
}
install_package
start_prometheus
set_up
is_healthy
passed "$group: set-up"
for section in "${@:3}"; do
    run_event
    is_healthy
    passed "$section"
done
