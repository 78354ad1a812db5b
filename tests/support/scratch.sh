# shellcheck shell=bash
# scratch.sh: the rule that chooses where tests keep their files.  Sourcing it exports DSDN_SCRATCH, unless that is set.
#
# Memory comes first, because syncs cost nothing there.  But the folder must allow programs to run, and have room for several networks
# beside the gigabyte that a node leaves free.  A container's /dev/shm does neither, and /tmp may be a small tmpfs too.

choose_scratch() {
    local folder probe runs needed_gib=3 folders=(/dev/shm "${TMPDIR:-/tmp}" /var/tmp)
    for folder in "${folders[@]}"; do
        probe=$(mktemp -qp "$folder") || continue
        runs=$(chmod u+x "$probe" && [ -x "$probe" ] && echo 1 || echo 0)
        rm "$probe"
        if ((runs && $(stat -fc '%a * %S' "$folder") >= needed_gib << 30)); then
            echo "$folder"
            return
        fi
    done
    echo "The tests need a folder with $needed_gib GiB free, in which they can write and run programs.  None of these will do:" \
        "${folders[*]}.  Name one in DSDN_SCRATCH." >&2
    return 1
}

DSDN_SCRATCH=${DSDN_SCRATCH:-$(choose_scratch)} || exit 1
[[ -d $DSDN_SCRATCH && -w $DSDN_SCRATCH ]] || { echo "DSDN_SCRATCH is not a writable folder: $DSDN_SCRATCH" >&2; exit 1; }
DSDN_SCRATCH=$(realpath "$DSDN_SCRATCH")
export DSDN_SCRATCH
