#!/bin/bash
# A name gives its newest complete version on every machine that has the key, and the owner hears about rent in time.
# Programs that use the client library work on the same network.
# usage: test_names.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi
bin=$(realpath "$1")
source=$(realpath "$(dirname "$0")/../..")
run=$source/scripts/dev-run.sh
work=$(in_memory)
export LC_ALL=C DSDN_BLOCK_MS=100 DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
trap '"$run" stop; clean_up' EXIT
cd "$work" || exit 1
umask 022

store() { # store TEXT FILE OPTION...: sets $object
    echo "$1" >"$2"
    ends 0 dsdn upload "${@:2}"
    object=$(cut -c1-64 out)
}
gives() { # gives TEXT NAME OPTION...
    ends 0 dsdn get -o - "${@:2}"
    [ "$(cat out)" = "$1" ] || fail "get ${*:2} gives \"$(cat out)\", not \"$1\""
}
lacks() { ! file_has "$1" "$2" || fail "\"$1\" in $2: $(cat "$2")"; }
machine() { # machine HOME: another one with the same key
    mkdir "$1" && cp -p "$DSDN_HOME"/{key,network,genesis.json} "$1"
}

DSDN_NODE_COMPUTE=1 DSDN_PARAMETERS="$no_missed_challenges rent_grace_ms=0 rent_look_ms=1000" "$run" start >out 2>err || { cat err; exit 1; }
machine second

# ---- rent: in its last week every command warns, however quiet
ends 0 dsdn rent auto off
store one notes --days 8
says "but data is deleted on" err
says "because its rent does not renew" err
first=$object
ends 0 dsdn status notes -q
lacks "warning" err
ends 6 dsdn verify notes --min-days 8
ends 0 dsdn status notes --min-days 7
left=$(dsdn rent | sed -n 's/^rent .* and \([0-9.]*\) of them.*/\1/p')
ends 0 dsdn rent withdraw "$(awk "BEGIN { printf \"%.8f\", $left / 7 }")" # 6.9 days are left
for command in "status notes" "get notes -o -" list balance; do
    # shellcheck disable=SC2086
    ends 0 dsdn $command -q
    says "warning: all files will be deleted on" err
done
refuses 6 "more tokens are needed" dsdn rent renew 0.00000001
ends 0 dsdn rent renew --min-days 59 --metrics rent.prom
says "renewed"
lacks "warning" err
balance=$(dsdn balance)
ends 0 dsdn rent renew -q
[ ! -s out ] && [ "$(dsdn balance)" = "$balance" ] || fail "a second renewal pays again"
for metric in $(grep -o 'dsdn_[a-z_]*' "$source/packaging/monitoring/rent.rules.yml"); do says "$metric{owner=" rent.prom; done

# ---- versions, on two machines
store two notes --home second
gives two notes
store one notes
[ "$object" != "$first" ] || fail "an old version counts as stored"
current=$object
gives one notes --home second
store one notes --home second
says "already stored" err
[ "$object" = "$current" ] || fail "the current version is stored again"
ends 0 dsdn list --home second # the columns that scripts read
[ "$(cut -d' ' -f3- out | xargs)" = "notes notes notes" ] || fail "list: $(cat out)"
ends 0 dsdn list --long --home second
[ "$(cut -d' ' -f4- out | xargs)" = "old notes old notes current notes" ] || fail "list: $(cat out)"
grep -Eq "^$current 4 [0-9-]{10}T[0-9:]{8}Z current" out || fail "list: $(cat out)"
store one notes --type text/plain
[ "$object" != "$current" ] || fail "another type counts as stored"

# A public file keeps its object when it becomes current again.  The two spellings of the name are one name.
composed=$'caf\xc3\xa9' decomposed=$'cafe\xcc\x81'
store menu "$composed" --public
public=$object
store other "$decomposed" --public --home second
gives other "$composed"
store menu "$composed" --public
[ "$object" = "$public" ] || fail "a public file has changed its object"
gives menu "$decomposed" --home second

# ---- get on the user's disk
mkfifo pipe
ends 0 dsdn get notes -o private
[ "$(stat -c %a private)" = 600 ] || fail "a private file has mode $(stat -c %a private)"
mkdir folder && mv pipe folder/notes
refuses 2 "a device, pipe or socket" dsdn get notes -o folder --force

