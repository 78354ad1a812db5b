"""Reads a table of numbers from a CSV file, as spreadsheets and scripts save it."""
from __future__ import annotations

import codecs
import csv
import io
import math
import re
from pathlib import Path

from protocol import require

COLUMNS_MAX = 100


def decode(content: bytes) -> str:
    """Text is UTF-8, or what its byte-order mark declares."""
    marks = {"utf-32": (codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE), "utf-16": (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)}
    encoding = next((name for name in marks if content.startswith(marks[name])), "utf-8")
    try:
        return content.decode(encoding).removeprefix("\ufeff")
    except UnicodeDecodeError as fault:
        raise ValueError(f"byte {fault.start} is not valid {encoding.upper()}; save the file as CSV in UTF-8") from None


def to_number(cell: str, decimal_comma: bool) -> float:
    """Returns NaN for anything else.  Beside decimal commas, a point would be a thousands separator."""
    try:
        return math.nan if decimal_comma and "." in cell else float(cell.replace(",", ".") if decimal_comma else cell)
    except ValueError:
        return math.nan


def parse(text: str) -> dict[str, list[float]]:
    require("\0" not in text, "this is not a text file; save it as CSV")
    text = re.sub(r"\Asep=.", "", text)  # Excel's hint
    first_line = re.split(r"[\r\n]", re.sub(r'"[^"]*"', "_", text).lstrip("\r\n "), maxsplit=1)[0]
    delimiter = next((mark for mark in "\t;" if mark in first_line), ",")
    reader = csv.reader(io.StringIO(text, newline=""), delimiter=delimiter, skipinitialspace=True)
    rows = [(reader.line_num, [cell.strip() for cell in row]) for row in reader if "".join(row).strip()]
    require(rows, "there are no rows")

    if all(math.isnan(to_number(cell, "," in cell)) for cell in rows[0][1]):
        names = rows.pop(0)[1]
    else:
        names = [f"column {number}" for number in range(1, len(rows[0][1]) + 1)]
    table: dict[str, list[float]] = {name: [] for name in names if name}  # an unnamed column has row numbers, or nothing
    require(len(table) == len(names) - names.count(""), "two columns have the same name")
    require(2 <= len(table) <= COLUMNS_MAX, f"there must be 2 to {COLUMNS_MAX} columns, separated by commas, semicolons or tabs")
    require(rows, "there are no rows")

    decimal_comma = delimiter == ";" and any("," in cell for _, row in rows for cell in row)
    for line, row in rows:
        require(len(row) == len(names), f"line {line} has {len(row)} fields, not {len(names)}")
        for name, cell in zip(names, row):
            if name:
                table[name].append(to_number(cell, decimal_comma))
                require(math.isfinite(table[name][-1]), f"line {line}, {name!r}: {cell!r:.40} is not a plain number")
    return table


def load(path: Path, columns: list[str] | None = None) -> tuple[list[str], list[list[float]]]:
    """Returns the names and the rows, in the order of `columns` if that is given."""
    try:
        table = parse(decode(path.read_bytes()))
        columns = columns or list(table)
        require(set(table) == set(columns), f"its columns are {list(table)}, not {columns}")
    except (ValueError, csv.Error) as error:
        raise ValueError(f"{path}: {error}") from error
    return columns, [list(row) for row in zip(*(table[name] for name in columns))]
