#!/bin/bash
# Runs in the emulated host of test_kvm.sh: with `boot` as process 1, and with `node` under the unit dsdn-node.service.
export PATH=/usr/bin LC_ALL=C
cd /test || exit 1

# A trial fails at once, and names the cgroup that it lacked.  A time namespace sets the time since the boot.
try_kvm() { # NAME SECONDS
    local said
    said=$(DSDN_CGROUP=/missing-$1 unshare --time --boottime "$2" ./machine choose hollow auto /tmp/memo)
    echo "$1 choice: ${said//$'\n'/: }"
}

boot() {
    mount -t proc proc /proc && mount -t sysfs sysfs /sys && mount -t devtmpfs dev /dev
    for module in irqbypass kvm kvm-amd overlay; do [ ! -e $module ] || ./workload module $module; done
    chown root:kvm /dev/kvm && chmod 660 /dev/kvm
    try_kvm first 10000
    try_kvm early 0
    try_kvm late 20000
    # systemd takes the numbers of drivers from /proc/devices.  Opening a device that is allowed finds no driver.
    mknod -m 666 /dev/nvidia0 c 195 0
    mknod -m 666 /dev/other c 196 0
    printf 'Character devices:\n136 pts\n195 nvidia-frontend\n' >/tmp/devices
    mount --bind /tmp/devices /proc/devices
    exec /lib/systemd/systemd --unit=dsdn-node.service --log-target=console --show-status=no
}

# A run takes two seconds of this host's slow clock.
serve() { # MODE
    timeout --foreground 40 ./machine serve small "$1" -l programs -c 2 -m 64 -e DSDN_VOLUMES=/db /command \
        call api.test:80 open /db/row write 'kept;' cat /data/volumes/db/row processors - 2>&1
    [ $? != 124 ] || echo "the guest hung"
}

# The emulator sometimes makes the guest's kernel hang or crash (see test_kvm.sh).  A wrong answer, or a failure of dsdn-guest, is final.
serve_in_kvm() {
    local said
    for _ in 1 2 3; do
        said=$(serve kvm)
        echo "kvm: $said"
        case $said in
        *"dsdn-guest: cannot"* | *"kill init"*) return ;;
        *"the guest hung" | *"the virtual machine crashed"*) ;;
        *) return ;;
        esac
    done
}

node() {
    echo "user: $([ "$UID" = 0 ] && echo root || echo dynamic)"
    for device in nvidia0 other; do : <"/dev/$device"; done
    # As the node does for --compute-cgroup self.
    DSDN_CGROUP=/sys/fs/cgroup/system.slice/dsdn-node.service
    export DSDN_CGROUP
    mkdir $DSDN_CGROUP/main && echo $$ >$DSDN_CGROUP/main/cgroup.procs
    echo "sandbox: $(serve sandbox)"
    serve_in_kvm
}

"$1"
