#!/bin/sh
# Prints what the playbook must know of a machine, as one line of JSON.  It needs no Python, and installs that for Ansible's modules.
# usage: survey.sh SERVICE WATCHER
#
#   package      the hash of the installed package, if the playbook has installed it
#   has_joined   the service has a network
#   stamps       of each service: null if it does not run, and "" if it has no stamp or would not start after a reboot
#   watcher      the addresses of the machine that sends the alerts
set -eu
[ -d /run/systemd/system ] && command -v apt-get >/dev/null || { echo "this machine is not Debian with systemd" && exit 1; }
if ! command -v python3 >/dev/null; then
    apt-get -q update
    DEBIAN_FRONTEND=noninteractive apt-get -q -y -o DPkg::Lock::Timeout=600 install --no-install-recommends python3 </dev/null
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

package='' version='' has_joined=false stamps=''
[ ! -s /var/cache/dsdn.installed ] || read -r package version </var/cache/dsdn.installed
[ -z "$package" ] || [ "$(dpkg-query -W -f '${db:Status-Status} ${Version}' dsdn 2>/dev/null)" = "installed $version" ] || package=''
[ ! -e "/var/lib/$1/dsdn.toml" ] || has_joined=true
for service in "$1" dsdn-celestia prometheus prometheus-alertmanager; do
    stamps="$stamps, \"$service\": $(stamp_of "$service")"
done
watcher=$(getent ahosts "$2" | sed -n 's/^\([^ ]*\) *STREAM.*/"\1"/p' | sort -u | paste -sd,)
[ -n "$watcher" ] || { echo "this machine cannot resolve $2; check the name, and its DNS record" && exit 1; }
echo "{\"package\": \"$package\", \"has_joined\": $has_joined, \"stamps\": {${stamps#, }}, \"watcher\": [$watcher]}"
