#!/bin/bash
# A host as operators have it: Debian's kernel with kvm_amd, systemd, and the packaged unit of the node with its drop-ins.  The host is
# emulated, so the test needs no special hardware.  microvm/host.sh runs there in place of the node.
# usage: test_kvm.sh DIRECTORY with the programs
# shellcheck source=tests/e2e/microvm.sh
. "$(dirname "$0")/microvm.sh"
needs /lib/systemd/systemd mke2fs
prepare_machine "$1"
PATH=$PATH:/usr/sbin
packaging=$tests_folder/../packaging units=host/etc/systemd/system

add() { # PROGRAM...: copies them and their libraries to where they are here
    local file
    for file in "$@" $(ldd "$@" 2>/dev/null | grep -o '/[^ :]* ' | sort -u); do
        install -D "$file" "host$file"
        [[ $file != *.so* || $file = /@(usr/|)lib* ]] || cp "$file" host/usr/lib # a newer compiler has a folder of its own
    done
}

mkdir -p host/{dev,proc,run,sys,tmp,var/tmp,test,etc/dsdn,usr/{bin,lib,lib64,share/qemu}} "$units/dsdn-node.service.d"
for folder in bin lib lib64; do ln -s usr/$folder host/$folder; done
mapfile -t programs < <(type -P bash chmod chown mkdir mknod qemu-system-x86_64 timeout unshare mount)
add "${programs[@]}" /lib/systemd/systemd "$bin/machine"
[ ! -e /lib/systemd/systemd-executor ] || add /lib/systemd/systemd-executor
cp /usr/share/qemu/{linuxboot_dma,kvmvapic}.bin host/usr/share/qemu
cp "$bin"/{machine,dsdn-guest} small programs tree/workload "$tests_folder/e2e/microvm/host.sh" host/test
cp -r tree host/test/programs.extracted
# A machine that has only a probe, of zeros, is quick to open.
{ head -c 48 small && printf '\0\0\0\0\0\0\0\0\0\0\0\0\0\20\0\0\0\0\0\0' && head -c 4096 /dev/zero; } >hollow
openssl dgst -sha256 -binary hollow | cat hollow - >host/test/hollow
for module in irqbypass kvm kvm-amd overlay; do find "$kernel" -name "$module.ko*" -exec cp {} host/test/$module \;; done
echo 'ID=debian' >host/etc/os-release
echo 0123456789abcdef0123456789abcdef >host/etc/machine-id
echo 'root:x:0:0::/:/bin/bash' >host/etc/passwd
printf '%s\n' root:x:0: kvm:x:101: video:x:102: render:x:103: >host/etc/group
: >host/etc/dsdn/node.env

cp "$packaging/systemd/dsdn-node.service" $units
cp "$packaging"/drop-ins/{compute-images,gpu}.conf $units/dsdn-node.service.d
echo '[Unit]' >$units/sysinit.target
cat >$units/dsdn-node.service.d/test.conf <<'END'
[Unit]
SuccessAction=reboot-immediate
FailureAction=reboot-immediate
[Service]
Type=oneshot
Restart=no
WatchdogSec=0
ExecStart=
ExecStart=bash /test/host.sh node
DeviceAllow=/dev/console rw
StandardOutput=file:/dev/console
StandardError=inherit
END
chmod -R a+rX host
succeeds mke2fs -q -t ext4 -O ^has_journal -d host disk 1G
[ "$failed" = 0 ] || exit 1

# The host's kernel is told that its counter runs at 20 GHz, so its time passes slowly, and no limit expires on a busy machine.
# -icount would do that too, but QEMU 7.2 may then deliver an interrupt that KVM injects twice, the second time with interrupts
# disabled.  A guest with two processors then waits for ever for a lock that it holds.  Turns of emulated processors can cause the same,
# and so can any other request to stop the processor just after the injection.  That cannot be ruled out, so host.sh repeats such a run.
timeout --foreground 3000 qemu-system-x86_64 -accel tcg,thread=multi -cpu EPYC,+svm,+npt -m 1536 -nodefaults -display none -no-reboot \
    -drive file=disk,format=raw,if=none,id=disk,cache=unsafe -device nvme,drive=disk,serial=1 -serial file:out \
    -kernel "$kernel"/boot/vmlinuz-* -append "root=/dev/nvme0n1 rw console=ttyS0 loglevel=3 panic=-1 mitigations=off cryptomgr.notests \
        tsc=reliable tsc_early_khz=20000000 init=/usr/bin/bash -- /test/host.sh boot" 2>err || fail "QEMU failed: $(<err)"

for choice in first:first early:first late:late; do
    grep -q "${choice%:*} choice: sandbox: a trial of KVM failed: .*/missing-${choice#*:}" out || fail "the ${choice%:*} choice is wrong"
done
says "user: dynamic"
says "/dev/nvidia0: No such device or address"
says "/dev/other: Operation not permitted"
says "sandbox: api.test:80;kept;"
says "kvm: api.test:80;kept;2 of 2;dsdn: the program exited with status 0"
if [ "$(grep -c '^kvm: ' out)" -gt 1 ]; then
    grep '^kvm: ' out
    skip_part "the first run under KVM" "its guest hung or crashed, so it was repeated"
fi
[ "$failed" = 0 ] || cat out
