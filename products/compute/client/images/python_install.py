"""Installs the packages of a plan into root/usr/local, with the user's pip and its settings.

    python_install.py BASE GLIBC PLAN VERSION...

BASE is the base's version of Python, and PLAN the folder that python_plan.py wrote. It takes the first feature version for which the
packages have wheels, and prints it. A package that has only sources is built here. The last line of standard error explains a failure.
"""

from __future__ import annotations

import csv
import hashlib
import importlib.util
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path
from urllib.parse import urlsplit

from python_target import (
    LOCKED,
    applies,
    canonical,
    feature_version,
    full_version,
    local_package,
    marker_values,
    name_of,
    packaging,
    use_python_with_pip,
    warn,
    wheel_fits,
)

OLDEST_GLIBC_MINOR = 5
BUILT = Path("built")  # wheels that were made from sources
BINARY_VARIANTS = {"psycopg2": "psycopg2-binary"}  # the same code from the same makers, with the libraries that it needs
SETUPTOOLS = "setuptools<81"  # the last versions that have pkg_resources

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


class NoWheel(Exception):
    """A requirement has wheels, but only for other versions of Python."""

    def __init__(self, requirement: str, files: list[str]) -> None:
        self.requirement, self.files = requirement, files


def run(command: list[str], **settings: str) -> subprocess.CompletedProcess[str]:
    settings |= {"PIP_REQUIRE_VIRTUALENV": "0", "PIP_ROOT_USER_ACTION": "ignore", "TMPDIR": os.getcwd()}
    command = [*command, "--no-input", "--disable-pip-version-check"]
    return subprocess.run(command, env={**os.environ, **settings}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")


def errors_of(messages: str) -> str:
    return messages[max(messages.find("ERROR: "), 0) :]


def write_list(lines: list[str]) -> list[str]:
    Path("list.txt").write_text("\n".join(lines), "utf-8")
    return ["-r", "list.txt"]


def installed_names(packages: Path) -> dict[str, Path]:
    return {canonical(info.name.partition("-")[0]): info for info in packages.glob("*.dist-info")}


def requirements_of(wheel: Path) -> list[str]:
    with zipfile.ZipFile(wheel) as archive:
        metadata = next(name for name in archive.namelist() if re.fullmatch(r"[^/]+\.dist-info/METADATA", name))
        return re.findall(r"(?m)^Requires-Dist: *([^\r\n]+)", archive.read(metadata).decode("utf-8", "replace"))


def with_credentials(index: str, settings: str) -> str:
    """Returns the URL that pip's settings have for this index, if they have one. It may include a password."""
    scheme, _, place = index.rstrip("/").partition("://")
    found = re.search(rf"{re.escape(scheme)}://[^/\s']*@{re.escape(place)}", settings)
    return found[0] if found else index


def with_place(line: str, constraints: list[str]) -> str:
    """pip does not apply a constraint's URL to a requirement with extras."""
    found = re.fullmatch(r"([-\w. ]+\[.*?\])[^;@]*(;.*)?", line)
    urls = [other.split()[2] for other in constraints if found and other.startswith(f"{name_of(line)} @ ")]
    return f"{found[1]} @ {urls[0]} {found[2] or ''}" if found and urls else line


def from_copy(line: str) -> str:
    """A local package that has private files is built from a copy without them.  Its version may come from its history."""
    if not (found := local_package(line)):
        return line
    written, folder = found
    copy = Path(f"copies{folder}").absolute()
    if not copy.is_dir() or not any(path.is_file() for path in copy.iterdir()):
        return line
    if (folder / ".git").exists() and not (copy / ".git").exists():
        (copy / ".git").symlink_to(folder / ".git")
    return line.replace(written, str(copy) if written.startswith("/") else copy.as_uri(), 1)


def read_list(path: Path) -> list[str]:
    return [from_copy(line) for line in path.read_text("utf-8").splitlines()]


class Installer:
    def __init__(self, version: str, glibc: str, plan: Path) -> None:
        self.version, self.plan = version, plan
        self.packages = Path(f"root/usr/local/lib/python{feature_version(version)}/dist-packages")
        platforms = [f"manylinux_2_{minor}" for minor in range(int(glibc.split(".")[1]), OLDEST_GLIBC_MINOR - 1, -1)]
        platforms += ["manylinux2014", "manylinux2010", "manylinux1", "linux"]
        self.pip = [sys.executable, "-X", "utf8", "-c", PIP_WITH_MARKERS, json.dumps(marker_values(version))]
        self.target = [
            *("--only-binary=:all:", "--implementation=cp", f"--python-version={version}"),
            "--abi=cp" + feature_version(version).replace(".", ""),
            *(f"--platform={platform}_x86_64" for platform in platforms),
        ]

    def lacks_wheel(self, requirement: str) -> str:
        return f"{requirement} has no wheel for Python {feature_version(self.version)} on x86-64 Linux"

    def published_wheels(self, requirement: str, options: list[str]) -> list[str] | None:
        """Returns None if one of them can be used. Only pip's detailed log names the files that it rejects."""
        done = run([*self.pip, "download", "-vv", "--no-deps", "--dest=probe", *self.target, *write_list([*options, requirement])])
        wanted = packaging("requirements").Requirement(requirement)
        files = re.findall(r"/(([\w.]+)-(\d[\w.!]*)-[-\w.]+\.whl)", done.stdout)
        found = [file for file, name, version in files if canonical(name) == canonical(wanted.name) and version in wanted.specifier]
        return found if done.returncode else None

    def build(self, requirement: str, lines: list[str], options: list[str]) -> None:
        """Makes a wheel from sources that have the list's hash, and adds the wheel's hash to the list."""
        name = name_of(requirement)
        own = [i for i, line in enumerate(lines) if name_of(line) == name and "--hash" in line]
        own = [i for i in own if applies(lines[i].partition("--hash")[0].partition(";")[2].strip(), self.version)]
        hashes = " ".join(f"--hash={value}" for i in own for value in re.findall(r"--hash[= ]+(\S+)", lines[i]))
        command = [sys.executable, "-m", "pip", "wheel", "--no-deps", "--use-pep517", "--ignore-requires-python", f"--no-binary={name}"]
        done = run([*command, f"--wheel-dir={BUILT}", *write_list([*options, f"{requirement} {hashes}"])])
        wheels = [file for file in BUILT.glob("*.whl") if canonical(file.name.partition("-")[0]) == name]
        if "No matching distribution found for " + requirement in done.stdout:
            sys.exit(f"{self.lacks_wheel(requirement)}, and no sources; check its name and version")
        if done.returncode:
            sys.exit(
                f"{done.stdout}{self.lacks_wheel(requirement)}, and its sources cannot be built here; a Dockerfile can add what they need"
            )
        if not any(wheel_fits(file.name, self.version) for file in wheels):
            sys.exit(f"{self.lacks_wheel(requirement)}, and is not pure Python; choose a binary variant of it, or write a Dockerfile")
        for i in own:
            lines[i] += "".join(f" --hash=sha256:{hashlib.sha256(file.read_bytes()).hexdigest()}" for file in wheels)

    def provide(self, requirement: str, lines: list[str]) -> bool:
        """Returns False if this requirement is not the cause of a failure."""
        name = name_of(requirement)
        options = [line for line in lines if re.match(r"-(?!r|-require)", line)]
        files = self.published_wheels(requirement, options)
        if files is None or name in installed_names(self.packages):
            return False
        if any(re.search(r"manylinux.*x86_64", file) for file in files):
            raise NoWheel(requirement, files)
        listed = [i for i, line in enumerate(lines) if name_of(line) == name and "--hash" not in line]
        if name in BINARY_VARIANTS and listed:
            warn(f"{BINARY_VARIANTS[name]} is installed in place of {name}, which has no wheel")
            for i in listed:
                lines[i] = BINARY_VARIANTS[name] + lines[i][len(name) :]
        else:
            self.build(requirement, lines, options)
        return True

    def download(self, requirement: str, index: str, is_only_source: bool) -> Path | None:
        """Returns None if the index has no package of that name. Only pip's detailed log tells that from a refusal."""
        folder, host = Path(tempfile.mkdtemp(dir=".")), urlsplit(index).hostname or index
        command = [*self.pip, "download", "-vv", "--no-deps", f"--dest={folder}", *self.target]
        # The option in the list replaces the user's indexes, but not the user's folders.
        done = run([*command, *write_list([f"--index-url {index}", requirement])], PIP_FIND_LINKS=str(folder))
        absent = "40[34]" if host.endswith(".pytorch.org") else "404"  # That index answers 403 for names that it lacks.
        obstacle = re.search(rf"Could not fetch URL \S+ (?!{absent}).*|(Found|Skipping) link", done.stdout)
        if done.returncode and (is_only_source or obstacle):
            reason = f"{obstacle[0]}\n" if obstacle and not obstacle[1] else ""
            sys.exit(f"{reason}pip cannot get a wheel of {requirement} from the project's index at {host}; a lock file allows sources too")
        return next(folder.glob("*.whl"), None)

    def pins_from_indexes(self, lines: list[str]) -> list[str]:
        """pip takes the highest version of all indexes, which could be a stranger's. As with uv, the first that has the name counts here."""
        if not (self.plan / "indexes.json").exists():
            return []
        indexes = json.loads((self.plan / "indexes.json").read_text("utf-8"))
        configured = re.findall(r"(?m)index-url=.*", run([sys.executable, "-m", "pip", "config", "list"]).stdout)
        waiting = [line for line in lines if name_of(line) and applies(line.partition(";")[2].strip(), self.version)]
        seen, pins = set(), []
        while waiting:
            requirement = re.sub(r"\[.*?\]|;.*", "", waiting.pop(0)).strip()
            name = name_of(requirement)
            if name in seen or "@" in requirement:
                continue
            seen.add(name)
            named = [url for key, url in indexes if key == name][:1]
            for index in filter(None, named or [url for key, url in indexes if not key]):
                if wheel := self.download(requirement, with_credentials(index, " ".join(configured)), bool(named)):
                    pins.append(f"{name} @ {wheel.resolve().as_uri()}")
                    waiting += [line for line in requirements_of(wheel) if applies(line.partition(";")[2].strip(), self.version)]
                    break
        return pins

    def install_list(self, lines: list[str]) -> None:
        pins = [] if lines[0] == LOCKED else self.pins_from_indexes(lines)
        constraints = read_list(self.plan / "constraints.txt") + pins
        Path("constraints.txt").write_text("\n".join(constraints), "utf-8")
        if lines[0] != LOCKED:
            lines = [with_place(line, constraints) for line in lines]
        command = [*self.pip, "install", "--no-compile", "--no-user", "--no-warn-conflicts", *self.target, "--target=new"]
        command += [f"--find-links={BUILT}", *(["--no-deps"] if lines[0] == LOCKED else ["-c", "constraints.txt"])]
        tried: set[str] = set()
        while (done := run([*command, *write_list(lines)])).returncode:
            missing = re.findall(r"No matching distribution found for ([^;\n]+)", done.stdout)
            if missing and re.search(r"Retrying \(|Could not fetch URL", done.stdout):
                sys.exit(f"{errors_of(done.stdout)}pip cannot reach the package index to look for {missing[0]}")
            missing += re.findall(r"(?m)^ +(?:\S+ \S+ depends on|The user requested) ([-\w.]+(?:[<>=~!][^;\s]+)?)", done.stdout)
            untried = [requirement.strip() for requirement in dict.fromkeys(missing) if requirement.strip() not in tried]
            cause = next((requirement for requirement in untried if self.provide(requirement, lines)), None)
            if not cause:
                sys.exit(errors_of(done.stdout) + next(iter(re.findall(r"(?m)^ERROR: (.+)", done.stdout)), "pip failed"))
            tried.add(cause)
        for warning in dict.fromkeys(re.findall(r"(?m)^ *((?:WARNING|DEPRECATION): .*)", done.stdout)):
            warn(f"pip: {warning}")

    def merge(self, new: Path) -> None:
        """A package of an earlier list stays, so that nothing replaces one that is locked."""
        installed = installed_names(self.packages)
        for name, info in installed_names(new).items():
            if name in installed:
                for row in list(csv.reader((info / "RECORD").read_text("utf-8").splitlines())):
                    (new / re.sub(r"^(\.\./)+", "", row[0])).unlink(missing_ok=True)
            else:
                self.clean_metadata(info)
        for file in [path for path in new.rglob("*") if not path.is_dir()]:
            target = self.packages / file.relative_to(new)
            target.parent.mkdir(parents=True, exist_ok=True)
            if not target.exists():
                file.rename(target)
        shutil.rmtree(new, ignore_errors=True)

    def clean_metadata(self, info: Path) -> None:
        """Removes this machine's paths and URLs, and refuses what pip has compiled for the wrong Python."""
        tags = re.findall(r"(?m)^Tag: (\S+)", (info / "WHEEL").read_text("utf-8"))
        if (info / "direct_url.json").exists() and not any(wheel_fits(f"{tag}.whl", self.version) for tag in tags):
            python = feature_version(self.version)
            sys.exit(f"{info.stem} was compiled for this machine ({', '.join(tags)}); list a wheel for Python {python} on x86-64 instead")
        (info / "direct_url.json").unlink(missing_ok=True)
        record = info / "RECORD"
        record.write_bytes(re.sub(rb"(?m)^(\.\./|.*/direct_url\.json,).*\n", b"", record.read_bytes()))

    def move_programs(self, python: bytes) -> None:
        """Makes console scripts start the image's Python. For a long path, pip writes three lines that go through sh."""
        programs = Path("root/usr/local/bin")
        programs.mkdir(parents=True, exist_ok=True)
        for path in filter(Path.is_file, self.packages.glob("bin/*")):
            target = path.replace(programs / path.name)
            target.write_bytes(re.sub(rb"\A#!(/bin/sh\n'''exec' .*\n' '''|.*python.*)", b"#!" + python, target.read_bytes()))
            target.chmod(0o755)
        shutil.rmtree(self.packages / "bin", ignore_errors=True)

    def supply_setuptools(self) -> None:
        """Every environment had it before Python 3.12, so older packages import its pkg_resources without requiring it."""
        if int(self.version.split(".")[1]) >= 12 or "setuptools" in installed_names(self.packages):
            return
        modules = filter(Path.is_file, self.packages.rglob("*.py"))
        if not any(re.search(rb"(?m)^(import|from) pkg_resources\b", module.read_bytes()) for module in modules):
            return
        try:
            self.install_list([SETUPTOOLS])
            self.merge(Path("new"))
        except SystemExit:  # The program may never import that module.
            warn(f"a package imports pkg_resources, but {SETUPTOOLS} cannot be installed")

    def install(self, python: bytes) -> None:
        shutil.rmtree("root", ignore_errors=True)
        shutil.rmtree(BUILT, ignore_errors=True)  # The lists are read again, and lack the hashes of an earlier attempt.
        BUILT.mkdir()
        self.packages.mkdir(parents=True)
        for group in sorted(self.plan.glob("requirements-*.txt"), key=lambda path: (len(path.name), path.name)):
            self.install_list(read_list(group))
            self.merge(Path("new"))
        own = self.plan / "own"
        if own.is_dir() and not installed_names(own).keys() & installed_names(self.packages).keys():
            shutil.copytree(own, self.packages, dirs_exist_ok=True)
        self.supply_setuptools()
        self.move_programs(python)


def install_first(versions: list[str], base: str, glibc: str, plan: Path) -> str:
    while True:
        version = full_version(versions[0], base)
        installer = Installer(version, glibc, plan)
        try:
            installer.install(b"/usr/bin/python3" if version == base else b"/usr/local/bin/python3")
            return versions[0]
        except NoWheel as lack:
            reason = installer.lacks_wheel(lack.requirement)
            versions = [other for other in versions[1:] if any(wheel_fits(file, other) for file in lack.files)]
        if not versions:
            sys.exit(f"{reason}; allow a newer version of it, or another version of Python, which needs micromamba or uv")
        warn(f"{reason}, so Python {versions[0]} is tried")


def main(base: str, glibc: str, plan: str, *allowed: str) -> None:
    if not importlib.util.find_spec("pip"):
        sys.exit("pip is not installed; install the package python3-pip")
    try:
        version = install_first(list(allowed), base, glibc, Path(plan))
    except SystemExit as failure:  # The file that names a version may be older than the list of packages.
        if feature_version(base) in allowed or "cannot reach" in str(failure):
            raise
        try:
            version = install_first([feature_version(base)], base, glibc, Path(plan))
        except SystemExit:
            raise failure from None
        warn(f"the packages cannot be installed for Python {allowed[0]}, so the base's {base} is used: {str(failure).splitlines()[-1]}")
    print(version, end="")


if __name__ == "__main__":
    use_python_with_pip()
    main(*sys.argv[1:])
