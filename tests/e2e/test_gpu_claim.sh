#!/bin/bash
# A worker without a GPU claims a listed one.  It stays at 40 points, until the network asks for a speed that its OpenCL device has.
# usage: test_gpu_claim.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(in_memory)
export LC_ALL=C DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
export DSDN_S3=0 DSDN_PLAYGROUND=0 DSDN_IDLE_MS=1000 DSDN_NODE_COMPUTE=1 DSDN_NODE_COMPUTE_ATTEST=0
# No device reaches this speed, so the test also holds on a machine with a GPU.
export DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts governance_start=1 bench_retry_ms=30000 bench_ms=120000 gpu_mflops_min=1000000000"
trap 'dsdn dev stop; clean_up' EXIT
cd "$work" || exit 1

after_failure() {
    tail -n 5 network/node-1.log
    exit 1
}
decide() {
    dsdn dev shell -- dsdn-validator decide "$@" --yes --key "$DSDN_DEV/founder.key" >out 2>err || fail "$*: $(cat err)"
}
worker_is() { # CONDITION
    dsdn market workers --owner "$node" --json >out 2>err && jq -e ".details.list[0] | $1" out >/dev/null || { nap 1 && false; }
}

dsdn dev start >out 2>err || fail "start: $(cat err)"
node=$(dsdn key network/node-1/key)
driver=$(printf '%064d' 7)
decide list-gpu "$driver" 10de:2684
await worker_is '.slots > 0' || fail "the worker: $(cat out err)"
jq -n --arg driver "$driver" '{type: "AttestationSubmitted", payload: {device: "RTX 4090", vram_mb: 24564, capability: 89,
    driver: $driver, pci_device: 282994308, pci_bus: 282994308}}' >claim.json
dsdn send claim.json --key network/node-1/key >out 2>err || fail "the claim: $(cat err)"
await worker_is '.attestation | .score == 40 and .gpu == "claimed"' || fail "the basic benchmark: $(cat out err)"

if compgen -G '/etc/OpenCL/vendors/*.icd' >/dev/null; then
    decide parameter gpu_mflops_min 1
    await worker_is '.attestation | .score == 100 and .gpu == "measured"' || fail "the GPU benchmark: $(cat out err)"
fi
echo "ok"
