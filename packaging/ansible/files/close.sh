#!/bin/sh
# Takes this machine out of its network, and prints where its data is now.  It can be repeated.
# usage: close.sh ROLE
set -eu
for service in "dsdn-$1" dsdn-celestia prometheus prometheus-alertmanager; do
    [ "$(systemctl show --property LoadState --value "$service")" = not-found ] || systemctl disable --quiet --now "$service" >&2
done

# The invitation or ticket is the old network's.
[ ! -e "/etc/dsdn/$1.env" ] || sed -i '/^DSDN_JOIN=/d; /^DSDN_NODE_INVITATION=/d' "/etc/dsdn/$1.env"

# Headers that are not yet in a chain's own folder would be taken for those of the next chain.
headers=/var/lib/dsdn-celestia/store/data
[ -L $headers ] || rm -rf $headers

data=/var/lib/private/dsdn-$1
if [ -d "$data" ]; then
    closed=$data.closed-$(date -u +%Y%m%dT%H%M%S)
    mv -T "$data" "$closed"
    echo "The old network's data is in $closed."
else
    echo "This machine has no network's data."
fi
[ ! -L "/var/lib/dsdn-$1" ] || rm "/var/lib/dsdn-$1"
