#!/bin/bash
# A network stops recommending the operators of a service.  It keeps running, says so, and gives them nothing new until its owner chooses.
# usage: test_service_operators.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
# shellcheck source=tests/e2e/journey.sh
. "$(dirname "$0")/journey.sh"
needs script
start_image_journey "$1" DSDN_OPERATORS=4 DSDN_ECONOMY=1 DSDN_BLOCK_MS=200 \
    DSDN_PARAMETERS="governance_start=1 $no_missed_challenges $no_storage_receipts"

status_holds() { # FILTER
    dsdn service status notes --json >out 2>err && jq -e ".details | $1" out >/dev/null
}
operators() { dsdn service status notes --json 2>/dev/null | jq -r '.details.nodes[].operator' | sort; }
recommends() { # NUMBER
    dsdn market workers --json >out 2>err && jq -e "[.details.list[] | select(.recommended)] | length == $1" out >/dev/null
}
on_terminal() { # ANSWERS COMMAND
    printf '%b' "$1" | script -qec "$2" /dev/null >out
}

echo "== the network's own operators need no option"
mkdir notes saved
echo '{}' >notes/package.json
printf '%s\n' 'type: service' 'visibility: public' 'command: [node, server.js]' 'memory: 64M' >notes/dsdn.yaml
printf v1 >notes/server.js
ends 0 dsdn deploy notes
url=$(<out)
url=${url%/}
set_note one
status_holds '[.nodes[].chosen] == [true, true]' || fail "the operators are not chosen: $(<out)"
! file_has "never chosen" err || fail "$(<err)"
first=$(operators)
recommends 4 || fail "the workers are $(<out)"
mapfile -t all < <(jq -r '.details.list[].operator' out)
mapfile -t others < <(printf '%s\n' "${all[@]}" | grep -vF "$first")

echo "== the recommendations end"
ends 0 dsdn dev shell -- dsdn-validator decide remove "${all[@]}" --yes --key "$dev/founder.key"
await recommends 0 || fail "the workers are $(<out)"
await status_holds '[.nodes[].chosen] == [false, false]' || fail "the operators are still chosen: $(<out)"
says "was never chosen" err
printf v2 >notes/server.js
printf two >saved/note
refuses 1 "--on OPERATOR" dsdn deploy notes --yes
refuses 1 "--on OPERATOR" dsdn deploy notes --name fresh --yes
refuses 1 "--on OPERATOR" dsdn secret set notes KEY=new
refuses 1 "--on OPERATOR" dsdn secret set notes KEY=new --force
refuses 1 "--on OPERATOR" dsdn service restore notes --from saved
! on_terminal 'n\n' 'dsdn deploy notes' || fail "a refused question has deployed: $(<out)"
says "Accept that operator" out
ends 0 dsdn service renew notes
says "was never chosen" err
[ "$(operators)" = "$first" ] || fail "a renewal has moved the service"
answers v1:one

echo "== the owner names two other operators"
ends 0 dsdn service renew notes --on "${others[0]}" --on "${others[1]:0:12}"
[ "$(operators)" = "$(printf '%s\n' "${others[@]}" | sort)" ] || fail "the service runs with $(operators)"
answers v1:one
ends 0 dsdn deploy notes
answers v2:one

echo "== an answer is asked for once"
echo 'priority: low' >>notes/dsdn.yaml
on_terminal 'y\n' 'dsdn deploy notes --name fresh' || fail "the answer is not taken: $(<out)"
ends 0 dsdn service delete fresh --yes
ends 0 dsdn deploy notes --name later
exit "$failed"
