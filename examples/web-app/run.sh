#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network

url=$(dsdn deploy . --public)
echo "$url"
curl -fsS "${url}api/count" --data "one two three" | expect '{"words": 3}'
dsdn logs web-app | expect "counted 3 words"
