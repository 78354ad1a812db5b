#!/bin/sh
# Prints what helps to find a fault on this machine.  It reads no key, token or setting.
exec 2>&1
date -u
grep PRETTY_NAME /etc/os-release
dpkg-query -W dsdn
[ ! -e /usr/local/bin/celestia ] || /usr/local/bin/celestia version
df -h /var/lib

# Alertmanager quotes its receivers, also those of earlier inventories, whose secrets nobody knows any more.  So only these words pass.
reasons='Notify [a-z ]*failed|Loading configuration file failed|connection (refused|reset)|no such host|network is unreachable|i/o timeout'
reasons="$reasons|deadline exceeded|x509|STARTTLS|[Aa]uthentication|Unauthorized|Forbidden|chat not found|status code [0-9]{3}\b"

for service in dsdn-celestia dsdn-host dsdn-node dsdn-ingress prometheus prometheus-alertmanager; do
    systemctl is-enabled --quiet $service 2>/dev/null || continue
    systemctl status --no-pager --full --lines 0 $service
    journalctl --no-pager --quiet --lines 150 --unit $service |
        if [ $service = prometheus-alertmanager ]; then grep -oE "$reasons" | sort | uniq -c; else cat; fi
done
