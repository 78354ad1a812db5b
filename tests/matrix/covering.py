"""Chooses few rows that contain every possible pair of values."""

from __future__ import annotations

import itertools
import random
from collections.abc import Callable

Row = dict[str, str]  # a value for some or all factors
Pair = frozenset[tuple[str, str]]


def pairs_in(row: Row) -> set[Pair]:
    return set(map(frozenset, itertools.combinations(row.items(), 2)))


def cover(factors: dict[str, list[str]], wanted: list[Row], is_possible: Callable[[Row], bool], dice: random.Random) -> list[Row]:
    """Completes each wanted row that is possible, unless an earlier one contains it.  `is_possible` also judges partial rows.

    A row is filled with the values that add most wanted pairs, and then most other new ones.
    """
    wanted_pairs = {pair for row in wanted for pair in pairs_in(row)}
    covered: set[Pair] = set()
    rows: list[Row] = []

    def gain(row: Row, factor: str, value: str) -> tuple[int, int, float]:
        new = {frozenset({item, (factor, value)}) for item in row.items()} - covered
        return len(new & wanted_pairs), len(new), dice.random()

    def complete(row: Row) -> Row | None:
        if not is_possible(row):
            return None
        factor = next((factor for factor in factors if factor not in row), None)
        if not factor:
            return row
        values = sorted(factors[factor], key=lambda value: gain(row, factor, value), reverse=True)
        return next(filter(None, (complete({**row, factor: value}) for value in values)), None)

    for part in wanted:
        if not any(part.items() <= row.items() for row in rows) and (row := complete(part)):
            rows.append(row)
            covered |= pairs_in(row)
    return rows
