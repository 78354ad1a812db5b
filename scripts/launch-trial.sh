# shellcheck shell=bash disable=SC2154,SC2034
# launch-trial.sh: the trial network of launch-check, which sources this file.  It stands in for the playbook of packaging/ansible: the wallet
# runs the same commands, but each machine is a process at a loopback address, and all hosts share one Celestia node and its account.

# Gas, from runs on dsdn-devnet, rounded up.  An idle network posts a batch a minute.
gas_to_open=8000000 gas_to_replace=4500000 gas_an_hour=5500000
lowest_price=0.004 # utia for a unit of gas

# ---- the cost ----

ask_node() { # METHOD FILTER: prints that part of the result.  The token is in no argument list.
    curl -s -m 30 -K <(tr -d '\r' <"$token" | awk 'NF == 1 { print "header = \"Authorization: Bearer " $1 "\"" }') \
        -H 'Content-Type: application/json' -d "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"$1\",\"params\":[]}" "$url" |
        jq -enr "input.result | $2" 2>/dev/null
}
balance() { ask_node state.Balance '.amount | select(test("^[0-9]{1,18}$"))'; }
calculate() { LC_ALL=C awk "BEGIN { printf \"%.$1f\", $2 }"; } # DECIMALS EXPRESSION
tia() { calculate 4 "($1) / 1e6"; }                            # UTIA

# A token that is no JWT, such as a proxy's, does not tell.
is_read_only() {
    jq -eR 'split(".")[1] // empty | gsub("-"; "+") | gsub("_"; "/") | @base64d | fromjson | .Allow | arrays | all(. != "write")' \
        "$token" 2>/dev/null | grep -qx true
}

say_cost() {
    local gas=0 needed
    [ -e "$dir/done.adopt" ] || gas=$gas_to_open
    [[ -z $replace || -e $dir/done.replace ]] || gas=$((gas + gas_to_replace))
    needed=$(calculate 0 "($gas + $gas_an_hour / 4) * $lowest_price")
    echo "account   $(ask_node state.AccountAddress strings) on $chain has $(tia "$funds") TIA"
    echo "cost      about $(tia "$needed") TIA for the check, and $(tia "24 * $gas_an_hour * $lowest_price") TIA a day while the network runs"
    echo "          at the lowest gas price, $lowest_price utia; the node pays more when blocks are full"
    echo "limit     the network stops when the account has lost $limit TIA"
    ((funds >= needed)) || refuse "the account has too little; send it TIA"
    ((limit_utia >= needed)) || refuse "the check would not end within --limit"
}

test_node() {
    ! is_read_only || refuse "the token in $token cannot publish; use one that allows \`write\`"
    chain=$(ask_node header.NetworkHead '.header.chain_id | select(test("^[ -~]+$"))') ||
        refuse "the Celestia node does not answer, or refuses the token"
    [ "$chain" != celestia ] || refuse "this node is on Celestia's mainnet; open a network there with docs/guide/public-network.md"
    [[ ! -e $dir/chain || $(<"$dir/chain") = "$chain" ]] || refuse "$dir has a network on another chain; choose a new --dir"
    funds=$(balance) || refuse "the node does not tell its balance; start it with --core.ip"
    limit_utia=$(calculate 0 "$limit * 1e6")
    if [ ! -e "$dir/ticket" ]; then
        echo "testing the node, which costs nothing"
        answers=$("$here/live-test" "$url" --token-file "$token" --bin "$bin" 2>&1) || {
            grep -v '^ok ' <<<"$answers" >&2
            [ -n "$force" ] || refuse "the node does not answer as DSDN expects; --force goes on"
        }
    fi
    say_cost
}

spent=0 polled=$SECONDS seen=$SECONDS
count_spending() { # a deposit is not counted
    local now
    polled=$SECONDS
    now=$(balance) || return 0
    ((now >= funds)) || spent=$((spent + funds - now))
    funds=$now seen=$SECONDS
}
keep_limit() {
    ((SECONDS < polled + 3)) || count_spending
    ((SECONDS < seen + 300)) || die "the node has not told its balance for five minutes"
    ((spent < limit_utia)) || { echo "limit     $limit TIA are spent" && exit; }
}

# ---- the machines ----

