#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
needs erofs-utils command -v mkfs.erofs
on_development_network

echo Welcome | dsdn secret set counter GREETING
url=$(dsdn deploy . --public --name counter)
curl -fsS --retry 8 --retry-all-errors "$url" | expect "Welcome, visitor 1"
dsdn exec counter -- ls /data | expect visits.db
dsdn service delete counter --yes
