# shellcheck shell=bash disable=SC2154
# light_node_steps.sh: what a pilot does with its light nodes, through scripts/light-node.py and the playbook's celestia_account.py.
# test_light_node.sh runs it with a stand-in, and celestia-test with Celestia's own programs.  Both put `celestia` into PATH, and give:
#
#   $chain, ${endpoints[0..1]}, ${rpc_port[a|b|c]}, $switch_s (how long an endpoint may fail)
#   start_endpoint N, stop_endpoint N, faucet ADDRESS UTIA, reset_chain (which changes $chain)

declare -A launcher address
kept=5

launch() { # NODE [NAME=VALUE...]
    local script=(env -C "pilot-$1" "DSDN_CELESTIA_NETWORK=$chain" "DSDN_CELESTIA_ENDPOINTS=${endpoints[*]}" "DSDN_CELESTIA_PATIENCE=$switch_s"
        "${@:2}" python3 "$tests_folder/../scripts/light-node.py")
    mkdir -p "pilot-$1"
    "${script[@]}" init --rpc.port "${rpc_port[$1]}" >"pilot-$1.log" 2>&1 </dev/null || fail "no store: $(tail "pilot-$1.log")"
    "${script[@]}" run --rpc.port "${rpc_port[$1]}" --log.level warn >>"pilot-$1.log" 2>&1 </dev/null &
    launcher[$1]=$!
}
halt() { # NODE...
    local name
    for name; do
        [ -z "${launcher[$name]:-}" ] || { kill "${launcher[$name]}" && wait "${launcher[$name]}"; } || fail "$name did not stop well"
        unset "launcher[$name]"
    done
}
with_account() { # NODE ACTION ADDRESS...
    python3 "$tests_folder/../packaging/ansible/files/celestia_account.py" --port "${rpc_port[$1]}" --token-file "pilot-$1/token.write" \
        "$2" "$patience" "${@:3}"
}
height_at() { # NODE METHOD
    curl -s -m 20 -H "Authorization: Bearer $(tail -n 1 "pilot-$1/token.write")" -H 'Content-Type: application/json' \
        -d '{"jsonrpc":"2.0","id":1,"method":"'"$2"'","params":[]}' "http://127.0.0.1:${rpc_port[$1]}" | jq -ern input.result.header.height 2>/dev/null
}
has_height() { (($(height_at "$1" header.LocalHead || echo 0) >= $2)); } # NODE HEIGHT
has_funds() { with_account a synced | jq -e ".utia >= $1" >/dev/null; }      # UTIA
level() { ends "$1" with_account a level "${address[@]}"; }                  # STATUS
are_level() { # UTIA: all have that, but for the fees
    jq -e --arg a "${address[a]}" --argjson share "$1" \
        '.balances | (del(.[$a]) | [.[] | . - $share | fabs < 5000] == [true, true]) and .[$a] <= $share and .[$a] > $share - 20000' out >/dev/null ||
        fail "the accounts do not have $1 utia each: $(cat out)"
}

first_day() {
    local name tail
    start_endpoint 0 && start_endpoint 1
    launch c
    await has_height c $((3 * kept)) || fail "no light node: $(tail pilot-c.log)"
    [ "$(height_at c header.Tail)" = 1 ] || fail "a node has skipped the sync without leave"
    for name in a b; do launch $name DSDN_CELESTIA_SKIP_SYNC=$kept; done
    for name in a b c; do
        ends 0 with_account $name synced
        address[$name]=$(jq -r .address out)
    done
    ends 0 with_account a address
    says "\"${address[a]}\""
    tail=$(height_at a header.Tail)
    ((tail >= 2 * kept)) || fail "the sync was not skipped: the oldest header is $tail"
    says "leaving out the headers before $tail" pilot-a.log
    says "SyncFromHeight = 0" pilot-a/store/config.toml
    pgrep -a -P "${launcher[a]}" >out
    says "--core.ip"
    nowhere "the node that serves has SyncFromHeight" -F -e --node.config -- out
    nowhere "the account's secret words are in the log" MNEMONIC -- pilot-a.log
    halt a
    launch a DSDN_CELESTIA_SKIP_SYNC=$kept
    ends 0 with_account a synced
    [ "$(height_at a header.Tail)" = "$tail" ] || fail "a restart has moved the oldest header"

    # The payer's node has started before its account existed.
    level 0
    says '"paid": {}'
    faucet "${address[a]}" 3000000
    await has_funds 3000000 || fail "the faucet's TIA has not come"
    level 0
    are_level 1000000
    level 0
    says '"paid": {}'
}

endpoints_fail() {
    says "using the consensus endpoint ${endpoints[0]}" pilot-a.log
    stop_endpoint 0
    until_says "using the consensus endpoint ${endpoints[1]}" pilot-a.log
    faucet "${address[a]}" 1500000
    await has_funds 2400000 || fail "no balance through the second endpoint"
    level 0
    are_level 1495000

    halt a b c
    stop_endpoint 1
    launch a
    await has_height a 1 || fail "a node without an endpoint cannot read: $(tail pilot-a.log)"
    says "can read, but not post" pilot-a.log
    start_endpoint 0
    await has_funds 1400000 || fail "the node has not gone back to an endpoint: $(tail pilot-a.log)"
}

chain_is_reset() {
    local old=$chain
    halt a b c
    reset_chain
    launch a DSDN_CELESTIA_SKIP_SYNC=$kept
    ends 0 with_account a synced
    says "{\"address\": \"${address[a]}\", \"chain\": \"$chain\", \"utia\": 0}"
    [ "$(ls -A pilot-a/headers)" = "$old"$'\n'"$chain" ] || fail "the chains do not have a store each: $(ls -A pilot-a/headers)"
    halt a

    # The store of release 0.5.0 has its headers in place of the link.
    rm pilot-a/store/data && mv "pilot-a/headers/$chain" pilot-a/store/data && : >pilot-a/store/data/mark
    launch a
    ends 0 with_account a synced
    [ -e "pilot-a/headers/$chain/mark" ] || fail "the headers of an older store are lost"
    halt a
}
