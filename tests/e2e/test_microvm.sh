#!/bin/bash
# Every ending of an exact run is repeatable, trouble on the host is never a result, and the same guest boots for fast runs and services.
# shellcheck source=tests/e2e/microvm.sh
. "$(dirname "$0")/microvm.sh"
prepare_machine "$1"
ends 0 elsewhere machine check small

agree() { # ENDING ARGUMENT...: two runs have this ending, and the same output and count
    ends 0 machine run "${file:-small}" exact -l programs "${@:2}"
    mv out first
    ends 0 elsewhere machine run "${file:-small}" exact -l programs "${@:2}"
    says "$1"
    cmp -s first out || fail "${*:2}: $(diff first out | head)"
    count=$(sed -n 2p out)
}

# ---- endings ----
agree "returned 0" /workload cpuid
needed=$count
agree "returned 0" -i "$needed" /workload cpuid
agree "used up" -i $((needed - 1)) /workload cpuid
[ "$(sed 1d out)" = $((needed - 1)) ] || fail "a run past its limit has output or another count: $(head -3 out)"
agree "used up" -i 50000000 /workload loop
agree "used up" -i 1000000000 /workload sleep
agree "signal 6" /workload crash
agree "out of memory" -m 32 /workload memory 9999
agree "out of memory" -m 512 /workload memory 9999 # here the kernel runs out too
agree "filled its disk" -m 32 /workload disk
agree "too many processes" /workload fork
agree "output exceeds" /workload output
refuses 1 "512 MiB" machine run small exact -m 513 /workload

# Process 1 dies in its spinner after 2^26 rounds, so the kernel panics: rdgsbase; inc; wrgsbase; shr 26; jz +2; ud2
build_with_spinner panic f30faec8ffc0f30faed8c1e81a74020f0b
file=panic/small agree "signal 9" /workload sleep
says "the virtual machine crashed" err

# ---- layers ----
for name in a b c; do
    mkdir $name.tree
    echo -n $name | tee $name.tree/top >$name.tree/$name
    ends 0 mkfs.erofs $name $name.tree
done
truncate -s 4G a
agree abcc -l a -l b -l c /workload cat /a /b /c /top
flip b 1024
agree "did not start" -l b /workload
says "cannot mount the layers" err
head -c 8192 programs >short
agree "" -l short /workload
truncate -s +1 c
refuses 1 "MALFORMED: layer 1" machine run small exact -l c /workload

# ---- the host ----
has_started() {
    read -r qemu _ <"/proc/$runner/task/$runner/children"
    [ -n "$qemu" ] && [ "$(cut -d' ' -f14 "/proc/$qemu/stat")" -ge 30 ]
}
for signal in KILL TERM; do
    machine run small exact -l programs /workload loop >out 2>err &
    runner=$!
    await has_started || fail "QEMU did not start"
    [[ -e /proc/$qemu/root/layers/0 && ! -e /proc/$qemu/root$work ]] || fail "QEMU does not see just its layer"
    says " /layers/0 ro," "/proc/$qemu/mountinfo"
    grep -Eq 'Max data size +[0-9]' "/proc/$qemu/limits" || fail "QEMU's memory has no limit"
    kill -$signal "${qemu:-$runner}"
    ! wait $runner || fail "SIG$signal gave a result: $(cat out)"
    says "IO: QEMU" err
done
refuses 1 "IO: QEMU did not finish in time" machine run small exact -l programs -t 700 /workload loop
refuses 1 "qemu-system-x86" env PATH=/nowhere "$bin/machine" check small

head -c -32 small >other
flip other 16 # the known result
openssl dgst -sha256 -binary other >checksum
cat checksum >>other
refuses 1 "does not reproduce" machine check other

# ---- the path of KVM, under emulation ----
before=$(date +%s)
ends 0 machine run small emulation -l programs -c 2 -m 4096 /workload system
says "processors 2"
says "GiB 4"
[ "$(sed -n 's/^time //p' out)" -ge $((before - 2)) ] || fail "the clock is wrong: $(cat out)"
random=$(grep ^random out)
ends 0 elsewhere machine serve small emulation -l programs /workload system
says "processors 1"
[ "$(grep ^random out)" != "$random" ] || fail "two boots drew the same random bytes"
if [ -x /usr/sbin/mke2fs ]; then # the machine is killed, and the second disk is larger than the first one's file
    mkdir disk
    ends 0 machine serve small emulation -l programs -d disk -s 32 /workload data one
    says "31 MiB;"
    ends 0 elsewhere machine serve small emulation -l programs -d disk -s 400 /workload data two
    says "399 MiB;"
    says "one;two;"
    keeping=(machine serve small emulation -l programs -d disk -s 400 -e DSDN_KEEP=auto /command)
    ends 0 "${keeping[@]}" open /tmp/gone open /new write 'kept;' from /new rename /record sync -
    ends 0 "${keeping[@]}" list /tmp cat /record
    says "kept;"
    ! grep -q gone out || fail "a temporary file was kept: $(cat out)"
else
    skip_part "the disk of a service" "needs e2fsprogs"
fi
ends 0 machine slowdown small emulation
[ "$(cat out)" -gt 150 ] || fail "emulation would pass the trial of KVM: $(cat out) %"
