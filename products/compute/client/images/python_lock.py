"""Reads the lock files of uv, Poetry, Pipenv and PDM, and pylock.toml.

A reader yields the packages that production needs with one version of Python. Each is pinned to its source and hashes, so that pip has
nothing to resolve. A package of PyPI may come from the user's mirror, because its hash identifies it.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import parse_qs, unquote, urlsplit

from python_target import applies, canonical, name_of, packaging, satisfies, wheel_fits

PYPI = re.compile(r"https://pypi\.(python\.)?org/(simple|pypi)/?")


class Pin(NamedTuple):
    name: str
    version: str = ""
    url: str = ""  # of a file, a folder or a commit, in place of the version
    hashes: tuple[str, ...] = ()
    registry: str = ""  # the URL of its index; "": the user's


@dataclass
class Lock:
    path: Path
    content: Any
    folder: Path  # of the project, which may be a member of the lock's workspace
    pyproject: Any

    def url_of(self, place: str) -> str:
        return place if "://" in place else (self.path.parent / place).resolve().as_uri()

    def is_project(self, place: str) -> bool:
        return (self.path.parent / place).resolve() == self.folder.resolve()


def own_index(url: str) -> str:
    return "" if PYPI.fullmatch(url) else url


def with_subdirectory(url: str, subdirectory: str | None) -> str:
    return f"{url}#subdirectory={subdirectory}" if subdirectory else url


def commit_url(repository: str, commit: str, subdirectory: str | None) -> str:
    repository = re.sub(r"^(\w+@[^:/]+):", r"ssh://\1/", repository.removeprefix("git+"))
    return with_subdirectory(f"git+{repository}@{commit}", subdirectory)


def hashes_of(files: list[Any]) -> tuple[str, ...]:
    found = [file["hash"] for file in files if "hash" in file]
    found += [f"{kind}:{value}" for file in files for kind, value in file.get("hashes", {}).items()]
    return tuple(value for value in found if value.startswith(("sha256:", "sha384:", "sha512:")))


def pin_files(lock: Lock, package: Any, index: str, version: str) -> Pin:
    """Pins a package whose lock has the addresses of its files."""
    files = package.get("wheels", []) + ([package["sdist"]] if "sdist" in package else [])
    if PYPI.fullmatch(index) and hashes_of(files):
        return Pin(package["name"], package["version"], hashes=hashes_of(files))
    places = [file.get("url") or os.path.join("" if "://" in index else index, file["path"]) for file in files]
    fitting = [i for i, place in enumerate(places) if wheel_fits(unquote(urlsplit(place).path), version)]
    chosen = fitting[0] if fitting else -1
    return Pin(package["name"], package.get("version", ""), lock.url_of(places[chosen]), hashes_of([files[chosen]]))


# ---- uv ----


def uv_folder(package: Any) -> str:
    source = package["source"]
    return str(source.get("virtual") or source.get("editable") or source.get("directory") or "")


def uv_project(lock: Lock) -> Any:
    return next((p for p in lock.content.get("package", []) if uv_folder(p) and lock.is_project(uv_folder(p))), None)


def pin_uv(lock: Lock, package: Any, version: str) -> Pin:
    source = package["source"]
    if "registry" in source:
        return pin_files(lock, package, source["registry"], version)
    if "git" in source:
        parts = urlsplit(source["git"])
        subdirectory = parse_qs(parts.query).get("subdirectory", [""])[0]
        url = commit_url(re.split(r"[?#]", source["git"])[0], parts.fragment, subdirectory)
    else:
        url = with_subdirectory(lock.url_of(uv_folder(package) or source.get("url") or source["path"]), source.get("subdirectory"))
    return Pin(package["name"], package.get("version", ""), url, hashes_of([*package.get("wheels", []), package.get("sdist", {})]))


def read_uv(lock: Lock, version: str) -> Iterator[Pin]:
    project, packages = uv_project(lock), lock.content.get("package", [])
    waiting = list(project.get("dependencies", []) if project else lock.content.get("manifest", {}).get("requirements", []))
    seen: set[tuple[int, str]] = set()
    while waiting:
        edge = waiting.pop()
        if not applies(edge.get("marker"), version):
            continue
        named = [p for p in packages if all(p.get(key) == edge[key] for key in ("name", "version", "source") if key in edge)]
        package = [p for p in named if len(named) == 1 or any(applies(m, version) for m in p.get("resolution-markers", [""]))][0]
        for extra in ("", *edge.get("extra", edge.get("extras", []))):
            if (id(package), extra) in seen:
                continue
            seen.add((id(package), extra))
            waiting += package.get("optional-dependencies", {}).get(extra, []) if extra else package.get("dependencies", [])
            if not extra and package is not project and "virtual" not in package["source"]:
                yield pin_uv(lock, package, version)


# ---- Poetry ----


def pin_poetry(lock: Lock, package: Any) -> Pin:
    source = package.get("source", {"type": "legacy", "url": ""})
    files = package.get("files") or lock.content.get("metadata", {}).get("files", {}).get(package["name"], [])
    pin = Pin(package["name"], package["version"], hashes=hashes_of(files))
    if source["type"] == "legacy":
        return pin._replace(registry=own_index(source["url"]))
    if source["type"] == "git":
        return pin._replace(url=commit_url(source["url"], source["resolved_reference"], source.get("subdirectory")))
    return pin._replace(url=with_subdirectory(lock.url_of(source["url"]), source.get("subdirectory")))


def poetry_edges(table: Any, version: str, optional: set[str]) -> Iterator[tuple[str, str, list[str]]]:
    """Yields the name, the versions and the extras of each dependency that applies."""
    for name, value in table.items():
        cases: list[Any] = value if isinstance(value, list) else [{"version": value} if isinstance(value, str) else value]
        for case in cases:
            is_wanted = name != "python" and (not case.get("optional") or canonical(name) in optional)
            marker = re.sub(r"""extra == ["'][^"']*["']""", 'os_name == "posix"', case.get("markers", ""))
            is_here = satisfies(version, case.get("python", "*")) and case.get("platform", "linux") == "linux"
            if is_wanted and is_here and applies(marker, version):
                yield canonical(name), case.get("version", "*"), case.get("extras", [])


def walk_poetry(lock: Lock, version: str) -> Iterator[Any]:
    """Before Poetry 2, a lock does not say which packages are only for development."""
    waiting = list(poetry_edges(lock.pyproject.get("tool", {}).get("poetry", {}).get("dependencies", {}), version, set()))
    for line in lock.pyproject.get("project", {}).get("dependencies", []):
        wanted = packaging("requirements").Requirement(line)
        if applies(str(wanted.marker or ""), version):
            waiting.append((canonical(wanted.name), str(wanted.specifier), list(wanted.extras)))
    seen: set[tuple[str, str]] = set()
    while waiting:
        name, versions, extras = waiting.pop()
        named = [p for p in lock.content["package"] if canonical(p["name"]) == name]
        if len(named) > 1:
            named = [p for p in named if satisfies(p["version"], versions) and satisfies(version, p["python-versions"])]
        for extra in ("", *map(canonical, extras)):
            if not named or (name, extra) in seen:
                continue
            seen.add((name, extra))
            optional = {name_of(line) for key, lines in named[-1].get("extras", {}).items() if canonical(key) == extra for line in lines}
            waiting += poetry_edges(named[-1].get("dependencies", {}), version, optional)
            if not extra:
                yield named[-1]


def read_poetry(lock: Lock, version: str) -> Iterator[Pin]:
    packages = lock.content.get("package", [])
    if not all("groups" in package for package in packages):
        yield from (pin_poetry(lock, package) for package in walk_poetry(lock, version))
        return
    for package in packages:
        marker = package.get("markers", "")
        if "main" in package["groups"] and applies(marker.get("main") if isinstance(marker, dict) else marker, version):
            yield pin_poetry(lock, package)


# ---- flat lists ----


def read_pipenv(lock: Lock, version: str) -> Iterator[Pin]:
    indexes = {source["name"]: source["url"] for source in lock.content["_meta"]["sources"]}
    for name, package in lock.content["default"].items():
        pin = Pin(name, package.get("version", "").lstrip("="), hashes=tuple(package.get("hashes", [])))
        place = package.get("file") or package.get("path")
        if not applies(package.get("markers"), version) or (place and lock.is_project(place)):
            continue
        if "git" in package:
            yield pin._replace(url=commit_url(package["git"], package["ref"], package.get("subdirectory")), hashes=())
        elif place:
            yield pin._replace(url=lock.url_of(place))
        else:
            yield pin._replace(registry=own_index(indexes[package.get("index", next(iter(indexes)))]))


def read_pdm(lock: Lock, version: str) -> Iterator[Pin]:
    for package in lock.content.get("package", []):
        is_wanted = "default" in package.get("groups", ["default"]) and not package.get("extras")
        if not is_wanted or not applies(package.get("marker"), version):
            continue
        pin = Pin(package["name"], package["version"], hashes=hashes_of(package.get("files", [])))
        if "git" in package:
            yield pin._replace(url=commit_url(package["git"], package["revision"], package.get("subdirectory")))
        elif place := package.get("url") or package.get("path"):
            yield pin._replace(url=lock.url_of(place.replace("file:///${PROJECT_ROOT}/", "")))
        else:
            yield pin


def read_pylock(lock: Lock, version: str) -> Iterator[Pin]:
    groups = lock.content.get("default-groups", [])

    def decide(found: re.Match[str]) -> str:
        return 'os_name == "posix"' if (found[3] != "extras" and found[1] in groups) != bool(found[2]) else 'os_name == "none"'

    for package in lock.content.get("packages", []):
        if not applies(re.sub(r"""["']([^"']*)["'] (not )?in (extras|dependency_groups)""", decide, package.get("marker", "")), version):
            continue
        source = package.get("vcs") or package.get("directory") or package.get("archive")
        if not source:
            yield pin_files(lock, package, package.get("index") or "", version)
        elif not lock.is_project(place := source.get("url") or source["path"]):
            url = f"{source['type']}+{lock.url_of(place)}@{source['commit-id']}" if "vcs" in package else lock.url_of(place)
            yield Pin(package["name"], package.get("version", ""), with_subdirectory(url, source.get("subdirectory")), hashes_of([source]))


READERS: dict[str, Callable[[Lock, str], Iterator[Pin]]] = {
    "uv.lock": read_uv,
    "poetry.lock": read_poetry,
    "pdm.lock": read_pdm,
    "Pipfile.lock": read_pipenv,
    "pylock.toml": read_pylock,
}


def read_lock(lock: Lock, version: str) -> list[Pin]:
    reader = READERS.get(lock.path.name, read_pylock if lock.path.suffix == ".toml" else read_uv)
    try:
        return sorted(pin._replace(name=canonical(pin.name)) for pin in reader(lock, version))
    except (LookupError, TypeError, AttributeError, ValueError, StopIteration) as failure:
        sys.exit(f"{lock.path} has an entry that is incomplete or of an unknown form ({failure!r}); lock the project again")
