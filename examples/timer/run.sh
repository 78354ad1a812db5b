#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"
on_development_network

# Rust before 1.78, such as Debian 12's, calls the target wasm32-wasi.
compile() {
    rustc --edition 2021 -O --target wasm32-wasip1 -o average.wasm main.rs ||
        /usr/bin/rustc --edition 2021 -O --target wasm32-wasi -o average.wasm main.rs
}
needs "Rust with its WASI target (rustup target add wasm32-wasip1)" compile

mkdir state
tick() { # what the timer does
    echo "$1" >reading
    dsdn run average.wasm --public --input reading --data state
}
tick 10
tick 20 | expect "readings: 2, average: 15"
