"""Installs wheels for a base into root/usr/local, with the user's pip and its settings.

    python_install.py VERSION GLIBC PLAN

PLAN is the folder that python_plan.py wrote. The last line of standard error explains a failure.
"""

from __future__ import annotations

import importlib.util
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

SYSTEM_PYTHON = "/usr/bin/python3"
OLDEST_GLIBC_MINOR = 5

# pip's --platform and --python-version select wheels, but it evaluates markers for the interpreter that runs it.
# Older versions, such as that of Debian 12, do the same with Requires-Python.
PIP_WITH_MARKERS = """
import functools, json, runpy, sys
from pip._vendor.packaging import markers
base = json.loads(sys.argv.pop(1))
markers.default_environment = base.copy
if not markers.Marker("platform_version == 'dsdn'").evaluate():
    sys.exit("ERROR: this version of pip cannot evaluate markers for another platform; use the package python3-pip")
from pip._internal.commands.install import InstallCommand
version = tuple(map(int, base["python_full_version"].split(".")))
InstallCommand.make_resolver = staticmethod(functools.partial(InstallCommand.make_resolver, py_version_info=version))
runpy.run_module("pip", run_name="__main__")
"""


def feature_version(version: str) -> str:
    return ".".join(version.split(".")[:2])


def marker_values(version: str) -> dict[str, str]:
    return {
        "implementation_name": "cpython",
        "implementation_version": version,
        "os_name": "posix",
        "platform_machine": "x86_64",
        "platform_python_implementation": "CPython",
        "platform_release": "6.12.0",
        "platform_system": "Linux",
        "platform_version": "dsdn",
        "python_full_version": version,
        "python_version": feature_version(version),
        "sys_platform": "linux",
    }


def pip_command(version: str, glibc: str) -> list[str]:
    platforms = [f"manylinux_2_{minor}" for minor in range(int(glibc.split(".")[1]), OLDEST_GLIBC_MINOR - 1, -1)]
    platforms += ["manylinux2014", "manylinux2010", "manylinux1", "linux"]
    # A virtual environment may have no pip.
    python = sys.executable if importlib.util.find_spec("pip") or not os.path.exists(SYSTEM_PYTHON) else SYSTEM_PYTHON
    return [
        *(python, "-X", "utf8", "-c", PIP_WITH_MARKERS, json.dumps(marker_values(version))),
        *("install", "--no-input", "--no-compile", "--no-user", "--no-warn-conflicts", "--disable-pip-version-check"),
        *("--only-binary=:all:", "--implementation=cp", f"--python-version={version}"),
        "--abi=cp" + feature_version(version).replace(".", ""),
        *(f"--platform={platform}_x86_64" for platform in platforms),
    ]


def explain(messages: str, version: str) -> str:
    if "No module named 'pip'" in messages:
        return "pip is not installed; install the package python3-pip"
    missing = re.search(r"No matching distribution found for (.+)", messages)
    if missing and re.search(r"Retrying \(|Could not fetch URL", messages):
        return f"pip cannot reach the package index to look for {missing[1]}"
    if missing:
        return (
            f"{missing[1]} has no wheel for Python {feature_version(version)} on x86-64 Linux. Check the name, allow a newer version, "
            "or choose a binary variant of it. If it is pure Python, build it with `pip wheel` and list that file"
        )
    errors = re.findall(r"(?m)^ERROR: (.+)", messages)
    return errors[0] if errors else "pip failed"


def run_pip(command: list[str], version: str) -> None:
    settings = {"PIP_REQUIRE_VIRTUALENV": "0", "PIP_ROOT_USER_ACTION": "ignore", "TMPDIR": os.getcwd()}
    done = subprocess.run(command, env={**os.environ, **settings}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
    if done.returncode:
        sys.exit(done.stdout[max(done.stdout.find("ERROR: "), 0) :] + explain(done.stdout, version))


def move_programs(packages: Path, programs: Path) -> None:
    """Makes console scripts start the base's Python. For a long path, pip writes three lines that go through sh."""
    programs.mkdir(parents=True, exist_ok=True)
    for path in filter(Path.is_file, packages.glob("bin/*")):
        target = path.replace(programs / path.name)
        target.write_bytes(re.sub(rb"\A#!(/bin/sh\n'''exec' .*\n' '''|.*python.*)", b"#!/usr/bin/python3", target.read_bytes()))
    shutil.rmtree(packages / "bin", ignore_errors=True)


def clean_metadata(info: Path, version: str) -> None:
    """Removes this machine's paths and URLs, and refuses what pip has compiled for the wrong Python."""
    tags = re.findall(r"(?m)^Tag: (\S+)", (info / "WHEEL").read_text("utf-8"))
    usable = rf"-(none|abi3|cp{feature_version(version).replace('.', '')})-(any|.*linux.*x86_64)"
    if (info / "direct_url.json").exists() and not any(re.search(usable, tag) for tag in tags):
        sys.exit(f"{info.stem} was compiled for this machine ({', '.join(tags)}); list a wheel for Python {version} on x86-64 instead")
    (info / "direct_url.json").unlink(missing_ok=True)
    record = info / "RECORD"
    record.write_bytes(re.sub(rb"(?m)^(\.\./|.*/direct_url\.json,).*\n", b"", record.read_bytes()))


def main(version: str, glibc: str, plan: str) -> None:
    packages = Path(f"root/usr/local/lib/python{feature_version(version)}/dist-packages")
    packages.mkdir(parents=True)
    for group in sorted(Path(plan).glob("requirements-*.txt")):
        run_pip([*pip_command(version, glibc), f"--target={packages}", "-r", str(group), "-c", f"{plan}/constraints.txt"], version)
        move_programs(packages, Path("root/usr/local/bin"))
    for info in packages.glob("*.dist-info"):
        clean_metadata(info, version)


if __name__ == "__main__":
    main(*sys.argv[1:])
