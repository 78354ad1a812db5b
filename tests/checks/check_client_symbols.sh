#!/bin/bash
# The client library exports exactly its header, and cannot print to the terminal, catch signals, exit or change the process.
# usage: check_client_symbols.sh SOURCE_DIRECTORY libdsdn-client.so libdsdn_client.a
set -u -o pipefail
export LC_ALL=C
header=$1/client/dsdn.h shared=$2 static=$3
failed=0
fail() {
    echo "FAIL: $*"
    failed=1
}
names() { nm "$@" | awk 'NF >= 2 && $(NF - 1) != "A" { sub(/@.*/, "", $NF); print $NF }' | sort -u; }

declared=$({
    sed -nE 's/^(int |void |const uint8_t \*)(dsdn_[a-z_]+)\(.*/\2/p' "$header"
    printf 'dsdn_error_%s\n' exit format name
} | sort)
[ "$(wc -l <<<"$declared")" -gt 20 ] || fail "too few functions were found in $header"
diff <(echo "$declared") <(names -D --defined-only "$shared") || fail "the header (<) and the exports (>) differ"
readelf -d "$shared" | grep -F 'soname: [libdsdn-client.so.1]' >/dev/null || fail "the soname is not libdsdn-client.so.1"

imports=$(names -D --undefined-only "$shared")
grep -qx malloc <<<"$imports" || fail "the imports were not found"
grep -xE 'std(out|err)|(__)?v?d?printf(_chk)?|puts|putchar|perror|v?(err|warn)x?|(__sysv_|bsd_)?signal|sigaction|sigprocmask|pthread_sigmask|_?exit|_Exit|mallopt|(un)?setenv|putenv|setlocale|umask|chdir|setrlimit(64)?|fork' <<<"$imports" &&
    fail "the library imports these"

# The simulator links the static library together with the daemons, and gives it time and the network through net/.
names -g --defined-only "$static" | grep -vE '^(dsdn|agent|client)_' && fail "these symbols have no prefix"
names --undefined-only "$static" | grep -xE 'p?poll|select|u?sleep|nanosleep|clock_gettime|time|pthread_create|getenv' && fail "client/ calls these"
nm "$static" | grep -E ' [bBcC] ' && fail "client/ has these mutable variables"
exit $failed
