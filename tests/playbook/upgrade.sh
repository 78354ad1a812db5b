# shellcheck shell=bash disable=SC2154
# An upgrade of both programs stops at a bad change, and otherwise goes through the machines one at a time.  It also moves machines
# from the layout of release 0.5.0.

# It stops at a machine that is not ready afterwards, also in the next run.  Prometheus is not to count that outage; the upgrade starts it.
must gateway "systemctl stop prometheus"
processes >before
does "cp /shared/second/*.deb ."
edit_inventory 's/^    gateway.lab:/& {dsdn_options: --listen 127.0.0.1:45850}/'
for _ in 1 2; do is_refused "gateway.lab:45850 does not answer" "-e dsdn_patience=5"; done
[ "$(processes | diff before - | sed -n 's/^> \([^ ]*\).*/\1/p' | xargs)" = gateway ] || fail "the upgrade has gone past the gateway: $(processes)"

# Some machines are as the playbook of release 0.5.0 left them.
# shellcheck source=tests/playbook/old_layout.sh
. "$tests/playbook/old_layout.sh"
make_old v2 node1 gateway

does "cp /shared/second/*.tar.gz ."
edit_inventory 's/ {dsdn_options: --listen.*//'
play pilot
: >restarts
for name in "${servers[@]}"; do
    must "$name" 'dpkg-query -s dsdn | grep -x "Build: second"
        [ ! -e /usr/local/bin/celestia ] || grep -x "# Release second" /usr/local/bin/celestia
        service=$(basename /etc/systemd/system/dsdn-*.service.d .service.d)
        [ "$(readlink /proc/$(systemctl show -p MainPID --value $service)/exe)" = /usr/bin/$service ] # a replaced file is "deleted"
        for event in Exit Enter; do systemctl show -p Active${event}TimestampMonotonic --value $service; done'
    tail -n 2 out >>restarts
done
[ "$(grep -c '^[1-9]' restarts)" = $((2 * ${#servers[@]})) ] && sort -nc restarts || fail "the restarts overlap, or have another order: $(xargs <restarts)"
check_moved v2 node1 gateway
