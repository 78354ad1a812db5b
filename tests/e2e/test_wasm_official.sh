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
# Newer releases of wabt have more features on by default.
mapfile -t without < <(wast2json --help | grep -oE -e '--disable-(simd|relaxed-simd|exceptions|tail-call|memory64|multi-memory|extended-const)')
for file in *.wast; do wast2json "${without[@]}" "$file" -o "${file%.wast}.json"; done
"$bin/wasm-official" ./*.json
"$bin/wasm-official" --exactly ./*.json >exactly || { cat exactly; exit 1; }
