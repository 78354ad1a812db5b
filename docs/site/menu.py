"""The site's menu: the chapters of the start page by reader, and then the sections of the indexes to which that page leads."""

import posixpath
import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import page

DOCS = Path(__file__).resolve().parent.parent
START = "README.md"
INDEXES = ("reference/README.md", "internals.md", "specification.md", "rules/README.md", "formats/README.md")
LINK = re.compile(r"\[([^]]+)\]\(([^)#:]+)\)")
# An index lists a page in the first cell of a table's row, or at the start of a list item.  Its other links only mention pages.
ENTRY = re.compile(r"^\|[^|\n]*|^[-*] +\[[^]]+\]\([^)]+\)", re.MULTILINE)

# A page, as its path below docs/, or a title with the entries below it.
Entry = str | dict[str, list["Entry"]]


def all_pages() -> list[str]:
    names = (str(path.relative_to(DOCS)) for path in DOCS.rglob("*.md"))
    return sorted(name for name in names if not name.startswith("id/"))


def original(name: str) -> str:
    return page.split_code((DOCS / name).read_text("utf-8"))[0]


class Menu:
    """Each page appears once, at the first place that lists it."""

    def __init__(self, prose_of: Callable[[str], str] = original) -> None:
        self.prose_of = prose_of
        self.listed = {START}
        self.entries: list[Entry] = [START]
        for title, text in self.sections(START):
            entries = list(self.entries_of(START, text))
            if all(isinstance(entry, dict) for entry in entries):  # the indexes need no further title above them
                self.entries += entries
            else:
                self.entries.append({title: entries})

    def sections(self, index: str) -> Iterator[tuple[str, str]]:
        """Yields the title and text of each section.  What precedes the first has no title."""
        introduction, *sections = re.split(r"^## ", self.prose_of(index), flags=re.MULTILINE)
        yield "", introduction
        for section in sections:
            title, _, text = section.partition("\n")
            yield title.replace("`", ""), text

    def take(self, index: str, text: str) -> Iterator[tuple[str, str]]:
        """Yields the label and path of each page that `text` links to, unless the menu has that page already."""
        for label, link in LINK.findall(text):
            name = posixpath.normpath(posixpath.join(posixpath.dirname(index), link))
            if name not in self.listed and not name.startswith("../") and (DOCS / name).is_file():
                self.listed.add(name)
                yield label, name

    def entries_of(self, index: str, text: str) -> Iterator[Entry]:
        for label, name in self.take(index, "\n".join(ENTRY.findall(text))):
            yield {label: self.index(name)} if name in INDEXES else name

    def index(self, index: str) -> list[Entry]:
        entries: list[Entry] = [index]
        for title, text in self.sections(index):
            if below := list(self.entries_of(index, text)):
                entries += [{title: below}] if title else below
        if index.endswith("/README.md"):  # a folder's index also has those of its pages that it only mentions
            own = (f"[{label}]({link})" for label, link in LINK.findall(self.prose_of(index)) if "/" not in link)
            entries += [name for _, name in self.take(index, " ".join(own))]
        return entries


def lines(entries: list[Entry], depth: int = 0) -> Iterator[str]:
    for entry in entries:
        if isinstance(entry, str):
            yield "  " * depth + entry
            continue
        for title, below in entry.items():
            yield "  " * depth + title
            yield from lines(below, depth + 1)


def main() -> str | None:
    menu = Menu()
    print("\n".join(lines(menu.entries)))
    missing = [name for name in all_pages() if name not in menu.listed]
    return "\n".join(f"docs/{name} is not in the menu; list it in docs/README.md or in an index" for name in missing) or None


if __name__ == "__main__":
    sys.exit(main())
