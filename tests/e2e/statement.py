"""The cases of test_statement.sh.  usage: statement.py DSDN-REPLAY"""

import csv
import functools
import json
import os
import sqlite3
import subprocess
import sys
import tempfile
import unittest
from collections import Counter
from contextlib import closing
from pathlib import Path
from unittest import mock

REPLAY = sys.argv.pop(1)
FIXTURES = Path(__file__).resolve().parents[2] / "replay-fixtures"
STORY = """title Ada pays Bert on three days
why Amounts above 2^63 stay exact.
protocol 7.0.0
level 1
keys ada bert
parameter gas_price_min 10
parameter transfer_fee 7
parameter row_fee 500
parameter affinity_transfer_min 9000000000000000000
account ada 18000000000000000000u
defaults Transfer {"to": "$bert", "amount": "150000000u", "memo_hash": null, "max_fee": "5000u"}
""" + "".join(f"batch time={day * 86400}s\n  bundle author=ada nonce={day}\n    event Transfer {{}}\n" for day in (1, 2, 3))


def run(line, status=0, data=b"", error=""):
    done = subprocess.run([REPLAY, *line.split()], input=data, capture_output=True, check=False)
    assert done.returncode == status and error in done.stderr.decode(), (line, done.returncode, done.stderr)
    return done.stdout.decode()


@functools.cache
def named(source="log.dsdn"):
    """The source with the pin that a verdict needs."""
    return f"{source} --genesis {json.loads(run(f'{source} --json'))['genesis']}"


def statement(account, options="", status=0, source="log.dsdn"):
    return json.loads(run(f"statement {named(source)} --account {account} --json {options}", status))


def sql(path, query):
    with closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as database:
        return database.execute(query).fetchall()


def units(tokens):
    return int((tokens or "0").replace(".", ""))


