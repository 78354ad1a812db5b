#!/bin/bash
# The key that opens a user's files: made, taken over, cut into shares, and put together again; never replaced, never printed.
# usage: test_keys.sh DIRECTORY with dsdn
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
dsdn=$(realpath "$1")/dsdn
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
export DSDN_HOME=$work/home LC_ALL=C

refuses 2 "dsdn keys make" "$dsdn" keys
[ -e home ] && fail "asking for a key made its folder"
ends 0 "$dsdn" keys make
public=$(cat out)
[ ${#public} = 64 ] || fail "a public key: $public"
[ "$(stat -c %a home/key)" = 600 ] || fail "the key file is readable by other users"
ends 0 "$dsdn" keys
says "$public" out
refuses 2 "home/key" "$dsdn" keys make

# ---- the address needs no network
ends 0 "$dsdn" address
address=$(cat out)
ends 0 "$dsdn" address "$address"
says "$public" out
ends 0 "$dsdn" address --home nowhere --key home/key
says "$address" out
refuses 2 "no key in nowhere/key" "$dsdn" address --home nowhere

# ---- shares
refuses 1 "-o FILE" "$dsdn" keys share
refuses 1 "--output has no effect without \`share\`" "$dsdn" keys -o x --key nothing
refuses 1 "not 4 of 3" "$dsdn" keys share -o x --needed 4
ends 0 "$dsdn" keys share -o share --shares 5 --needed 3
[ "$(stat -c %a share-1 share-5 | sort -u)" = 600 ] || fail "others can read the shares"
[ -e share-6 ] && fail "more shares than asked for"
refuses 2 "no key in nothing" "$dsdn" keys share -o share --key nothing
mv share-1 first
refuses 2 "share-2" "$dsdn" keys share -o share --shares 5
[ -e share-1 ] && fail "shares of two cuts are mixed"
mv first share-1
secret=$(cat home/key)
grep -rqF "$secret" out err share-* && fail "the key itself stands where it must not"

mv home lost
refuses 6 "1 more" "$dsdn" keys recover share-1 share-4
sed 's/.$/x/' share-2 >typo
refuses 4 "typo" "$dsdn" keys recover share-1 typo share-4
[ -e home/key ] && fail "a key that was not recovered is there"
ends 0 "$dsdn" keys recover share-4 share-2 share-1
says "$public" out
cmp home/key lost/key || fail "another key"
refuses 2 "move it away first" "$dsdn" keys recover share-4 share-2 share-1

# ---- taken over
ends 0 "$dsdn" keys import lost/key --key other
says "$public" out
chmod 644 lost/key
refuses 1 "the key file is readable by other users" "$dsdn" keys import lost/key --key third
refuses 1 "takes one file" "$dsdn" keys import
refuses 1 'unknown subcommand `keys sell' "$dsdn" keys sell
refuses 1 "cara memakainya" "$dsdn" keys sell --language id
exit $failed
