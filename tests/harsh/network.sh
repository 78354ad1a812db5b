# shellcheck shell=bash disable=SC2034
# network.sh: the harsh test network with real processes (docs/contributing/harsh-network.md).
#
# It adds dsdn-host to economy.sh, which provides $work, ${pid[NAME]}, NAME.log, `stop` and the devnet.  The commands are those of
# docs/guide/public-network.md, and plain `dsdn` is the organizer's wallet.  The profile prescribes the peer port, so each
# machine has a loopback address of its own, which needs no namespace.  A step that fails ends the test.

# shellcheck source=tests/harsh/periods.sh
. "$(dirname "${BASH_SOURCE[0]}")/periods.sh"
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "${BASH_SOURCE[0]}")/../e2e/economy.sh" "$1"
needs jq curl
unset DSDN_UNSAFE DSDN_HOME DA_AUTH_TOKEN
export DSDN_MDNS=off DSDN_PORT_MAPPING=off LANG=C
patience=$((3 * patience)) # one command of the wallet waits for epochs and ceremonies

# ---- settings; change them before open_network ----
block_ms=${DSDN_BLOCK_MS:-500} # all periods follow it, and some cannot be shorter
create_options=() # of `dsdn-host create`; a --parameter here overrides periods.txt
host_options=()
node_options=()

declare -A ip=()
subnet=127.$((port_range / 100)).$((port_range % 100)) # the lock on those ports makes it this test's own
port[peers]=45831 port[http]=$(free_port)
genesis=$work/.dsdn/genesis.json ticket=''

give_up() { # REASON
    fail "$1"
    tail -n 8 ./*.log
    exit 1
}

# Its output is in ./out and ./err.
must() { # PROGRAM ARGUMENT...
    timeout "$patience" "$@" >out 2>err </dev/null || give_up "$*: $(tail -n 5 err out)"
}

# ---- machines ----

add_machine() { : "${ip[$1]:=$subnet.$((${#ip[@]} + 1))}"; } # NAME
address_of() { echo "${ip[$1]}:${port[peers]}"; }
http_of() { echo "http://${ip[$1]}:${port[http]}"; }
has_ended() { ! kill -0 "${pid[$1]}" 2>/dev/null; }
is_ready() { fetch -f "$(http_of "$1")/ready" >/dev/null; }

await_ready() { # NAME...
    local name
    for name; do await is_ready "$name" || give_up "$name is not ready: $(fetch "$(http_of "$name")/ready")"; done
}

start_machine() { # NAME COMMAND...
    add_machine "$1"
    spawn "$@" --data "$1" --peers "$(address_of "$1")" --http "${ip[$1]}:${port[http]}"
}

start_host() { # NAME run, or NAME join INVITATION
    # shellcheck disable=SC2046
    start_machine "$1" dsdn-host "${@:2}" --da "$url" --token-file token.write $(harsh_pace "$block_ms") "${host_options[@]}"
}

start_node() { # NAME OPTION...
    start_machine "$1" dsdn-node --join "$ticket" --zone "$1" --capacity 10 "${node_options[@]}" "${@:2}"
}

destroy() { # NAME
    stop "$1" KILL
    rm -rf "${work:?}/$1"
}

# ---- the wallet ----

has_invited() { file_has "$(address_of "$1") dsdninvite" wallet.line || has_ended wallet; }

# Runs a command of dsdn-host with the addresses of these machines, starts each with its invitation, and waits for the command's end.
invite() { # "NAME..." COMMAND ARGUMENT...
    local name invitation addresses=()
    for name in $1; do add_machine "$name" && addresses+=("$(address_of "$name")"); done
    spawn wallet dsdn-host "${@:2}" "${addresses[@]}"
    for name in $1; do
        await has_invited "$name"
        invitation=$(sed -n "s/^$(address_of "$name") //p" wallet.line)
        [ -n "$invitation" ] || give_up "dsdn-host $2 does not invite $name"
        if [ "$2" = adopt ]; then start_node "$name" --invitation "$invitation"; else start_host "$name" join "$invitation"; fi
    done
    { await has_ended wallet && wait "${pid[wallet]}"; } || give_up "dsdn-host $2 does not succeed"
    unset 'pid[wallet]'
    ! file_has 'ticket ' wallet.line || ticket=$(sed -n 's/^ticket //p' wallet.line)
}

add_nodes() { # NAME...
    invite "$*" adopt
    await_ready "$@"
}

# Its home is the directory NAME.
add_user() { # NAME TOKENS
    must dsdn init --home "$1" --join "$ticket"
    must dsdn address --home "$1"
    key[$1]=$(<out)
    must dsdn pay "${key[$1]}" "$2" --yes
}

# ---- Celestia ----

start_celestia() { start_devnet --chain-id celestia --keep "$(harsh_number window)" --blocks "celestia=$block_ms"; }
celestia_head() { call devnet.Info '[]' >info && number head info; }
is_pruned() { [[ $(call header.GetByHeight "[$1]") = *"($1) is below Tail"* ]]; } # HEIGHT

has_read() { # NAME HEIGHT
    local pattern=$'\ndsdn_log_height ([0-9]+)'
    [[ $(fetch "$(http_of "$1")/metrics") =~ $pattern ]] && ((BASH_REMATCH[1] >= $2))
}

# Adds blocks until Celestia refuses this height.  Each step waits for all running machines, so it overtakes none, and is too small
# to make a batch stale.
prune_through() { # HEIGHT
    local name head
    until is_pruned "$1"; do
        head=$(celestia_head) || give_up "Celestia does not respond"
        ((head <= $1 + $(harsh_number window))) || is_pruned "$1" || give_up "Celestia has not pruned height $1 at height $head"
        for name in "${!ip[@]}"; do
            [ -z "${pid[$name]:-}" ] || await has_read "$name" $((head + 1)) || give_up "$name does not read height $((head + 1))"
        done
        call devnet.Produce "[$(($(harsh_number origin_lag_max) / 12))]" >/dev/null
    done
}

# ---- the whole network ----

# It offers one that enough validators have declared, and from which Celestia can still be read.
is_past_checkpoint() { # NAME
    local height
    height=$(fetch "$(http_of "$1")/network" | jq '[.checkpoints[] | select(.complete) | .height | tonumber] | max // empty')
    [ -n "$height" ] && ! is_pruned "$height"
}

# Opens it with the hosts v1 to v4, and sets $ticket and $da.
open_network() {
    local name parameters
    mapfile -t parameters < <(harsh_parameters "$block_ms")
    start_celestia
    invite "v1 v2 v3 v4" create harsh --unsafe "${parameters[@]}" "${create_options[@]}"
    da="celestia:$url?namespace=$(jq -r .payload.da_namespace "$genesis")"
    prune_through "$(celestia_head)" # the genesis, the first batches and the ticket's header
    is_pruned "$(jq -r .payload.da_start "$genesis")" || give_up "Celestia still has the genesis"
    for name in v{1..4}; do await is_past_checkpoint "$name" || give_up "$name has no declared checkpoint"; done
    await_ready v{1..4}
}

# A stranger with only the ticket must get from the genesis to the wallet's present state.  The verdict is in ./out.
audit_from_ticket() {
    local sequence root
    must dsdn balance --json --level 3
    read -r sequence root < <(jq -r '.audit | "\(.batch.sequence) \(.state_root)"' out)
    prune_through "$(celestia_head)" # that state is then final, and only peers have it
    HOME=$(mktemp -d -p "$work") must dsdn-replay --verify "$ticket" --json --require canonical --to "seq:$sequence" --expect-root "$root"
}
