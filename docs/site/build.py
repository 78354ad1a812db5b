"""Builds the manual as a site: English in the output folder, and Indonesian in its subfolder id/.

The site has every page of docs/, and all that can be reached from them by links.  Files outside docs/ become pages under source/.
"""

import json
import posixpath
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import menu
import page
import translation

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
PICTURES = (".png", ".svg")
NAMES = {"en": "The DSDN manual", "id": "Manual DSDN"}
NOT_TRANSLATED = '!!! note ""\n\n    Halaman ini hanya tersedia dalam bahasa Inggris.\n\n'
NOT_REVIEWED = "Terjemahan ini belum ditinjau oleh penutur asli. Jika ada perbedaan, teks bahasa Inggris yang berlaku."


def resolve(origin: str, link: str) -> str:
    """Returns the file or folder, from the root of the tree, that a link in `origin` leads to."""
    path = posixpath.normpath(posixpath.join(posixpath.dirname(origin), link))
    return f"{path}/README.md" if (ROOT / path / "README.md").exists() else path


def site_path(path: str) -> str:
    name = path.removeprefix("docs/") if path.startswith("docs/") else f"source/{path}"
    name = name.replace("/.", "/_")  # MkDocs leaves out hidden files
    if (ROOT / path).is_dir():
        return f"{name}/README.md"
    return name if name.endswith((".md", *PICTURES)) else f"{name}.md"


def in_site(entries: list[menu.Entry]) -> list[menu.Entry]:
    return [
        site_path(f"docs/{entry}") if isinstance(entry, str) else {title: in_site(below) for title, below in entry.items()}
        for entry in entries
    ]


def as_markdown(path: str) -> str:
    file = ROOT / path
    if file.is_dir():
        return f"# {path}\n\n" + "".join(f"- [{entry.name}]({file.name}/{entry.name})\n" for entry in sorted(file.iterdir()))
    if file.suffix == ".md":
        return file.read_text("utf-8")
    if file.suffix == ".1":
        html = subprocess.run(["mandoc", "-T", "html", "-O", "fragment", file], check=True, capture_output=True, encoding="utf-8")
        return f"# {file.stem}(1)\n\n<div>\n{html.stdout}\n</div>\n"
    language = {".h": "c", ".def": "c", ".txt": "text"}.get(file.suffix, file.suffix[1:] or "sh")
    return f"# `{path}`\n\n````{language}\n{file.read_text('utf-8').rstrip()}\n````\n"


class Site:
    """The pages of one language, in the form that MkDocs reads."""

    def __init__(self, language: str, folder: Path) -> None:
        self.language = language
        self.folder = folder
        self.paths = [f"docs/{name}" for name in menu.all_pages()]

    def link(self, origin: str, link: str) -> str:
        if re.match(r"[a-z]+:|#", link):
            return link
        target, mark, anchor = link.partition("#")
        path = resolve(origin, target)
        if not (ROOT / path).exists():
            sys.exit(f"{origin}: the link {link} leads to no file")
        if path not in self.paths:
            self.paths.append(path)
        return posixpath.relpath(site_path(path), posixpath.dirname(site_path(origin)) or ".") + mark + anchor

    def translated(self, path: str) -> str | None:
        return translation.translated_prose(path.removeprefix("docs/")) if self.language == "id" and path.startswith("docs/") else None

    def render(self, path: str) -> str:
        original, blocks = page.split_code(as_markdown(path))
        translated = self.translated(path) if path.endswith(".md") else None
        prose = page.set_anchors(translated or original, page.anchors(original))
        prose = page.map_links(prose, lambda link: self.link(path, link))
        heading = page.HEADING.search(translated or original)
        title = json.dumps(heading[1].replace("`", "") if heading else path)
        notice = NOT_TRANSLATED if self.language == "id" and not translated else ""
        return f"---\ntitle: {title}\n---\n{notice}{page.indent_lists(page.join_code(prose, blocks))}"

    def write(self) -> None:
        for path in self.paths:  # rendering appends to it
            file = self.folder / site_path(path)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes((ROOT / path).read_bytes() if file.suffix in PICTURES else self.render(path).encode())
        shutil.copy(HERE / "site.css", self.folder)

    def navigation(self) -> list[menu.Entry]:
        return in_site(menu.Menu(lambda name: self.translated(f"docs/{name}") or menu.original(name)).entries)


def start_mkdocs(language: str, work: Path, output: Path) -> "subprocess.Popen[bytes]":
    site = Site(language, work / language)
    site.write()
    settings = {
        "INHERIT": str(HERE / "mkdocs.yml"),
        "site_name": NAMES[language],
        "docs_dir": str(site.folder),
        "site_dir": str(output),
        "nav": site.navigation(),
        "hooks": [str(HERE / "language_menu.py")],
        "theme": {"language": language},
        "copyright": NOT_REVIEWED if language == "id" else None,
    }
    file = work / f"{language}.yml"
    file.write_text(json.dumps(settings), "utf-8")
    return subprocess.Popen(["mkdocs", "build", "--config-file", file], stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def main(output: Path) -> int:
    if output.exists() and any(output.iterdir()) and not (output / "site.css").exists():
        sys.exit(f"scripts/site: {output} is not empty, and is not an earlier build")
    with tempfile.TemporaryDirectory() as name:
        work = Path(name)
        builds = [start_mkdocs(language, work, work / f"site-{language}") for language in NAMES]
        messages = [build.communicate()[0] for build in builds]
        if any(build.returncode for build in builds):
            sys.exit(b"".join(messages).decode())
        shutil.rmtree(output, ignore_errors=True)
        shutil.move(work / "site-en", output)
        shutil.move(work / "site-id", output / "id")
    return 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve()))
