# shellcheck shell=bash disable=SC2154
# ledger.sh: the harsh test network for a ledger (docs/contributing/harsh-network.md).  Source it after tests/e2e/notes/rig.sh.
# shellcheck source=tests/harsh/periods.sh
. "$root/tests/harsh/periods.sh"
block_ms=${DSDN_BLOCK_MS:-500}

start_celestia() { start_devnet --chain-id celestia --keep "$(harsh_number window)" --blocks "celestia=$block_ms" --first-blocks 3; }

found_harsh_ledger() {
    # shellcheck disable=SC2046
    found_ledger --unsafe $(harsh_parameters "$block_ms" attest_every origin_lag_max fork_window clock_step_ms direct_free_ms)
}

has_read() { # HOST HEIGHT
    local pattern=$'\ndsdn_log_height ([0-9]+)'
    [[ $(fetch "${address[$1]}/metrics") =~ $pattern ]] && ((BASH_REMATCH[1] >= $2))
}

# Adds that many blocks and a few more, in steps that overtake no host and make no batch stale.
pass_period() { # NAME HOST...
    local host left step=$(($(harsh_number origin_lag_max) / 12))
    for ((left = $(harsh_number "$1") + 2 * step; left > 0; left -= step)); do
        call devnet.Produce "[$step]" >/dev/null
        call devnet.Info '[]' >info
        for host in "${@:2}"; do await has_read "$host" "$(number head info)" || fail "$host does not read Celestia"; done
    done
}
