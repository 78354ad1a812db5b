"""The Python that an image has, as package tools see it. It is seldom the one that runs these scripts."""

from __future__ import annotations

import importlib
import importlib.util
import os
import re
import sys
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

SYSTEM_PYTHON = "/usr/bin/python3"
NEWEST_PATCH = 99  # stands for the last release of a feature version
LOCKED = "# locked"  # the first line of a list of requirements that is complete
REQUIREMENT_NAME = re.compile(r"\s*([A-Za-z0-9][-\w.]*)\s*(?:$|[\[(<>=!~;@]|\s)")


def warn(text: str) -> None:
    print(text, file=sys.stderr)


def use_python_with_pip() -> None:
    """Starts this script again if it runs in a virtual environment without pip."""
    if not importlib.util.find_spec("pip") and sys.prefix != sys.base_prefix and os.path.exists(SYSTEM_PYTHON):
        os.execv(SYSTEM_PYTHON, [SYSTEM_PYTHON, "-BE", "-Xutf8", *sys.argv])


def packaging(module: str) -> Any:
    for package in ("pip._vendor.packaging", "packaging"):
        try:
            return importlib.import_module(f"{package}.{module}")
        except ImportError:
            continue
    sys.exit("pip is not installed; install the package python3-pip")


def canonical(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def name_of(requirement: str) -> str:
    """Returns "" for an option, a path or a URL."""
    found = REQUIREMENT_NAME.match(requirement)
    return canonical(found[1]) if found else ""


def feature_version(version: str) -> str:
    return ".".join(version.split(".")[:2])


def full_version(feature: str, base: str) -> str:
    return base if feature == feature_version(base) else f"{feature}.{NEWEST_PATCH}"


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


def applies(marker: str | None, version: str) -> bool:
    return not marker or bool(packaging("markers").Marker(marker).evaluate({**marker_values(version), "extra": ""}))


def standard_specifier(clause: str) -> str:
    """Translates Poetry's ^1.2, ~1.2 and 1.2."""
    found = re.fullmatch(r"(\^|~|=?)(\d[^*]*)(\*?)", clause)
    if not found:
        return "" if clause == "*" else clause
    operator, version = found[1], found[2] + found[3]
    if operator not in ("^", "~"):
        return f"=={version}"
    parts = [int(part) for part in re.findall(r"\d+", version)[:3]]
    changing = min(1, len(parts) - 1) if operator == "~" else next((i for i, part in enumerate(parts) if part), len(parts) - 1)
    return f">={version},<{'.'.join(map(str, [*parts[:changing], parts[changing] + 1]))}"


def standard_specifiers(wanted: str) -> str:
    clauses = re.split(r"[,\s]+", re.sub(r"([<>=~^])\s+", r"\1", wanted.strip()))
    return ",".join(filter(None, map(standard_specifier, clauses)))


def satisfies(version: str, wanted: str) -> bool:
    ranges = (packaging("specifiers").SpecifierSet(standard_specifiers(part)) for part in re.split(r"\|+", wanted))
    return any(allowed.contains(version, prereleases=True) for allowed in ranges)


def wheel_fits(file: str, version: str) -> bool:
    if not file.endswith(".whl"):
        return False
    pythons, abis, platforms = (tags.split(".") for tags in file[: -len(".whl")].split("-")[-3:])
    minor = int(version.split(".")[1])
    older = {f"{prefix}3{number}" for number in ("", *range(minor + 1)) for prefix in ("py", "cp")}
    runs = f"cp3{minor}" in abis or (bool({"none", "abi3"} & set(abis)) and bool(older & set(pythons)))
    return runs and any(re.fullmatch(r"any|(many)?linux.*_x86_64", platform) for platform in platforms)


def local_package(line: str) -> tuple[str, Path] | None:
    """If a line of a plan names a folder to be built, returns its path or URL as written, and the folder."""
    found = re.match(r"(/.*?)(?:\[|\s*;|\s+--| #|$)|(?:[^-].*?@ *)?(file:[^\s#]+)", line)
    folder = Path(found[1] or unquote(urlsplit(found[2]).path)) if found else None
    return (found[1] or found[2], folder) if found and folder and folder.is_dir() else None
