"""Finds what a Python script or project needs, without running any of it.

    python_plan.py VERSION script|project PATH REQUIREMENTS [PACKAGE...]

It copies a script and its local modules to root/app. If there are requirements, it writes what python_install.py needs to plan/,
whose content identifies the layer. Standard output has the names of the modules, and standard error has warnings.
"""

from __future__ import annotations

import ast
import codecs
import hashlib
import importlib
import os
import re
import sys
import warnings
from collections.abc import Iterator
from pathlib import Path
from typing import Any

SOURCE_BYTES_MAX = 64 << 20
INLINE_METADATA = re.compile(r"(?m)^# /// script[ \t]*\n((?:#(?: .*)?\n)*?)# ///[ \t]*$")
STRING_OR_COMMENT = re.compile(r"""(?s)#[^\n]*|('''|\"\"\")(?:\\.|[^\\])*?\1|(['"])(?:\\.|[^\\\n])*?\2""")
IMPORT_STATEMENT = re.compile(r"(?m)(?:^|[;:])[ \t]*((?:from[ \t]+[\w.]+[ \t]+)?import\b[ \t]*(?:\([^()]*\)|[^;\n]+))")
PATH_OPTION = re.compile(r"(?:-([rcef])|--(requirement|constraint|editable|find-links))[ \t=]*(.+)")


def warn(text: str) -> None:
    print(text, file=sys.stderr)


def read_source(path: Path) -> bytes:
    """Reads a file, and converts it to UTF-8 if it is in UTF-16 or UTF-32."""
    with path.open("rb") as file:
        data = file.read(SOURCE_BYTES_MAX + 1)
    if len(data) > SOURCE_BYTES_MAX:
        sys.exit(f"{path} is larger than {SOURCE_BYTES_MAX >> 20} MiB")
    if data.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):
        encoding = "utf-32"
    elif data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        encoding = "utf-16"
    elif b"\0" in data[:2]:
        encoding = "utf-16-le" if data[0] else "utf-16-be"
    else:
        return data
    try:
        return re.sub(r"\A((?:.*\n)??[ \t]*#.*?coding[:=][ \t]*)[-\w.]+", r"\1utf-8", data.decode(encoding)).encode()
    except UnicodeError:
        sys.exit(f"{path} is not valid {encoding.upper()} text; save it as UTF-8")


def read_text(path: Path) -> str:
    return re.sub(r"\r\n?", "\n", read_source(path).decode("utf-8-sig", "replace"))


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
        for statement in IMPORT_STATEMENT.findall(STRING_OR_COMMENT.sub("", read_text(path)).replace("\\\n", " ")):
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


class Requirements:
    def __init__(self, folder: Path, version: str) -> None:
        self.folder, self.version = folder, version
        self.lines: list[str] = []
        self.constraints: list[str] = []
        self.included: set[tuple[Path, bool]] = set()

    def add_file(self, path: Path, constrains: bool = False) -> None:
        if (path.resolve(), constrains) in self.included:
            return
        self.included.add((path.resolve(), constrains))
        if path.suffix == ".toml":
            self.add_pyproject(path)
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
        self.lines.append(f"{path}{line[len(name):]} # {fingerprint(path)}")

    def add_metadata(self, table: Any, origin: Path) -> None:
        dependencies = table.get("dependencies", []) if isinstance(table, dict) else None
        if not isinstance(dependencies, list) or not all(isinstance(item, str) for item in dependencies):
            sys.exit(f"{origin}: dependencies must be a list of strings")
        self.lines += dependencies
        if "requires-python" in table and not self.has_python(str(table["requires-python"])):
            warn(f"{origin} asks for Python {table['requires-python']}, but the base has {self.version}")

    def has_python(self, wanted: str) -> bool:
        try:
            return self.version in importlib.import_module("pip._vendor.packaging.specifiers").SpecifierSet(wanted)
        except (ImportError, ValueError):
            return True

    def add_pyproject(self, path: Path) -> None:
        document = parse_toml(read_text(path), path)
        project = document.get("project", {})
        self.add_metadata(project, path)
        if not self.lines and ("dependencies" in project.get("dynamic", []) or "poetry" in document.get("tool", {})):
            warn(f"{path} lists no dependencies under [project]; if there are any, export them to requirements.txt")
        for lock in (path.with_name("uv.lock"), path.with_name("poetry.lock")):
            if lock.is_file():
                self.add_lock(lock)
                break

    def add_lock(self, path: Path) -> None:
        versions: dict[str, list[str]] = {}
        for package in parse_toml(read_text(path), path).get("package", []):
            if "name" in package and "version" in package:
                versions.setdefault(package["name"], []).append(package["version"])
        self.constraints += [f"{name}=={found[0]}" for name, found in versions.items() if len(found) == 1]

    def discover(self, script: Path | None) -> None:
        if script and (block := INLINE_METADATA.search(read_text(script))):
            self.add_metadata(parse_toml(re.sub(r"(?m)^# ?", "", block[1]), script), script)
        elif (self.folder / "requirements.txt").exists():
            self.add_file(self.folder / "requirements.txt")
        elif (self.folder / "pyproject.toml").exists():
            self.add_file(self.folder / "pyproject.toml")
        elif (self.folder / "Pipfile").exists():
            warn("Pipfile is not read; run `pipenv requirements >requirements.txt`")

    def write(self, packages: list[str]) -> None:
        # If one requirement has a hash, pip demands one of all that it installs together.
        hashed = any("--hash" in line for line in self.lines)
        local = [line for line in self.lines if line.startswith("/") and "--hash" not in line]
        groups = [self.lines + packages]
        if hashed and local + packages:
            options = [line for line in self.lines if line.startswith("-") and line != "--require-hashes"]
            groups = [[line for line in self.lines if line not in local], options + local + packages]
        if all(line.startswith("-") and not line.startswith(("-r", "--requirement")) for line in groups[0]):
            return
        Path("plan").mkdir()
        Path("plan/constraints.txt").write_text("\n".join(self.constraints), "utf-8")
        for number, lines in enumerate(groups):
            Path(f"plan/requirements-{number}.txt").write_text("\n".join(lines), "utf-8")


def main(version: str, kind: str, path: str, named: str, *packages: str) -> None:
    script = Path(path) if kind == "script" else None
    foreign = copy_script(script) if script else set()
    requirements = Requirements(script.parent if script else Path(path), version)
    if named:
        requirements.add_file(Path(named))
    else:
        requirements.discover(script)
    requirements.write(list(packages))
    foreign -= {"__main__", *getattr(sys, "stdlib_module_names", foreign)}
    if foreign and not requirements.lines:
        warn(f"the script imports {', '.join(sorted(foreign))}, but has no requirements; list its packages in requirements.txt beside it")


if __name__ == "__main__":
    warnings.simplefilter("ignore")
    try:
        main(*sys.argv[1:])
    except OSError as failure:
        sys.exit(f"{failure.filename}: {failure.strerror}")
