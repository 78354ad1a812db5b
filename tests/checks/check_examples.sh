#!/bin/bash
# Every folder of examples/ has a test: a script whose row in tests/tiers.txt covers that folder, and whose commands name it.
# usage: check_examples.sh SOURCE_DIRECTORY
set -u
cd "$1" || exit 1

has_test() { # NAME
    local script
    while read -r script _; do
        grep -qE "^[^#]*(example |--template |examples/|scripts/examples.* )$1([ /\"]|$)" "tests/e2e/$script" && return
    done < <(grep -E "^test_\w+\.sh .*[ ,]examples/$1(,|$)" tests/tiers.txt)
    return 1
}

failed=0
for folder in examples/*/; do
    has_test "$(basename "$folder")" && continue
    echo "no test runs $folder: add it to tests/e2e/test_example_tools.sh, and to that test's row in tests/tiers.txt"
    failed=1
done
exit $failed
