#!/bin/bash
# After Celestia has pruned the log, new nodes get it from peers: one from the genesis, and one from a checkpoint, with a crash halfway.
# usage: test_lab_pruned.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
hosts v whole slow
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

# With one source, the parts arrive in order.
until_says "serving the declared checkpoint" whole.log
"$lab" cut slow co
"$lab" limit slow 1
start_node slow --join whole.lab
complete=(whole/checkpoints/*.complete)
served=${complete[-1]%.complete}.checkpoint
await cmp -s -n $part slow/checkpoint.partial "$served" || fail "no part arrives: $(tail -3 slow.log)"
stop slow
! cmp -s slow/checkpoint.partial "$served" && ! file_has "continuing from" slow.log || fail "the download was over before the crash"
passed "killed in the download"

# The source cannot send the first part again, so only a download that resumes can finish.
flip "$served" $((part / 2))
"$lab" limit slow 1000
start_node slow
until_says "continuing from the checkpoint after batch" slow.log
flip "$served" $((part / 2))
until_says "registered at" slow.log
becomes_ready slow
[ ! -e slow/checkpoint.partial ] || fail "the partial file is left"
same_root co whole slow
no_bans
passed "resumed"
