# shellcheck shell=bash
# rust_ledger.sh: puts a Rust for ledgers first on the path, and sets $rust to its folder, or to nothing.  Source it before HOME changes.
rust_template=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../examples/ledger-rust")
# shellcheck source=scripts/toolchains
rust=$(. "$rust_template/../../scripts/toolchains" && rust_for_wasm) && PATH=$rust:$PATH
unset CARGO_TARGET_DIR RUSTFLAGS

# rust_module FILE.wasm: builds the rules on standard input, in a copy of the template.
rust_module() {
    [ -d rust ] || cp -rL "$rust_template" rust
    rm -f rust/Cargo.lock # lint may have left one that only a newer Cargo reads
    cat >rust/src/lib.rs
    (cd rust && cargo build --quiet --offline --release) && cp rust/target/wasm32-unknown-unknown/release/rules.wasm "$1"
}
