"""Writes the benchmark page, its chart and the README's section "Performance" from a result file, and keeps that file as bench/results.json.

It takes only results of every benchmark, at its full size, from an idle machine.
"""

import argparse
import re
import sys
from dataclasses import replace
from pathlib import Path

from chart import race_chart
from pages import render, run_of
from published import BENCHMARKS
from results import ROOT, Problem, Results

KEPT = "bench/results.json"


def require_publishable(results: Results) -> None:
    faults = {}
    for name, benchmark in BENCHMARKS.items():
        run = results.runs.get(name)
        if not run:
            faults[name] = "has no result"
        elif run.command != benchmark.command(small=False):
            faults[name] = f"ran as `{run.command}`"
        elif not run.was_idle:
            faults[name] = f"ran while other programs used {run.other_work} cores"
    if faults:
        raise Problem("bench/all must measure these first:" + "".join(f"\n  {name} {fault}" for name, fault in faults.items()))


def add_to_kept(later: Results, name: str) -> Results:
    if f"{{{{later {name}}}}}" not in Path(__file__).with_name("benchmarks.md.in").read_text("utf-8"):
        raise Problem(f"the page would not name the machine of {name}; put {{{{later {name}}}}} into benchmarks.md.in")
    kept = Results.load(ROOT / KEPT)
    kept.runs[name] = replace(run_of(later, name), later_machine=later.machine)
    return kept


def readme(results: Results) -> str:
    text = (ROOT / "README.md").read_text("utf-8")
    if not (section := re.search(r"^## Performance\n\n(.*?)(\n^## |\Z)", text, re.MULTILINE | re.DOTALL)):
        raise Problem('README.md has no section "Performance"')
    return text[: section.start(1)] + render("headline.md.in", results) + text[section.end(1) :]


def main() -> None:
    parser = argparse.ArgumentParser("bench/publish", description=__doc__)
    parser.add_argument("results", nargs="?", type=Path, default=ROOT / KEPT, metavar="FILE", help=f"from bench/all ({KEPT})")
    parser.add_argument("--add", metavar="NAME", help="take only this benchmark from FILE, and keep the others' figures")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true", help="write nothing, and fail if a file is out of date")
    mode.add_argument("--preview", type=Path, metavar="DIR", help="write below DIR, and take small and disturbed runs too")
    options = parser.parse_args()
    results = Results.load(options.results)
    if options.add:
        results = add_to_kept(results, options.add)
    if not options.preview:
        require_publishable(results)
    files = {
        "README.md": readme(results),
        "docs/reference/benchmarks.md": render("benchmarks.md.in", results),
        "docs/pictures/race.svg": race_chart(run_of(results, "race")),
        KEPT: results.to_json(),
    }
    for name, text in files.items():
        path = (options.preview or ROOT) / name
        if not options.check:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, "utf-8")
        elif path.read_text("utf-8") != text:
            raise Problem(f"{name} is out of date; make changes in bench/suite/, and run bench/publish")


try:
    main()
except (Problem, OSError) as error:
    print(f"bench/publish: {error}", file=sys.stderr)
    sys.exit(2)
