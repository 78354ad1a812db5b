#!/bin/bash
# Audits, builds and tests keep within the limits of a shared server or a container.
# usage: test_small_machines.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
PATH=$(realpath "$1"):$PATH root=$(realpath "$tests_folder/..") work=$(in_memory) reader=''
trap 'clean_up $reader' EXIT
cd "$work" || exit 1

# ---- many threads under `ulimit -v` and `ulimit -d`
succeeds dsdn-replay generate --protocol 7.0.0 --seed 1 --events 30000 -o log.dsdn
ends 0 dsdn-replay --verify log.dsdn -j1 --require authorised
audit=(dsdn-replay --verify log.dsdn -j64 --expect-root "$(sed -n 's/^root: *//p' out)")
for limit in --{as,data}={1,2,4}000000000; do
    ends 0 prlimit "$limit" "${audit[@]}"
    ends 0 prlimit "$limit" dsdn-replay --verify "$root/examples/celestia-log/log.dsdn" -j64 --require canonical \
        --genesis "$root/examples/celestia-log/genesis.json"
done
for ((mib = 100; mib < 260; mib += 5)); do
    prlimit --as=$((mib << 20)) "${audit[@]}" &>out || { [ $? = 2 ] && file_has NO_MEMORY out; } || fail "with $mib MiB: $(<out)"
done
# When the addresses run out, the stack has grown already.
prlimit --as=4000000000 dsdn-replay --verify - <&$never &>out &
reader=$!
has_stack() { awk '$1 == "VmStk:" { exit $2 < 1024 }' "/proc/$reader/status"; }
await has_stack || fail "no stack is reserved"

can_run "jobs and scratch space" namespaces || exit $failed

# ---- jobs on a machine with 48 processors and 64 GiB
mkdir bin
printf '#!/bin/sh\necho 48\n' >bin/nproc
printf '#!/bin/sh\necho 262144\n' >bin/getconf
chmod +x bin/*
has_jobs() { # "BUILD TEST" GROUPS [FILE=CONTENT...]
    local setting kind got=()
    rm -rf cgroup && mkdir cgroup && echo "$2" >groups
    for setting in "${@:3}"; do install -D /dev/null "cgroup/${setting%=*}" && echo "${setting#*=}" >"cgroup/${setting%=*}"; done
    for kind in build test; do
        got+=("$(PATH=$work/bin:$PATH unshare -rm sh -ec 'mount --bind cgroup /sys/fs/cgroup; mount --bind groups /proc/$$/cgroup
            exec "$0" "$1"' "$root/scripts/jobs" $kind)")
    done
    [ "${got[*]}" = "$1" ] || fail "${got[*]} jobs, not $1, with ${*:2}"
}
has_jobs "49 93" 0::/ "cpu.max=max 100000" memory.max=max
has_jobs "3 5" 0::/a/b "a/cpu.max=150000 100000"
has_jobs "9 5" 0::/a/b a/b/memory.max=4000000000
has_jobs "1 1" 4:memory:/docker/a memory/memory.limit_in_bytes=100000000
has_jobs "5 9" 2:cpu,cpuacct:/ cpu/cpu.cfs_quota_us=400 cpu/cpu.cfs_period_us=100
has_jobs "49 93" 2:cpu:/ cpu/cpu.cfs_quota_us=-1 cpu/cpu.cfs_period_us=100

# ---- scratch space
chooses() { # TEXT, and the options of /dev/shm, /tmp and /var/tmp
    env -u DSDN_SCRATCH -u TMPDIR -C / unshare -rm bash -c '
        for folder in /dev/shm /tmp /var/tmp; do mount -t tmpfs -o "$1" tmpfs $folder && shift; done
        eval "$0"; echo "in $DSDN_SCRATCH"' "$(<"$tests_folder/support/scratch.sh")" "${@:2}" &>out
    says "$1"
}
chooses "in /dev/shm" size=4g size=4g size=4g
chooses "in /tmp" size=64m size=4g size=4g
chooses "in /tmp" size=4g,noexec size=4g size=4g
chooses "in /var/tmp" size=4g,ro size=1g size=4g
chooses "Name one in DSDN_SCRATCH" size=1g size=1g size=1g
refuses 1 "not a writable folder" env DSDN_SCRATCH=nowhere bash "$tests_folder/support/scratch.sh"
exit $failed
