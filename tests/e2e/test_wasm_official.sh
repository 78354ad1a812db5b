#!/bin/bash
# The official tests of WebAssembly (tests/official/), on the fast loop and cell by cell.
set -euo pipefail
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
here=$(cd "$(dirname "$0")/.." && pwd)/official
bin=$(realpath "$1")
files=$(mktemp -d)
trap 'rm -rf "$files"' EXIT
tar -C "$files" -xzf "$here/testsuite.tar.gz"
cp "$here"/*.wast "$files"
cd "$files"
for file in *.wast; do wast2json --disable-simd "$file" -o "${file%.wast}.json"; done
"$bin/wasm-official" ./*.json
"$bin/wasm-official" --exactly ./*.json >exactly || { cat exactly; exit 1; }
