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
    DSDN_NETWORKS=networks on auditor dsdn-replay --verify lab --json --timeout "$limit"
}

limit=4
for lie in "${lies[@]}"; do
    wait_line "$lie.out"
    ! audit "$lie" >out 2>err || fail "status 0 from the liar '$lie'"
    says lied "$lie.out"
    says '"assurance":"none"'
    grep -q 'height [0-9]' out || fail "no height is named for the liar '$lie': $(cat out)"
done

limit=$patience
"$lab" heal co auditor
ends 0 audit "${lies[@]}" co
says '"assurance":"canonical"'
root=$(text root out) last=$(number last_seq out)
ends 0 dsdn-replay co --to "seq:$last" --expect-root "$root"
