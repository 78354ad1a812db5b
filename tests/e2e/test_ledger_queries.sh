#!/bin/bash
# Selections of a ledger's rows agree with a model across a crash, an upgrade and a rollback, and clients leave a server that is cut off.
# Usage: test_ledger_queries.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi jq python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"
offers=$root/tests/e2e/offers
for rules in 1 2; do wasm_module "$offers/offers.c" $rules; done

catalogue=v1.wasm
start_devnet --blocks every=100 --first-blocks 3
found_ledger --parameter attest_every=1000 --parameter fork_window=10000 --parameter origin_lag_max=10000
add_quorum
start a --idle 3600000 --standby "$(new_key b)"
approve v2.wasm "${address[a]}"
timeout $((3 * patience)) python3 "$offers/queries.py" "${address[a]}" "$url" >client.log 2>&1 &
pid[client]=$!
until_says "ready for the upgrade" client.log
stop a -KILL
catalogue=v2.wasm start a --idle 3600000 --upgrade
wait "${pid[client]}" || fail "the model"
if can_run "the JavaScript client" node; then
    succeeds timeout $((3 * patience)) node "$offers/queries.mjs" "${address[a]}"
fi

link=$(free_port) address[b]=http://127.0.0.1:$(free_port)
timeout $((3 * patience)) python3 "$offers/cut_off.py" "$link" "$url" "${address[b]}" "${address[a]}" >cut_off.log 2>&1 &
pid[client]=$!
until_says linked cut_off.log
catalogue='' da=${da/"$url"/http://127.0.0.1:$link} start b
wait "${pid[client]}" || fail "the standby that is cut off"

# A host that begins after a deadline has failed still raises the alert.
ends 0 dsdn-replay checkpoint create a -o trusted --json
new_key c >/dev/null
catalogue='' start c --trusted-state "$(text root out):trusted"
until_answers c metrics 'dsdn_ledger_rule_failed 1'
until_says "a deadline has failed" c.log

# The sequencer has every metric of a ledger that the alerts and the dashboard use.
ends 0 fetch "${address[a]}/metrics"
used=$(grep -oh 'dsdn_ledger_[a-z_0-9]*' "$root"/packaging/monitoring/{*.rules.yml,grafana.json}) || fail "the rules use no metric of a ledger"
for name in $used; do grep -q "^${name}[ {]" out || fail "the sequencer has no metric $name"; done

# Following the proofs needs TMPDIR.  Only the first question about unchanged files does it, and only for its own bar.
stop a
question=(env -u DSDN_NO_CACHE dsdn-replay query a --table head --state index --json)
ends 0 "${question[@]}"
mv out first
ends 0 env TMPDIR=/nonexistent "${question[@]}"
cmp first out || fail "the second answer differs"
TMPDIR=/nonexistent "${question[@]}" --require included >out 2>&1 && fail "another bar reuses what the proofs have shown"
rm a/proofs/*
rm -rf a/days
refuses 6 "no Celestia proofs" "${question[@]}"
exit $failed
