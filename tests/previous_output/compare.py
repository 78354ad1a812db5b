"""Runs command lines through two dsdn-replay programs, and fails if the outputs differ without a listed reason.

Each program runs all lines in order, in its own copy of the inputs, so a line can read what an earlier one wrote.  The old program must
give each line's expected status and text, which shows that the line does its job.  The new one is then compared with it.
"""

from __future__ import annotations

import argparse
import os
import re
import shlex
import shutil
import string
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from differences import ABSENT, FORMATS, UNREADABLE, Difference, differences, in_values
from reasons import entry_for, matches, read_entries

PATIENCE_S = 300
INHERITED = "PATH", "LD_PRELOAD", "STORED_SHIFT"  # the last two set the clock
WRITING_OPTIONS = "-o", "--events-out", "--junit"
FORMAT_OF_SUFFIX = {".txt": "text", ".json": "json", ".ndjson": "ndjson", ".csv": "csv", ".db": "sql", ".html": "page", ".xml": "page"}
EXAMPLES_MAX = 3  # of the differences at one place


class Line(NamedTuple):
    name: str
    status: int
    form: str
    text: str
    arguments: list[str]
    is_released: bool  # the old program runs it in both folders
    upgrade: list[str]  # more arguments for the new program


class Result(NamedTuple):
    status: int
    output: bytes
    messages: bytes
    files: dict[str, bytes]


def read_lines(path: Path) -> tuple[list[Line], list[str]]:
    """Returns the command lines, and the commands that are excused from having one."""
    lines: list[Line] = []
    excused, variables = [], dict(os.environ)
    for number, row in enumerate(path.read_text().splitlines(), 1):
        words = shlex.split(string.Template(row).substitute(variables)) if not row.startswith("#") else []
        if len(words) == 1 and "=" in words[0]:
            name, _, value = words[0].partition("=")
            variables[name] = value
        elif len(words) == 3 and words[0] == "excused":
            excused.append(words[1])
        elif len(words) > 4 and words[1].isdigit() and words[2] in FORMATS and words[3] and all(words[0] != line.name for line in lines):
            is_released = words[4] == "released:"
            end = [*words, "upgraded:"].index("upgraded:")
            lines.append(Line(words[0], int(words[1]), words[2], words[3], words[4 + is_released : end], is_released, words[end + 1 :]))
        elif words:
            sys.exit(f"{path}:{number}: expected a new name, a status, a format, a text and arguments")
    return lines, excused


def run(program: Path, arguments: list[str], folder: Path) -> Result:
    piped = b""
    if arguments[-2:-1] == ["<"]:
        arguments, piped = arguments[:-2], (folder / arguments[-1]).read_bytes()
    here = folder.rename(folder.with_name("running"))  # both programs see the same path, which some results contain
    try:
        environment = {name: os.environ[name] for name in INHERITED if name in os.environ} | {"HOME": str(here), "TMPDIR": str(here)}
        done = subprocess.run([program, *arguments], cwd=here, env=environment, input=piped, capture_output=True, timeout=PATIENCE_S)
    finally:
        here.rename(folder)
    written = [name for option, name in zip(arguments, arguments[1:]) if option in WRITING_OPTIONS and (folder / name).is_file()]
    return Result(done.returncode, done.stdout, done.stderr, {name: (folder / name).read_bytes() for name in written})


def compare(line: Line, old: Result, new: Result) -> Iterator[tuple[str, Difference]]:
    """Of the messages on standard error, only the names of errors are compared."""
    errors = (sorted(set(re.findall(r": error (\w+)", result.messages.decode(errors="replace")))) for result in (old, new))
    for found in *in_values("status", old.status, new.status), *in_values("errors", *errors):
        yield line.name, found
    for found in differences(line.form, old.output, new.output):
        yield line.name, found
    for name, content in old.files.items():
        if name not in new.files:
            yield line.name, Difference("file", name, ABSENT)
            continue
        for found in differences(FORMAT_OF_SUFFIX.get(Path(name).suffix, "bytes"), content, new.files[name]):
            yield f"{line.name}/{name}", found
    for name in new.files.keys() - old.files.keys():
        yield line.name, Difference("file", ABSENT, name)


