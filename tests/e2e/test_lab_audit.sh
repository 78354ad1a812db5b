#!/bin/bash
# An auditor knows only peers that alter or withhold heights (tests/e2e/peer/liar.mjs).  It names the height and gives no verdict.  With
# one honest peer beside them, it reaches `canonical`.
# usage: test_lab_audit.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
needs node

lies=(proof order gap silence height)
hosts auditor "${lies[@]}"
"$lab" cut co auditor
start_devnet --blocks every=100
make_genesis
start_coordinator --idle 200
for lie in "${lies[@]}"; do start "$lie" node "$tests/e2e/peer/liar.mjs" "${ip[co]}" "$lie"; done
has_batches() { [ "$(metric co log_next)" -gt 8 ]; }
await has_batches || fail "the coordinator publishes nothing"

mkdir networks
audit() { # PEER...
    printf '[bootstrap]\nstatic_peers = [%s]\n[network]\ngenesis = "%s"\n' "$(printf '"%s.lab",' "$@")" "$genesis" >networks/lab.toml
    DSDN_NETWORKS=networks on auditor dsdn-replay --verify lab --genesis "$genesis" --json --timeout "$limit"
}

is_stopped_by() { # LIAR TEXT: on a busy machine, a run may time out before it meets the lie
    ! audit "$1" >out 2>err || fail "status 0 from the liar '$1'"
    says '"assurance":"none"'
    file_has lied "$1.out" && grep -q "$2" out
}
limit=3
declare -A place=([proof]="height [0-9]*: .*from the peer at" [order]="height [0-9]*: .*from the peer at" [gap]="height 9: " [silence]="height [0-9]*: "
    [height]="height [0-9]*: ")
for lie in "${lies[@]}"; do
    wait_line "$lie.out"
    await is_stopped_by "$lie" "${place[$lie]}" || fail "the message about the liar '$lie' names no place: $(cat out)"
done

limit=$patience
"$lab" heal co auditor
ends 0 audit "${lies[@]}" co
says '"assurance":"canonical"'
root=$(text root out) last=$(number last_seq out)
ends 0 dsdn-replay co --to "seq:$last" --expect-root "$root"
