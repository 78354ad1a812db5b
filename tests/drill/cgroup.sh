# shellcheck shell=bash disable=SC2034
# cgroup.sh: skips a test that cannot boot the machines of machines.sh.  Otherwise it makes their cgroup, and sets `isolated` to the command
# under which they must run.
needs /usr/lib/systemd/systemd ip nft tc dnsmasq
[ "$(id -u)" = 0 ] && grep -q 4294967295 /proc/self/uid_map || skip "needs root, because each service gets a user of its own"
isolated=(unshare --net --mount --pid --fork --kill-child --mount-proc)
"${isolated[@]}" mount -t overlay -o ro,lowerdir=/etc:/usr test /mnt 2>/dev/null || skip "needs namespaces and overlayfs"
hierarchy=$(findmnt -fnt cgroup2 -o TARGET) && DRILL_CGROUP=$(mktemp -qd "$hierarchy$(sed -n 's/^0:://p' /proc/self/cgroup)/dsdn-drill.XXXXXX") ||
    skip "needs a cgroup (version 2) of its own"
export DRILL_CGROUP
trap 'find "$DRILL_CGROUP" -depth -type d -exec rmdir {} +' EXIT