def commands_of(program: Path, folder: Path) -> set[str]:
    """Such as `query` and `shard plan`."""
    commands = set()
    for command in re.findall(r"__fish_use_subcommand -a ([\w-]+)", run(program, ["completion", "fish"], folder).output.decode()):
        usage = run(program, ["help", command], folder).output.decode().partition("\n\n")[0]
        verbs = "|".join(re.findall(rf"dsdn-replay {command} ([a-z][a-z|-]*)(?!\S)", usage))
        commands |= {f"{command} {verb}".strip() for verb in verbs.split("|")}
    return commands


def coverage_problems(commands: set[str], lines: list[Line], excused: list[str]) -> Iterator[str]:
    """A refusal alone does not cover a command."""
    if not commands:
        yield "the old program names no commands"
    working = [" ".join(line.arguments) + " " for line in lines if line.status in (0, 3, 6, 7) and not line.is_released]
    covered = {command for command in commands if any(line.startswith(command + " ") for line in working)}
    yield from (f"no line runs `{command}`; add one, or a row `excused`" for command in sorted(commands - covered - set(excused)))
    yield from (f"`{command}` is excused, but it has a line or does not exist" for command in excused if command not in commands - covered)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in "old", "new", "inputs", "lines", "reasons", "work":
        parser.add_argument(f"--{name}", type=lambda text: Path(text).absolute(), required=True)
    parser.add_argument("--release", required=True, help="the version of the old program")
    parser.add_argument("--skip", action="append", default=[], metavar="NAME", help="a line that cannot run here")
    options = parser.parse_args()
    lines, excused = read_lines(options.lines)
    entries = read_entries(options.reasons, options.release)
    old_folder, new_folder = (shutil.copytree(options.inputs, options.work / side) for side in ("old", "new"))

    old_commands, new_commands = commands_of(options.old, old_folder), commands_of(options.new, new_folder)
    problems = [f"{options.lines}: {problem}" for problem in coverage_problems(old_commands, lines, excused)]
    changes = [("dsdn-replay", Difference("command", ABSENT, command)) for command in sorted(new_commands - old_commands)]
    changes += [("dsdn-replay", Difference("command", command, ABSENT)) for command in sorted(old_commands - new_commands)]
    lines = [line for line in lines if line.name not in options.skip]
    for line in lines:
        old = run(options.old, line.arguments, old_folder)
        new = run(options.old if line.is_released else options.new, line.arguments + line.upgrade, new_folder)
        if old.status != line.status or not any(line.text.encode() in part for part in (old.output, old.messages, *old.files.values())):
            said = (old.output[-300:] + old.messages[-300:]).decode(errors="replace")
            problems.append(
                f"{line.name}: the old program must give status {line.status} and `{line.text}`, but gives {old.status}: {said}"
            )
            continue
        try:
            changes += compare(line, old, new)
        except UNREADABLE as error:
            problems.append(f"{line.name}: the old program's output is not in the expected format: {error}")

    for entry in entries:
        may_be_skipped = any(matches(entry.name.partition("/")[0], name) for name in options.skip) and entry.name != "*"
        if not may_be_skipped and not any(entry.explains(*change) for change in changes):
            problems.append(f"{entry.where}: nothing differs in this way any more; delete the entry")
    unexplained = [change for change in dict.fromkeys(changes) if not any(entry.explains(*change) for entry in entries)]
    if unexplained:
        problems.append(
            f"These results differ from those of release {options.release}, which may break a user's script.  If that is intended, say so in\n"
            f"the changelog, and copy the following to {options.reasons}.\n"
            f"A * there stands for any text.  At most {EXAMPLES_MAX} differences are shown for each place.\n\nreason: WHY"
        )
    counts: Counter[tuple[str, str]] = Counter()
    for name, found in unexplained:
        counts[name, found.place] += 1
        if counts[name, found.place] <= EXAMPLES_MAX:
            problems.append(entry_for(name, found))
    print(
        *problems, f"\n{len(lines)} command lines, {len(set(changes))} differences, {len(unexplained)} of them without a reason", sep="\n"
    )
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
