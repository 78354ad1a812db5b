#!/bin/bash
# A service writes to SQLite through random crashes, restarts, partitions and deployments.  A row that was acknowledged is missing only after
# the owner has given it up with `service take-over`.  The status then reports that, and the row is in the rescued copy.
# usage: test_service_faults.sh DIRECTORY with the programs [COUNT [SEED] | EVENT...]
set -u
server=$(realpath "$(dirname "$0")/ledger_server.py")
base=python
# shellcheck source=tests/e2e/apart.sh
. "$(dirname "$0")/apart.sh"
needs jq
all=(crash kill restart stall late deploy refuse freeze isolate destroy standby link leave wipe wait force)
events=("${@:2}")
[ $# -gt 1 ] || events=(kill isolate freeze destroy leave force)
if [[ ${2:-} == [0-9]* ]]; then
    RANDOM=${3:-1} events=()
    echo "seed ${3:-1}"
    for ((i = 0; i < $2; i++)); do events+=("${all[RANDOM % ${#all[@]}]}"); done
fi

write_ledger() { # VERSION [PYTHON]: that runs before the server
    mkdir -p ledger
    printf '%s\n' 'command: python3 server.py' 'health: /' 'visibility: public' 'probe_seconds: 15' >ledger/dsdn.yaml
    printf '%s\n' "# $1" "${2:-}" "$(<"$server")" >ledger/server.py
}
write_ledger 0
ends 0 dsdn deploy ledger --yes --json
url=$(text url out)
url=${url%/}
settle
set_apart
pair=("$active" "$standby")

# A row is named after the time at which it was sent.  The answer names the process that took it.
write_rows() {
    local row
    while nap 0.05; do
        row=${EPOCHREALTIME/[.,]/} && row=${row%???}
        [ -e paused ] || ! visit "/add/$row" || echo "$row $answer" >>acknowledged
        [ ! -e paused ] || : >idle
    done
}
# Each answer is older than the next question, so a node that serves before and after the other one does so at the same time.
watch_roles() {
    mkdir watch && cd watch || return
    while nap 0.5; do
        ! { has_role "${pair[0]}" serving && has_role "${pair[1]}" serving && has_role "${pair[0]}" serving; } 2>/dev/null || : >../both
    done
}
: >acknowledged
: >excused
write_rows &
hosts[10]=$!
watch_roles &
hosts[11]=$!

has_rows() { [ "$(wc -l <acknowledged)" -ge "$1" ]; } # COUNT
more_rows() { await has_rows $(($(wc -l <acknowledged) + $1)) || fail "the service takes no rows"; }
await_move() { await has_role "$standby" serving || fail "the standby does not take over: $(<status)"; }
is_waiting() { service_on "$1" && file_has 'has certainly stopped' status || file_has '"role":"serving"' status; } # N
has_rescued() {
    rm -rf rescued
    dsdn service status ledger --json >out 2>err && dsdn download "$(jq -r .details.rescued out)" -o rescued >out 2>err &&
        python3 "$server" rescued/ledger.db | sort | comm -13 - missing >unrescued && [ ! -s unrescued ]
}

check() { # EVENT
    rm -f idle && : >paused && await test -e idle
    await visit /rows || fail "the database cannot be read, or is damaged"
    command cut -d' ' -f1 acknowledged | sort | comm -23 - <(sort excused - <<<"$answer") >missing
    rm paused
    [ ! -e both ] || fail "both nodes have served at once"
    [ -z "$(command cut -d' ' -f2 acknowledged | uniq | sort | uniq -d)" ] || fail "two processes have taken rows in turn"
    if [ "$1" != force ]; then
        [ ! -s missing ] || fail "$(wc -l <missing) confirmed rows are lost"
        ends 0 dsdn service status ledger --json
        holds "(.details.loss.until_ms // 0 | tonumber) < $begun_ms"
        return
    fi
    ends 0 dsdn service status ledger --json
    holds ".details.loss.until_ms | tonumber >= $begun_ms"
    [ -s missing ] || fail "the node that went on alone has confirmed nothing"
    # A row that is named before that time can only be the one that was on its way.
    [ "$(awk -v from="$(jq -r .details.loss.from_ms out)" '$1 < from' missing | wc -l)" -le 1 ] || fail "rows from before the reported time are lost"
    await has_rescued || fail "the missing rows were not rescued: $(<err)"
    cat missing >>excused
}

awaits_owner() { fetch "http://${node_host[$standby]}:$(number http "$dev/node-$standby.out")/metrics" | grep -qx 'dsdn_services_outdated 1'; }
outdate_standby() { # it is the only node that runs, and lacks confirmed rows
    end_node KILL "$standby" && more_rows 5
    end_node KILL "$active" && start_node "$standby"
    await awaits_owner || fail "the outdated standby does not say so"
    refuses 6 'dsdn service take-over ledger' dsdn service status ledger
    refuses 6 'dsdn service take-over ledger' dsdn service renew ledger
    refuses 6 'dsdn service take-over ledger' dsdn service stop ledger
    refuses 1 'gives up all that ledger has written after 2' dsdn service take-over ledger
    has_role "$standby" standby || fail "an older copy has started: $(<status)"
}
stalls() { grep -c 'warn.*going on without the standby' "$dev/node-$active.log"; }

version=0
for event in "${events[@]}"; do
    echo "$event"
    more_rows $((3 + RANDOM % 10))
    await_pair
    nap "0.$((RANDOM % 10))"
    pid=$(<"$dev/node-$active.pid") begun_ms=$(date +%s%3N)
    case $event in
    crash) visit /crash ;;
    kill) end_node KILL "$active" && start_node "$active" ;;
    restart) end_node TERM "$active" && start_node "$active" ;;
    stall) # it returns while the standby takes over
        end_node KILL "$active"
        await has_role "$standby" claiming || fail "the standby does not claim the lease"
        nap $((RANDOM % 6))
        start_node "$active"
        ;;
    late) # it returns after the takeover, but the standby has not started yet
        end_node KILL "$active"
        await is_waiting "$standby" || fail "the standby does not wait: $(<status)"
        start_node "$active"
        ;;
    deploy) write_ledger $((++version)) && ends 0 dsdn deploy ledger --yes ;;
    refuse)
        write_ledger $((++version)) 'import sqlite3; sqlite3.connect("/data/ledger.db").executescript("DELETE FROM rows"); raise SystemExit(7)'
        ! dsdn deploy ledger --yes >out 2>err || fail "a version that exits was deployed"
        ;;
    freeze) kill -STOP "$pid" && await_move && kill -CONT "$pid" ;;
    isolate) cut "$active" 127.0.0.0/8 && await_move && heal "$active" ;;
    destroy) end_node KILL "$active" && await_move && rm -rf "$dev/node-$active/services" && start_node "$active" ;;
    standby) end_node KILL "$standby" && more_rows 10 && start_node "$standby" ;;
    link) cut "$active" "127.0.1.$standby" && more_rows 300 && heal "$active" ;;
    leave)
        before=$(stalls)
        end_node TERM "$standby"
        service_on "$active" && file_has '"synced":"alone"' status || fail "the standby has left before the lease said so: $(<status)"
        more_rows 10
        [ "$(stalls)" = "$before" ] || fail "a standby that stopped cleanly was waited for"
        start_node "$standby"
        ;;
    wipe) end_node KILL "$standby" && rm -rf "$dev/node-$standby/services" && start_node "$standby" && more_rows 10 ;;
    wait) outdate_standby && start_node "$active" ;;
    force) outdate_standby && ends 0 dsdn service take-over ledger --yes && says 'gave up all' err && start_node "$active" ;;
    *) fail "there is no event $event" ;;
    esac
    more_rows 3
    settle
    check "$event"
done

echo "$(wc -l <acknowledged) rows; $(wc -l <excused) were given up; $(cat "$dev"/node-?.log | grep -c 'handing the service back') moves were undone"