# ---- without nodes the newest version is unknown or unreadable, and an upload stays unfinished
machine third
for n in 1 2 3 4; do "$run" kill $n & done
wait
refuses 6 "cannot determine the newest version" dsdn get notes -o - --home third
ends 0 dsdn list -q # from the cache
echo three >notes
dsdn upload notes >out 2>upload.err &
upload=$!
unfinished() { dsdn list -l -q | grep -q 'Z unfinished notes'; }
await unfinished || fail "no unfinished upload: $(cat upload.err)"
kill $upload
wait $upload
for n in 1 2 3 4; do "$run" again $n; done
gives one notes
says "has not finished" err
store four notes --home second
store three notes # the interrupted upload was declared before that one
gives three notes --home third

# ---- delete
refuses 1 "nothing was deleted" dsdn delete "$composed"
says "$public" err
ends 0 dsdn delete "$decomposed" --all --home third
refuses 2 "neither an object" dsdn get "$composed" -o -

# ---- tokens
friend=$(dsdn key friend.key)
ends 0 dsdn pay --yes "$friend" 2.5
[ "$(dsdn balance --owner "$friend")" = 2.50000000 ] || fail "the friend has $(dsdn balance --owner "$friend")"
refuses 6 "at most 2." dsdn pay --yes "$(dsdn keys)" 2.6 --key friend.key
refuses 6 "within the next ten minutes" dsdn rent withdraw 1000
ends 0 dsdn rent withdraw "$(grep -oE '[0-9]+\.[0-9]+' err | head -1)"
ends 0 dsdn rent withdraw all
says "warning: all files will be deleted on" err
ends 0 dsdn rent pay 0.01 # for hours: the minute that is left would end at some point of the tests below

# ---- the rent runs out.  `rent withdraw` leaves a minute of it, so the event is written by hand.
mkdir friend && cp -p "$DSDN_HOME"/{network,genesis.json} friend && cp -p friend.key friend/key
export DSDN_HOME=$work/friend
ends 0 dsdn rent auto off
store lost diary --public
withdraws() {
    local units
    units=$(dsdn rent 2>err | sed -n 's/^rent .* and 0\.0*\([0-9]*\) of them.*/\1/p')
    echo '{"type":"RentWithdrawn","payload":{"amount":{"asset":0,"units":"'$((units - margin))'"}}}' >withdraw.json
    margin=$((margin * 2))
    dsdn send withdraw.json >out 2>err
}
expired() { dsdn ls -l 2>err | grep -q ' expired diary$'; }
margin=12 # base units; about three are used each second
await withdraws && await expired || fail "the file does not expire: $(cat err)"
ends 0 dsdn rent pay 1 -q
says "files deleted: 1" err
refuses 2 "because the rent ran out" dsdn status diary
ends 6 dsdn rent --min-days 1
ends 0 dsdn rent dismiss --min-days 1
lacks "warning" err
store lost diary --public
gives lost diary

# ---- the client library: the example, built against an installation, and a program with several clients
succeeds cmake --install "$bin/.." --component development --prefix "$work/prefix"
library=$(dirname "$(find "$work/prefix" -name libdsdn-client.so)")
# shellcheck disable=SC2046
succeeds cc prefix/share/doc/dsdn-dev/examples/store.c -o example -Wl,-rpath,"$library" \
    $(PKG_CONFIG_PATH=$library/pkgconfig pkg-config --cflags --libs dsdn-client)
echo "one two three" >text
ends 0 ./example "$DSDN_HOME" text
cmp -s text out || fail "the example read back: $(cat out)"
gives "one two three" example
succeeds clang --target=wasm32 -O2 -mbulk-memory -nostdlib -Wl,--no-entry,--stack-first -o words.wasm "$source/docs/examples/guest/words.c"
DA_TIMEOUT_MS=ignored client_calls "$work/network/user" "$work/friend" words.wasm text >out 2>&1 || fail "client_calls: $(cat out)"

[ $failed = 0 ] && echo "all good"
exit $failed
