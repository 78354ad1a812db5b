#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network

url=$(dsdn deploy . --public)
echo "$url"
curl -fsS "$url" | expect "Hello from DSDN"
curl -fsS "${url}style.css" | expect "color-scheme"
