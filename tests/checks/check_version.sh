#!/bin/bash
# Checks that the SDKs and the newest section of the changelog have the version of the programs, and that the demo and the
# manual's examples use the newest protocol.
#
#   tests/checks/check_version.sh [SOURCE_DIR]
set -uo pipefail
cd "${1:-$(dirname "$0")/../..}" || exit 2
version=$(sed -n 's/^project(dsdn VERSION \([0-9.]*\) .*/\1/p' CMakeLists.txt)
failed=0

check() { # check FILE PATTERN: the first version that follows the pattern
    local found
    found=$(grep -zoP "(?m)$2\K[0-9.]+" "$1" | tr '\0' '\n' | sed -n 1p)
    [[ -n $found && $found = "$version" ]] && return
    echo "$1 has version '$found', but CMakeLists.txt has '$version'"
    failed=1
}

check CHANGELOG.md '^## '
check sdks/node/package.json '"version": "'
check sdks/python/pyproject.toml '^version = "'
check sdks/rust/Cargo.toml '^version = "'
check sdks/rust/Cargo.lock '^name = "dsdn"\nversion = "'

# Measurements and the pages about earlier protocols may name any.
protocol=$(sed -n 's/^#define DSDN_PROTOCOL_NEWEST *DSDN_PROTOCOL(\([0-9]*\), \([0-9]*\), \([0-9]*\))$/\1.\2.\3/p' roles/protocol.h)
find README.md scripts/demo docs -type f \( -name '*.md' -o -name '*.1' -o -name demo \) \
    -not \( -name 'benchmarks*' -o -name 'earlier*' -o -name 'upgrad*' -o -path 'docs/formats/*' \) \
    -exec awk -v newest="${protocol:?roles/protocol.h names no protocol}" '
    function report(what) { print FILENAME ":" FNR ": " what ", but the newest is " newest; bad = 1 }
    match($0, /(--protocol[ =]|DSDN_PROTOCOL=)[0-9]+\.[0-9]+\.[0-9]+|^protocol +[0-9]+\.[0-9]+\.[0-9]+$/) {
        named = substr($0, RSTART, RLENGTH); sub(/.*[ =]/, "", named)
        if (named != newest) report("this example uses protocol " named)
    }
    END { exit bad }' {} + || failed=1
exit $failed
