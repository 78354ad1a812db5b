"""The cases of test_accountant.sh."""

from __future__ import annotations

import csv
import json
import sqlite3
import subprocess
import unittest
from collections import Counter
from contextlib import closing
from decimal import Decimal
from pathlib import Path
from typing import Any, NamedTuple

COIN = 10**18


class Grant(NamedTuple):
    time: str
    name: str
    safe: int
    units: int


GRANTS = [
    Grant("2026-03-30T16:59:59.999Z", "ana@example.org", 9, 2 * COIN),
    Grant("2026-03-30T17:00:00.000Z", "Zo\u00eb & Co/2", 10, 18 * COIN + 1),
    Grant("2026-03-31T00:00:00.000Z", "007", 2**63 + 5, 14 * COIN + 7),
    Grant("2026-03-31T16:59:59.999Z", "7", 9, 3),
    Grant("2026-03-31T17:00:00.000Z", '=1+1, "x"', 10, 13 * COIN),
    Grant("2026-03-31T23:59:59.500Z", "ana@example.org", 0, 8 * COIN),
    Grant("2026-04-01T00:00:00.000Z", "100%", 9, 300),
]
PURSES: Counter[str] = Counter()
SAFES: Counter[int] = Counter()
for grant in GRANTS:
    PURSES[grant.name] += grant.units - grant.units // 3
    SAFES[grant.safe] += grant.units // 3


