#!/bin/bash
# Two new nodes know only liars (tests/e2e/peer/liar.mjs): one wants every height, and the other a checkpoint.  They name the liars and
# are not ready.  With one honest peer beside those, they reach the coordinator's root.
# usage: test_lab_liars.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
needs node

lies=(proof height silence part manifest)
hosts whole quick "${lies[@]}"
"$lab" cut co whole,quick
start_devnet --blocks every=200
make_genesis --parameter attest_every=10
start_coordinator --idle 200
for lie in "${lies[@]}"; do start "$lie" node "$tests/e2e/peer/liar.mjs" "${ip[co]}" "$lie"; done
until_says "serving the declared checkpoint" co.log

start_among() { # HOST HISTORY LIAR...
    local name peers=
    for name in "${@:3}"; do
        wait_line "$name.out"
        peers+="\"$name.lab\","
    done
    mkdir "$1.networks"
    printf '[bootstrap]\nstatic_peers = [%s]\n[network]\ngenesis = "%s"\n' "$peers" "$genesis" >"$1.networks/lab.toml"
    DSDN_NETWORKS=$1.networks start_node "$1" --join lab --history "$2"
}
names() { # HOST LIAR TEXT
    await grep -q "$(text key "$2.out") at ${ip[$2]}:45831.*$3" "$1.log" || fail "$1 does not name the liar '$2': $(tail "$1.log")"
    says lied "$2.out"
}
start_among whole all proof height silence
start_among quick 30 part manifest

names whole proof "for 24 hours: .*height"
names whole height "does not deliver"
names whole silence "does not deliver"
names quick part "for 24 hours: a part of its checkpoint"
names quick manifest "for 24 hours: .*checkpoint"
for name in whole quick; do
    ! is_ready $name || fail "$name is ready among liars"
    [ "$(metric $name log_next)" = 0 ] || fail "$name has applied batches from liars"
done

"$lab" heal co whole,quick
for name in whole quick; do ends 0 dsdn peers add co.lab --data $name; done
becomes_ready whole quick
same_root co whole quick
! grep "banned $(dsdn key co.key)" ./*.log || fail "the honest peer was banned"
