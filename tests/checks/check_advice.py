"""Passes each command line that a message or the changelog's section Unreleased quotes to the parser of its program.

usage: check_advice.py SOURCE_DIR PROGRAMS_DIR

A quotation has placeholders for its values, so its command and each of its options are tried alone, after --help.
Nothing is run.
"""

import functools
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

SOURCE, PROGRAMS = (Path(argument).resolve() for argument in sys.argv[1:])
FOLDERS = "adapters", "apps", "client", "packaging", "products", "services", "sinks", "views"
NAMES = sorted(page.stem for page in (SOURCE / "docs/man").glob("dsdn*.1") if (PROGRAMS / page.stem).exists())
QUOTED = re.compile(rf"(`|: )({'|'.join(NAMES)}) ([^`\";,()\\]*)")
OPTION = re.compile(r"(?<![\w-])--[a-z][a-z0-9-]*")
WORD = re.compile(r"[a-z][a-z0-9-]*")


@functools.cache
def refusal(program: str, *words: str) -> str:
    """Empty if the parser knows these words."""
    result = subprocess.run([PROGRAMS / program, *words], capture_output=True, text=True, env={}, cwd="/", check=False)
    return "" if result.returncode == 0 or "needs a value" in result.stderr else result.stderr.strip() or "it fails"


def problem(program: str, line: str) -> str:
    words = line.partition(" -- ")[0].split()
    command = words[:1] if words and WORD.fullmatch(words[0]) else []
    if command == ["help"]:
        return refusal(program, *(word for word in words if WORD.fullmatch(word)))
    tries = [[*command, "--help"], *([*command, "--help", option] for option in OPTION.findall(" ".join(words)) if option != "--version")]
    return next(filter(None, (refusal(program, *words) for words in tries)), "")


def messages() -> Iterator[tuple[str, list[str], str]]:
    """Yields a place, the programs that may be meant, and their arguments."""
    paths = (path for folder in FOLDERS for pattern in ("*.c", "*.def", "*.yml") for path in (SOURCE / folder).rglob(pattern))
    for path in paths:
        for number, text in enumerate(path.read_text().splitlines(), 1):
            for opening, program, line in QUOTED.findall(text):
                if opening == "`" or OPTION.search(line):  # after a colon, the name may begin a sentence
                    yield f"{path.relative_to(SOURCE)}:{number}", [program], line


def changelog() -> Iterator[tuple[str, list[str], str]]:
    """It also quotes commands without their program. The first column of the table Removed has what must be refused."""
    release = section = ""
    for number, text in enumerate((SOURCE / "CHANGELOG.md").read_text().splitlines(), 1):
        release = text if text.startswith("## ") else release
        section = text if text.startswith("#") else section
        if release != "## Unreleased":
            continue
        told = text.split(" | ", 1)[-1] if section == "### Removed" else text
        for first, _, rest in (quotation.partition(" ") for quotation in re.findall(r"`([^`]+)`", told)):
            if first in NAMES:
                yield f"CHANGELOG.md:{number}", [first], rest
            elif WORD.fullmatch(first) and OPTION.search(rest):
                yield f"CHANGELOG.md:{number}", NAMES, f"{first} {rest}"


def main() -> int:
    assert (
        problem("dsdn", "no-such-command") and problem("dsdn", "pay --no-such-option") and not problem("dsdn", "pay ADDRESS 1 --key FILE")
    )
    quotations, failed = [*messages(), *changelog()], False
    for place, programs, line in quotations:
        if all(problem(program, line) for program in programs):
            print(f"{place}: `{line.strip()}`: {problem(programs[0], line)}")
            failed = True
    print(f"{len(quotations)} command lines checked")
    return failed or len(quotations) < 100


if __name__ == "__main__":
    sys.exit(main())
