"""Finds what a Python script or project needs, without running any of it.

    python_plan.py VERSION script|project PATH REQUIREMENTS [PACKAGE...]

VERSION is the base's. It copies a script and its local modules to root/app, and writes the feature versions of Python that may be used,
the best first, to the file `versions`. If there are requirements, it writes what python_install.py needs to plan/, whose content
identifies the layer. Standard output has the names of the modules, and standard error has warnings.
"""

from __future__ import annotations

import ast
import codecs
import hashlib
import importlib.util
import json
import os
import re
import sys
import warnings
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

from python_lock import READERS, Lock, Pin, commit_url, own_index, read_lock, uv_project, with_subdirectory
from python_target import (
    LOCKED,
    applies,
    canonical,
    feature_version,
    full_version,
    local_package,
    name_of,
    packaging,
    satisfies,
    standard_specifiers,
    use_python_with_pip,
    warn,
)

OLDEST_MINOR, NEWEST_MINOR = 8, 14  # newer ones are used only where a project asks for them
SOURCE_BYTES_MAX = 64 << 20
INLINE_METADATA = re.compile(r"(?m)^# /// script[ \t]*\n((?:#(?: .*)?\n)*?)# ///[ \t]*$")
STRING_OR_COMMENT = re.compile(r"""(?s)#[^\n]*|('''|\"\"\")(?:\\.|[^\\])*?\1|(['"])(?:\\.|[^\\\n])*?\2""")
IMPORT_STATEMENT = re.compile(r"(?m)(?:^|[;:])[ \t]*((?:from[ \t]+[\w.]+[ \t]+)?import\b[ \t]*(?:\([^()]*\)|[^;\n]+))")
PYTHON_PINS = (
    (".python-version", r"(?m)^[ \t]*([^#\s]+)"),
    ("runtime.txt", r"(?m)^[ \t]*([^#\s]+)"),
    (".tool-versions", r"(?m)^python[ \t]+(\S+)"),
    ("Pipfile", r"""(?m)^python(?:_full)?_version *= *["']([^"']+)"""),
)
PATH_OPTION = re.compile(r"(?:-([rcef])|--(requirement|constraint|editable|find-links))[ \t=]*(.+)")


def read_source(path: Path) -> bytes:
    """Reads a file, and converts it to UTF-8 if its byte-order mark declares UTF-16 or UTF-32."""
    with path.open("rb") as file:
        data = file.read(SOURCE_BYTES_MAX + 1)
    if len(data) > SOURCE_BYTES_MAX:
        sys.exit(f"{path} is larger than {SOURCE_BYTES_MAX >> 20} MiB")
    if data.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):
        encoding = "utf-32"
    elif data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        encoding = "utf-16"
    elif b"\0" in data:
        line = data.count(b"\n", 0, data.index(b"\0")) + 1
        sys.exit(f"{path}: line {line} has a zero byte, as in UTF-16 that is appended or has no byte-order mark; save it as UTF-8")
    else:
        return data
    try:
        return re.sub(r"\A((?:.*\n)??[ \t]*#.*?coding[:=][ \t]*)[-\w.]+", r"\1utf-8", data.decode(encoding)).encode()
    except UnicodeError:
        sys.exit(f"{path} is not valid {encoding.upper()} text; save it as UTF-8")


def read_text(path: Path, is_script: bool = False) -> str:
    """A script may declare another encoding in a comment, and only its ASCII is of interest."""
    try:
        return re.sub(r"\r\n?", "\n", read_source(path).decode("utf-8-sig", "replace" if is_script else "strict"))
    except UnicodeDecodeError as fault:
        line = fault.object.count(b"\n", 0, fault.start) + 1
        sys.exit(f"{path}: line {line} is not valid UTF-8; save it as UTF-8")


def parse_toml(text: str, origin: Path) -> Any:
    try:
        return importlib.import_module("tomllib" if sys.version_info >= (3, 11) else "pip._vendor.tomli").loads(text)
    except ImportError:
        sys.exit(f"reading {origin} needs Python 3.11, or the package python3-pip")
    except ValueError as error:
        sys.exit(f"{origin} has invalid TOML: {error}")


