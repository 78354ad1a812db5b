#!/bin/sh
# Prints what the playbook must know of a machine, as one line of JSON.  It needs no Python, and installs that for Ansible's modules.
# apt.sh goes before it.
# usage: survey.sh SERVICE WATCHER
#
#   package      the hash of the installed package, if the playbook has installed it
#   has_joined   the service has a network
#   stamps       of each service: null if it does not run, and "" if it has no stamp or would not start after a reboot
#   has_celestia_unit, has_old_celestia_unit   the light node's unit is there from the package, or from the playbook of release 0.5.0
#   watcher      the addresses of the machine that sends the alerts
set -eu
[ -d /run/systemd/system ] && command -v apt-get >/dev/null || { echo "this machine is not Debian with systemd" && exit 1; }
if ! command -v python3 >/dev/null; then
    update_lists
    install_packages python3
    echo "installed Python"
fi

stamp_of() { # SERVICE
    pid=$(systemctl show --property MainPID --value "$1")
    if [ "$pid" = 0 ]; then
        echo null
    elif systemctl is-enabled --quiet "$1"; then
        echo "\"$(tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^PLAYBOOK_STAMP=//p')\""
    else
        echo '""'
    fi
}

has() { if [ -e "$1" ]; then echo true; else echo false; fi; }

package='' version='' stamps=''
[ ! -s /var/cache/dsdn.installed ] || read -r package version </var/cache/dsdn.installed
[ -z "$package" ] || [ "$(dpkg-query -W -f '${db:Status-Status} ${Version}' dsdn 2>/dev/null)" = "installed $version" ] || package=''
for service in "$1" dsdn-celestia prometheus prometheus-alertmanager; do
    stamps="$stamps, \"$service\": $(stamp_of "$service")"
done
watcher=$(getent ahosts "$2" | sed -n 's/^\([^ ]*\) *STREAM.*/"\1"/p' | sort -u | paste -sd,)
[ -n "$watcher" ] || { echo "this machine cannot resolve $2; check the name, and its DNS record" && exit 1; }
echo "{\"package\": \"$package\", \"has_joined\": $(has "/var/lib/$1/dsdn.toml"), \"stamps\": {${stamps#, }}, \"watcher\": [$watcher]," \
    "\"has_celestia_unit\": $(has /usr/lib/systemd/system/dsdn-celestia.service)," \
    "\"has_old_celestia_unit\": $(has /etc/systemd/system/dsdn-celestia.service)}"
