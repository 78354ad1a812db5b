#!/bin/bash
# A node whose nvidia-smi gives no number for the memory attests its GPU with the figure of OpenCL.
# usage: test_gpu_memory.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
compgen -G '/etc/OpenCL/vendors/*.icd' >/dev/null || skip "no OpenCL driver"
needs namespaces
bin=$(realpath "$1")
work=$(in_memory)
export LC_ALL=C DSDN_PORTS=$port_range DSDN_DEV=$work/network DSDN_BIN=$bin DSDN_HOME=$work/network/user PATH=$bin:$PATH
export DSDN_S3=0 DSDN_PLAYGROUND=0 DSDN_IDLE_MS=1000 DSDN_NODE_COMPUTE=1 DSDN_NODE_COMPUTE_ATTEST=1
export DSDN_PARAMETERS="$no_missed_challenges $no_storage_receipts gpu_mflops_min=1000000000"
trap 'dsdn dev stop; clean_up' EXIT
cd "$work" || exit 1

cat >nvidia-smi <<'END'
#!/bin/sh
echo "NVIDIA GB10, [N/A], 12.1, 0x2E1210DE, 0000000F:01:00.0, 580.95.05"
END
mkdir -p modules/nvidia && touch modules/nvidia/version
unshare --map-root-user --mount sh -c 'mount --bind modules /sys/module && mkdir tools && mount -t tmpfs tools tools &&
    install nvidia-smi tools && PATH=$PWD/tools:$PATH dsdn dev start' >out 2>err || fail "start: $(cat err)"

has_attested() {
    dsdn market workers --json >out 2>err && jq -e 'any(.details.list[].attestation.claimed; .device == "NVIDIA GB10" and .vram_mb > 0)' out >/dev/null ||
        { nap 1 && false; }
}
await has_attested || fail "no node attests the GPU with its memory: $(cat out err; tail -n 5 network/node-1.log)"
echo "ok"