class Books(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        os.mkdir("story")
        os.symlink(FIXTURES, "fixtures")
        Path("story/story.txt").write_text(STORY)
        run("export story -o log.dsdn")
        first = json.loads(run("inspect log.dsdn --json"))[0]
        cls.ada, cls.bert = first["author"], first["payload"]["to"]

    def test_a_transfer_is_apart_from_its_fees(self):
        sheet = statement(self.ada)
        lines = sheet["movements"]
        self.assertEqual(
            [(m["reason"], m["counterparty_kind"], m["counterparty"], m["paid"], m["cause"]) for m in lines[:5]],
            [
                ("genesis", "issuance", None, None, "start"),
                ("gas", "fees", None, "0.00288000", "transaction"),
                ("transfer", "account", self.bert, "1.50000000", "Transfer"),
                ("transfer_fee", "treasury", None, "0.00000007", "Transfer"),
                ("row_fee", "treasury", None, "0.00000500", "Transfer"),
            ],
        )
        balance = units(sheet["opening_balance"]["balance"])
        for m in lines:
            balance += units(m["received"]) - units(m["paid"])
            self.assertEqual(units(m["balance"]), balance)
        (row,) = json.loads(run(f"query log.dsdn --table account --key {self.ada} --json"))
        self.assertEqual([int(row["balance"]), units(sheet["closing_balance"]["balance"])], [balance] * 2)

    def test_formats_and_sources_agree(self):
        lines = statement("treasury")["movements"]
        run("statement - --require authorised --account treasury -o treasury.csv", data=Path("log.dsdn").read_bytes())
        rows = list(csv.DictReader(Path("treasury.csv").read_text().splitlines()))
        self.assertEqual(rows[1:-1], [{k: "" if v is None else str(v) for k, v in m.items()} for m in lines])
        (supply,) = json.loads(run("query log.dsdn --table supply --json"))
        self.assertEqual(units(rows[-1]["balance"]), int(supply["treasury"]))
        paid = statement(self.bert)["movements"][1]
        self.assertEqual(paid["counterparty_address"], statement(self.ada)["address"])
        self.assertRegex(
            run(f"statement {named('story')} --account {self.bert}"),
            rf"1\.0\.0 +transfer +\+1\.50000000 +3\.00000000  account {paid['counterparty_address']}, transaction {paid['transaction_id']}\n",
        )

    def test_text_ends_with_the_closing_balance(self):
        heading, table = run(f"statement {named()} --account {self.bert}").split("\n\n")
        self.assertEqual(
            [line.split()[0] for line in heading.splitlines()],
            ["account", "address", "genesis", "received", "paid", "summary:", "verdict:", "not", "check"],
        )
        self.assertRegex(table, r"^time .*\n.* opening_balance .*\n(.* transfer .*\n){3}.* closing_balance +4\.50000000\n$")
        self.assertRegex(run(f"statement {named()} --account {self.bert} --to seq:3", 6), r" 4\.50000000\n\nINCOMPLETE: .*\n$")

    def test_a_long_text_is_whole_with_or_without_a_temporary_file(self):
        os.mkdir("long")
        os.mkdir("scratch")
        Path("long/story.txt").write_text(STORY + "batch\n  bundle author=ada nonce=4\n" + "    event Transfer {}\n" * 4000)
        run("export long -o long.dsdn")
        balances = [m["balance"] for m in statement(self.bert, source="long.dsdn")["movements"]]
        self.assertEqual(len(balances), 4003)
        for folder in ("scratch", "missing"):
            with mock.patch.dict(os.environ, TMPDIR=folder):
                rows = run(f"statement {named('long.dsdn')} --account {self.bert}").split("\n\n")[1].splitlines()
            self.assertEqual([row.split()[4] for row in rows[2:-1]] + rows[-1].split()[-1:], [*balances, balances[-1]])
        self.assertEqual(os.listdir("scratch"), [])

    def test_totals_and_the_paragraph_are_in_every_format(self):
        sheet = statement(self.ada, "--from seq:1")
        self.assertEqual((sheet["total_received"], sheet["total_paid"], sheet["unit"]), ("0.00000000", "3.00576014", "NUSA"))
        balances = sheet["opening_balance"]["balance"], sheet["closing_balance"]["balance"]
        figures = "The account began with %s NUSA, received 0.00000000, paid 3.00576014, and ended with %s." % balances
        self.assertRegex(sheet["summary"], f"^{figures} This is a check of .* right signatures")
        *_, last = csv.DictReader(run(f"statement {named()} --account {self.ada} --from seq:1 --format csv").splitlines())
        for column in ("total_received", "total_paid", "status", "summary"):
            self.assertEqual(last[column], str(sheet[column]))
        text = run(f"statement {named()} --account {self.ada} --from seq:1")
        self.assertIn(f"received 0.00000000 NUSA\npaid     3.00576014 NUSA\nsummary: {sheet['summary']}\n", text)

    def test_totals_exceed_64_bits(self):
        os.mkdir("large")
        moves = [("ada", "bert", 4), ("bert", "ada", 1), ("ada", "bert", 5)]
        story = STORY + "".join(
            f'batch\n  bundle author={payer} nonce={nonce}\n    event Transfer {{"to": "${payee}", "amount": "{10**19}u"}}\n'
            for payer, payee, nonce in moves
        )
        Path("large/story.txt").write_text(story.replace("transfer_min 9000000000000000000", "transfer_min 9200000000000000000"))
        self.assertEqual(units(statement(self.bert, source="large")["total_received"]), 2 * 10**19 + 450000000)

    def test_the_status_is_that_of_the_audit(self):
        run("--verify log.dsdn", 6, error="--genesis")
        run(f"statement log.dsdn --account {self.bert}", 6, error="--genesis")
        run(f"--verify {named()} --require canonical", 6)
        sheet = statement(self.bert, "--require canonical", 6)
        self.assertEqual(sheet["status"], 6)
        self.assertIn("These figures are not confirmed", sheet["summary"])
        text = run(f"statement {named()} --account {self.bert} --require canonical", 6)
        self.assertRegex(text, r" 4\.50000000\n\nINCOMPLETE: .*canonical.*\n$")
        run(f"export {named()} --format sqlite -o low.db --require canonical", 6)
        self.assertEqual(sql("low.db", "SELECT status FROM verdict"), [(6,)])

    def test_a_transaction_id_stands_for_the_event_that_was_rejected(self):
        events = json.loads(run("inspect fixtures/transfer-refused --json"))
        rejected = next(e for e in events if e["outcome"] != "OK")
        answer = json.loads(run(f"why fixtures/transfer-refused --event {rejected['transaction_id']}"))
        self.assertEqual(answer["event"], rejected)
        run(f"why log.dsdn --event {'ab' * 32}", 2, error="no transaction")

    def test_an_address_is_checked_wherever_it_stands_for_a_key(self):
        address = statement(self.bert)["address"]
        self.assertEqual(json.loads(run(f"query log.dsdn --table account --key {address} --json"))[0]["account"], self.bert)
        self.assertEqual(len(json.loads(run(f"inspect log.dsdn --where payload.to=={address} --json"))), 3)
        mistyped = address[:-1] + ("p" if address[-1] == "q" else "q")
        run(f"query log.dsdn --table account --key {mistyped}", 1, error="checksum is wrong")
        run(f"inspect log.dsdn --where payload.to=={mistyped}", 1, error="checksum is wrong")

    def test_a_period(self):
        second = statement(self.bert)["movements"][1]
        day = second["time"][:10]
        run("checkpoint create log.dsdn --at seq:0 -o first")
        # Nothing vouches for the checkpoint, so the audit from there is incomplete.
        for period, status in ((f"--from {day} --to {day}", 0), ("--from seq:1 --to seq:1", 0), ("--from checkpoint:first --to seq:1", 6)):
            sheet = statement(self.bert, period, status)
            self.assertEqual((sheet["opening_balance"]["balance"], sheet["movements"], sheet["complete"]), ("1.50000000", [second], True))
        for end in ("seq:3", "2200-01-01"):
            sheet = statement(self.bert, f"--to {end}", 6)
            self.assertEqual((sheet["closing_balance"]["balance"], sheet["complete"]), ("4.50000000", False))

    def test_a_period_without_batches_has_its_balances(self):
        day = statement(self.bert)["movements"][1]["time"][:10]
        sheet = statement(self.bert, f"--from {day}T06:00 --to {day}T18:00", 6)
        self.assertEqual(sheet["opening_balance"], sheet["closing_balance"])
        self.assertEqual((sheet["closing_balance"]["balance"], sheet["movements"], sheet["complete"]), ("3.00000000", [], True))
        self.assertIn("contains no batches", sheet["verdict"])

    def test_a_genesis_before_the_period_is_in_the_opening_balance(self):
        genesis, *later = statement(self.ada)["movements"]
        sheet = statement(self.ada, f"--from {later[0]['time'][:10]}")
        self.assertEqual((sheet["opening_balance"]["balance"], sheet["movements"]), (genesis["balance"], later))

    def test_mistakes_are_explained(self):
        self.assertEqual(run(f"statement log.dsdn --account {'ab' * 32}", 2, error="never held tokens"), "")
        run(f"statement {named()} --account treasury --from seq:3", 6, error="before --from")
        run("statement log.dsdn", 1, error="--account")
        run("statement log.dsdn --account treasury -o a.db", 1, error="text, csv and json")
        os.mkdir("free")
        Path("free/story.txt").write_text("title Free\nwhy No tokens.\nlevel 0\nbatch\n")
        run("statement free --account treasury", 1, error="no tokens")

    def assert_balanced(self, path):
        sums = Counter()
        for amount, *ends in sql(path, "SELECT units, from_kind, from_owner, to_kind, to_owner FROM movements"):
            sums[tuple(ends[:2])] -= int(amount)
            sums[tuple(ends[2:])] += int(amount)
        accounts = sql(path, "SELECT account, balance FROM account")
        self.assertTrue(accounts)
        self.assertEqual([sums["account", key] for key, _ in accounts], [int(balance) for _, balance in accounts])
        self.assertEqual(sql(path, "SELECT count(*) FROM events"), sql(path, "SELECT events FROM verdict"))

    def test_the_database_has_the_whole_audit(self):
        for i, source in enumerate((named(), f"{named()} --from seq:1 --to seq:1", named("fixtures/v6-lock"))):
            report = json.loads(run(f"--verify {source} --json"))
            run(f"export {source} --format sqlite -o {i}.db")
            self.assert_balanced(f"{i}.db")
            self.assertEqual(
                sql(f"{i}.db", "SELECT status, verdict, root, json_extract(report, '$.assurance') FROM verdict"),
                [(0, report["verdict"], report["root"], report["assurance"])],
            )
        joined = "SELECT type, outcome, tokens FROM movements JOIN events USING (seq, bundle, event) WHERE reason = 'transfer'"
        self.assertEqual(sql("0.db", joined), [("Transfer", "OK", "1.50000000")] * 3)

    def test_a_bad_verdict_is_kept_and_no_verdict_leaves_the_old_file(self):
        run(f"export log.dsdn --format sqlite -o bad --expect-root {'00' * 32}", 3)
        run("export log.dsdn --format sqlite -o bad", 2)
        run("export missing --format sqlite -o bad --force", 2)
        self.assertEqual(sql("bad", "SELECT status, ok, error FROM verdict"), [(3, 0, "ROOT")])
        self.assertEqual(list(Path().glob("bad?*")), [])
        Path("junk").write_bytes(b"x" * 1000)
        run("export junk --format sqlite -o junk.db", 4)
        self.assertEqual(sql("junk.db", "SELECT status FROM verdict"), [(4,)])

    def test_a_false_log_has_no_statement(self):
        for period in ("", "--from seq:3"):
            run(f"statement fixtures/v6-roots-expire --account treasury -o false.csv {period}", 3, error="the sequencer declared")
            self.assertEqual(list(Path().glob("false.csv*")), [])

    def test_export_still_copies(self):
        for option, warning in (("", "add --format sqlite"), ("--format archive", "")):
            run(f"export log.dsdn -o copy.db --force {option}", error=warning)
            self.assertEqual(Path("copy.db").read_bytes(), Path("log.dsdn").read_bytes())
        run("export log.dsdn -o copy.dsdn --require canonical", 1, error="database")

    def test_no_result_replaces_its_log(self):
        log = Path("log.dsdn").read_bytes()
        Path("own.dsdn").write_bytes(log)
        for command in ("export --format sqlite", "inspect", "report", "statement --account treasury", "checkpoint create"):
            run(f"{command} own.dsdn -o ./own.dsdn --force", 1, error="would replace")
            self.assertEqual(Path("own.dsdn").read_bytes(), log)

    def test_the_report_shows_the_flows(self):
        tokens = json.loads(run(f"report {named()} --json --from seq:1"))["tokens"]
        self.assertEqual(tokens["reasons"][0], {"reason": "transfer", "movements": 2, "units": "300000000"})
        self.assertEqual(tokens["receivers"][0], {"account": self.bert, "units": "300000000"})
        self.assertEqual(tokens["senders"], [{"account": self.ada, "units": str(2 * (150000000 + 288000 + 7))}])
        issued = int(tokens["closing"].pop("issued"))
        self.assertEqual(sum(map(int, tokens["closing"].values())), issued)

    def test_why_names_fees_and_counterparties(self):
        story = run(f"why log.dsdn --table account --key {self.ada} --format story")
        self.assertNotIn("nonce", story)
        self.assertEqual(story.count("gas fee was charged"), 3)
        self.assertEqual(story.count(f"transfer: 1.50000000 NUSA to account {self.bert}"), 3)
        payer = json.loads(run("inspect fixtures/v3-gas-forced --json"))[0]["author"]
        story = run(f"why fixtures/v3-gas-forced --table account --key {payer} --format story")
        self.assertIn("forced-inclusion fees were charged", story)
        self.assertEqual(story.count("inclusion_fee: 0.00001000 NUSA to treasury"), 2)


with tempfile.TemporaryDirectory() as work:
    os.chdir(work)
    unittest.main()
