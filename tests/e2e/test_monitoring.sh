#!/bin/bash
# The alerts of packaging/monitoring fire in trouble and not in health, and Grafana can import the dashboard.  test_drill.sh runs both
# against the programs.
# usage: test_monitoring.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs promtool
bin=$(realpath "$1")
work=$(in_memory)
trap 'clean_up ${coordinator:-}' EXIT
cd "$work" && cp "$tests_folder"/../packaging/monitoring/* . || exit 1
ends 0 promtool check config prometheus.yml
for file in *.rules.yml; do says "$file"; done
succeeds python3 "$tests_folder/checks/check_alerts.py" reasons.test.yml
succeeds promtool test rules ./*.test.yml

python3 - grafana.json <<'PY' || fail "the dashboard is not one that Grafana imports"
import json, sys
board = json.load(open(sys.argv[1]))
ids = [p["id"] for p in board["panels"]]
assert board["title"] and board["uid"] and board["schemaVersion"] >= 36 and len(ids) == len(set(ids))
for p in board["panels"]:
    assert p["title"] and set(p["gridPos"]) == {"h", "w", "x", "y"} and p["gridPos"]["x"] + p["gridPos"]["w"] <= 24
    assert p["type"] == "row" or (p["targets"] and all(t["expr"] and t["refId"] for t in p["targets"]))
PY

# The page of a joined program, for machines on which the drill cannot run.
"$bin/dsdn-coordinator" serve --mock-da --data data --port 0 --peers 127.0.0.1:0 >coordinator.out 2>coordinator.err &
coordinator=$!
wait_line coordinator.out
fetch -f "$(text listening coordinator.out)/metrics" >page
says dsdn_relay_circuits_total page
check_metrics coordinator page
exit $failed
