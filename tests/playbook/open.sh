# shellcheck shell=bash disable=SC2154,SC2034
# The page, up to the open network.

does "cp /shared/first/* .; $(command_with 'apt install' | sed 's/apt install/& -y/'); $(command_with 'cp /usr/share')"
is_refused "Replace each example.org"
for n in 1 2 3; do founders[n]=$(dsdn key "founder$n.key"); done
short=$(echo --parameter={ring_wait_ms=0,validator_epoch_ms=1000,ceremony_ms=40000,complaint_ms=5000})
edit_inventory "/node4/d
s/\.example\.org:/.lab:/
/- tls:/d; s/- celestia-testnet.*/- 11.0.0.1:9090\n      - 11.0.0.1:9091/
s/KEY1/${founders[1]}/; s/KEY2/${founders[2]}/; s/KEY3/${founders[3]}/
s/ansible_user: root.*/ansible_user: admin\n    ansible_become: true\n    ansible_become_password: $sudo_password/
/email_configs:/,/auth_password/c\\      webhook_configs: [{url: 'http://11.0.0.1:8080$hook_path', http_config: {authorization: {credentials: '$hook_token'}}}]
s/dsdn_create_options: \"\"/dsdn_create_options: --unsafe $short/
s/^\(validators\|spare\):/&\n  vars: {dsdn_options: --idle 10000}/"
bring_images

hold_apt_lists v1
is_refused "needs at least 0.15"
funded=$(sed -n '1,/Wait for the light node to sync/s/.*Send TIA only to \([a-z0-9]*\) on mocha-5.*/\1/p' out)
[ -n "$funded" ] && [ "$(grep -c ' on mocha-5 has 0.0 TIA' out)" = 5 ] || fail "the accounts are not shown: $(cat out)"
faucet "$funded" 500000000
play pilot -vvv # which prints the arguments and the result of every task
[ "$(grep -c ' on mocha-5 has \(100\|99\.9\)' out)" -ge 5 ] || fail "the accounts are not level: $(grep ' TIA' out)"
must v1 'journalctl -u dsdn-celestia | grep "leaving out the headers" && ! grep SKIP_SYNC /etc/dsdn/celestia.env'
must v2 'journalctl -u dsdn-celestia | grep "endpoint 11.0.0.1:9091"'

must gateway "systemctl is-active prometheus"
for name in "${servers[@]}"; do
    nowhere "$name has a secret of the wallet" -Ff <(cat "$(files_of laptop)"/home/owner/.dsdn/{key,operators/?}) -- "$(files_of "$name")"/{etc,home,root,tmp,var}/
done
does '! find ~ ! -user owner | grep .'
! on laptop curl -s -m 2 -o /dev/null http://v1.lab:45832/metrics || fail "others than the gateway reach a validator's HTTP port"
! on laptop curl -s -m 2 -o /dev/null http://gateway.lab:9093/ || fail "Alertmanager is open to others"
