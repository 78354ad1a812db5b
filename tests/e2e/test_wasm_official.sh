#!/bin/bash
# The official tests of WebAssembly (tests/official/README.md) and our own in their form, on the fast loop and cell by cell.
set -euo pipefail
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
here=$(cd "$(dirname "$0")/.." && pwd)/official
bin=$(realpath "$1")
files=$(mktemp -d)
trap 'rm -rf "$files"' EXIT
cp "$here"/*.wast "$files"
vectors=${DSDN_VECTORS:-$here/../../../shared/vectors}/wasm
if [ -d "$vectors" ]; then cp "$vectors"/*.wast "$files"; else skip_part "the official files" "no test vectors"; fi
cd "$files"
for file in *.wast; do wast2json --disable-simd "$file" -o "${file%.wast}.json"; done
"$bin/wasm-official" ./*.json
"$bin/wasm-official" --exactly ./*.json >exactly || { cat exactly; exit 1; }
