"""Types into `dsdn exec SERVICE -- bash`, and into the prompt of `dsdn secret set`."""

import fcntl
import os
import pty
import select
import struct
import subprocess
import sys
import termios

keyboard, terminal = pty.openpty()


def start(*arguments):
    return subprocess.Popen(["dsdn", *arguments], stdin=terminal, stdout=terminal, stderr=terminal)


def converse(typed, *expected):
    os.write(keyboard, typed)
    seen = b""
    while not any(text in seen for text in expected):
        if select.select([keyboard], [], [], 1)[0]:
            seen += os.read(keyboard, 4096)
        else:
            assert program.poll() is None or select.select([keyboard], [], [], 0)[0], seen
    return seen


def resize(rows, columns):
    fcntl.ioctl(keyboard, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))


usual = termios.tcgetattr(terminal)
resize(30, 100)
program = start("exec", sys.argv[1], "--", "bash")
converse(b"", b"$ ")
converse(b"stty size\r", b"30 100")
resize(40, 120)
while b"40 120" not in converse(b"stty size\r", b"30 100", b"40 120"):
    pass
converse(b"sh -c 'echo $((6 * 7))s; exec sleep 3600'\r", b"42s")
converse(b"\x03", b"$ ")
os.write(keyboard, b"exit 5\r")
assert program.wait() == 5
assert termios.tcgetattr(terminal) == usual

program = start("secret", "set", sys.argv[1], "GREETING")
converse(b"", b"Value of GREETING: ")
assert b"Typed" not in converse(b"Typed\r", b"runs with the new secrets")
assert program.wait() == 0
assert termios.tcgetattr(terminal) == usual
