#!/bin/bash
# With its node killed, frozen or cut off, and without its owner, a service answers with its saved data within three probe timeouts.
# usage: test_service_moves.sh DIRECTORY with the programs
set -u
base=node
# shellcheck source=tests/e2e/apart.sh
. "$(dirname "$0")/apart.sh"
probe_s=30
deploy_notes 'save_seconds: 5'
set_apart

# ---- moves ----
moves() { # NOTE COMMAND...
    set_note "$1"
    await_save
    local begun=$SECONDS
    "${@:2}"
    answers "v1:$1"
    echo "$1: the standby answered after $((SECONDS - begun)) s"
    [ $((SECONDS - begun)) -le $((3 * probe_s)) ] || fail "the move took too long"
    set_note "after-$1"
}
returns() { # NOTE: the old node becomes the standby, and its data has no effect
    local old=$active
    await has_role "$old" standby || fail "node $old is not the standby: $(<status)"
    settle
    [ "$standby" = "$old" ] || fail "the service has moved back"
    answers "v1:after-$1"
}

moves killed end_node KILL "$active"
start_node "$active"
returns killed

moves frozen kill -STOP "$(<"$dev/node-$active.pid")"
kill -CONT "$(<"$dev/node-$active.pid")"
returns frozen

: >"$dev/node-$active.log"
moves isolated cut "$active" 127.0.0.0/8
until_says 'cannot confirm that it is still the active one' "$dev/node-$active.log"
heal "$active"
returns isolated

# ---- only the link between the two is cut ----
before=$(term "$active")
cut "$active" "127.0.1.$standby"
nap $((3 * probe_s))
[ "$(term "$standby")" = "$before" ] || fail "a cut link has moved the service"
answers v1:after-isolated
heal "$active"
