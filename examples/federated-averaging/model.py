"""Linear regression by gradient descent.  The last column is predicted from the others."""
from __future__ import annotations

import math
from dataclasses import dataclass, field, replace

EPOCHS = 20


def dot(left: list[float], right: list[float]) -> float:
    return sum(a * b for a, b in zip(left, right))


@dataclass
class Model:
    """Round 0 finds the mean and deviation of each column, so that columns of any scale train well.  Later rounds train."""
    columns: list[str]
    means: list[float] = field(default_factory=list)
    deviations: list[float] = field(default_factory=list)
    coefficients: list[float] = field(default_factory=list)  # of the standardized columns; the last is the intercept

    def samples(self, rows: list[list[float]]) -> list[tuple[list[float], float]]:
        scaled = ([(value - mean) / deviation for value, mean, deviation in zip(row, self.means, self.deviations)] for row in rows)
        return [([*row[:-1], 1.0], row[-1]) for row in scaled]

    def update(self, rows: list[list[float]]) -> list[float]:
        """What a participant with these rows contributes to the average."""
        if not self.means:
            columns = [list(column) for column in zip(*rows)]
            return [sum(column) / len(rows) for column in columns] + [dot(column, column) / len(rows) for column in columns]
        samples, coefficients = self.samples(rows), self.coefficients
        columns = [list(column) for column in zip(*(inputs for inputs, _ in samples))]
        step = 1 / sum(dot(column, column) for column in columns)  # small enough never to diverge
        for _ in range(EPOCHS):
            errors = [dot(coefficients, inputs) - target for inputs, target in samples]
            coefficients = [value - step * dot(errors, column) for value, column in zip(coefficients, columns)]
        return coefficients

    def after(self, average: list[float]) -> Model:
        if self.means:
            return replace(self, coefficients=average)
        means, squares = average[:len(self.columns)], average[len(self.columns):]
        deviations = [math.sqrt(max(square - mean * mean, 0)) or 1.0 for mean, square in zip(means, squares)]
        return Model(self.columns, means, deviations, [0.0] * len(means))

    def error(self, rows: list[list[float]]) -> float:
        """The root mean square error, in the unit of the last column."""
        errors = [dot(self.coefficients, inputs) - target for inputs, target in self.samples(rows)]
        return math.sqrt(dot(errors, errors) / len(rows)) * self.deviations[-1]

    def formula(self) -> str:
        slopes = [value * self.deviations[-1] / deviation for value, deviation in zip(self.coefficients[:-1], self.deviations)]
        intercept = self.means[-1] + self.coefficients[-1] * self.deviations[-1] - dot(slopes, self.means)
        return f"{self.columns[-1]!r} = {intercept:.6g}" + "".join(f" {slope:+.6g} * {name!r}" for slope, name in zip(slopes, self.columns))
