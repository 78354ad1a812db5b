"""The translations are current, and the documentation site has every page in both languages, no dead link, and loads nothing from
other hosts.  Every page is in its menu and its search."""

import json
import posixpath
import shutil
import subprocess
import sys
import tempfile
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

ROOT = Path(__file__).resolve().parents[2]


class Page(HTMLParser):
    def __init__(self, text):
        super().__init__()
        self.ids, self.links, self.loads, self.menu, self.pictures = {""}, set(), set(), set(), set()
        self.feed(text)

    def handle_starttag(self, tag, attrs):
        attrs = dict(attrs)
        self.ids.add(attrs.get("id"))
        if target := attrs.get("href") or attrs.get("src"):
            (self.links if tag == "a" else self.loads).add(target)
            if "md-nav__link" in attrs.get("class", ""):
                self.menu.add(target)
            if tag == "img":
                self.pictures.add(target)


def menu_problems(site):
    menu = Page((site / "index.html").read_text("utf-8")).menu
    searched = {entry["location"] for entry in json.loads((site / "search/search_index.json").read_text("utf-8"))["docs"]}
    for path in (ROOT / "docs").rglob("*.md"):
        name = path.relative_to(ROOT / "docs").with_suffix(".html").as_posix().replace("README.html", "index.html")
        if name.startswith("id/"):
            continue
        if not (site / name).exists():
            yield f"{site.name}/{name} was not built"
        for part, names in ("menu", menu), ("search", searched):
            if name not in names:
                yield f"{site.name}/{name} is not in the {part}"


def problems(site):
    texts = {str(path.relative_to(site)): path.read_text("utf-8") for path in site.rglob("*.html") if path.name != "404.html"}
    pages = {name: Page(text) for name, text in texts.items()}
    english = {name for name in pages if not name.startswith("id/")}
    for name in english ^ {name.removeprefix("id/") for name in pages.keys() - english}:
        yield f"{name} is in only one language"
    for name in english:
        if "../" * (name.count("/") + 1) + name not in pages.get(f"id/{name}", pages[name]).links:
            yield f"id/{name} does not lead to its English original"
    yield from menu_problems(site)
    yield from menu_problems(site / "id")
    for name, page in pages.items():
        for link in page.pictures:
            if link.endswith(".html"):
                yield f"{name}: the picture {link} has become a page"
        for link in page.links | page.loads:
            url = urlsplit(link)
            target = posixpath.normpath(posixpath.join(posixpath.dirname(name), unquote(url.path))) if url.path else name
            if url.netloc:
                if link in page.loads:
                    yield f"{name} loads {link}"
            elif (url.fragment not in pages[target].ids) if target in pages else not (site / target).exists():
                yield f"{name}: the link {link} is dead"
    for name, text in ("id/index.html", "penutur asli"), ("id/protocol.html", "hanya tersedia"), ("id/examples.html", "run.sh"):
        if text not in texts[name]:
            yield f'{name} lacks "{text}"'


subprocess.run([ROOT / "scripts/site", "check"], check=True)
subprocess.run([ROOT / "scripts/site", "menu"], check=True, stdout=subprocess.DEVNULL)
if not shutil.which("mkdocs"):
    print("[  SKIPPED ] site (mkdocs is not installed)")
    sys.exit(77)
with tempfile.TemporaryDirectory() as folder:
    subprocess.run([ROOT / "scripts/site", "build", f"{folder}/site"], check=True)
    sys.exit("\n".join(sorted(problems(Path(folder, "site")))) or None)
