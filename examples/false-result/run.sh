#!/bin/bash
# shellcheck source=examples/common.sh
. "$(dirname "$0")/../common.sh"

# The test suite builds node_liar: a dsdn-node that changes one bit of each output, and defends that in a dispute.
root=$example/../..
bin=$(dirname "$(realpath "$(command -v dsdn)")")
needs "the programs of a built source tree in PATH" test -x "$bin/node_liar"
mkdir "$scratch/liars"
ln -s "$bin"/* "$scratch/liars"
ln -sf "$bin/node_liar" "$scratch/liars/dsdn-node"

# A network of its own, in which nodes 1 to 3 lie, and node 4 only watches.
network() { DSDN_DEV=$scratch/network DSDN_S3=0 DSDN_BLOCK_MS=100 "$root/scripts/dev-run.sh" "$@"; }
trap 'network stop; rm -rf "$scratch"' EXIT
unset "${!DSDN_@}"
export DSDN_BIN=$scratch/liars
DSDN_NODE_COMPUTE=1 network start >/dev/null
DSDN_BIN=$bin
eval "$(network env)"
network kill 4
DSDN_NODE_COMPUTE=0 DSDN_NODE_WATCH=1 network again 4

clang --target=wasm32 -O2 -mbulk-memory -nostdlib -Wl,--no-entry,--stack-first -o words.wasm "$root/docs/examples/guest/words.c"
echo "one two three" >text
workload=$(dsdn run --public words.wasm --input text --no-wait)
{ dsdn result "$workload" --quiet 2>&1 || true; } | expect "is false: the trial on this machine had another output"

# Only the home that tried the program knows that.  Anybody else gets the lie, until it is refuted.
echo "The node says:"
dsdn result "$workload" --quiet --home "$scratch/network/operator" | expect "2 words"

# A challenger must post a bond.  As soon as the watcher has the tokens, it disputes the result.
dsdn pay "$(dsdn key "$scratch/network/node-4/key")" 200 --yes
for _ in $(seq 300); do
    [[ $(dsdn status "$workload" --quiet) != *"the fee was refunded"* ]] || break
    sleep 1
done
dsdn status "$workload" | expect "the fee was refunded"
