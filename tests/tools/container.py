#!/usr/bin/env python3
"""Runs a command with the limits of a default Docker container and 4 GB of memory.  Needs root, but no container engine.

    tests/tools/container.py [--root DIR] COMMAND...

The command has Docker's capabilities, a /dev without fuse or kvm, and a /dev/shm of 64 MB in which no program runs.  It can create
neither namespaces nor mounts, nor write to /sys or /proc/sys.  Process 1 reaps no orphans, as without `docker run --init`.
The network and, without --root, the files are the caller's: this imitates limits, and confines nothing.
"""

import ctypes
import errno
import os
import signal
import stat
import subprocess
import sys
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path

MEMORY_BYTES = 4 * 10**9
CAPABILITIES = "chown dac_override fowner fsetid kill setgid setuid setpcap net_bind_service net_raw sys_chroot mknod audit_write setfcap"
REFUSED_CALLS = """unshare setns mount umount2 pivot_root fsopen fsmount move_mount open_tree mount_setattr io_uring_setup bpf
    perf_event_open userfaultfd keyctl add_key request_key kcmp pidfd_getfd"""
NAMESPACES = {"mount": 1 << 17, "cgroup": 1 << 25, "uts": 1 << 26, "ipc": 1 << 27, "user": 1 << 28, "pid": 1 << 29, "net": 1 << 30}
libc = ctypes.CDLL(None, use_errno=True)


def mount(*words):
    subprocess.run(["mount", *words], check=True)


@contextmanager
def memory_group():
    """Yields a new cgroup below this process's, or None where the memory controller is not delegated to that."""
    groups = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    parent, setting = ("memory" + groups["memory"], "limit_in_bytes") if "memory" in groups else (groups.get("", ""), "max")
    group = Path(f"/sys/fs/cgroup/{parent}/dsdn-{os.getpid()}")
    try:
        group.mkdir()
        with (group / f"memory.{setting}").open("r+") as file:
            file.write(str(MEMORY_BYTES))
        limited = group
    except OSError:
        print("[  SKIPPED ] the limit on memory (needs a cgroup that may limit it)", flush=True)
        limited = None
    try:
        yield limited
    finally:
        with suppress(OSError):
            group.rmdir()


def make_devices(dev):
    mount("-t", "tmpfs", "-o", "size=64m,mode=755,nosuid", "tmpfs", dev)
    for name in "null", "zero", "full", "random", "urandom", "tty":
        os.mknod(dev / name, stat.S_IFCHR, os.stat(f"/dev/{name}").st_rdev)
        (dev / name).chmod(0o666)
    for name, target in {"fd": "/proc/self/fd", "stdin": "fd/0", "stdout": "fd/1", "stderr": "fd/2", "ptmx": "pts/ptmx"}.items():
        (dev / name).symlink_to(target)
    mount("--mkdir", "-t", "devpts", "-o", "newinstance,ptmxmode=666", "devpts", dev / "pts")
    mount("--mkdir", "-t", "tmpfs", "-o", "size=64m,noexec,nosuid,nodev", "shm", dev / "shm")


def make_mounts(root):
    mount("--make-rprivate", "/")
    with tempfile.TemporaryDirectory() as dev:
        make_devices(Path(dev))
        mount("--move", dev, root / "dev")
    mount("-t", "proc", "proc", root / "proc")
    mount("--bind", "-o", "ro", root / "proc/sys", root / "proc/sys")
    mount("--rbind", "/sys", root / "sys")
    for point in {Path(line.split()[1]) for line in Path("/proc/mounts").read_text().splitlines()}:
        if point.is_relative_to(root / "sys"):
            mount("-o", "remount,bind,ro", point)


def refuse_calls():
    class Comparison(ctypes.Structure):
        _fields_ = (("argument", ctypes.c_uint), ("operator", ctypes.c_int), ("mask", ctypes.c_uint64), ("value", ctypes.c_uint64))

    allow, fail_with, masked_equal, no_new_privileges = 0x7FFF0000, 0x50000, 7, 3
    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(seccomp.seccomp_init(allow))

    def refuse(name, code, *conditions):
        call, array = seccomp.seccomp_syscall_resolve_name(name.encode()), (Comparison * 1)(*conditions)
        assert seccomp.seccomp_rule_add_array(rules, fail_with | code, call, len(conditions), array) == 0, name

    for name in REFUSED_CALLS.split():
        refuse(name, errno.EPERM)
    refuse("clone3", errno.ENOSYS)
    for flag in NAMESPACES.values():
        refuse("clone", errno.EPERM, Comparison(0, masked_equal, flag, flag))
    assert seccomp.seccomp_attr_set(rules, no_new_privileges, 0) == 0
    assert seccomp.seccomp_load(rules) == 0


def unshare(kind):
    if libc.unshare(NAMESPACES[kind]):
        sys.exit(f"container.py: cannot create a {kind} namespace: {os.strerror(ctypes.get_errno())}")


def be_first_process(root, group, command):
    set_parent_death_signal = 1
    libc.prctl(set_parent_death_signal, signal.SIGKILL)
    if group:
        (group / "cgroup.procs").write_text("0")
    unshare("mount")
    make_mounts(root)
    refuse_calls()
    if root != Path("/"):
        os.chroot(root)
        os.chdir("/")
    kept = ",+".join(["-all", *CAPABILITIES.split()])
    status = subprocess.call(["setpriv", "--inh-caps=-all", f"--bounding-set={kept}", *command])
    os._exit(status if status >= 0 else 128 - status)


def main(words):
    root, command = (Path(words[1]).resolve(), words[2:]) if words[:1] == ["--root"] and words[1:] else (Path("/"), words)
    if not command or command[0].startswith("-"):
        sys.exit(__doc__)
    unshare("pid")
    with memory_group() as group:
        first = os.fork()
        if not first:
            be_first_process(root, group, command)
        for number in signal.SIGINT, signal.SIGTERM:
            signal.signal(number, lambda *_: os.kill(first, signal.SIGKILL))
        return os.waitstatus_to_exitcode(os.waitpid(first, 0)[1])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
