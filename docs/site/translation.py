"""Keeps the Indonesian pages in docs/id/ in step with their English originals (docs/contributing/translating.md)."""

import hashlib
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import page

DOCS = Path(__file__).resolve().parent.parent
TRANSLATIONS = DOCS / "id"
STAMP = re.compile(r"\A<!-- original: (\w*) -->\n")


def original_prose(name: str) -> str:
    return page.split_code(page.TEST_MARK.sub("", (DOCS / name).read_text("utf-8")))[0]


def stamp(name: str) -> str:
    """Code blocks are taken from the original, so a change to one outdates nothing."""
    return f"<!-- original: {hashlib.sha256(original_prose(name).encode()).hexdigest()[:16]} -->\n"


def translated_prose(name: str) -> str | None:
    path = TRANSLATIONS / name
    return STAMP.sub("", path.read_text("utf-8")) if path.exists() else None


def required() -> list[str]:
    patterns = [line for line in (DOCS / "site/translated.txt").read_text("utf-8").splitlines() if not line.startswith("#")]
    return [name for pattern in patterns for name in [str(path.relative_to(DOCS)) for path in DOCS.glob(pattern)] or [pattern]]


def problems(name: str) -> Iterator[str]:
    translated = translated_prose(name)
    if not (DOCS / name).exists():
        yield "there is no English original"
        return
    if translated is None:
        yield f"missing; `scripts/site draft {name}` prints the text to translate"
        return
    original = original_prose(name)
    if not (TRANSLATIONS / name).read_text("utf-8").startswith(stamp(name)):
        yield f"docs/{name} has changed; update the translation, and run `scripts/site record {name}`"
    if len(page.HEADING.findall(translated)) != len(page.HEADING.findall(original)):
        yield "the number of headings differs from the original"
    if translated.count(page.CODE_MARK) != original.count(page.CODE_MARK) or page.split_code(translated)[1]:
        yield f"each code block of the original must be replaced by the line {page.CODE_MARK}"
    if differing := set(page.links(translated)) ^ set(page.links(original)):
        yield f"these links are in only one language: {', '.join(sorted(differing))}"


def check() -> int:
    names = {*required(), *(str(path.relative_to(TRANSLATIONS)) for path in TRANSLATIONS.rglob("*.md"))}
    found = [f"docs/id/{name}: {problem}" for name in sorted(names) for problem in problems(name)]
    print("\n".join(found) or f"{len(names)} translations are current")
    return 1 if found else 0


def main(command: str, *names: str) -> int:
    if command == "check":
        return check()
    for name in names:
        if not (DOCS / name).is_file():
            sys.exit(f"scripts/site: docs/{name} does not exist")
        translated = translated_prose(name)
        if command == "draft":
            print(stamp(name) + original_prose(name), end="")
        elif translated is None:
            sys.exit(f"scripts/site: docs/id/{name} does not exist")
        else:
            (TRANSLATIONS / name).write_text(stamp(name) + translated, "utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
