# shellcheck shell=bash
# microvm.sh: what the tests of virtual machines share.  They source it in place of cli.sh.
#
# DSDN_TEST_KERNEL is an unpacked cloud kernel package; by default one is downloaded.
# DSDN_TEST_OTHER_ROOT is the root of another distribution with QEMU and DSDN's libraries, whose results must be the same.

# shellcheck source=tests/e2e/cli.sh
. "$(dirname "${BASH_SOURCE[0]}")/cli.sh"

# Leaves the test in a new folder, with the machine `small` and the layer `programs`.
prepare_machine() { # DIRECTORY
    needs namespaces qemu-system-x86_64 mkfs.erofs
    [ "$(uname -m)" = x86_64 ] || skip "needs x86-64"
    bin=$(realpath "$1")
    PATH=$bin:$PATH
    work=$(mktemp -d)
    trap clean_up EXIT
    cd "$work" || exit 1
    kernel=${DSDN_TEST_KERNEL:-$work/root}
    if [ ! -d "$kernel" ]; then
        needs apt-get
        mkdir -p lists/partial
        succeeds bash "$tests_folder/../products/compute/client/images/base.sh" kernel "$work/lists"
    fi
    [ -n "${DSDN_TEST_OTHER_ROOT:-}" ] || skip_part "a second version of QEMU" "needs DSDN_TEST_OTHER_ROOT"
    mkdir tree
    cp "$bin/dsdn-guest" tree
    ends 0 cc -O1 -static -D_GNU_SOURCE "$tests_folder/vm/command.c" -o tree/command
    ends 0 cc -O1 -static "$tests_folder/e2e/microvm/workload.c" -o tree/workload
    ends 0 mkfs.erofs -Enoinline_data programs tree
    ends 0 machine build small "$kernel" 512
    [ "$failed" = 0 ] || exit 1
}

# Builds NAME/small, whose spinner runs the given code before its `nop` instructions.
build_with_spinner() { # NAME HEX
    mkdir "$1"
    cp "$bin/machine" "$bin/dsdn-guest" "$1"
    succeeds python3 - "$1/dsdn-guest" "$2" <<'END'
import pathlib, sys
guest, nops = pathlib.Path(sys.argv[1]), b"\x90" * 63
program = guest.read_bytes()
assert program.count(nops) == 1
guest.write_bytes(program.replace(nops, bytes.fromhex(sys.argv[2]).ljust(len(nops), b"\x90")))
END
    ends 0 "$1/machine" build "$1/small" "$kernel" 512
}

elsewhere() { # COMMAND...: runs it with the other QEMU, if there is one
    local user=(--map-root-user)
    [ $UID != 0 ] || user=()
    if [ -z "${DSDN_TEST_OTHER_ROOT:-}" ]; then
        "$@"
    else
        # shellcheck disable=SC2016
        unshare "${user[@]}" --mount sh -c 'mount --bind "$0/usr" /usr && exec "$@"' "$DSDN_TEST_OTHER_ROOT" "$@"
    fi
}
