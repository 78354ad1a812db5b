#!/bin/bash
# No two static libraries define the same symbol.  The linker would silently take whichever comes first.
# usage: check_unique_symbols.sh BUILD_DIRECTORY
set -euo pipefail
cd "$1"
nm --print-file-name --extern-only --defined-only --quiet ./{*,sinks/wasm,products/*,products/*/*}/lib*.a | awk '
    $2 ~ /^[BDRT]$/ {
        sub(/:[0-9a-f]*$/, "", $1)
        if ($3 in first) { print $3 " is defined in " first[$3] " and in " $1; failed = 1 }
        first[$3] = $1
    }
    END { exit failed }'
