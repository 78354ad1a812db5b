#!/bin/bash
# The scripts of the examples that need a compiler or another tool.  An example whose tools are installed may not skip itself.
# Usage: test_example_tools.sh BIN
# examples: backup classifier data-pipeline false-result opentofu-state service timer upload-page web-app
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
PATH=$PATH:${XDG_CACHE_HOME:-$HOME/.cache}/dsdn/opentofu/bin
work=$(in_memory)
trap clean_up EXIT
cd "$work" || exit 1

names=()
example() { ! can_run "$@" || names+=("$1"); } # NAME NEED...
example backup restic
example classifier wasi
example data-pipeline go-wasi
example false-result wasi
example opentofu-state tofu
example service mkfs.erofs namespaces
example timer rust-wasi
example upload-page npm "$bin/../verifier/dist/verifier.wasm"
example web-app wasi
[ ${#names[@]} -gt 0 ] || skip "needs the tools of at least one example"

DSDN_PORTS=$port_range TMPDIR=$work "$tests_folder/../scripts/examples" --bin "$bin" "${names[@]}" | tee out
for name in "${names[@]}"; do
    grep -qxF "[       OK ] $name" out || fail "the example $name did not pass"
done
exit $failed
