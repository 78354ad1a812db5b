"""Installs projects from lock files of each kind, with the real pip and without a network.

The index has a package `own` too, which must never take the place of the project's.
"""

from __future__ import annotations

import hashlib
import io
import json
import os
import subprocess
import sys
import tarfile
import tempfile
import unittest
import zipfile
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parents[2] / "products/compute/client/images"
BASE = "3.13.5"
BACKEND = "import shutil\ndef build_wheel(to, *_):\n    return shutil.copy('{0}', to) and '{0}'\n"
ROOT = "[[package]]\nname = 'shop'\nsource = {{ virtual = '.' }}\ndependencies = [{}]\n"
PYPI = "source = { registry = 'https://pypi.org/simple' }"


def digest(path: Path) -> str:
    return "sha256:" + hashlib.sha256(path.read_bytes()).hexdigest()


def wheel(folder: Path, name: str, tag: str = "py3-none-any", version: str = "1", requires: str = "") -> Path:
    folder.mkdir(parents=True, exist_ok=True)
    info, path = f"{name}-{version}.dist-info", folder / f"{name}-{version}-{tag}.whl"
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr(f"space/{name}.py", f"{folder.name} {version}")
        metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n"
        archive.writestr(f"{info}/METADATA", metadata + (f"Requires-Dist: {requires}\n" if requires else ""))
        archive.writestr(f"{info}/WHEEL", f"Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: {tag}\n")
        archive.writestr(f"{info}/RECORD", "")
    return path


def simple_index(folder: Path, *wheels: Path) -> str:
    for file in wheels:
        page = folder / file.name.partition("-")[0] / "index.html"
        page.parent.mkdir(parents=True)
        page.write_text(f"<!DOCTYPE html><a href='{file.as_uri()}'>{file.name}</a>")
    return folder.as_uri()


