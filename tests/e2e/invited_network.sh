# shellcheck shell=bash
# Runs sections of docs/guide/public-network.md and docs/reference/hosts.md as they are printed, on the harsh test network, with the laptop behind NAT.
# Source it after harness.sh, with the test's arguments.  $create_options and $host_options are added to `create` and `join`.
hosts=(celestia v{1..8} node{1..4} stranger)
# shellcheck source=tests/harsh/periods.sh
. "$(dirname "$0")/../harsh/periods.sh"
# shellcheck source=tests/e2e/public_network.sh
. "$(dirname "$0")/public_network.sh" "$@"
"$lab" home router drops && "$lab" behind router laptop && mkdir laptop || exit 1
export N1=node1.lab N2=node2.lab N3=node3.lab N4=node4.lab LOST BACKUP
unset QUORUM
block_ms=${DSDN_BLOCK_MS:-500}
patience=$((patience * block_ms / 500))
periods=$(harsh_parameters "$block_ms" | xargs)
cat >bin/dsdn-host <<END
#!/bin/bash
case \$1 in
create) set -- "\$@" --unsafe $periods ${create_options:-} ;;
join | run) set -- "\$@" $(harsh_pace "$block_ms") ${host_options:-} ;;
esac
exec "$1/dsdn-host" "\$@"
END
chmod +x bin/dsdn-host
start_celestia "$block_ms" --keep "$(harsh_number window)" --blocks "celestia=$block_ms"
cp celestia/token.write laptop
commands=0 wallet=

has_invited() { (($(grep -c ' dsdninvite' wallet.out) >= $1)) || ! kill -0 "$wallet" 2>/dev/null; } # COUNT

start_wallet() { # COMMAND
    : >wallet.out
    env -C laptop HOME="$work/laptop" "$lab" on laptop bash -c "exec $1" >wallet.out 2>wallet.log </dev/null &
    wallet=$!
}

wallet_has_ended() { ! kill -0 "$wallet" 2>/dev/null; }

kill_wallet() { kill -9 "$wallet" && wait "$wallet"; } 2>/dev/null

await_wallet() {
    [ -n "$wallet" ] || return 0
    await wallet_has_ended && wait "$wallet" || give_up "the command on the laptop failed"
    ! grep -q '^ticket ' wallet.out || TICKET=$(sed -n 's/^ticket //p' wallet.out)
    wallet=
}

invitation() { # NUMBER
    await has_invited "$1" && sed -n "$1s/.* //p" wallet.out
}

follow_guide() { # SECTION [THE HOST "new"]
    local step steps prompt machines command i
    mapfile -t steps < <(steps_of guide/public-network "$1"; steps_of reference/hosts "$1")
    ((${#steps[@]})) || give_up "the guide has no commands under \"$1\""
    echo "$SECONDS s: $1"
    for step in "${steps[@]}"; do
        prompt=${step%%\$*} prompt=${prompt/each/v1,v2,v3,v4} command=${step#*\$ }
        IFS=, read -ra machines <<<"${prompt/new/${2:-}}"
        commands=$((commands + ${#machines[@]}))
        [[ $command == *INVITATION* ]] || await_wallet
        for i in "${!machines[@]}"; do
            BACKUP=$work/backup/${restored:-${machines[i]}} && mkdir -p "$BACKUP"
            case $step in
            'laptop$ dsdn-host'*) start_wallet "$command" ;;
            *INVITATION*) INVITATION=$(invitation $((i + 1))) run_step "$command" "${machines[i]}" ;;
            *) run_step "$command" "${machines[i]}" ;;
            esac
        done
    done
    await_wallet
    [ "$1" != "Create the network" ] || outlive_window
}

celestia_info() { # MEMBER
    on celestia curl -s -H "Authorization: Bearer $(<celestia/token.read)" \
        -d '{"jsonrpc":"2.0","id":1,"method":"devnet.Info","params":[]}' "$CELESTIA" | jq ".result.$1"
}

is_pruned() { sleep 2 && (($(celestia_info tail) > $1)); } # HEIGHT

# Waits until Celestia has pruned all that has happened.
outlive_window() { await is_pruned "$(celestia_info head)" || give_up "Celestia does not prune"; }

audit() {
    run_step "dsdn-replay --verify $TICKET --genesis .dsdn/genesis.json --require canonical --json" laptop
    says '"first_seq":0,' laptop.out
}

refused() { # TEXT HOST COMMAND
    ! on "$2" timeout "$patience" bash -c "$3" >out 2>err || fail "$3 succeeds"
    says "$1" err
}
crash() { # HOST
    # shellcheck disable=SC2086
    kill -9 ${pids[$1]}
    pids[$1]=
    await is_silent "$1" || fail "$1 still answers"
}
is_silent() { [ -z "$(on "$1" ss -Hltn)" ]; }

# These read the log of v4, which has every batch.
count() { dsdn-replay inspect v4/data/log --require authorised --where "type == $1" | grep -c " OK "; } # EVENT
payments() { echo "$(count Transfer) $(count Delegated) $(count Undelegated)"; }

# A command of the wallet that has finished before succeeds again, without an invitation or a cost.
is_free() { # COMMAND
    run_step "$1" laptop
    says "nothing to pay" laptop.err
    ! grep -q dsdninvite laptop.out || fail "$1 invites again"
}
