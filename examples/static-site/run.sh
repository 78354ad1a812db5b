#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network

url=$(dsdn deploy . --public)
echo "$url"
# The gateway serves it once it has read the same batch of the log.
curl -fsS --retry 8 --retry-all-errors "$url" | expect "Hello from DSDN"
curl -fsS "${url}style.css" | expect "color-scheme"
