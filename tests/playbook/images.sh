# shellcheck shell=bash disable=SC2154,SC2034
# images.sh: the machines reach no mirror, so the bases, the wheels and the model come from the cache of whoever runs the test.

export XDG_CACHE_HOME=${XDG_CACHE_HOME:-$HOME/.cache} # the lab has another home
# shellcheck source=tests/e2e/python_packages.sh
. "$tests_folder/e2e/python_packages.sh"

# Prints their files.  A machine is built for one dsdn-guest, and that of the package is stripped.
build_images() (
    set -o pipefail
    programs=$(mktemp -d) && trap 'rm -r "$programs"' EXIT
    cp "$bin/dsdn" "$programs" && strip -o "$programs/dsdn-guest" "$bin/dsdn-guest" &&
        "$programs/dsdn" image build python node machine-512 machine-2048 --json | jq -er '.details.images[].layers[].file'
)

download_images() { # outside the lab
    needs mkfs.erofs qemu-system-x86_64 strip
    build_images >/dev/null && (PATH=$bin:$PATH && with_minilm)
}

# The sandbox needs a cgroup that limits memory and processes.  Where the machines get none, their nodes run everything in QEMU.
bring_images() {
    local name files
    mkdir -p shared/images/files
    files=$(build_images) && xargs -d '\n' cp -p -t shared/images/files <<<"$files" && cp -r "$XDG_CACHE_HOME/dsdn/images/recipes" shared/images ||
        fail "the bases are not in the cache"
    chmod -R a+rX shared/images
    does "mkdir -p ~/.cache/dsdn; cp -r --preserve=timestamps /shared/images ~/.cache/dsdn" # the cache drops a file with another date
    ! at node1 'grep -w memory /sys/fs/cgroup/cgroup.controllers | grep -qw pids' || return 0
    is_emulated=1
    echo "the machines have no cgroup for the sandbox, so the nodes use emulation"
    for name in "${nodes[@]}"; do
        must "$name" "mkdir -p /etc/dsdn; printf '%s\n' DSDN_NODE_COMPUTE_CGROUP= DSDN_NODE_COMPUTE_ISOLATION=emulation >/etc/dsdn/node.env"
    done
}
