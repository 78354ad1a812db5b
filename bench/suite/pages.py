"""Fills a template of this folder from the results.

{{origin}}                  the release, the protocol and the machine
{{later NAME}}              nothing, unless that benchmark was measured after the release; then a clause with its machine
{{... briefly}}             one of these two, with only the name of the processor
{{NAME | ROW | COLUMN}}     one figure of a benchmark
{{table NAME...}}           the commands of these benchmarks, and one table of their figures
{{first N NAME}}            the same with only so many rows
"""

from __future__ import annotations

import re
from pathlib import Path

from results import Figure, Problem, Results, Run


def run_of(results: Results, name: str) -> Run:
    if name not in results.runs:
        raise Problem(f"{name} has no result; run: bench/all {name}")
    return results.runs[name]


def figure_of(results: Results, name: str, row: str, column: str) -> Figure:
    for figure in run_of(results, name).figures:
        if (figure.row, figure.column) == (row, column):
            return figure
    raise Problem(f"{name} has no figure '{column}' in a row '{row}'")


def table(results: Results, names: list[str], row_max: int | None = None) -> str:
    runs = [run_of(results, name) for name in names]
    rows: dict[str, dict[str, str]] = {}
    for figure in (figure for run in runs for figure in run.figures):
        cells = rows.setdefault(figure.row, {})
        if figure.column in cells:
            raise Problem(f"the table of {' and '.join(names)} has '{figure.column}' twice in the row '{figure.row}'")
        cells[figure.column] = str(figure)
    shown = list(rows)[:row_max]
    columns = list(dict.fromkeys(column for row in shown for column in rows[row]))
    lines = [["Case", *columns], ["---", *("---:" for _ in columns)]]
    lines += [[row, *(rows[row].get(column, "") for column in columns)] for row in shown]
    return "\n".join(["```sh", *(run.command for run in runs), "```", "", *(f"| {' | '.join(line)} |" for line in lines)])


def expand(field: str, results: Results) -> str:
    word, *rest = field.split()
    briefly = rest[-1:] == ["briefly"]
    if word == "origin":
        return re.sub(r";.*\)", ")", results.origin) if briefly else results.origin
    if word == "later":
        machine = run_of(results, rest[0]).later_machine
        if machine and briefly:
            return f" (later build, {re.sub(r'.*?\(|;.*', '', machine)})"
        return f", with a later build on {machine}" if machine else ""
    if word == "table":
        return table(results, rest)
    if word == "first":
        return table(results, rest[1:], int(rest[0]))
    return str(figure_of(results, *field.split(" | ")))


def render(template: str, results: Results) -> str:
    text = Path(__file__).with_name(template).read_text("utf-8")
    return re.sub(r"\{\{(.+?)\}\}", lambda field: expand(field[1], results), text)
