#!/bin/bash
# What the first released version wrote opens, whole, with the roots that it had, and what it offered to programs outside of
# the tree still compiles: tests/released/ holds data written by that version, and its embedding example with a catalogue of
# its own.  usage: test_released.sh BIN
set -euo pipefail
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
bin=$(cd "$1" && pwd)
here=$(cd "$(dirname "$0")/.." && pwd)/released
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cp -r "$here/." "$work/"
cd "$work"

generated=26df0f2c568b9e6083c6abf129275a3d7334aa42177f8729f956b39968dfa7c9
published=9c6b6b6e34732b3f0eb950c3b316bc0cde72cd332c983cd73b88e2a5ae0d4678
bad=0
same() { # WHAT WANTED GOT
    [ "$2" = "$3" ] && return
    echo "$1: '$3', not '$2'"
    bad=1
}
root() { "$bin/dsdn-replay" "$@" --quiet 2>>messages | sed -n 's/^root: *//p'; }

same "an archive" $generated "$(root --verify --expect-root $generated log.dsdn)"
same "an archive of format 2" $generated "$(root --verify --expect-root $generated log-2.dsdn)"
same "the same as a stream" $generated "$(root --verify --expect-root $generated - <log-2.dsdn)"
# The content hash covers the format number and, unlike the file, does not depend on the version of libzstd.
content_hash() { tail -c 100 "$1" | od -An -tx1 -N32; }
"$bin/dsdn-replay" export log.dsdn -o two.dsdn 2>>messages
same "format 2, written today" "$(content_hash log-2.dsdn)" "$(content_hash two.dsdn)"
head -c -200 log.dsdn >cut.dsdn.partial
"$bin/dsdn-replay" export log.dsdn --resume -o cut.dsdn 2>>messages
same "format 1, resumed today" "$(content_hash log.dsdn)" "$(content_hash cut.dsdn)"
same "a log directory" $generated "$(root --verify --expect-root $generated directory)"
same "a checkpoint and the rest" $generated "$(root --from checkpoint:batch-2.ckp log.dsdn)"
"$bin/dsdn-replay" checkpoint create log.dsdn --at seq:2 -o again.ckp >/dev/null
cmp batch-2.ckp again.ckp || bad=1
"$bin/dsdn-replay" prove --check node.proof --root $generated >/dev/null || bad=1
same "an archive with proofs" $published "$(root recorded.dsdn --genesis genesis.json)"
same "a coordinator's log" $published "$(root coordinator/log --genesis genesis.json)"
same "a follower's state" $published "$(root follower --genesis genesis.json)"

# In batch 13 a validator declares a second, wrong root.  Release 0.3.0 overlooked it, and saved its progress beyond it.
mkdir audit && tar -C audit -xzf audit-0.3.0.tar.gz
"$bin/dsdn-replay" record audit/days -o audit/recording.dsdn --quiet 2>>messages
verdict() {
    "$bin/dsdn-replay" --verify --genesis audit/days/genesis.json "$@" >report 2>>messages || echo "status $?"
    grep '^root:' report
}
fresh=$(verdict audit/days)
same "a second root" "status 7" "$(head -n1 <<<"$fresh")"
same "an interrupted audit" "$fresh" "$(verdict audit/log.dsdn --require authorised --root-every 1 --state audit/interrupted --resume)"
same "one of a recording" "$fresh" "$(verdict audit/recording.dsdn --root-every 1 --from seq:1 --state audit/bookmarked --resume)"
rm "audit/days/$(sed -n '2s/ .*//p' audit/days/index.txt).dsdn" # now only the saved log has that batch
for time in first second; do same "a daily audit, the $time time" "$fresh" "$(verdict audit/days --state audit/daily)"; done
same "the limit of its saved heights" 1 "$(grep -c '^warning: .* were not checked again' report)"
same "its old snapshots" "" "$(find audit/daily/audited -name '0.*')"

# Release 0.5.0 audited the same days with --genesis.  Its progress counts, but names no network and closes no period that is still open.
mkdir later && tar -C later -xzf audit-0.5.0.tar.gz
same "a daily audit of 0.5.0" "$fresh" "$(verdict audit/days --state later/daily)"
same "the limit of its saved heights" 0 "$(grep -c 'were not checked again' report)"
lacks() { # WHAT OPTION...
    local status=0
    "$bin/dsdn-replay" --verify audit/days --state later/daily "${@:2}" >report 2>>messages || status=$?
    same "its progress with '${*:2}'" "6 1" "$status $(grep -c "^verdict: *INCOMPLETE: .*$1" report)"
}
lacks "pass its --genesis"
lacks "the first after --to, is not final yet" --genesis audit/days/genesis.json --to 2026-12-30
lacks "may lack batches up to --to" --genesis audit/days/genesis.json --to 2026-12-31

"$bin/dsdn-devnet" --listen 127.0.0.1:0 --home devnet --blocks demand --skip-auth >devnet.out 2>>messages &
for _ in $(seq 1200); do [ -s devnet.out ] && break; sleep 0.1; done
url=$(sed -n 's/.*"url": *"\([^"]*\)".*/\1/p' devnet.out)
height=$(curl -s --max-time 30 -d '{"jsonrpc":"2.0","id":1,"method":"header.LocalHead","params":[]}' "$url" |
    sed -n 's/.*"height": *"\([0-9]*\)".*/\1/p' | head -1)
same "a devnet's blocks" 25 "$height"

[ $bad = 0 ] || { cat messages; exit 1; }