# ---- local modules ----


def syntax_nodes(path: Path) -> Iterator[ast.AST]:
    try:
        yield from ast.walk(ast.parse(read_source(path)))
    except (SyntaxError, ValueError, RecursionError):  # The base's Python may be newer than this one.
        for statement in IMPORT_STATEMENT.findall(STRING_OR_COMMENT.sub("", read_text(path, is_script=True)).replace("\\\n", " ")):
            try:
                yield from ast.parse(statement).body
            except (SyntaxError, ValueError):
                continue


def string_constants(nodes: list[ast.expr]) -> list[str]:
    return [node.value for node in nodes if isinstance(node, ast.Constant) and isinstance(node.value, str)]


def imported_names(path: Path, package: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    for node in syntax_nodes(path):
        if isinstance(node, ast.Import):
            yield from (tuple(alias.name.split(".")) for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.level <= len(package):
            parent = package[: len(package) - node.level + 1] if node.level else ()
            module = node.module.split(".") if node.module else []
            yield from ((*parent, *module, alias.name) for alias in node.names)
        elif isinstance(node, ast.Call) and getattr(node.func, "attr", getattr(node.func, "id", "")) in ("import_module", "__import__"):
            yield from (tuple(name.split(".")) for name in string_constants(node.args[:1]))


def exported_names(path: Path) -> Iterator[str]:
    for node in syntax_nodes(path):
        if isinstance(node, ast.Assign) and getattr(node.targets[0], "id", "") == "__all__":
            yield from string_constants(getattr(node.value, "elts", []))


def module_files(folder: Path, name: tuple[str, ...]) -> Iterator[Path]:
    """Yields the files below `folder` that importing `name` executes."""
    for part in name:
        if part == "*" and (folder / "__init__.py").is_file():
            for exported in filter(str.isidentifier, exported_names(folder / "__init__.py")):
                yield from module_files(folder, (exported,))
        if not re.fullmatch(r"[-\w]+", part):
            return
        folder /= part
        if (folder / "__init__.py").is_file():
            yield folder / "__init__.py"
        elif folder.with_suffix(".py").is_file():
            yield folder.with_suffix(".py")
            return


def copy_script(script: Path) -> set[str]:
    """Returns the top-level names of the imports that are not local."""
    waiting, seen, foreign = [script], {script}, set()
    while waiting:
        path = waiting.pop()
        relative = path.relative_to(script.parent)
        target = "root/app" / relative
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(read_source(path))
        for name in imported_names(path, relative.parent.parts):
            files = set(module_files(script.parent, name))
            if not files and name[0].isidentifier():
                foreign.add(name[0])
            waiting += files - seen
            seen |= files
    print(", ".join(sorted(str(path.relative_to(script.parent)) for path in seen - {script})), end="")
    return foreign


# ---- requirements ----


def fingerprint(path: Path) -> str:
    """Changes when a local wheel, a folder of wheels or a local package does."""
    files = [path] if path.is_file() else []
    for folder, folders, names in os.walk(path):
        folders[:] = [name for name in folders if not re.fullmatch(r"\..*|build|venv|__pycache__|.*\.egg-info", name)]
        files += [Path(folder, name) for name in names]
    facts = [(str(file), file.stat().st_size, file.stat().st_mtime_ns) for file in sorted(files) if file.exists()]
    return hashlib.sha256(ascii(facts).encode()).hexdigest()


def workspace_member(name: str, origin: Path) -> Path:
    for top in (folder / "pyproject.toml" for folder in origin.resolve().parents):
        workspace = parse_toml(read_text(top), top).get("tool", {}).get("uv", {}).get("workspace", {}) if top.is_file() else {}
        members = [file for pattern in workspace.get("members", []) for file in top.parent.glob(f"{pattern}/pyproject.toml")]
        for file in [top, *members] if workspace else []:
            if canonical(parse_toml(read_text(file), file).get("project", {}).get("name", "")) == name:
                return file.parent
    sys.exit(f"{origin} takes {name} from its workspace, which has no such member")


def has_own_source(pin: Pin) -> bool:
    return bool(pin.url or pin.registry)


class Requirements:
    def __init__(self, folder: Path, version: str) -> None:
        self.folder, self.version = folder, version
        self.lines: list[str] = []
        self.constraints: list[str] = []
        self.included: set[tuple[Path, bool]] = set()
        self.lock: Lock | None = None
        self.pyproject: Any = {}
        self.places: dict[str, str] = {}  # for a name, the URL of its file, folder or commit
        self.indexes: list[tuple[str, str]] = []  # a name, or "" for all, and the index that is asked before the user's
        self.has_requirements_txt = self.is_lock_outdated = False
        self.pythons: list[tuple[str, Path]] = []  # the versions that a file allows

    def add_file(self, path: Path, constrains: bool = False) -> None:
        if (path.resolve(), constrains) in self.included:
            return
        self.included.add((path.resolve(), constrains))
        if path.suffix == ".lock" or path.name.startswith("pylock."):
            self.add_lock(path)
            return
        if path.suffix == ".toml":
            self.add_pyproject(path)
            self.find_lock(path.parent)
            return
        for line in re.sub(r"(?m)(^|[ \t])#.*", "", read_text(path)).replace("\\\n", " ").splitlines():
            if line.strip():
                self.add_line(line.strip(), path.parent, constrains)

    def add_line(self, line: str, folder: Path, constrains: bool) -> None:
        option = PATH_OPTION.fullmatch(line)
        letter, value = ((option[1] or option[2])[0], option[3].strip("'\"")) if option else ("", line)
        if letter in ("r", "c") and "://" not in value:
            self.add_file(folder / value.replace("\\", "/"), letter == "c")
        elif letter == "f" and "://" not in value:
            self.lines.append(f"--find-links {(folder / value).resolve().as_uri()} # {fingerprint(folder / value)}")
        elif constrains:
            self.constraints.append(line)
        elif letter in ("", "e") and re.match(r"[./]|\w[^:@;]*(/|\.whl\b)", value):
            self.add_path(value, folder)
        else:
            self.lines.append(value if letter == "e" else line)

    def add_path(self, line: str, folder: Path) -> None:
        name = re.split(r"\[|\s*;|\s+--", line)[0]
        path = (folder / name if (folder / name).exists() else self.folder / name).resolve()
        self.lines.append(f"{path}{line[len(name) :]} # {fingerprint(path)}")

    def add_metadata(self, table: Any, origin: Path) -> None:
        dependencies = table.get("dependencies", []) if isinstance(table, dict) else None
        if not isinstance(dependencies, list) or not all(isinstance(item, str) for item in dependencies):
            sys.exit(f"{origin}: dependencies must be a list of strings")
        self.lines += dependencies
        if "requires-python" in table:
            self.pythons.append((str(table["requires-python"]), origin))

    def add_source(self, name: str, source: Any, indexes: list[Any], origin: Path) -> None:
        """Takes an entry of [tool.uv.sources], or a dependency of Poetry."""
        name, folder, subdirectory = canonical(name), origin.parent, source.get("subdirectory")
        if name in self.places:
            return
        if wanted := source.get("index") or source.get("source"):
            urls = [index.get("url", "") for index in indexes if index.get("name") == wanted]
            if not urls and wanted.lower() != "pypi":
                sys.exit(f"{origin} takes {name} from the index {wanted}, which it does not define")
            self.indexes.insert(0, (name, own_index(urls[0]) if urls else ""))
        elif "git" in source:
            revision = source.get("rev") or source.get("tag") or source.get("branch") or "HEAD"
            self.places[name] = commit_url(source["git"], revision, subdirectory)
        elif "url" in source:
            self.places[name] = with_subdirectory(source["url"], subdirectory)
        elif "path" in source or source.get("workspace"):
            path = (folder / source["path"]).resolve() if "path" in source else workspace_member(name, origin)
            self.places[name] = f"{path.as_uri()} # {fingerprint(path)}"
            if (inner := path / "pyproject.toml").is_file():
                self.add_uv_sources(parse_toml(read_text(inner), inner), inner)

    def add_uv_sources(self, document: Any, origin: Path) -> None:
        uv = document.get("tool", {}).get("uv", {})
        for name, cases in uv.get("sources", {}).items():
            for case in cases if isinstance(cases, list) else [cases]:
                if applies(case.get("marker"), self.version) and not {"extra", "group"} & set(case):
                    self.add_source(name, case, uv.get("index", []), origin)

    def add_uv_settings(self, document: Any, origin: Path) -> None:
        uv = document.get("tool", {}).get("uv", {})
        indexes = [index for index in uv.get("index", []) if not index.get("explicit")]
        defaults = [index["url"] for index in indexes if index.get("default")] or [uv.get("index-url", "")]
        self.lines += [f"--index-url {url}" for url in defaults[:1] if own_index(url)]
        self.constraints += uv.get("constraint-dependencies", [])
        self.add_uv_sources(document, origin)
        urls = [index["url"] for index in indexes if not index.get("default")] + uv.get("extra-index-url", [])
        self.indexes += [("", url) for url in urls if own_index(url)]

    def add_poetry(self, poetry: Any, origin: Path) -> None:
        indexes = poetry.get("source", [])
        self.indexes += [("", index["url"]) for index in indexes if own_index(index.get("url", "")) and index.get("priority") != "explicit"]
        for name, value in poetry.get("dependencies", {}).items():
            cases = [{"version": value}] if isinstance(value, str) else value if isinstance(value, list) else [value]
            if name == "python":
                self.pythons.append((cases[0]["version"], origin))
                continue
            for case in cases:
                if not case.get("optional") and applies(case.get("markers"), self.version) and case.get("platform", "linux") == "linux":
                    self.add_poetry_case(name, case, indexes, origin)

    def add_poetry_case(self, name: str, case: Any, indexes: list[Any], origin: Path) -> None:
        features = [f"3.{minor}" for minor in range(OLDEST_MINOR, NEWEST_MINOR + 10)]
        fitting = [feature for feature in features if satisfies(full_version(feature, self.version), case.get("python", "*"))]
        marker = " ; " + " or ".join(f"python_version == '{feature}'" for feature in fitting) if fitting != features else ""
        if fitting:
            self.lines.append(f"{name}[{','.join(case.get('extras', []))}]{standard_specifiers(case.get('version', '*'))}{marker}")
            self.add_source(name, case, indexes, origin)

    def add_pyproject(self, path: Path, lists_packages: bool = True) -> None:
        self.pyproject = parse_toml(read_text(path), path)
        project, poetry = self.pyproject.get("project", {}), self.pyproject.get("tool", {}).get("poetry", {})
        if not lists_packages:
            self.add_metadata({key: project[key] for key in project if key == "requires-python"}, path)
            return
        self.add_metadata(project, path)
        self.add_uv_settings(self.pyproject, path)
        self.add_poetry(poetry, path)
        if not self.lines and "dependencies" in project.get("dynamic", []):
            warn(f"{path} lists no dependencies under [project]; if there are any, export them to requirements.txt")

    def open_lock(self, path: Path) -> Lock:
        try:
            content = json.loads(read_text(path)) if path.name == "Pipfile.lock" else parse_toml(read_text(path), path)
        except ValueError as error:
            sys.exit(f"{path} has invalid JSON: {error}")
        return Lock(path, content, self.folder, self.pyproject)

    def add_lock(self, path: Path) -> None:
        self.lock = self.open_lock(path)
        if "requires-python" in self.lock.content:
            self.pythons.append((self.lock.content["requires-python"], path))

    def find_lock(self, folder: Path) -> None:
        self.folder = folder
        found = [folder / name for name in READERS if (folder / name).is_file()]
        if not found and self.pyproject:
            workspaces = (parent / "uv.lock" for parent in folder.resolve().parents)
            found = [path for path in workspaces if path.is_file() and uv_project(self.open_lock(path))][:1]
        for other in found[1:]:
            warn(f"{other} is not read, because there is {found[0].name}")
        if found:
            self.add_lock(found[0])

    def disagreement(self, lock: Lock) -> str:
        """Returns the first requirement that the lock does not satisfy."""
        version = full_version(next(iter(self.allowed_versions())), self.version)
        pins = {pin.name: pin for pin in read_lock(lock, version)}
        for line in self.lines:
            text, pin = re.split(r"\s*;|\s+--| #", line)[0], pins.get(name_of(line))
            if line.startswith(("-", f"{self.folder} #")) or (name_of(line) and not self.is_needed(line, feature_version(version))):
                continue
            if not name_of(line):  # a path or a URL, as in an export of the lock
                agrees = any(pin.url for pin in pins.values())
            elif not pin or "@" in text:
                agrees = pin is not None and bool(pin.url)
            else:
                wanted = packaging("requirements").Requirement(text).specifier
                agrees = not pin.version or wanted.contains(pin.version, prereleases=True)
            if not agrees:
                return text
        return ""

    def add_requirements_txt(self, path: Path) -> None:
        """The other files may be left over from a tool that the project no longer uses, so they cannot refuse or contradict it."""
        self.add_file(path)
        self.has_requirements_txt = True
        try:
            if (self.folder / "pyproject.toml").exists():
                self.add_pyproject(self.folder / "pyproject.toml", False)
            unlocked = list(self.pythons)
            self.find_lock(self.folder)
            lacking = self.disagreement(self.lock) if self.lock else ""
        except (SystemExit, ValueError) as failure:
            warn(f"only requirements.txt applies: {failure}")
            self.lock, self.pythons = None, []
            return
        if self.lock and lacking:
            warn(
                f"{self.lock.path.name} does not provide {lacking} of requirements.txt, so it applies only to packages with their own source"
            )
            self.is_lock_outdated, self.pythons = True, unlocked
        sourced = set(map(canonical, self.pyproject.get("tool", {}).get("uv", {}).get("sources", {})))
        if not self.lock and (names := sorted(sourced & {name_of(line) for line in self.lines if "@" not in line})):
            warn(f"the source in pyproject.toml is not used for {', '.join(names)}, which requirements.txt takes from your index")

    def discover(self, script: Path | None) -> None:
        if script and (block := INLINE_METADATA.search(read_text(script, is_script=True))):
            metadata = parse_toml(re.sub(r"(?m)^# ?", "", block[1]), script)
            self.add_metadata(metadata, script)
            self.add_uv_settings(metadata, script)
            if Path(f"{script}.lock").is_file():
                self.add_lock(Path(f"{script}.lock"))
            return
        if (self.folder / "requirements.txt").exists():
            self.add_requirements_txt(self.folder / "requirements.txt")
            return
        if (self.folder / "pyproject.toml").exists():
            self.add_pyproject(self.folder / "pyproject.toml")
        self.find_lock(self.folder)
        if not self.lock and not self.lines:
            for name in ("Pipfile", "setup.py", "environment.yml", "requirements.in", "requirements"):
                if (self.folder / name).exists():
                    warn(f"{name} is not read; list the packages in requirements.txt, or make a lock file")

    # ---- the version of Python ----

    def pinned_python(self) -> tuple[str, str]:
        """Returns a version as it is written, and the name of its file."""
        for name, pattern in PYTHON_PINS:
            if (self.folder / name).is_file() and (found := re.search(pattern, read_text(self.folder / name))):
                return found[1], name
        return "", ""

    def allows(self, feature: str) -> bool:
        try:
            return all(any(satisfies(f"{feature}.{patch}", wanted) for patch in range(30)) for wanted, _ in self.pythons)
        except ValueError as error:
            sys.exit(f"the required version of Python is invalid: {error}")

    def allowed_versions(self) -> list[str]:
        base = feature_version(self.version)
        minor = int(base.split(".")[1])
        known = [f"3.{number}" for number in (*range(minor, OLDEST_MINOR - 1, -1), *range(minor + 1, NEWEST_MINOR + 1))]
        later = (f"3.{number}" for number in range(NEWEST_MINOR + 1, NEWEST_MINOR + 10))
        return list(filter(self.allows, known)) or list(filter(self.allows, later))[:1] or [base]

    def choose_versions(self, is_script: bool) -> list[str]:
        """Another Python is a large layer, which a script gets only if it cannot do without."""
        base = feature_version(self.version)
        written, origin = self.pinned_python()
        pin = re.fullmatch(r"(?:c?python-?)?(3\.(\d+))(\.\d+)?", written)
        if pin and int(pin[2]) >= OLDEST_MINOR and (not is_script or pin[1] == base):
            if pin[3] and not is_script:
                warn(f"{origin} asks for Python {pin[1]}{pin[3]}; the newest available release of {pin[1]} is used")
            return [pin[1]]
        versions = self.allowed_versions()
        if written and not (pin and pin[1] == versions[0]):
            hint = "a script gets another version by requires-python" if is_script else f"name a version from 3.{OLDEST_MINOR} on"
            warn(f"{origin} asks for Python {written}, which is not used; {hint}")
        for wanted, path in self.pythons:
            if versions[0] == base and not satisfies(self.version, wanted):
                warn(f"{path} asks for Python {wanted}, but the base has {self.version}")
        return versions

    # ---- the plan ----

    def locked_groups(self, pins: dict[str, list[Pin]], has_source: bool) -> list[list[str]]:
        """Returns the lines for each call of pip, which takes one index, and hashes for all packages or none."""
        groups: dict[tuple[str, bool], list[str]] = {}
        for pin in sorted({pin for found in pins.values() for pin in found if has_own_source(pin) == has_source}):
            users = [f"python_version == '{version}'" for version in pins if pin in pins[version]]
            marker = f" ; {' or '.join(users)}" if len(users) < len(pins) else ""
            line = (f"{pin.name} @ {pin.url}" if pin.url else f"{pin.name}=={pin.version}") + marker
            line += "".join(f" --hash={value}" for value in pin.hashes)
            if pin.url.startswith("file:"):
                line += f" # {fingerprint(Path(unquote(urlsplit(pin.url).path)))}"
            groups.setdefault(
                (pin.registry, bool(pin.hashes)), [LOCKED, *([f"--index-url {pin.registry}"] if pin.registry else [])]
            ).append(line)
            if not pin.url and not self.is_lock_outdated:
                self.constraints.append(f"{pin.name}=={pin.version}{marker}")
        return list(groups.values())

    def unlocked_groups(self, packages: list[str]) -> list[list[str]]:
        # If one requirement has a hash, pip demands one of all that it installs together.
        hashed = any("--hash" in line for line in self.lines)
        local = [line for line in self.lines if line.startswith("/") and "--hash" not in line]
        if not hashed or not local + packages:
            return [self.lines + packages]
        options = [line for line in self.lines if line.startswith("-") and line != "--require-hashes"]
        return [[line for line in self.lines if line not in local], options + local + packages]

    def is_needed(self, line: str, version: str) -> bool:
        return bool(name_of(line)) and applies(line.partition(";")[2].partition("--hash")[0].strip(), full_version(version, self.version))

    def groups_with_lock(self, lock: Lock, versions: list[str], packages: list[str]) -> list[list[str]]:
        """The first list that has a package wins. An outdated lock comes last, for what its own packages need."""
        pins = {
            version: read_lock(lock, full_version(version, self.version)) for version in sorted({*versions, feature_version(self.version)})
        }
        locked = {pin.name for found in pins.values() for pin in found}
        own = {pin.name for found in pins.values() for pin in found if has_own_source(pin)}
        first, others = self.locked_groups(pins, True), self.locked_groups(pins, False)
        if self.is_lock_outdated:
            self.lines = [line for line in self.lines if name_of(line) not in own]
            return first + self.unlocked_groups([line for line in packages if name_of(line) not in own]) + (others if own else [])
        self.places = {name: url for name, url in self.places.items() if name not in locked}
        # A lock that was not made from these lines may lack their extras.
        extras = [
            line for line in (self.lines if self.has_requirements_txt else []) + packages if re.match(r"[-\w. ]+\[(?!.*--hash)", line)
        ]
        self.lines = [line for line in self.lines if name_of(line) not in locked and not line.startswith(f"{self.folder} #")]
        self.lines = [line for line in self.lines if not name_of(line) or self.is_needed(line, versions[0])]
        if lacking := ", ".join(filter(None, map(name_of, self.lines))):
            warn(f"{lock.path.name} lacks {lacking}, so it does not pin that")
        packages = [line for line in packages if name_of(line) not in locked] + [line for line in extras if name_of(line) in locked - own]
        return first + others + self.unlocked_groups(packages)

    def write(self, versions: list[str], packages: list[str], own: dict[str, str]) -> None:
        groups = self.groups_with_lock(self.lock, versions, packages) if self.lock else self.unlocked_groups(packages)
        groups = [lines for lines in groups if any(not re.match(r"-(?!r|-requirement)", line) for line in lines)]
        self.constraints += [f"{name} @ {url}" for name, url in self.places.items()]
        files = {f"requirements-{number}.txt": "\n".join(lines) for number, lines in enumerate(groups)}
        if files and self.indexes:
            files["indexes.json"] = json.dumps([index for index in self.indexes if index[0] not in self.places])
        files.update({f"own/{name}": text for name, text in own.items()})
        if files:
            files["constraints.txt"] = "\n".join(self.constraints)
        if folders := {str(found[1]) for text in files.values() for line in text.splitlines() if (found := local_package(line))}:
            files["folders"] = "\n".join(sorted(folders))
        for name, text in files.items():
            Path("plan", name).parent.mkdir(parents=True, exist_ok=True)
            Path("plan", name).write_text(text, "utf-8")


def own_package(pyproject: Any, folder: Path) -> dict[str, str]:
    """Returns the files that an editable installation of the project would add. They stay the same when its code changes."""
    tools = pyproject.get("tool", {})
    project = {**tools.get("poetry", {}), **pyproject.get("project", {})}
    if "name" not in project or not tools.get("uv", {}).get("package", "build-system" in pyproject):
        return {}
    name, version = re.sub(r"\W+", "_", project["name"]), re.sub(r"[^\w.+!]", "", str(project.get("version", "0")))
    files = {
        f"{name}.pth": "/app/src\n" if (folder / "src").is_dir() else "/app\n",
        f"{name}-{version}.dist-info/METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n",
    }
    for script, target in project.get("scripts", {}).items():
        if re.fullmatch(r"\w[-\w.]*", script) and (call := re.match(r"([\w.]+) *: *([\w.]+)", str(target))):
            files[f"bin/{script}"] = f"#!python\nimport sys\nimport {call[1]}\nsys.exit(sys.modules['{call[1]}'].{call[2]}())\n"
    return files


def installer_version() -> str:
    pip = importlib.import_module("pip").__version__ if importlib.util.find_spec("pip") else "none"
    return f"pip {pip} on Python {sys.version_info.major}.{sys.version_info.minor}\n"


def main(version: str, kind: str, path: str, named: str, *packages: str) -> None:
    script = Path(path) if kind == "script" else None
    foreign = copy_script(script) if script else set()
    requirements = Requirements(script.parent if script else Path(path), version)
    if named:
        requirements.add_file(Path(named))
    else:
        requirements.discover(script)
    versions = requirements.choose_versions(script is not None)
    Path("versions").write_text(" ".join(versions), "utf-8")
    requirements.write(versions, list(packages), {} if script else own_package(requirements.pyproject, Path(path)))
    if Path("plan").exists():  # The plan is the key of the layer in the cache.
        Path("plan/installer").write_text(installer_version(), "utf-8")
    foreign -= {"__main__", *getattr(sys, "stdlib_module_names", foreign)}
    if foreign and not requirements.lines and not requirements.lock:
        warn(f"the script imports {', '.join(sorted(foreign))}, but has no requirements; list its packages in requirements.txt beside it")


if __name__ == "__main__":
    warnings.simplefilter("ignore")
    use_python_with_pip()
    try:
        main(*sys.argv[1:])
    except OSError as failure:
        sys.exit(f"{failure.filename}: {failure.strerror}")
