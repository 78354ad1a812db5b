#!/bin/bash
# After Celestia has pruned the log, new nodes get it from peers: one from the genesis, and one from a checkpoint, with a crash halfway.
# usage: test_lab_pruned.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
hosts v whole direct slow
part=524288

devnet() { call "devnet.$1" "$2" >answer; }
# A coordinator whose submission was lost in a restart waits for blocks before it posts again.
is_registered() { # HOST
    file_has "registered at" "$1.log" && return
    devnet Info '[]'
    [ "$(metric co log_height)" != "$(number head answer)" ] || devnet Produce '[1]'
    nap 0.5
    return 1
}

# ---- a state of several parts, and a declared checkpoint of it ----
start_devnet --blocks submit --time-step 0
make_genesis --validator "$(dsdn key v.key)" --parameter attest_every=10 --parameter "$no_missed_challenges"
ends 0 dsdn-coordinator sample --genesis genesis.json --events 12000 --per-bundle 100 -o bundles
ends 0 dsdn-coordinator --genesis genesis.json --key co.key --data co --da "celestia:$url" --poll 20 --bundles bundles --once
ends 0 dsdn-replay co/log --json
filled=$(number batches out)
start_coordinator --idle 100
start_validator v --join co.lab
serves_all() { [[ $(tac co.log) =~ "serving the declared checkpoint after batch "([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -ge "$filled" ]; }
await serves_all || fail "no checkpoint is declared: $(tail -n 3 co.log v.log)"

# From here on blocks are rare, so the pruning cannot overtake anybody.
stop co
start_coordinator --idle 60000
becomes_ready co
same_root co v
stop v # no further checkpoint is declared, so the download resumes with the same one
stop da
start_devnet --blocks submit --time-step 0 --keep 8
devnet Produce '[1]'
devnet Info '[]'
[ "$(number tail answer)" -gt 4 ] || fail "the devnet has not pruned: $(cat answer)"
refuses 6 pruned dsdn-replay "celestia:$url" --genesis genesis.json
passed "Celestia has pruned"

start_node whole --join co.lab --history all
await is_registered whole || fail "whole does not register: $(tail -n 3 whole.log co.log)"
says "verified from the genesis" whole.log
becomes_ready whole
same_root co whole
passed "from the genesis"

start_node direct --join whole.lab
until_says "continuing from the checkpoint after batch" direct.log
in_one_go=$(metric direct peers_received_bytes_total)
passed "from a checkpoint"

"$lab" limit slow 1
start_node slow --join whole.lab
has_a_part() { [ "$(stat -c %b slow/checkpoint.partial 2>/dev/null)" -ge $((part / 512)) ] 2>/dev/null; }
await has_a_part || fail "no part arrives: $(tail -3 slow.log)"
stop slow
! file_has "continuing from the checkpoint" slow.log || fail "the download was over before the crash"
passed "killed in the download"

"$lab" limit slow 1000
start_node slow
until_says "continuing from the checkpoint after batch" slow.log
resumed=$(metric slow peers_received_bytes_total)
echo "received $resumed bytes after the crash, and $in_one_go without one"
[ "$resumed" -lt $((in_one_go - part / 8)) ] || fail "the download began again"
for name in direct slow; do until_says "registered at" $name.log; done
becomes_ready direct slow
[ ! -e slow/checkpoint.partial ] || fail "the partial file is left"
same_root co whole direct slow
no_bans
passed "resumed"
