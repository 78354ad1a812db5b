"""Puts a Python that the base lacks into root/opt/python, and makes it the first in PATH.

    python_interpreter.py VERSION

It is conda-forge's build if micromamba is installed, and otherwise the one that uv manages. The last line of standard error explains a
failure.
"""

from __future__ import annotations

import platform
import shutil
import subprocess
import sys
from pathlib import Path

PREFIX = Path("/opt/python")
UNNEEDED = (
    *("conda-meta", "include", "man", "compiler_compat", "x86_64-conda*", "share/[!l]*", "lib/**/*.a", "lib/terminfo", "lib/pkgconfig"),
    *("lib/cmake", "lib/libt[ck]*", "lib/t[ck]*", "lib/itcl*", "lib/tdbc*", "lib/lib[atl]san*", "lib/python3*/lib-dynload/_t[ek]*"),
    *("lib/python3*/test", "lib/python3*/idlelib", "lib/python3*/turtledemo", "lib/python3*/ensurepip", "lib/python3*/config-*"),
    *("lib/python3*/site-packages/*", "lib/**/__pycache__", "bin/[!p]*", "bin/p[!y]*"),
)


def run(failure: str, *command: str) -> None:
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
    if done.returncode:
        sys.exit(f"{done.stdout[-1000:].rstrip()}\n{failure}")


def fetch(version: str, target: Path) -> None:
    folder = Path("downloaded-interpreter").resolve()
    if shutil.which("micromamba"):
        run(
            "micromamba cannot install it from conda-forge",
            *("micromamba", "create", "--yes", "--quiet", "--always-copy", f"--prefix={folder}", f"--relocate-prefix={PREFIX}"),
            *("--override-channels", "--channel=conda-forge", f"python={version}.*"),
        )
        folder.rename(target)
        (folder / "conda-meta").mkdir(parents=True)  # micromamba strikes only an environment off the user's list
        subprocess.run(["micromamba", "env", "remove", "--yes", f"--prefix={folder}"], capture_output=True)
        for library in target.glob("lib/libpython*"):  # the program has its own copy
            library.unlink()
    elif shutil.which("uv"):
        run("uv cannot download it", "uv", "python", "install", "--no-config", "--no-bin", f"--install-dir={folder}", f"cpython-{version}")
        next(folder.glob(f"cpython-{version}.*")).resolve().rename(target)
    else:
        sys.exit("install micromamba or uv, which can download it")


def main(version: str) -> None:
    if (sys.platform, platform.machine()) != ("linux", "x86_64"):
        sys.exit("that works only on x86-64 Linux")
    target, programs = Path("root", *PREFIX.parts[1:]), Path("root/usr/local/bin")
    target.parent.mkdir(parents=True)
    programs.mkdir(parents=True)
    fetch(version, target)
    for path in [path for pattern in UNNEEDED for path in target.glob(pattern)]:
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink(missing_ok=True)
    if shutil.which("strip"):
        run("strip cannot read the downloaded Python", "strip", "--strip-debug", str(target / "bin" / f"python{version}"))
    (target / "share").mkdir(exist_ok=True)
    (target / "share/zoneinfo").symlink_to("/usr/share/zoneinfo")  # conda-forge's build looks for time zones only here
    library = Path("lib", f"python{version}")
    run(
        "the downloaded Python does not run",
        *(str(target / "bin/python3"), "-BIS", "-m", "compileall", "-qf", "--invalidation-mode=unchecked-hash"),
        *("-d", str(PREFIX / library), "-x", "lib2to3", str(target / library)),
    )
    (target / library / "site-packages/packages.pth").write_text(f"import site; site.addsitedir('/usr/local/{library}/dist-packages')\n")
    for name in ("python", "python3", f"python{version}"):
        (programs / name).symlink_to(PREFIX / "bin/python3")


if __name__ == "__main__":
    main(*sys.argv[1:])
