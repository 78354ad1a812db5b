"""The result file: the figures of one release, one protocol and one machine, each with the command that printed it."""

from __future__ import annotations

import json
import re
from dataclasses import asdict, dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
IDLE_CORES = 0.15  # the most that other programs use on an idle machine
CELL = re.compile(r"(.+) = (-?\d+(?:\.\d+)?(?:e[-+]\d+)?)(?: (.+))?")


class Problem(Exception):
    """Ends the program with its message and status 2."""


@dataclass(frozen=True)
class Figure:
    row: str
    column: str
    value: float
    unit: str

    def __str__(self) -> str:
        exact = not self.unit and self.value == int(self.value)
        shown = self.value if exact else float(f"{self.value:.3g}")
        return f"{shown:,.9f}".rstrip("0").rstrip(".") + (f" {self.unit}" if self.unit else "")


def figures_of(line: str) -> list[Figure]:
    """Reads `ROW | COLUMN = NUMBER UNIT | ...`.  Any other line has none."""
    row, *cells = (part.strip() for part in line.split(" | "))
    if not cells or " =" not in cells[0]:
        return []
    figures = []
    for cell in cells:
        if not (match := CELL.fullmatch(cell)):
            raise Problem(f"'{cell}' in the row '{row}' is no figure")
        figures.append(Figure(row, match[1], float(match[2]), match[3] or ""))
    return figures


@dataclass
class Run:
    command: str
    seconds: int
    other_work: float  # cores that other programs used just before or after
    met_targets: bool
    figures: list[Figure]
    later_machine: str = ""  # of a run that was added to the results of a release, with a later build

    @property
    def was_idle(self) -> bool:
        return self.other_work <= IDLE_CORES


@dataclass
class Results:
    release: str
    protocol: str
    machine: str
    runs: dict[str, Run]

    @property
    def origin(self) -> str:
        return f"release {self.release} with protocol {self.protocol}, on {self.machine}"

    def to_json(self) -> str:
        """Each figure has one line."""
        saved = asdict(self, dict_factory=lambda members: {name: value for name, value in members if value != "" or name == "unit"})
        text = json.dumps(saved, indent=1, ensure_ascii=False)
        return re.sub(r'\{\n +"row".*?\n +\}', lambda figure: re.sub(r"\n +", " ", figure[0]), text, flags=re.DOTALL) + "\n"

    def save(self, path: Path) -> None:
        part = path.with_name(path.name + ".part")
        part.write_text(self.to_json(), "utf-8")
        part.replace(path)

    @staticmethod
    def load(path: Path) -> Results:
        try:
            saved = json.loads(path.read_text("utf-8"))
            runs = {name: Run(**run | {"figures": [Figure(**f) for f in run["figures"]]}) for name, run in saved["runs"].items()}
            return Results(**saved | {"runs": runs})
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            raise Problem(f"{path} is no result file: {error!r}") from error
