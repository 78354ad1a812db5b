#!/bin/bash
# The preset `replay` links few libraries, agrees with the full program, and names what it left out.
# usage: test_auditor_build.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
source_dir=$(realpath "$(dirname "$0")/../..")
small=$source_dir/build/replay/bin/dsdn-replay
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1

"$bin/dsdn-replay" generate --seed 1 --shape busy --events 2000 -o log.dsdn >out || { fail "no log"; exit 1; }
ends 0 "$bin/dsdn-replay" --verify log.dsdn --require authorised
root=$(sed -n 's/^root: *//p' out)
"$source_dir/scripts/build" replay dsdn-replay || { fail "the preset does not build"; exit 1; }

readelf -d "$small" | sed -n 's/.*(NEEDED).*\[\(.*\)\.so.*/\1/p' >libraries
says libsodium libraries
grep -vxE 'lib(crypto|sodium|zstd|jansson|lmdb|curl|uv|wabt|stdc\+\+|gcc_s|m|c)|ld-linux.*' libraries && fail "it links these too"

succeeds "$small" --verify log.dsdn --expect-root "$root"
succeeds "$small" export log.dsdn -o directory/
succeeds "$small" --verify directory --expect-root "$root"
succeeds "$small" fixture check "$source_dir/replay-fixtures"

refuses 1 "left out of this build" "$small" serve log.dsdn
refuses 1 "left out of this build" "$small" query log.dsdn --table node --format sqlite -o nodes.db
refuses 1 "left out of this build" "$small" --verify quorum:127.0.0.1:1 --genesis "$source_dir/tests/released/genesis.json"
refuses 1 "left out of this build" "$small" --verify dsdnticketaaaa
