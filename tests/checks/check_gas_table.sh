#!/bin/bash
# Every event that a batch can carry has a row in the manual's table of time per gas.
# usage: check_gas_table.sh SOURCE_DIRECTORY
set -euo pipefail
cd "$1"
events=$(awk -F ', *' '/^EVENT\(/ && FILENAME !~ /neutral/ { print $4 }' roles/*/events.def | sort)
rows=$(awk '/^#/ { inside = $0 == "#### Time per gas" } inside && $1 == "|" && $4 ~ /^[0-9]/ { print $2 }' bench/README.md | sort)
missing=$(comm -23 <(echo "$events") <(echo "$rows") | xargs)
[ -n "$events" ] || { echo "roles/ declares no event"; exit 1; }
[ -z "$missing" ] || { echo "bench/README.md lacks the time per gas of $missing; bench-gas prints it"; exit 1; }
echo "$(wc -l <<<"$events") events"
