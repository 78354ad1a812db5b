#!/bin/bash
# Random valid modules of binaryen: both loops and the reference machine agree wherever they stop, and V8 returns the same.
# DSDN_MODULES=10000 DSDN_SEED=1 for a campaign; the modules with the one that is run differently stay where the last line says.
# Prints hashes of all states, which are the same on every machine (tests/emulated/aarch64).
set -euo pipefail
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
bin=$(realpath "$1")
v8=$(realpath "$(dirname "$0")/..")/official/v8.mjs
needs wasm-opt node
first=${DSDN_SEED:-1}
last=$((first + ${DSDN_MODULES:-20} - 1))
files=$(mktemp -d)
cd "$files"
export BINARYEN_CORES=1 # threads cost more than they save
features=(--disable-simd --disable-threads --disable-exception-handling --disable-tail-call --disable-gc --disable-reference-types
    --enable-multivalue --enable-bulk-memory --enable-sign-ext --enable-nontrapping-float-to-int --enable-mutable-globals)
while [ "$first" -le "$last" ]; do # a hundred at a time: starting programs would take longer than running the modules
    rm -f ./*.wasm
    for ((seed = first; seed < first + 100 && seed <= last; seed++)); do
        # What is no number has other bits in V8, so every second module has none of it.
        name=module-$seed denan=
        [ $((seed % 2)) = 1 ] || name=denan-$seed denan=--denan
        "$bin/wasm-compare" --seed "$seed" $((seed % 7 * 9000 + 2000)) >seed
        wasm-opt -ttf seed -o "$name.wasm" "${features[@]}" $denan 2>/dev/null
    done
    "$bin/wasm-compare" ./*.wasm >said || { tail -1 said; echo "$files"; exit 1; }
    if compgen -G 'denan-*' >/dev/null; then
        "$bin/wasm-compare" --results denan-*.wasm >results
        node "$v8" <results || { echo "$files"; exit 1; }
    fi
    echo "$first to $((seed - 1)): $(sha256sum <said)"
    first=$seed
done
rm -rf "$files"
