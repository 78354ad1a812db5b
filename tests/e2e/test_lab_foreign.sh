#!/bin/bash
# The peer in tests/e2e/peer, which knows only docs/formats, against real daemons: it verifies what they say, sends them bad input, and
# drops transactions.  The hosts form a line: user and guest - first - second - co.
# usage: test_lab_foreign.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
needs node

hosts first second user guest vandal left right
"$lab" cut co first,user,left,right
"$lab" cut user second,left,right
start_devnet --blocks every=200 --validators 7
make_genesis --feature-level 1 --account "$(dsdn key user.key)=1000"
sequencer=$(dsdn key co.key)
start_coordinator --idle 1000
start_node second --join co.lab
wait_line second.out
start_node first --join second.lab
is_live() { [ "$(metric first host_phase)" = 1 ]; }
becomes_live() { await is_live || fail "first does not follow: $(tail -3 first.log)"; }
becomes_live

peer() { ends 0 on "$1" timeout "$patience" node "$tests/e2e/peer/$2.mjs" "${ip[first]}" "${@:3}"; } # HOST PROGRAM ARGUMENT...

# ---- bad input ends its link with a reason, and nothing else ----
peer vandal malformed
says "at ${ip[vandal]}:" first.log

# ---- handshake, peer exchange, genesis, beacon and announcement, two hops from the only Celestia node ----
peer guest visit "$genesis" "$sequencer"
says "hello from $(dsdn key first/key) in lab"
says "peer $(dsdn key second/key) at ${ip[second]}:45831"
says "genesis of lab"
read -r _ height hash _ < <(grep ^height out)
[ "${hash^^}" = "$(header_hash "$height")" ] || fail "Celestia has another block at height $height: $(cat out)"

# ---- three hops to the pool ----
peer guest stranger "$genesis" "$sequencer"
ends 0 on user dsdn init --join first.lab
echo "{\"type\":\"Transfer\",\"payload\":{\"to\":\"$sequencer\",\"amount\":{\"asset\":0,\"units\":\"1\"},
    \"max_fee\":{\"asset\":0,\"units\":\"0\"}}}" >gift.json
send() { ends 0 on user dsdn send gift.json --key user.key --timeout "$patience"; }
send

# ---- two relays replace the link from first to second, and the one that first prefers drops transactions ----
stop first
"$lab" cut first second
for name in left right; do start $name node "$tests/e2e/peer/liar.mjs" "${ip[second]}" drop; done
for name in left right; do wait_line $name.out; done
start_node first --join left.lab
wait_line first.out
ends 0 dsdn peers add right.lab --data first
has_both() { dsdn peers list --data first >out && file_has "${ip[left]}" out && file_has "${ip[right]}" out; }
await has_both || fail "first lacks a relay: $(cat out)"
becomes_live
send
grep -q lied left.out right.out || fail "no relay dropped the transaction"

same_root co second first
[ "$(cat ./*.log | grep -c banned)" = 1 ] || fail "an honest peer was banned: $(grep banned ./*.log)"
