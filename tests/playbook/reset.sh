# shellcheck shell=bash disable=SC2154
# The page's steps for a reset of Mocha.  They open a second network, so this part runs only if PARTS names it, and must be the last.

must "${validators[0]}" 'cat /var/lib/dsdn-celestia/store/keys/account'
funded=$(tail -n 1 out)
processes >before
! laptop "$(command_with ansible/close.yml | sed 's/ -e .*//')" || fail "close.yml has run unasked"
says "add -e dsdn_close=my-pilot"
edit_inventory 's/mocha-5/mocha-6/'
is_refused "is on mocha-5, and cannot move to mocha-6"
processes | diff before - || fail "a refused run has restarted a service"

stop devnet && stop endpoint9090 && stop endpoint9091 && rm devnet.out accounts && start_celestia mocha-6
does "$(command_with ansible/close.yml); $(command_with 'mv ~/.dsdn')"
play celestia
says "Send TIA only to $funded on mocha-6"
faucet "$funded" 500000000
play pilot
does "jq -e '.payload.da_chain_id == \"mocha-6\"' ~/.dsdn/genesis.json; /usr/share/dsdn/launch-check --inventory inventory.yml --dir again --yes"
must "${validators[0]}" 'ls -d /var/lib/dsdn-celestia/headers/mocha-5 /var/lib/dsdn-celestia/headers/mocha-6 /var/lib/private/dsdn-host.closed-*/key'
