#!/bin/bash
# Checks that the SDKs and the newest section of the changelog have the version of the programs.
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
exit $failed
