#!/bin/bash
# A native ledger records the identity of its rules: which builds have it, and what becomes of those that do not.
# Usage: test_ledger_identity.sh BIN
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs cc cmake jq
root=$(realpath "$(dirname "$0")/../..") bin=$(realpath "$1") work=$(in_memory) sequencer=
export PATH=$bin:$PATH HOME=$work
trap 'clean_up $sequencer' EXIT
cd "$work" || exit 1
cp -r "$root/tests/e2e/library" "the sources"

module() { # NAME [FLAG...]
    succeeds cc -shared -fPIC "${@:2}" -I"the sources" -I"$root" -I"$bin/../include" "the sources/library.c" -o "$1.so"
}
port=$(free_port)
serve=(dsdn-coordinator serve --mock-da --data data --port "$port")
start() {
    rm -f started
    "${serve[@]}" --catalogue "$@" >started 2>sequencer.log &
    sequencer=$!
    until_says listening started
}
stop() { kill $sequencer && wait $sequencer; }
lend() {
    echo "{\"type\":\"BookLent\",\"payload\":{\"title\":\"$1\"}}" >event.json
    ends 0 dsdn send event.json --catalogue v1.so --key reader.key --coordinator "http://127.0.0.1:$port" --timeout "$patience"
}
verify() { ends "$1" dsdn-replay --verify data --require authorised --catalogue "${@:2}"; } # STATUS MODULE [OPTION...]

module v1
module debug -g
module optimised -O1
module outcome -DOTHER_OUTCOME
module v2 -DRULES=2
module fine2 -DRULES=2 -DFINE=6
ends 0 dsdn key reader.key
start v1.so
for title in Ulysses A B; do lend $title; done
stop

# ---- machine code
verify 0 debug.so --json
identity=$(jq -r '.rules[] | select(.number == 1 and .kind == "native") | .identity' out) state=$(jq -r .root out)
says "; rules 1, module ${identity:0:16}"
says "\"module\":\"$(sha256sum <debug.so | cut -c-64)\""
for other in optimised outcome v2; do
    verify 6 $other.so
    says "FILE@$identity"
done
refuses 6 "FILE@$identity" dsdn-replay query data --table loan --catalogue outcome.so
ends 3 dsdn-replay bisect data --catalogue v1.so --catalogue outcome.so
cp v1.so v1.wasm
verify 6 v1.wasm

# ---- the user's word can make a log valid, but not false
verify 0 "optimised.so@$identity"
says "on your word"
verify 0 "v2.so@$identity"
verify 6 "optimised.so@$state"
verify 6 "outcome.so@$identity" --expect-root "$state"
says "probably has other rules"
verify 3 v1.so --expect-root "$identity"
start "optimised.so@$identity"
lend C
approver_key=data/approver.key approve v2.so "http://127.0.0.1:$port"
stop

# ---- an upgrade, whose rules no event has told apart yet
start v2.so --upgrade
lend D
stop
acknowledge dsdn-replay --verify data --require authorised --catalogue v2.so
verify 0 v2.so --rules rules.txt
says "1: native $identity"
verify 0 v2.so --to seq:1
verify 6 fine2.so --rules rules.txt
verify 6 fine2.so --to seq:1
refuses 6 "the ledger's rules 2" dsdn-replay query data --table loan --catalogue fine2.so
refuses 6 "the ledger's rules 2" "${serve[@]}" --catalogue fine2.so

# ---- sources
cat >"the sources/CMakeLists.txt" <<END
cmake_minimum_required(VERSION 3.22)
project(library C)
add_library(dsdn::module INTERFACE IMPORTED)
target_include_directories(dsdn::module INTERFACE "$root" "$(realpath "$bin/../include")")
include("$root/packaging/dsdn-catalogue.cmake")
foreach(name plain tuned fine)
  dsdn_add_catalogue(\${name} library.c)
endforeach()
target_compile_options(tuned PRIVATE -O1 -DNDEBUG)
target_compile_definitions(fine PRIVATE FINE=6)
END
succeeds cmake -S "the sources" -B build -DCMAKE_BUILD_TYPE=Debug
succeeds cmake --build build
rm -r data
start build/plain.so
lend E
stop
verify 0 build/tuned.so
verify 6 build/fine.so
sed -i 's/u32, fine/u64, fine/' "the sources/tables.def"
succeeds cmake --build build --target tuned
verify 6 build/tuned.so
says "has the identity"
exit $failed
