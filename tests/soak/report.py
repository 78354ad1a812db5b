"""Turns the records into tables, a list of what keeps growing, and plots by gnuplot.

A slope is that of the second half of a daemon's longest life, when its caches have had time to fill.  A series *keeps growing* if
its floor rises in each quarter of that half: the least value ignores peaks, and a single step is no trend.
"""

from __future__ import annotations

import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from records import Records

MIB = 1 << 20
POINTS = 200  # of a load's curve
LOADS = ("payments", "s3", "backups", "service")
LATENCIES = """(SELECT 'payments' AS load, sent + latency AS at, latency FROM payments WHERE acknowledged AND latency IS NOT NULL
                UNION ALL SELECT load, at + latency, latency FROM writes)"""
# What the load fills: the log and its proofs, stored data, and caches and histories that have a limit.
FILLED_BY_LOAD = {"log", "proofs", "heights", "days", "chunks", "blocks", "audit", "events", "cache", "layers", "services"}

Series = Sequence[tuple[float, float]]


class Measure(NamedTuple):
    column: str
    title: str
    unit: float
    noise: float  # growth below this many units is not mentioned


MEMORY = Measure("memory", "memory (MiB)", MIB, 2)
FILES = Measure("files", "open files", 1, 4)
DISK = Measure("disk", "disk (MiB)", MIB, 4)
LATENCY = Measure("latency", "latency of /metrics (ms)", 0.001, 20)


def slope(series: Series) -> float:
    """Per hour, by least squares."""
    if len(series) < 2:
        return 0
    mean_x, mean_y = (sum(values) / len(series) for values in zip(*series))
    return 3600 * sum((x - mean_x) * (y - mean_y) for x, y in series) / sum((x - mean_x) ** 2 for x, _ in series)


