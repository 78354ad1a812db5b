#!/bin/bash
# The object files of the reducers have no writable data, and use only the symbols that pure_symbols.txt allows.
# usage: check_purity.sh [--also PATTERN] OBJECT...      PATTERN is a regular expression for further symbols that they may use
set -euo pipefail
allowed=$(grep '^[A-Za-z_]' "$(dirname "$0")/pure_symbols.txt" | paste -sd'|')
[ "${1:-}" != --also ] || { allowed+="|$2" && shift 2; }
[ $# -ge 3 ] || { echo "only $# object files were given"; exit 1; }

# Constant tables that contain addresses are in .data.rel.ro, and nm gives them the class of writable data.
LC_ALL=C "${NM:-nm}" --format=sysv "$@" | awk -F ' *[|] *' -v allowed="^($allowed)\$" -v expected=$# '
    sub(/^Symbols from /, "")                          { object = $0; objects++ }
    $3 == "U" && $1 !~ allowed                         { print object, "uses", $1; failed = 1 }
    $3 ~ /^[BbDdCSsGg]$/ && $7 !~ /^\.data\.rel\.ro/   { print object, "has writable data", $1; failed = 1 }
    END {
        if (objects != expected) { print "nm listed", objects + 0, "of", expected, "object files"; failed = 1 }
        exit failed
    }'
echo "$# object files, pure"
