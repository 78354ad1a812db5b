"""What the soak's report calls growth.  tests/e2e/test_soak.sh runs this."""

from __future__ import annotations

import tempfile
import unittest
from pathlib import Path
from typing import Callable

from records import Records
from report import MIB, Report


def growth_of(memory: Callable[[int], float], folder: str = "data/log") -> list[str]:
    """Of a daemon whose memory and folder have so many MiB in each minute of two hours, and that is restarted near the end."""
    with tempfile.TemporaryDirectory() as directory:
        records = Records(Path(directory) / "records.db")
        for minute in range(120):
            life, size = ("first", memory(minute) * MIB) if minute < 110 else ("second", MIB)
            records.run("INSERT INTO samples VALUES ('v1', ?, ?, ?, 30, 0, 0, 0.001)", life, 60 * minute, size)
            records.run("INSERT INTO folders VALUES ('v1', ?, ?, ?)", folder, 60 * minute, memory(minute) * MIB)
        return Report(records).growth()


class Rules(unittest.TestCase):
    def test_a_leak_is_named_with_its_slope(self) -> None:
        self.assertEqual(growth_of(lambda minute: 50 + minute / 6), ["GROWS  v1: memory (MiB), by 10.0 an hour"])

    def test_a_folder_that_the_load_does_not_explain_is_named(self) -> None:
        self.assertIn("GROWS  v1: data/tmp (MiB), by 60.0 an hour", growth_of(float, "data/tmp"))

    def test_a_full_cache_a_step_and_peaks_are_no_growth(self) -> None:
        self.assertEqual(growth_of(lambda minute: min(minute, 50)), [])
        self.assertEqual(growth_of(lambda minute: 50 if minute < 80 else 90), [])
        self.assertEqual(growth_of(lambda minute: 50 + minute * (minute % 5 == 0)), [])


if __name__ == "__main__":
    unittest.main()
