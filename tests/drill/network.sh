# shellcheck shell=bash disable=SC2154,SC2034,SC2119,SC2120
# network.sh: the parts of the networks that the guides open.  Celestia is dsdn-devnet, and the wallet is on the machine `laptop`.

# Waits of minutes and hours are shortened to seconds.
short_waits=(--parameter ring_wait_ms=0 --parameter origin_lag_max=100 --parameter liveness_timeout_ms=120000)

start_celestia() { # OPTION...
    boot celestia laptop
    configure celestia devnet "DSDN_OPTIONS=--listen 0.0.0.0:26658 --chain-id mocha-5 --first-blocks 3 $*"
    must celestia 'cp /var/lib/dsdn-devnet/token.* /shared'
    cp shared/token.* .
    url=http://${ip[celestia]}:26658
    da="celestia:$url?namespace=$(printf '%038d' 0)6473646e2d6472696c6c"
    wallet=$(at laptop 'dsdn keys make' 2>err) || fail "no key: $(cat err)"
}
celestia() { call "devnet.$1" "[$2]" >out && says '"result"'; } # METHOD PARAMETER

invites() { ticket=$(at "$1" 'dsdn peers invite --data /var/lib/dsdn-coordinator' 2>err); }
join_wallet() { # MACHINE that gives the ticket
    await invites "$1" || fail "no ticket: $(cat err)"
    must laptop "dsdn init --join $ticket"
}

open_small_network() { # OPTION... of the genesis
    start_celestia
    boot co
    must co "cp /shared/token.write .; dsdn-coordinator init --network drill --feature-level 2 --account $wallet=100000 --key key --da '$da' \
        --token-file token.write -o genesis.json ${short_waits[*]} $*" DSDN_UNSAFE=1
    install_as a-coordinator co DA="$da"
    watch co.coordinator
    join_wallet co
}

new_node() { # MACHINE
    boot "$1"
    must "$1" 'mkdir -m 700 /var/lib/private{,/dsdn-node}; mount -t tmpfs -o size=8G disk /var/lib/private/dsdn-node'
    install_as a-node "$1" TICKET="$ticket"
    watch "$1.node"
}
adoption_code() { await at "$1" 'cat /var/lib/dsdn-node/adoption.code' 2>/dev/null; } # MACHINE

add_nodes() { # MACHINE...
    local name codes=
    for name; do new_node "$name"; done
    for name; do codes+=" $(adoption_code "$name")"; done
    must laptop "dsdn node adopt --yes $codes"
}

upload() { must laptop "head -c 200000 /dev/urandom >$1; dsdn upload $*"; } # NAME OPTION...
pay() { must laptop "dsdn pay $(dsdn key payee.key) 1 --yes"; }

close_port() { # MACHINE MATCH: drops what arrives there, except from Prometheus
    on "$1" nft "add table ip closed; add chain ip closed input { type filter hook input priority 0; }
                 add rule ip closed input iif eth0 ip saddr != 11.0.0.1 $2 reject" || fail "cannot set up the firewall"
}
open_ports() { on "$1" nft delete table ip closed; }
