#!/bin/bash
# One C source as a native module and as WebAssembly, built with an installation: the same rows, the messages for mistakes, and what does not build.
# Usage: test_ledger_wasm.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs wasi cc cmake pkg-config
here=$(realpath "$(dirname "$0")") bin=$(realpath "$1") work=$(mktemp -d)
trap clean_up EXIT
cd "$work" || exit 1
succeeds cmake --install "$bin/.." --prefix "$work/usr" --component development
export PATH=$bin:$PATH PKG_CONFIG_PATH=$work/usr/lib/pkgconfig

cp -r "$here/hall" .
cat >hall/CMakeLists.txt <<'END'
cmake_minimum_required(VERSION 3.22)
project(hall LANGUAGES C)
find_package(dsdn REQUIRED)
dsdn_add_catalogue(native hall.c)
dsdn_add_catalogue(hall hall.c WASM)
dsdn_add_catalogue(dear hall.c WASM DEFINE "MISTAKE=if (e->way == 3) add_seat(s, 9, 500)")
END
succeeds cmake -S hall -B build -DCMAKE_PREFIX_PATH="$work/usr"
succeeds cmake --build build
ends 0 dsdn-replay fixture record hall/story --catalogue build/native.so
ends 0 dsdn-replay fixture check hall/story --catalogue build/hall.wasm
sed -i '/^expect/d' hall/story/story.txt
ends 3 dsdn-replay --verify hall/story --catalogue build/dear.wasm
cat out err >both
says "553 in fixture" both

# The template gives the same bytes in any folder.
for folder in author "a stranger/tickets"; do
    mkdir -p "$folder" && cp -r "$here/../../examples/ledger/." "$folder"
    succeeds cmake -S "$folder" -B "$folder/build" -DCMAKE_PREFIX_PATH="$work/usr"
    succeeds cmake --build "$folder/build" --target tickets
done
succeeds cmp author/build/tickets.wasm "$folder/build/tickets.wasm"

# A native catalogue keeps names that were built in after it was written.
ends 0 dsdn-replay --verify author/stories/resale --catalogue author/build/tickets.wasm --require authorised --json
root=$(jq -r .root out)
sed -Ei 's/TicketGiven/Atomic/; s/TicketIssued/RulesPublished/; s/(TABLE\(0x1E01, |END_TABLE\(|INSERTS\(|expect |expiry for |tickets_(row_)?)ticket/\1dsdn_rules/g' \
    author/*.def author/*.c author/stories/resale/story.txt
succeeds cmake --build author/build --target native
ends 0 dsdn-replay fixture record author/stories/resale --catalogue author/build/tickets.so
ends 0 dsdn-replay --verify author/stories/resale --catalogue author/build/tickets.so --expect-root "$root"
sed -i 's/dsdn_rules/dsdn_approver_set/g' author/*.def author/*.c author/stories/resale/story.txt
succeeds cmake --build author/build --target native
rm author/stories/resale/expect.txt
ends 0 dsdn-replay fixture record author/stories/resale --catalogue author/build/tickets.so
ends 0 dsdn-replay --verify author/stories/resale --catalogue author/build/tickets.so --expect-root "$root"

sed -i 's/Adds members/Takes members in/' hall/events.def
succeeds cmake --build build --target hall
ends 0 dsdn-replay explain Joined --catalogue build/hall.wasm
says "Takes members in" out
cp build/hall.wasm deployed.wasm
ends 0 dsdn-replay bisect hall/story --catalogue deployed.wasm --catalogue build/hall.wasm --json
says '"equal":true'

read -ra flags <<<"$(pkg-config --cflags dsdn-wasm)"
clang=(clang "${flags[@]}" -Wall -Wextra -Werror -Ihall hall/hall.c -o hall.wasm)
refuses 1 "'fees' does not refer to any field" "${clang[@]}" -DMEMBER=.fees=0
refuses 1 "cannot have references" "${clang[@]}" '-DTABLE_LINE=COL(ref, holder, member, "")'
refuses 1 "cannot have groups" "${clang[@]}" '-DTABLE_LINE=GROUP(held, member, number)'
refuses 1 "needs the length of its kind" "${clang[@]}" '-DTABLE_LINE=KEY(u32, more, 8, "")'
refuses 1 "cannot have gas" "${clang[@]}" '-DEVENT_LINE=GAS(1)'
succeeds "${clang[@]}" '-DMISTAKE=author->tally = time(NULL)'
refuses 6 "imports wasi_snapshot_preview1.clock_time_get" dsdn-replay hall/story --catalogue hall.wasm

# Each mistake is one way of the event, from 10 on.
mistakes=(
    'hall_seat_at(s, DSDN_NO_ROW)|hall_reduce_tried trapped: it used DSDN_NO_ROW'
    'hall_member_at(s, seat)|a row number of another table'
    'hall_member_insert(s, c->author)|inserted a key that exists'
    'hall_seat_erase(s, seat), hall_seat_edit(s, seat)|edited a row that it had erased'
    'hall_seat_erase(s, seat), hall_seat_erase(s, seat)|erased a row twice'
    'author->key[0]++|changed the key of a row'
    'hall_seat_edit(s, seat)->label_len = 9|length of seat.label exceeds 8'
    'author->tally = 70 / hall_seat_at(s, seat)->price|hall_reduce_tried trapped: division by zero'
    'assert(!seat)|assertion failed: !seat'
)
statement=
for i in "${!mistakes[@]}"; do statement+="if (e->way == 1$i) { ${mistakes[i]%|*}; return 0; }"; done
succeeds "${clang[@]}" "-DMISTAKE=$statement"
sed -i '/event Tried/,$d' hall/story/story.txt
for i in "${!mistakes[@]}"; do echo "event Tried gives=PRECONDITION {\"way\": 1$i}"; done >>hall/story/story.txt
for i in "${!mistakes[@]}"; do
    ends 0 dsdn-replay why hall/story --event "0.0.$((i + 2))" --catalogue hall.wasm
    says "${mistakes[i]#*|}" out
done

sed -i 's/^keys .*/&\nlevel 1/' hall/story/story.txt
refuses 6 "a hall has no level 1" dsdn-replay hall/story --catalogue hall.wasm
exit $failed