# The validators are 1 to 4, the spare is 5, the nodes are 6 to 9, and the gateway is 10.  The folder of an earlier release has no spare.
address() { echo "$subnet.$1:45831"; }
http() { echo "$subnet.$1:45832"; }
start_machine() { start "$1$2" "dsdn-$1" "${@:3}" --data "$1$2" --peers "$(address "$2")" --http "$(http "$2")"; } # host|node NUMBER
start_host() { start_machine host "$@" --da "$url" --token-file "$token"; }
start_node() { start_machine node "$@" --join "$(<ticket)" --zone "zone$1" --capacity 10 --compute 1; }
join_host() { start_host "$1" join "$2"; }
join_node() { start_node "$1" --invitation "$2"; }

has_invited() { (($(grep -c ' dsdninvite' command.out) >= $1)) || has_ended; }
invite() { # JOIN NUMBERS COMMAND...: these machines get the invitations of the command
    local n invitation count=0
    : >command.out
    start command dsdn-host "${@:3}"
    for n in $2; do
        await "an invitation" has_invited $((count += 1))
        invitation=$(grep -o 'dsdninvite.*' command.out | sed -n ${count}p)
        [ -z "$invitation" ] || "$1" "$n" "$invitation"
    done
    end_command "dsdn-host $3"
    ! grep -q '^ticket ' command.out || { sed -n 's/^ticket //p' command.out >ticket.new && mv ticket.new ticket; }
}

is_ready() { curl -sf -m 10 -o /dev/null "http://$1/ready"; }
renew_ticket() { dsdn peers invite --data host2 >ticket.new 2>ticket.log && mv ticket.new ticket; }

open_trial() {
    local n name
    if [ -e ticket ]; then
        for n in 1 2 3 4 5; do [ ! -e "host$n/dsdn.toml" ] || start_host $n run; done
    else
        echo "creating the network, which takes about a quarter of an hour"
        echo "$profile" >profile
        invite join_host '1 2 3 4 5' create launch-check "$subnet".{1,2,3,4}:45831 --profile "$profile" --spare "$(address 5)" \
            --founder "$FOUNDER1" --founder "$FOUNDER2" --founder "$FOUNDER3" ${parameters[0]+--unsafe} "${parameters[@]}"
    fi
    await "a ticket" renew_ticket
    if [ -e done.adopt ]; then
        for n in 6 7 8 9; do start_node $n; done
    else
        invite join_node '6 7 8 9' adopt "$subnet".{6,7,8,9}:45831
        : >done.adopt
    fi
    start gateway dsdn-ingress --join "$(<ticket)" --data gateway --peers "$(address 10)" --listen "$GATEWAY:45850"
    for name in "${!pids[@]}"; do await "\"ready\" from $name" is_ready "$(http_of "$name")"; done
    cp ticket "$desk"
}

http_of() { if [ "$1" = gateway ]; then echo "$GATEWAY:45850"; else http "${1: -1}"; fi; } # NAME

# What the alerts are made of.
check_metrics() {
    local name
    for name in "${!pids[@]}"; do await "\"dsdn_ready 1\" in the metrics of $name" shows_ready "$name"; done
    echo "skipped   sending an alert, because the trial has no Prometheus; the metrics of all ${#pids[@]} machines were read"
}
shows_ready() { curl -sf -m 10 "http://$(http_of "$1")/metrics" | grep -qx 'dsdn_ready 1'; }

destroy_host() {
    echo "destroying host 1 and replacing it, which takes about a quarter of an hour"
    : >done.destroy
    [ -z "${pids[host1]:-}" ] || { kill -9 "${pids[host1]}" && wait "${pids[host1]}"; } 2>/dev/null
    unset 'pids[host1]'
    rm -rf host1
    [ -n "${pids[host5]:-}" ] || invite join_host 5 replace "$LOST" "$SPARE"
}

# The page's audit reads from peers.  This one reads Celestia, and must arrive at the state that the wallet sees.
audit_celestia() {
    local sequence state_root
    run dsdn balance --json --level 3
    read -r sequence state_root < <(jq -r '"\(.audit.batch.sequence) \(.audit.state_root)"' command.out)
    run dsdn-replay --verify "celestia:$url" --genesis wallet/genesis.json --token-file "$token" --state audit --require canonical \
        --to "seq:$sequence" --expect-root "$state_root"
    cp command.out audit.txt
    grep -q canonical audit.txt || die "the audit has no verdict"
    echo "ok        the log on $chain is canonical through batch $sequence"
}
