#!/bin/bash
# Commands on an outdated network: they read and pay rent.  Every other write is refused with one message, and costs nothing.
# usage: test_outdated_commands.sh DIRECTORY with the programs and old_genesis
set -u
# shellcheck source=tests/e2e/economy.sh
. "$(dirname "$0")/economy.sh" "$1"
profile=""
add_account owner 1000
add_key friend node
mkdir folder
echo hello >folder/index.html
printf '\0asm\1\0\0\0\1\4\1\x60\0\0\3\2\1\0\5\3\1\0\1\7\x13\2\6memory\2\0\6_start\0\0\x0a\4\1\2\0\x0b' >empty.wasm
cat >declare.json <<END
{"type": "ObjectDeclared", "payload": {"object": "${key[node]}", "owner": "${key[owner]}", "size": "5", "chunk_count": 1,
 "rf": 1, "visibility": 0, "enc": 0, "manifest": null}}
END

# The commands share a home with the owner's key.
begin() { # MAJOR
    major=$1
    [ -z "${pid[devnet]:-}" ] || { stop coordinator && stop devnet; }
    rm -rf devnet coordinator home genesis.json
    start_devnet
    write_genesis 0
    succeeds old_genesis "$major" genesis.json
    start_coordinator
    succeeds dsdn init --home home --genesis genesis.json --coordinator "$http" --da "$url" --token-file token.write
    cp owner.key home/key
}
export DSDN_HOME=$work/home
refused() { # COMMAND ARGUMENT...
    refuses 1 "this network runs protocol $major.0.0, and must upgrade" dsdn "$@"
    [ ! -s out ] || fail "dsdn $* has printed: $(<out)"
}
rent_has() { # FILTER
    ends 0 dsdn rent --json
    jq -e ".details | $1" out >/dev/null || fail "not $1: $(<out)"
}

echo "== protocol 6.0.0"
begin 6
ends 0 dsdn stake "${key[node]}" 1 --yes
ends 0 dsdn rent --json
balance=$(jq -r .details.balance out)
for rehearsal in "" --dry-run; do
    refused upload folder/index.html $rehearsal
    refused sync folder dsdn://site $rehearsal
    refused backup folder $rehearsal
    refused delete index.html $rehearsal
    refused lock index.html 30d --yes $rehearsal
    refused market order 1 --hours 1 --price 1 --yes $rehearsal
done
for subject in folder/index.html folder empty.wasm; do refused estimate $subject; done
refused bucket create photos
refused deploy folder --public --yes
refused run --public empty.wasm
refused node retire "${key[node]}"
refused send declare.json
refused send declare.json --direct
for reading in list status "bucket list" "service list" "market book" invoice; do
    # shellcheck disable=SC2086
    ends 0 dsdn $reading
done
rent_has ".balance == \"$balance\""
! row_is object true || fail "something was declared: $(rows object)"

ends 0 dsdn rent pay 5
rent_has '.paid == "500000000" and .funds.renews'
ends 0 dsdn bucket fund 2
ends 0 dsdn rent limit 7
rent_has '.spaces[0].limit == "700000000" and .spaces[0].balance == "200000000"'
ends 0 dsdn rent auto off
rent_has '.funds.renews | not'
ends 0 dsdn pay "${key[friend]}" 3 --yes
refused rent withdraw all

echo "== protocol 2.0.0"
begin 2
refused upload folder/index.html
refused rent auto on
refused market book
ends 0 dsdn rent pay 5
ends 0 dsdn rent renew
ends 0 dsdn pay "${key[friend]}" 3 --yes
rent_has '.paid == "500000000"'
finish
