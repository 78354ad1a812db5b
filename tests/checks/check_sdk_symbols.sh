#!/bin/bash
# The SDK exports exactly its header and the checked-in list, and cannot print to the terminal, catch signals, exit or change the process.
# usage: check_sdk_symbols.sh SOURCE_DIRECTORY libdsdn-sdk.so
set -u -o pipefail
export LC_ALL=C
root=$1 library=$2
failed=0
fail() {
    echo "FAIL: $*"
    failed=1
}
names() { nm -D "$@" "$library" | awk 'NF >= 2 && $(NF - 1) != "A" { sub(/@.*/, "", $NF); print $NF }' | sort -u; }
declared() { sed -nE 's/^[a-z][a-z_ *]*[ *](dsdn_sdk_[a-z_]+)\(.*/\1/p' "$1" | sort; }

list=$root/sdks/c/exports.txt
diff "$list" <(names --defined-only) || fail "exports.txt (<) and the exports (>) differ"
diff "$list" <(declared "$root/sdks/c/dsdn_sdk.h") || fail "exports.txt (<) and the header (>) differ"
comm -13 "$list" <(declared "$root/tests/released/sdk-1/dsdn_sdk.h") | grep . && fail "these functions of version 1 were removed"
readelf -d "$library" | grep -F 'soname: [libdsdn-sdk.so.1]' >/dev/null || fail "the soname is not libdsdn-sdk.so.1"
readelf -d "$library" | grep -F libisal && fail "ISA-L is linked; add the new function to sdks/c/isal.c"
c++ -Wall -Werror -fsyntax-only -x c++ "$root/sdks/c/dsdn_sdk.h" || fail "the header is not C++"

# sigaction, _exit, chdir and the like are imported for the child process of the sandbox.  released_sdk checks the host's signals.
imports=$(names --undefined-only)
grep -qx malloc <<<"$imports" || fail "the imports were not found"
grep -xE 'std(out|err)|(__)?v?printf(_chk)?|puts|putchar|perror|v?(err|warn)x?|(__sysv_|bsd_)?signal|uv_signal_start|exit|_Exit|mallopt|(un)?setenv|putenv|setlocale|fork' <<<"$imports" &&
    fail "the library imports these"
exit $failed
