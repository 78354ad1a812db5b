#!/bin/sh
# Prints what helps to find a fault on this machine.  It reads no key, token or setting.
exec 2>&1
date -u
grep PRETTY_NAME /etc/os-release
dpkg-query -W dsdn
[ ! -e /usr/local/bin/celestia ] || /usr/local/bin/celestia version
df -h /var/lib
for service in dsdn-celestia dsdn-host dsdn-node dsdn-ingress prometheus prometheus-alertmanager; do
    systemctl is-enabled --quiet $service 2>/dev/null || continue
    systemctl status --no-pager --full --lines 0 $service
    journalctl --no-pager --quiet --lines 150 --unit $service
done
