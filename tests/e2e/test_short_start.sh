#!/bin/bash
# dsdn-replay loads its libraries for the network and for SQLite only when a command needs them, and the packages still have them.
# usage: test_short_start.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs readelf
bin=$(realpath "$1")
PATH=$bin:$PATH
[ "$(uname -m)" = x86_64 ] || skip "only the program for x86-64 loads libraries lazily"
work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1

ends 0 dsdn-replay generate --seed 1 --events 10 -o log.dsdn
genesis=$(genesis_of log.dsdn)
LD_DEBUG=files LD_DEBUG_OUTPUT=loaded ends 0 dsdn-replay --verify log.dsdn --genesis "$genesis"
cat loaded.* >at-start
says "file=libsodium" at-start
! grep -E 'file=lib(curl|gnutls|ssl|microhttpd|ngtcp2|cares|sqlite3)' at-start || fail "the audit of a file has loaded these"

ends 0 dsdn-replay export log.dsdn --genesis "$genesis" --format sqlite -o log.db
says "SQLite format 3" log.db

# ---- packages take the list of libraries from the programs' headers ----
readelf -d "$bin/dsdn" >linked
readelf -p .rodata "$bin/dsdn-replay" | grep -oE '\blib[a-z0-9_]+\.so\.[0-9]+$' | sort -u >lazy
says libcurl lazy
while read -r library; do
    [[ $library = libOpenCL* ]] || says "[$library]" linked
done <lazy
! grep -E 'libjose|libseccomp' linked || fail "dsdn loads these, and never calls them"

# ---- a damaged library fails only the command that needs it ----
mkdir broken && : >"broken/$(grep libsqlite3 lazy)"
LD_LIBRARY_PATH=broken ends 0 dsdn-replay --verify log.dsdn --genesis "$genesis"
LD_LIBRARY_PATH=broken ends 2 dsdn-replay export log.dsdn --genesis "$genesis" --format sqlite -o other.db
says "this command needs the library libsqlite3" err
exit $failed
