#!/bin/bash
# The alarms and the dashboard of packaging/monitoring: they fire in trouble and not in health, and know no figure that the
# programs do not have.  Then Prometheus itself watches programs that get into trouble.
# usage: test_monitoring.sh DIRECTORY with dsdn-coordinator, dsdn-node, dsdn-ingress and dsdn-devnet
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs promtool
patience=${DSDN_PATIENCE:-120}
monitoring=$(realpath "$(dirname "$0")/../../packaging/monitoring")
manual=$(realpath "$(dirname "$0")/../../docs/MAINNET_OPERATIONS.md")
bin=$(realpath "$1")
export PATH=$bin:$PATH
work=$(in_memory)
declare -A pid=()
trap 'clean_up "${pid[@]}"' EXIT
cd "$work" || exit 1
cp "$monitoring"/* . || exit 1
succeeds promtool check config prometheus.yml
succeeds promtool test rules dsdn.test.yml rent.test.yml s3.test.yml slo.test.yml

launch() { # launch NAME COMMAND...
    : >"$1.out"
    "${@:2}" >"$1.out" 2>"$1.err" </dev/null &
    pid[$1]=$!
    wait_line "$1.out"
}

# ---- a network, and what it tells ----
launch devnet dsdn-devnet --listen 127.0.0.1:0 --blocks every=100 --first-blocks 3 --token-file token
url=$(text url devnet.out)
da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d616c61726d"
export DSDN_GENESIS=$work/genesis.json DSDN_TOKEN_FILE=$work/token.write DSDN_DA=$url
succeeds dsdn-coordinator init --network test --key key --da "$da" --chain-id devnet-1 --token-file token.read -o genesis.json
launch coordinator dsdn-coordinator --genesis genesis.json --key key --data data --da "$da" --token-file token.write --poll 50 \
    --delay 50 --listen 127.0.0.1:0
coordinator=$(text listening coordinator.out)
until_says "ready at height" coordinator.err
port=$(free_port)
succeeds dsdn-node init --data node --zone a --address "127.0.0.1:$port" --capacity 1 --coordinator "$coordinator" --post
launch node dsdn-node run --data node --listen "127.0.0.1:$port" --http 127.0.0.1:0 --poll 50 --coordinator "$coordinator"
launch gateway dsdn-ingress --data gate --listen 127.0.0.1:0 --poll 50
node=http://127.0.0.1:$(number http node.out) gateway=$(text listening gateway.out)
for role in node gateway; do until_says "ready at height" $role.err; done

# Names that a page has: families, and what their samples are called.
for page in "$coordinator" "$node" "$gateway"; do curl -s -m "$patience" "$page/metrics"; done >metrics
awk '$2 == "TYPE" { print $3 ($4 == "counter" ? "_total" : "") }' metrics | sort -u >names
grep -o 'dsdn_[a-z_0-9]*' slo.rules.yml | grep -v _s3_ | grep -vxFf names && fail "slo.rules.yml: no program has these"
for file in dsdn.rules.yml grafana.json; do
    grep -o 'dsdn_[a-z_]*' $file | sort -u >used
    [ "$(wc -l <used)" -gt 10 ] || fail "$file uses no figures"
    unknown=$(comm -23 used names)
    [ -z "$unknown" ] || fail "$file: no program has" $unknown
done
python3 - grafana.json <<'PY' || fail "the dashboard is not one that Grafana imports"
import json, sys
board = json.load(open(sys.argv[1]))
ids = [p["id"] for p in board["panels"]]
assert board["title"] and board["uid"] and board["schemaVersion"] >= 36 and len(ids) == len(set(ids))
for p in board["panels"]:
    assert p["title"] and set(p["gridPos"]) == {"h", "w", "x", "y"} and p["gridPos"]["x"] + p["gridPos"]["w"] <= 24
    assert p["type"] == "row" or (p["targets"] and all(t["expr"] and t["refId"] for t in p["targets"]))
PY
# Each alarm leads to a section that is there.
sed -n 's/^## //p' "$manual" | tr 'A-Z ' 'a-z-' | tr -d "',:" >sections
for runbook in $(grep -o 'runbook: [a-z-]*' dsdn.rules.yml | sort -u | sed 's/.*: //'); do
    grep -qx -- "$runbook" sections || fail "no section #$runbook in the manual"
done

# ---- Prometheus watches: nothing, and then each trouble ----
sed -i 's/for: .*/for: 0s/; s/\[[0-9]*[mh]\]/[10s]/' dsdn.rules.yml
sed -i "s/scrape_interval: .*/scrape_interval: 200ms/; s|127.0.0.1:45831|${coordinator#*//}|; s|127.0.0.1:45841|${node#*//}|
    s|127.0.0.1:45850|${gateway#*//}|; 1i global: {evaluation_interval: 200ms}" prometheus.yml
watch=127.0.0.1:$(free_port)
prometheus --config.file=prometheus.yml --storage.tsdb.path=tsdb --web.listen-address=$watch >prometheus.log 2>&1 </dev/null &
pid[prometheus]=$!
asks() { curl -s -m "$patience" --data-urlencode "query=$1" "http://$watch/api/v1/query" >answer; }
has() { asks "$1" && grep -q '"value":' answer; }
fires() { # fires ALARM ROLE
    await has "ALERTS{alertname=\"$1\",alertstate=\"firing\",role=\"$2\"}" || fail "no alarm $1 of $2: $(tail -2 prometheus.log)"
}
await has 'count(dsdn_ready == 1) == 3' || fail "Prometheus does not see three programs: $(cat answer) $(tail -3 prometheus.log)"
await has 'count_over_time(dsdn_ready[1m]) > 10'
silent() { asks "ALERTS{alertstate=\"firing\",$1}" && grep -q '"result":\[\]' answer; }
# Who takes more than 200 ms for one answer is down until the next.
silent 'alertname!="DsdnDown",slo=""' && await silent 'alertname="DsdnDown"' || fail "alarms in health: $(cat answer)"

call devnet.Fault '[{"kind":"refuse","method":"blob.Submit","value":5}]' >fault
succeeds dsdn-coordinator sample --genesis genesis.json --events 20 --per-bundle 5 -o bundles
curl -s -o /dev/null --data-binary @bundles "$coordinator/bundles"
fires DsdnPostingFails coordinator
mv node/chunks node/elsewhere
fires DsdnDisk node
kill -9 "${pid[devnet]}"
fires DsdnPrimaryAway gateway
kill -9 "${pid[gateway]}"
fires DsdnDown gateway
exit $failed