def keeps_growing(series: Series, noise: float) -> bool:
    if len(series) < 8:
        return False
    floors = [min(y for _, y in series[i * len(series) // 4 : (i + 1) * len(series) // 4]) for i in range(4)]
    return all(a < b for a, b in zip(floors, floors[1:])) and floors[-1] - floors[0] >= noise


def second_half(series: Series) -> Series:
    return series[len(series) // 2 :]


class Report:
    def __init__(self, records: Records) -> None:
        self.records = records
        self.hosts = [host for (host,) in records.run("SELECT DISTINCT host FROM samples ORDER BY 1")]
        self.seconds = records.now()

    def _series(self, host: str, measure: Measure, life: str | None = None) -> Series:
        statement = f"SELECT at, {measure.column} FROM samples WHERE host = ? AND life = coalesce(?, life) ORDER BY at"
        return [(at, value / measure.unit) for at, value in self.records.scan(statement, host, life) if value is not None]

    def _longest_life(self, host: str) -> str:
        return str(self.records.value("SELECT life FROM samples WHERE host = ? GROUP BY life ORDER BY count(*) DESC", host))

    def _settled(self, host: str, measure: Measure) -> Series:
        return second_half(self._series(host, measure, None if measure == DISK else self._longest_life(host)))

    def _load_curve(self, load: str, value: str) -> Series:
        width = max(10.0, self.seconds / POINTS)
        statement = (
            f"SELECT (CAST(at / :w AS INT) + 0.5) * :w, {value} FROM {LATENCIES} WHERE load = '{load}' AND at < {self.seconds} GROUP BY 1"
        )
        return [(at, y) for at, y in self.records.scan(statement.replace(":w", str(width)))]

    def loads(self) -> list[str]:
        lines = [f"{'load':10}{'writes':>10}{'failures':>10}{'median s':>10}{'99 % s':>10}{'longest s':>11}{'longest pause s':>17}"]
        for load in LOADS:
            rows = f"FROM {LATENCIES} WHERE load = '{load}' AND at < {self.seconds}"
            if not (count := self.records.value(f"SELECT count(*) {rows}")):
                continue
            median, high, longest = (
                self.records.value(f"SELECT latency {rows} ORDER BY 1 LIMIT 1 OFFSET ?", int(share * (count - 1)))
                for share in (0.5, 0.99, 1)
            )
            gaps = f"SELECT lead(at, 1, {self.seconds}) OVER (ORDER BY at) - at AS gap {rows}"
            pause = self.records.value(f"SELECT max(gap) FROM ({gaps})")
            failures = self.records.value("SELECT count(*) FROM failures WHERE source = ?", load)
            lines.append(f"{load:10}{count:10}{failures:10}{median:10.2f}{high:10.2f}{longest:11.2f}{pause:17.0f}")
        return lines

    def daemons(self) -> list[str]:
        lines = [
            f"{'daemon':10}{'life min':>9}{'CPU %':>7}"
            + "".join(f"{t:>12}{'an hour':>9}" for t in ("memory MiB", "open files", "disk MiB"))
        ]
        for host in self.hosts:
            statement = "SELECT max(at) - min(at), max(cpu) - min(cpu) FROM samples WHERE host = ? AND life = ?"
            ((seconds, cpu),) = self.records.run(statement, host, self._longest_life(host))
            line = f"{host:10}{seconds / 60:9.0f}{100 * cpu / max(seconds, 1):7.1f}"
            for measure in MEMORY, FILES, DISK:
                series = self._settled(host, measure)
                line += f"{series[-1][1]:12.1f}{slope(series):+9.1f}"
            lines.append(line)
        return lines

    def growth(self) -> list[str]:
        candidates = [(f"{host}: {m.title}", self._settled(host, m), m.noise) for host in self.hosts for m in (MEMORY, FILES, LATENCY)]
        for host, name in self.records.run("SELECT DISTINCT host, name FROM folders ORDER BY 1, 2"):
            if not FILLED_BY_LOAD & set(name.split("/")):
                rows = self.records.scan("SELECT at, bytes FROM folders WHERE host = ? AND name = ? ORDER BY at", host, name)
                candidates.append((f"{host}: {name} (MiB)", second_half([(at, size / MIB) for at, size in rows]), DISK.noise))
        for load in LOADS:
            series = second_half(self._load_curve(load, "avg(latency)"))
            candidates.append((f"{load}: latency (s)", series, max(0.02, min((y for _, y in series), default=0) / 2)))
        return [f"GROWS  {what}, by {slope(series):.1f} an hour" for what, series, noise in candidates if keeps_growing(series, noise)]

    def text(self) -> str:
        lines = [
            *self.loads(),
            "",
            *self.daemons(),
            "",
            *(self.growth() or ["Nothing keeps growing, apart from the log and the stored data."]),
        ]
        if self.seconds < 3600:
            lines.append("The run is shorter than an hour, so caches are still filling and the slopes mean little.")
        paid, rate = self.records.note("paid under load"), self.records.note("--rate")
        if paid is not None and self.seconds:
            lines += [
                "",
                f"Sustained: {paid / self.seconds:.1f} transfers a second for {self.seconds / 60:.1f} minutes; {rate:g} were asked for.",
            ]
        return "\n".join(lines)

    def plot(self, path: Path) -> None:
        panels = {m.title: {host: self._series(host, m) for host in self.hosts} for m in (MEMORY, DISK, FILES, LATENCY)}
        panels["mean latency of writes (s)"] = {load: self._load_curve(load, "avg(latency)") for load in LOADS}
        panels["applied transfers a second"] = {"payments": self._load_curve("payments", "count(*) / :w")}
        script = ["set terminal pngcairo size 1600,1350 noenhanced", f"set output '{path.name}'", "set multiplot layout 3,2"]
        script += [f"set xrange [0:{max(self.seconds, 1) / 60}]", "set xlabel 'minutes'", "set key outside", "set grid"]
        for title, all_curves in panels.items():
            if not (curves := {name: series for name, series in all_curves.items() if series}):
                continue
            script += [
                f"set title '{title}'",
                "set logscale y; set yrange [*:*]" if "latency" in title else "unset logscale; set yrange [0:*]",
            ]
            script.append("plot " + ", ".join(f"'-' with lines lw 2 dt {1 + i // 8} title '{name}'" for i, name in enumerate(curves)))
            for series in curves.values():
                script += [*(f"{at / 60} {value}" for at, value in series), "e"]
        subprocess.run(["gnuplot"], input="\n".join([*script, "unset multiplot", ""]), text=True, cwd=path.parent, check=True)
