"""Every command and option of dsdn-replay is in the matrix, or is listed here as unable to affect a verdict.

usage: check_options.py DIRECTORY with the programs
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterator

from factors import arguments_of, plan, subcommand
from programs import options_of, output_of

# An entry without a command holds for all of them.
WITHOUT_EFFECT = {
    "--ca-file": "decides only whether a server is reached; all that it sends is verified",
    "--token-file": "likewise",
    "--timeout": "ends a run without a verdict",
    "--help": "runs nothing",
    "capsule --published": "names where the page reads the days; the page compares its own verdict with the sender's",
    "capsule --reading-key": "needs WebAssembly rules, so adversary.py has it",
    "--output": "says where the result goes",
    "--force": "allows a file to be replaced",
    "--json": "is another form of the decided verdict",
    "--http": "serves the verdict that --follow has decided",
    "--verbose": "prints more of what every run computes",
    "--roles": "prints roots that are parts of the state root",
    "--digest": "prints a hash of the last state, and only for a bench file",
    "--progress": "writes only to standard error",
    "--quiet": "omits progress and notes",
    "--no-color": "changes only the terminal's output",
    "--preconfirmation": "judges a file by the decided verdict; test_false_preconfirmations.sh has its sources and short cuts",
    "--allow-rejected": "belongs to --preconfirmation",
    "--rules": "concerns only ledgers; changes.py tries it on every way to a verdict",
    "--trust-approver": "likewise",
    "--seed-from": "only obtains the number that --seed gives",
    "export --resume": "likewise",
}

WITHOUT_VERDICT = {
    "answers a question about a log that it does not verify": "inspect query why invoice diff bisect whatif serve prove checkpoint snapshot",
    "writes a log": "generate import record",
    "judges something other than a log": "answer audit doctor outage exec fixture",
    "reads no log": "explain",
}


def problems() -> Iterator[str]:
    used: dict[str, set[str]] = {}
    for case in plan(seed=1):
        used.setdefault(subcommand(case.command), set()).update(arguments_of(case))

    commands = set(re.findall(r"__fish_use_subcommand -a (\w+)", output_of("dsdn-replay", "completion", "fish"))) - {"help", "completion"}
    for command in commands ^ {*filter(None, used), *" ".join(WITHOUT_VERDICT.values()).split()}:
        yield f"the command {command} " + ("is neither in the matrix nor in WITHOUT_VERDICT" if command in commands else "does not exist")

    needless = set(WITHOUT_EFFECT)
    for command, words in used.items():
        for option in sorted(options_of(command) - words):
            entries = {option, f"{command} {option}"} & set(WITHOUT_EFFECT)
            needless -= entries
            if not entries:
                yield f"`{command or '--verify'} {option}` is neither in a case of tests/matrix/factors.py nor in WITHOUT_EFFECT"
    yield from (f"WITHOUT_EFFECT has no need of {entry}" for entry in needless)


if __name__ == "__main__":
    os.environ["PATH"] = f"{os.path.abspath(sys.argv[1])}:{os.environ['PATH']}"
    sys.exit("\n".join(problems()) or 0)
