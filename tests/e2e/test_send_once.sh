#!/bin/bash
# `dsdn send` to a ledger pays once: with references that the home remembers, with those that the log does, and behind faulty servers.
# usage: test_send_once.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc jq python3
# shellcheck source=tests/e2e/notes/rig.sh
. "$(dirname "$0")/notes/rig.sh" "$1"

module 1
catalogue=v1.so
start_devnet --blocks submit --first-blocks 3
found_ledger
as_released_genesis
start a
new_key user >/dev/null

send_file() { # HOME FILE OPTION...
    override --coordinator --coordinator "${address[a]}" "${@:3}"
    dsdn send "$2" --home "$1" --catalogue v1.so --key user.key --timeout "$patience" "${merged[@]}"
}
written() { echo "{\"type\": \"Written\", \"payload\": {\"topic\": \"shell\", \"number\": 0, \"add\": $1}}"; }
send() { written "$2" | send_file "$1" - "${@:3}"; } # HOME ADD OPTION...
counts() { until_answers a 'row/note?key=shell/0' "\"count\":\"$1\""; }
at_once() { # REFERENCE HOME...
    local i
    for ((i = 2; i <= $#; i++)); do
        send "${!i}" 10 --reference "$1" >/dev/null 2>>send.log &
        pid[send$i]=$!
    done
    for ((i = 2; i <= $#; i++)); do
        wait "${pid[send$i]}" || fail "commands with the reference $1"
        unset "pid[send$i]"
    done
}
echo "[$(written 1), {\"type\": \"Erased\", \"payload\": {\"topic\": \"absent\", \"number\": 0}}]" >pair.json

# ---- the home remembers
at_once invoice first first
ends 1 send first 100 --reference invoice
says "used for other events" err
for reference in ' ' $'in\tvoice'; do ends 1 send first 100 --reference "$reference"; done
ends 0 send first 10 --reference $' invoice\r'
# Release 0.5.0 stored a reference as it was typed, and a list without the event Atomic.
stored_as() { { jq -r .genesis page | python3 -c 'import sys; sys.stdout.buffer.write(bytes.fromhex(input()))' && printf %s "$1"; } | sha256sum | cut -c1-64; }
as_typed() { until_answers a ledger genesis && succeeds mv "first/sent/$(stored_as invoice)" "first/sent/$(stored_as $'invoice\r')"; }
as_typed
for reference in $'invoice\r' invoice; do ends 0 send first 10 --reference "$reference"; done
for option in --no-atomic ""; do
    ends 3 send_file first pair.json --reference pair ${option:+"$option"}
    says "other events of the transaction were applied" err
done
for reference in $'caf\xc3\xa9' $'cafe\xcc\x81'; do ends 0 send first 0 --reference "$reference"; done
says "sent before" err
for _ in 1 2; do
    ends 1 send second 10 --reference invoice
    says "this home has none" err
done
counts 11

# ---- the log remembers, and the home's files still count
stop a
start a --adopt-references
until_answers a schema '"reference":{'
as_typed
for reference in $'invoice\r' invoice; do ends 0 send first 10 --reference "$reference"; done
at_once order first second third
ends 0 send fourth 10 --reference $'order\r' --json
jq -e '.details | .repeated and .events == 1' out >/dev/null || fail "a repetition: $(cat out)"
ends 1 send fourth 10 --reference order --direct
says "would count again" err
ends 1 send fourth 100 --reference order
says "used for other events" err
for home in second third; do
    ends 3 send_file $home pair.json --reference rejected
    says "no event of the transaction was applied" err
done
says "sent before" err
counts 21
[[ ! -e second && ! -e third && ! -e fourth && $(find first/sent -type f | wc -l) = 4 ]] || fail "a reference was stored: $(find . -path '*/sent/*')"

# ---- faulty servers
python3 "$notes/front.py" "${address[a]}" >front.out 2>front.log &
pid[front]=$!
wait_line front.out
front=$(text url front.out)
ends 0 send first 100 --coordinator "$front/stuck,$front/behind"
ends 0 send first 1000 --coordinator "$front/twice"
ends 0 send first 10000 --coordinator "$front/taken" --reference shared
grep -q '/taken/nonce/.*count=1.* 200 ' front.log || fail "after a conflict, the sequencer has handed out no nonce"
counts 11121
ends 0 send first 0 --coordinator "$front/late,$front/behind"
await grep -q 'the command has' front.log
grep -q 'the command has waited' front.log || fail "the command has ended before the sequencer showed the batch"

# ---- commands without a reference that share a key each count once
for i in 1 2 3 4; do
    send first 100000 >/dev/null 2>>send.log &
    pid[send$i]=$!
done
for i in 1 2 3 4; do
    wait "${pid[send$i]}" || fail "commands with one key"
    unset "pid[send$i]"
done
counts 411121
exit $failed
