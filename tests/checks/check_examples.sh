#!/bin/bash
# Every folder of examples/ has a test: a script whose commands name it, and that says so in a line "# examples: NAME...".
# usage: check_examples.sh SOURCE_DIRECTORY
set -u
cd "$1" || exit 1

has_test() { # NAME
    local script
    while read -r script; do
        grep -qE "^[^#]*(example |--template |examples/|scripts/examples.* )$1([ /\"]|$)" "$script" && return
    done < <(grep -lE "^# examples:.* $1( |$)" tests/e2e/test_*.sh)
    return 1
}

failed=0
for folder in examples/*/; do
    has_test "$(basename "$folder")" && continue
    echo "no test runs $folder: add it to tests/e2e/test_example_tools.sh, and to that test's line '# examples:'"
    failed=1
done
exit $failed
