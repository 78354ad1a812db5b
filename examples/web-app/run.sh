#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network

url=$(dsdn deploy . --public)
echo "$url"
# The gateway serves it once it has read the same batch of the log.
curl -fsS --retry 8 --retry-all-errors "${url}api/count" --data "one two three" | expect '{"words": 3}'
dsdn logs web-app | expect "counted 3 words"