class Projects(unittest.TestCase):
    def setUp(self) -> None:
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        self.top = Path(scratch.name).resolve()
        self.index, self.project = self.top / "index", self.top / "shop"
        self.own, self.lib = wheel(self.project / "vendor", "own"), wheel(self.index, "lib")
        wheel(self.index, "own")
        wheel(self.index, "lib", version="2")
        self.said = ""
        self.pip = {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(self.index)}

    def write(self, name: str, text: str) -> None:
        (self.project / name).write_text(text)

    def script(self, name: str, *arguments: str) -> bool:
        settings = {**self.pip, "PIP_CONFIG_FILE": os.devnull, "PIP_NO_CACHE_DIR": "1"}
        command = [sys.executable, "-B", str(SCRIPTS / name), BASE, *arguments]
        done = subprocess.run(command, cwd=self.work, env={**os.environ, **settings}, capture_output=True, text=True)
        self.said += done.stderr
        return done.returncode == 0

    def plan(self, *packages: str) -> list[str]:
        """Returns the versions of Python, or none after a refusal."""
        self.work = Path(tempfile.mkdtemp(dir=self.top))
        planned = self.script("python_plan.py", "project", str(self.project), "", *packages)
        return (self.work / "versions").read_text().split() if planned else []

    def install(self, *packages: str) -> dict[str, str] | None:
        versions = self.plan(*packages)
        if not versions or not self.script("python_install.py", "2.41", str(self.work / "plan"), *versions):
            return None
        return {path.stem: path.read_text() for path in self.work.glob("root/**/space/*.py")}

    def assert_planned(self, *lines: str) -> None:
        self.assertTrue(self.plan(), self.said)
        text = "\n".join(path.read_text() for path in self.work.glob("plan/requirements-*"))
        self.assertCountEqual([line.partition(" #")[0] for line in text.splitlines() if line != "# locked"], lines)

    def pins(self) -> tuple[str, str]:
        return f"own @ {self.own.as_uri()} --hash={digest(self.own)}", f"lib==1 --hash={digest(self.lib)}"

    def sources(self, name: str) -> Path:
        made, path = wheel(self.top / "built", name), self.index / f"{name}-1.tar.gz"
        files = {made.name: made.read_bytes(), "backend.py": BACKEND.format(made.name).encode()}
        files["pyproject.toml"] = b"[build-system]\nrequires = []\nbuild-backend = 'backend'\nbackend-path = ['.']\n"
        with tarfile.open(path, "w:gz") as archive:
            for file, content in files.items():
                entry = tarfile.TarInfo(f"{name}-1/{file}")
                entry.size = len(content)
                archive.addfile(entry, io.BytesIO(content))
        return path

    def test_uv_takes_sources_and_hashes(self) -> None:
        self.write("pyproject.toml", "[project]\nname = 'shop'\ndependencies = ['own[more]']")
        self.write(
            "uv.lock",
            ROOT.format("{ name = 'own', extra = ['more'] }, { name = 'absent', marker = \"sys_platform == 'win32'\" }")
            + "dev-dependencies = { dev = [{ name = 'absent' }] }\n"
            + f"[[package]]\nname = 'own'\nversion = '1'\nsource = {{ path = 'vendor/{self.own.name}' }}\n"
            + f"wheels = [{{ hash = '{digest(self.own)}' }}]\noptional-dependencies = {{ more = [{{ name = 'lib' }}] }}\n"
            + f"[[package]]\nname = 'lib'\nversion = '1'\n{PYPI}\nwheels = [{{ hash = '{digest(self.lib)}' }}]\n",
        )
        wheel(self.index, "server", requires="own")
        self.assertEqual(self.install("server"), {"own": "vendor 1", "lib": "index 1", "server": "index 1"}, self.said)
        wheel(self.index, "lib", requires="changed")
        self.assertIsNone(self.install())
        self.assertIn("DO NOT MATCH THE HASHES", self.said)

    def test_uv_with_other_indexes_commits_and_forks(self) -> None:
        files = ", ".join(f"{{ url = 'https://i.test/a-1-{cp}-{cp}-linux_x86_64.whl', hash = 'sha256:{cp}' }}" for cp in ("cp312", "cp313"))
        self.write(
            "uv.lock",
            "requires-python = '>=3.12, <3.14'\n"
            + ROOT.format("{ name = 'a' }, { name = 'b' }")
            + f"[[package]]\nname = 'a'\nversion = '1'\nsource = {{ registry = 'https://i.test' }}\nwheels = [{files}]\n"
            + "[[package]]\nname = 'b'\nversion = '1'\nsource = { git = 'https://g.test/b?subdirectory=in&branch=main#c0ffee' }\n",
        )
        self.assert_planned(
            "a @ https://i.test/a-1-cp312-cp312-linux_x86_64.whl ; python_version == '3.12' --hash=sha256:cp312",
            "a @ https://i.test/a-1-cp313-cp313-linux_x86_64.whl ; python_version == '3.13' --hash=sha256:cp313",
            "b @ git+https://g.test/b@c0ffee#subdirectory=in",
        )

    def test_an_old_python_has_setuptools_if_a_package_imports_it(self) -> None:
        self.write("requirements.txt", "lib==1\n")
        self.write(".python-version", "3.9\n")
        with zipfile.ZipFile(self.lib, "a") as archive:
            archive.writestr("util.py", "import os\nimport pkg_resources\n")
        self.assertEqual(self.install(), {"lib": "index 1"}, self.said)
        self.assertIn("imports pkg_resources", self.said)
        wheel(self.index, "setuptools", version="80")
        wheel(self.index, "setuptools", version="82")
        self.assertEqual(self.install(), {"lib": "index 1", "setuptools": "index 80"}, self.said)
        self.write("requirements.txt", "lib==2\n")
        self.assertEqual(self.install(), {"lib": "index 2"}, self.said)

    def test_poetry(self) -> None:
        own = "[[package]]\nname = 'Own'\nversion = '1'\n{}" + f"files = [{{{{ hash = '{digest(self.own)}' }}}}]\n"
        own += f"source = {{{{ type = 'file', url = 'vendor/{self.own.name}' }}}}\n"
        own += "dependencies = {{ lib = {{ optional = true }}, tool = {{ optional = true }} }}\nextras = {{ more = ['lib (>=1)'] }}\n"
        lib = "[[package]]\nname = 'lib'\nversion = '1'\n{}" + f"files = [{{{{ hash = '{digest(self.lib)}' }}}}]\n"
        lib += "source = {{ type = 'legacy', url = 'https://i.test' }}\n"
        tool = "[[package]]\nname = 'tool'\nversion = '1'\n{}"
        self.write("pyproject.toml", "[tool.poetry.dependencies]\npython = '^3.9'\nown = { path = 'vendor', extras = ['more'] }")
        for main, dev in (("", ""), ("groups = ['main']\n", "groups = ['dev']\n")):
            self.write("poetry.lock", own.format(main) + lib.format(main) + tool.format(dev))
            self.assert_planned(*self.pins(), "--index-url https://i.test")

    def test_flat_locks(self) -> None:
        place, own, lib = f"vendor/{self.own.name}", digest(self.own), digest(self.lib)
        default = {"own": {"file": place, "hashes": [own]}, "lib": {"version": "==1", "hashes": [lib]}}
        default["absent"] = {"version": "==1", "markers": "os_name == 'nt'"}
        locks = {
            "Pipfile.lock": json.dumps({"_meta": {"sources": [{"name": "p", "url": "https://pypi.org/simple"}]}, "default": default}),
            "pdm.lock": f"[[package]]\nname = 'own'\nversion = '1'\npath = '{place}'\nfiles = [{{ hash = '{own}' }}]\n"
            f"[[package]]\nname = 'lib'\nversion = '1'\nfiles = [{{ hash = '{lib}' }}]\n"
            "[[package]]\nname = 'absent'\nversion = '1'\ngroups = ['dev']\n",
            "pylock.toml": f"[[packages]]\nname = 'own'\narchive = {{ path = '{place}', hashes = {{ sha256 = '{own[7:]}' }} }}\n"
            "[[packages]]\nname = 'lib'\nversion = '1'\nindex = 'https://pypi.org/simple'\n"
            f"wheels = [{{ hashes = {{ sha256 = '{lib[7:]}' }} }}]\n"
            "[[packages]]\nname = 'absent'\nmarker = \"'dev' in dependency_groups\"\n",
        }
        self.write("requirements.txt", "lib\nown==1\n")
        for name, text in locks.items():
            self.write(name, text)
            self.assert_planned(*self.pins())
            (self.project / name).unlink()

    def test_a_path_applies_without_a_lock(self) -> None:
        place = f"{{ path = 'vendor/{self.own.name}' }}"
        self.write("pyproject.toml", f"[project]\ndependencies = ['own[more]']\n[tool.uv.sources]\nown = {place}")
        self.assertEqual(self.install(), {"own": "vendor 1"}, self.said)
        self.write("uv.lock", ROOT.format(""))
        self.assertEqual(self.install(), {"own": "vendor 1"}, self.said)
        (self.project / "uv.lock").unlink()
        cases = "[{ version = '1', python = '>=3.13' }, { version = '2', python = '<3.13' }]"
        self.write("pyproject.toml", f"[tool.poetry.dependencies]\nown = {place}\nlib = {cases}")
        self.assertEqual(self.install(), {"own": "vendor 1", "lib": "index 1"}, self.said)

    def test_commits_and_members_apply_without_a_lock(self) -> None:
        (self.top / "pyproject.toml").write_text("[tool.uv.workspace]\nmembers = ['*']")
        (self.index / "pyproject.toml").write_text("[project]\nname = 'a'\n[tool.uv.sources]\nb = { git = 'https://g.test/b', tag = 'v1' }")
        self.write("pyproject.toml", "[project]\ndependencies = ['a']\n[tool.uv.sources]\na = { workspace = true }")
        self.assert_planned("a")
        self.assertRegex((self.work / "plan/constraints.txt").read_text(), f"^a @ {self.index.as_uri()} #.*\nb @ git.https://g.test/b@v1$")

    def test_an_index_applies_without_a_lock(self) -> None:
        private = simple_index(self.top / "first", wheel(self.top / "private", "top", requires="lib"), wheel(self.top / "private", "lib"))
        public = simple_index(
            self.top / "second", wheel(self.index, "top", version="9"), wheel(self.index, "own"), wheel(self.index, "lib", version="2")
        )
        self.pip = {"PIP_NO_INDEX": "0", "PIP_FIND_LINKS": "", "PIP_INDEX_URL": public, "PIP_EXTRA_INDEX_URL": public}
        text = f"[project]\ndependencies = ['top', 'own']\n[[tool.uv.index]]\nname = 'mine'\nurl = '{private}'\n"
        self.write("pyproject.toml", text)
        self.assertEqual(self.install(), {"top": "private 1", "lib": "private 1", "own": "index 1"}, self.said)
        self.write("pyproject.toml", text + "explicit = true\n[tool.uv.sources]\ntop = { index = 'mine' }")
        self.assertEqual(self.install(), {"top": "private 1", "lib": "index 2", "own": "index 1"}, self.said)
        self.write("pyproject.toml", text + "explicit = true\n[tool.uv.sources]\nown = { index = 'mine' }")
        self.assertIsNone(self.install())
        self.assertIn("cannot get a wheel of own from the project's index", self.said)

    def test_the_users_index_does_not_stand_in_for_the_projects(self) -> None:
        private = simple_index(self.top / "first", wheel(self.top / "private", "own", "cp313-cp313-win_amd64"))
        self.pip = {"PIP_NO_INDEX": "0", "PIP_FIND_LINKS": str(self.index), "PIP_INDEX_URL": private}
        self.write("pyproject.toml", f"[tool.poetry]\ndependencies = {{ own = '*' }}\nsource = [{{ name = 'mine', url = '{private}' }}]")
        self.assertIsNone(self.install())
        self.assertIn("cannot get a wheel of own from the project's index", self.said)

    def test_requirements_txt_beats_a_lock_that_disagrees(self) -> None:
        lib = f"[[package]]\nname = 'lib'\nversion = '1'\nfiles = [{{ hash = '{digest(self.lib)}' }}]\n"
        self.write("pdm.lock", lib + f"[[package]]\nname = 'own'\nversion = '1'\npath = 'vendor/{self.own.name}'\n")
        self.write("requirements.txt", "own\nlib>=2")
        self.assertEqual(self.install(), {"own": "vendor 1", "lib": "index 2"}, self.said)
        self.assertIn("pdm.lock does not provide lib>=2", self.said)
        self.write("pdm.lock", lib)
        self.write("requirements.txt", "lib[more]")
        self.assert_planned(self.pins()[1], "lib[more]")
        for line in ("other", "lib @ https://f.test/lib.zip", str(self.own)):
            self.write("requirements.txt", line)
            self.assert_planned(line)
        for name in ("pdm.lock", "pyproject.toml"):
            self.write(name, "<<<<<<< HEAD")
            self.assert_planned(str(self.own))
            self.assertIn(f"only requirements.txt applies: {self.project / name} has invalid TOML", self.said)

    def test_sources_are_built_if_their_hash_is_right(self) -> None:
        self.write("requirements.txt", f"old==1 --hash={digest(self.sources('old'))}")
        self.assertEqual(self.install(), {"old": "built 1"}, self.said)
        self.write("requirements.txt", f"old==1 --hash={digest(self.lib)}")
        self.assertIsNone(self.install())
        self.assertIn("DO NOT MATCH THE HASHES", self.said)

    def test_sources_are_built_again_for_the_next_python(self) -> None:
        native = wheel(self.index, "native", "cp311-cp311-manylinux2014_x86_64")
        self.write("requirements.txt", f"early==1 --hash={digest(self.sources('early'))}\nnative==1 --hash={digest(native)}")
        self.assertEqual(self.install(), {"early": "built 1", "native": "index 1"}, self.said)

    def test_python_follows_the_wheels(self) -> None:
        wheel(self.index, "native", "cp311-cp311-manylinux2014_x86_64")
        self.write("requirements.txt", "native==1")
        self.assertEqual(self.install(), {"native": "index 1"}, self.said)
        self.assertTrue((self.work / "root/usr/local/lib/python3.11").is_dir())
        self.write(".python-version", "3.12")
        self.assertIsNone(self.install())
        self.assertIn("native==1 has no wheel for Python 3.12", self.said)
        wheel(self.index, "native", "cp313-cp313-manylinux2014_x86_64")
        self.assertEqual(self.install(), {"native": "index 1"}, self.said)
        self.assertIn("so the base's 3.13.5 is used", self.said)

    def test_versions_of_python(self) -> None:
        for name, text, versions in (
            ("pyproject.toml", "[project]\nrequires-python = '>=3.12.2'", "3.13 3.12 3.14"),
            ("pyproject.toml", "[project]\nrequires-python = '>=3.16'", "3.16"),
            ("pyproject.toml", "[tool.poetry.dependencies]\npython = '~3.10 || 3.12.*'", "3.12 3.10"),
            ("runtime.txt", "python-3.10.2\r\n", "3.10"),
            (".python-version", "\ufeff# why\r\n 3.14\r\n", "3.14"),
            (".python-version", "pypy3.9", "3.12 3.10"),
        ):
            self.write(name, text)
            self.assertEqual(self.plan(), versions.split(), self.said)
        self.assertIn("pypy3.9, which is not used", self.said)

    def test_the_project_is_importable_and_has_its_scripts(self) -> None:
        (self.project / "src").mkdir()
        self.write("pyproject.toml", "[build-system]\n[project]\nname = 'shop'\nversion = '3'\nscripts = { serve = 'platform:system' }")
        self.assertEqual(self.install(), {}, self.said)
        self.assertEqual([path.read_text() for path in self.work.glob("root/**/*.pth")], ["/app/src\n"])
        program = self.work / "root/usr/local/bin/serve"
        self.assertEqual(subprocess.run([sys.executable, program], capture_output=True, text=True).stderr, "Linux\n")


if __name__ == "__main__":
    unittest.main()
