# shellcheck shell=bash
# Runs sections of docs/how-to/open-a-public-network.md as they are printed, with periods of seconds and the laptop behind NAT.
# Source it after harness.sh, with the test's arguments.  $create_options and $host_options are added to `create` and `join`.
hosts=(celestia v{1..8} node{1..4} stranger)
# shellcheck source=tests/harsh/periods.sh
. "$(dirname "$0")/../harsh/periods.sh"
# shellcheck source=tests/e2e/public_network.sh
. "$(dirname "$0")/public_network.sh" "$@"
"$lab" home router drops && "$lab" behind router laptop && mkdir laptop || exit 1
export N1=node1.lab N2=node2.lab N3=node3.lab N4=node4.lab LOST BACKUP
unset QUORUM
periods=$(harsh_parameters 500 validator_epoch_ms duty_ms ceremony_ms complaint_ms handoff_ms | xargs)
cat >bin/dsdn-host <<END
#!/bin/bash
case \$1 in
create) set -- "\$@" ${create_options:-} --unsafe --parameter=ring_wait_ms=0 $periods ;;
join | run) set -- "\$@" --idle 3000 ${host_options:-} ;;
esac
exec "$1/dsdn-host" "\$@"
END
chmod +x bin/dsdn-host
start_celestia 1000
cp celestia/token.write laptop
commands=0 wallet=

has_invited() { (($(grep -c ' dsdninvite' wallet.out) >= $1)) || ! kill -0 "$wallet" 2>/dev/null; } # COUNT

start_wallet() { # COMMAND
    : >wallet.out
    env -C laptop HOME="$work/laptop" "$lab" on laptop bash -c "exec $1" >wallet.out 2>wallet.log </dev/null &
    wallet=$!
}

wallet_has_ended() { ! kill -0 "$wallet" 2>/dev/null; }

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
    mapfile -t steps < <(steps_of open-a-public-network "$1")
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
}

audit() {
    cp laptop/.dsdn/genesis.json laptop
    DA="celestia:$CELESTIA?namespace=$(jq -r .payload.da_namespace laptop/genesis.json)"
    verify_log
}