def replay(*arguments: str, status: int = 0) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(["dsdn-replay", *arguments, "--catalogue", "bank.so"], capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == status, done
    return done


def sql(query: str, path: str = "audit.db") -> list[Any]:
    with closing(sqlite3.connect(path)) as database:
        return [row if len(row) > 1 else row[0] for row in database.execute(query)]


def sheet(account: str, *options: str, status: int = 0) -> list[dict[str, str]]:
    done = replay("statement", "log.dsdn", "--require", "authorised", "--account", account, "--format", "csv", *options, status=status)
    return list(csv.DictReader(done.stdout.splitlines()))


def write_log() -> None:
    lines = ["title Grants", "why They must add up.", "catalogue bank", "keys clerk"]
    for nonce, g in enumerate(GRANTS, 1):
        payload = json.dumps({"name": g.name, "safe": str(g.safe), "amount": str(g.units)})
        lines += [f"batch time={g.time}", f"bundle author=clerk nonce={nonce}", f"event Granted {payload}"]
    Path("story").mkdir()
    Path("story/story.txt").write_text("\n".join(lines) + "\n")
    replay("export", "story", "-o", "log.dsdn")
    replay("export", "log.dsdn", "--require", "authorised", "--format", "sqlite", "-o", "audit.db")


class Database(unittest.TestCase):
    def test_amounts_filter_and_sort_as_numbers(self) -> None:
        large = [g.name for g in sorted(GRANTS, key=lambda g: g.units) if g.units > 3 * COIN]
        self.assertEqual(sql("SELECT to_key FROM movements WHERE reason = 'mint' AND amount > 3 ORDER BY amount"), large)
        self.assertEqual(sql("SELECT name FROM events_of_Granted WHERE amount > 3e18 ORDER BY amount"), large)
        replay("query", "log.dsdn", "--table", "purse", "-o", "purse.db")
        for path in ("audit.db", "purse.db"):
            self.assertEqual(sql("SELECT name FROM purse ORDER BY balance_real DESC", path), [name for name, _ in PURSES.most_common()])

    def test_a_signed_key_has_its_value_and_keeps_its_spelling(self) -> None:
        replay("query", "log.dsdn", "--table", "floor", "-o", "floor.db")
        expected = [(f"{(safe - 10) % 2**64:016x}", float(safe - 10)) for safe in sorted(SAFES)]
        for path in ("audit.db", "floor.db"):
            self.assertEqual(sql("SELECT level, level_real FROM floor ORDER BY level_real", path), expected)

    def test_sums_do_not_overflow(self) -> None:
        total, saved = sum(g.units for g in GRANTS), sum(SAFES.values())
        for query, expected in (
            ("sum(amount) FROM movements WHERE reason = 'mint'", total / COIN),
            ("sum(units_real) FROM movements WHERE reason = 'transfer'", saved),
            ("sum(balance_real) FROM purse", total - saved),
            ("sum(flow_real) FROM purse", -saved),
            ("sum(coins_real_) FROM safe", saved),
        ):
            self.assertAlmostEqual(sql(f"SELECT {query}")[0] / expected, 1, places=14)

    def test_exact_columns_stay_exact(self) -> None:
        rows = sql("SELECT units, tokens, unit, decimals FROM movements WHERE reason = 'mint' ORDER BY id")
        self.assertEqual([(int(u), Decimal(t) * COIN, *rest) for u, t, *rest in rows], [(g.units, g.units, "coins", 18) for g in GRANTS])
        self.assertEqual({name: int(units) for name, units in sql("SELECT name, balance FROM purse")}, PURSES)
        self.assertEqual(sql("SELECT to_owner FROM movements WHERE id = 1"), ["ana%40example.org"])

    def test_every_movement_joins_its_rows_and_its_event(self) -> None:
        for safe in ("safe.number = to_key", "safe._key = to_owner"):
            rows = sql(f"""SELECT purse.name, e.name, number, strftime('%Y-%m-%dT%H:%M:%fZ', e.time_ms / 1000.0, 'unixepoch')
                           FROM movements JOIN purse ON purse.name = from_key JOIN safe ON {safe}
                           JOIN events_of_Granted e USING (seq, bundle, event) ORDER BY id""")
            self.assertEqual([(a, b, int(n), time) for a, b, n, time in rows], [(g.name, g.name, g.safe, g.time) for g in GRANTS])


class Spreadsheet(unittest.TestCase):
    def test_one_signed_column_adds_up_to_the_balance(self) -> None:
        _, *lines, last = sheet("ana@example.org")
        self.assertEqual(sum(Decimal(row["amount"]) for row in lines) * COIN, PURSES["ana@example.org"])
        self.assertEqual(sum(int(row["units"]) for row in lines), int(last["balance_units"]))
        self.assertEqual((lines[0]["time_utc"], last["complete"]), ("2026-03-30 16:59:59", "true"))

    def test_it_names_the_account_and_says_what_is_missing(self) -> None:
        rows = sheet("safe:10", "--to", "2026-04-30", status=6)
        self.assertEqual({row["account"] for row in rows}, {"safe.coins:10"})
        self.assertEqual([row["counterparty_key"] for row in rows[1:-1]], [GRANTS[1].name, "'" + GRANTS[4].name])
        self.assertEqual(rows[-1]["complete"], "false")
        self.assertIn("may lack batches", rows[-1]["notes"])


class Dates(unittest.TestCase):
    def assert_lists(self, batches: range | list[int], *options: str, warning: str = "") -> None:
        done = replay("inspect", "log.dsdn", "--json", *options)
        self.assertEqual([int(event["seq"]) for event in json.loads(done.stdout)], list(batches), options)
        self.assertTrue(warning in done.stderr if warning else "warning" not in done.stderr, done)

    def test_a_day_is_the_same_span_everywhere(self) -> None:
        day = "2026-03-31+07:00"
        self.assert_lists([1, 2, 3], "--from", day, "--to", day)
        self.assertEqual(len(json.loads(replay("query", "log.dsdn", "--table", "purse", "--at", day, "--json").stdout)), 4)
        spans = {"==": [1, 2, 3], "!=": [0, 4, 5, 6], "<": [0], "<=": [0, 1, 2, 3], ">": [4, 5, 6], ">=": [1, 2, 3, 4, 5, 6]}
        for operator, batches in spans.items():
            self.assert_lists(batches, "--where", f"time {operator} '{day}'")

    def test_an_end_that_cuts_its_span_warns_with_a_remedy(self) -> None:
        self.assert_lists(range(3), "--where", "time <= '2026-03-31'", warning="2026-03-31+00:00")
        self.assert_lists(range(6), "--where", "time <= '2026-03-31+00:00'")
        self.assert_lists(range(6), "--where", "time < '2026-04-01'")
        for end in ("2026-03-31T23:59", "2026-03-31T23:59:59Z"):
            self.assert_lists(range(5), "--to", end, warning="write 2026-03-31T23:59:59.999Z")
        self.assert_lists(range(6), "--to", "2026-03-31T23:59:59.999Z")
        self.assert_lists(range(2), "--to", "2026-03-30T23:59")

    def test_seconds_in_place_of_milliseconds_warn(self) -> None:
        self.assert_lists(range(7), "--from", "time:1775001600", warning="1970")
        self.assert_lists(range(7), "--where", "time >= 1775001600", warning="1970")


write_log()
unittest.main()
