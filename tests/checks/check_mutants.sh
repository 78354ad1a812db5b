#!/bin/bash
# The text of every entry in tests/mutants occurs exactly once in its file, so that tests/tools/mutants can plant it.
#
#   check_mutants.sh SOURCE_DIR
set -euo pipefail
cd "$1"
export LC_ALL=C
file='' whole='' old='' begun='' entries=0 stale=0

check() {
    [ -n "$begun" ] || return 0
    entries=$((entries + 1))
    if [[ $whole != *"$old"* ]]; then
        echo "tests/mutants: $file does not contain: $old"
    elif [[ $whole == *"$old"*"$old"* ]]; then
        echo "tests/mutants: $file contains more than once: $old"
    else
        return 0
    fi
    stale=$((stale + 1))
}

while IFS= read -r row; do
    case $row in
    '= '*)
        file=${row#= } file=${file%%: *} whole=''
        [ ! -f "$file" ] || whole=$(<"$file")$'\n'
        ;;
    -*) old+=${begun:+$'\n'}${row#-} begun=1 ;;
    '')
        check
        old='' begun=''
        ;;
    esac
done < <(cat tests/mutants && echo)
echo "$stale of $entries entries are out of date"
[ "$entries" -gt 0 ] && [ "$stale" = 0 ]
