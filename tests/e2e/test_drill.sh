#!/bin/bash
# The drill: causes each event of docs/MAINNET_OPERATIONS.md on machines that run the packaged units under systemd, waits for the alert in
# Prometheus, runs the commands that the page prints, and waits for its "Resolved" signal.  It needs root.
# usage: test_drill.sh DIRECTORY with the programs [EVENT...]
# An event is a section's anchor, such as a-disk-is-lost, or the name of a file of events in tests/drill, such as nodes.
set -u
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
bin=$(realpath "$1")
shift
needs prometheus promtool nats-server faketime "$bin/next"
# shellcheck source=tests/drill/cgroup.sh
. "$tests_folder/drill/cgroup.sh"
python3 "$tests_folder/checks/check_alerts.py" || fail "the runbook, the alerts and the drill do not agree"

groups=(nodes coordinator gateways committee)
events_of() { sed -n 's/^event_\(.*\)() .*/\1/p' "$tests_folder/drill/$1.sh" | tr _ -; }
known=$(for group in "${groups[@]}"; do echo "$group" && events_of "$group"; done)
for event; do grep -qxF -- "$event" <<<"$known" || { fail "there is no event $event, only: $(xargs <<<"$known")"; exit 1; }; done

# Most of the time is waiting, so each group has a network of its own, and they run at once.
runs=()
for group in "${groups[@]}"; do
    chosen=()
    for event in $(events_of "$group"); do [[ $# != 0 && " $* " != *\ @($event|$group)\ * ]] || chosen+=("$event"); done
    [ ${#chosen[@]} != 0 ] || continue
    "${isolated[@]}" "$tests_folder/../scripts/lab" open bash "$tests_folder/drill/run.sh" "$bin" "$group" "${chosen[@]}" &
    runs+=($!)
done
for run in "${runs[@]}"; do wait "$run" || failed=1; done
exit $failed
