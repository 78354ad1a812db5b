"""The list of intended changes since the previous release.  reasons.txt describes its form."""

from __future__ import annotations

import re
import sys
from pathlib import Path
from typing import NamedTuple

from differences import Difference

ENTRY = re.compile(r"\s+(\S+) \| (\w[^|]*) \| (.*?) => (.*)")
SHOWN_MAX = 600


def matches(pattern: str, text: str) -> bool:
    return bool(re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), text, re.DOTALL))


class Entry(NamedTuple):
    where: str
    name: str
    pattern: Difference

    def explains(self, name: str, found: Difference) -> bool:
        return matches(self.name, name) and all(matches(pattern.strip(), text.strip()) for pattern, text in zip(self.pattern, found))


def entry_for(name: str, found: Difference) -> str:
    """A line of the list that explains this difference."""
    old, new = (text if len(text) <= SHOWN_MAX else text[:SHOWN_MAX] + "*" for text in (found.old, found.new))
    return f"    {name} | {found.place} | {old.replace(' => ', '*')} => {new}"


def read_entries(path: Path, release: str) -> list[Entry]:
    entries: list[Entry] = []
    listed_release, has_reason = None, False
    for number, line in enumerate(path.read_text().splitlines(), 1):
        if not line.strip():
            has_reason = False
        elif line.startswith("#"):
            continue
        elif line.startswith("release "):
            listed_release = line.split()[1]
        elif re.match(r"reason: \S", line):
            has_reason = True
        elif has_reason and (found := ENTRY.fullmatch(line)):
            entries.append(Entry(f"{path}:{number}", found[1], Difference(*found.groups()[1:])))
        else:
            sys.exit(f"{path}:{number}: expected `reason: TEXT`, or directly below it an indented `NAME | PLACE | OLD => NEW`")
    if listed_release != release:
        sys.exit(
            f"{path} is for release {listed_release}, but the previous release is {release}.  Delete its reasons, and change its line `release`."
        )
    return entries
