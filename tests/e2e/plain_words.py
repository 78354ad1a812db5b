"""The cases of test_plain_words.sh."""

import json
import subprocess
import unittest
from pathlib import Path

EXAMPLE = Path(__file__).resolve().parents[2] / "examples/celestia-log"
DAYS = ["2026-02-27", "2026-03-03", "2026-03-29", "2026-04-02"]


def replay(line, status=0, data=b""):
    done = subprocess.run(["dsdn-replay", *line.split()], input=data, capture_output=True, check=False)
    assert done.returncode == status, done
    return done.stdout.decode()


def audit(line, status=0, data=b""):
    """The logs that are made here have no proofs."""
    bar = "" if str(EXAMPLE) in line else "--require authorised"
    return json.loads(replay(f"--verify {line} {bar} --json", status, data))


def make_log(name, head="", tail="", batches=None):
    Path(name).mkdir()
    batches = batches or "".join(f"batch time={day}T12:00Z\n" for day in DAYS)
    Path(name, "story.txt").write_text(f"title Words\nwhy A verdict names them.\n{head}\n{batches}{tail}")
    replay(f"export {name} -o {name}.dsdn")
    return f"{name}.dsdn"


def with_wrong_roots(name, signers):
    declaration = '  bundle author=v{} nonce=1\n    event CheckpointDeclared {{"sequence": 0, "root": "%wrong"}}\n'
    head = "protocol 6.0.0\nlevel 1\nkeys v1 v2 v3 v4\nhashes wrong\nvalidators v1 v2 v3 v4"
    return make_log(name, head, "".join(declaration.format(v + 1) for v in range(signers)), "batch\nbatch\n")


class Period(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        make_log("log", "network acme")

    def assert_period(self, line, text, status=0, data=b""):
        report = audit(line, status, data)
        self.assertEqual(report["period"]["text"], text, line)
        for words in (report["verdict"], report["summary"]):
            self.assertIn(f'the network "acme" {text}', words)

    def test_without_dates_it_has_the_times_of_its_batches(self):
        self.assert_period("log.dsdn", "from 2026-02-27 12:00 to 2026-04-02 12:00 (UTC)")
        self.assert_period("-", "from 2026-02-27 12:00 to 2026-04-02 12:00 (UTC)", data=Path("log.dsdn").read_bytes())
        self.assert_period("log.dsdn --from seq:1 --to seq:2", "from 2026-03-03 12:00 to 2026-03-29 12:00 (UTC)")

    def test_dates_and_times_stay_as_they_were_asked(self):
        for start, end, text in (
            ("2026-03-01", "2026-03-31", "from 2026-03-01 to 2026-03-31 (UTC)"),
            ("2026-03-01+07:00", "2026-03-31+07:00", "from 2026-03-01 to 2026-03-31 (UTC+07:00)"),
            ("2026-03-01-03:30", "seq:2", "from 2026-03-01 (UTC-03:30) to 2026-03-29 12:00 (UTC)"),
            ("2026-03-01T08:30", "2026-03-31T17:00:05", "from 2026-03-01 08:30 to 2026-03-31 17:00:05 (UTC)"),
            ("time:1772323200250", "2026-03-31", "from 2026-03-01 00:00:00.250 to 2026-03-31 (UTC)"),
        ):
            self.assert_period(f"log.dsdn --from {start} --to {end}", text)
        self.assert_period("log.dsdn --from 2026-03-10 --to 2026-03-11", "from 2026-03-10 to 2026-03-11 (UTC)", 6)

    def test_it_names_no_day_that_the_source_lacks(self):
        for start, end, covered in (
            ("2026-03-01", "2026-06-30", "from 2026-03-01 to 2026-04-02 12:00 (UTC)"),
            ("2026-06-01", "2026-06-30", "from 2026-02-27 12:00 to 2026-04-02 12:00 (UTC)"),
            ("2026-01-01", "2026-01-31", "from 2026-02-27 12:00 (UTC)"),
        ):
            report, asked = audit(f"log.dsdn --from {start} --to {end}", 6), f"from {start} to {end} (UTC)"
            self.assertEqual((report["period"]["text"], report["period"]["asked"]), (covered, asked))
            for words in (report["verdict"], report["summary"]):
                self.assertIn(f"{asked}, but this copy covers only the time {covered}", words)
        replay("checkpoint create log.dsdn --at seq:1 -o opening")
        replay("export log.dsdn --from seq:2 -o late.dsdn")
        self.assert_period("late.dsdn --from checkpoint:opening", "from 2026-03-29 12:00 to 2026-04-02 12:00 (UTC)", 6)

    def test_the_report_has_lines_for_it_and_ends_with_the_verdict(self):
        lines = replay("--verify log.dsdn --require authorised --from 2026-03-01 --to 2026-03-31").splitlines()
        self.assertIn("period:       from 2026-03-01 to 2026-03-31 (UTC)", lines)
        self.assertRegex(lines[-1], r"^verdict: +valid: batches 1 to 2 .*; as of 2026-03-29 12:00 UTC$")
        period = audit("log.dsdn --to 2026-03-31")["period"]
        self.assertEqual((period["first_day"], period["last_day"]), ("2026-02-27", "2026-03-31"))


class Names(unittest.TestCase):
    def test_the_chain_is_named_with_its_kind(self):
        for chain, kind, meaning in (
            ("celestia", "the main chain", "main public"),
            ("mocha-5", "a test chain", "only meant for tests"),
            ("celestia2", "a private chain", "can rewrite"),
        ):
            log = make_log(chain, f"primary {chain} start=10", batches="batch\n")
            report = audit(log)
            self.assertEqual(report["celestia_chain"], chain)
            self.assertIn(f'Celestia chain is "{chain}" ({kind})', report["verdict"])
            self.assertRegex(report["summary"], f'"{chain}", .*{meaning}')
        self.assertRegex(replay(f"--verify {EXAMPLE}/log.dsdn --require authorised"), r"\ncelestia: +\S+ \(a private chain\)\n")
        report = audit(make_log("chainless"))
        self.assertIsNone(report["celestia_chain"])
        self.assertNotIn("Celestia", report["verdict"] + report["summary"])

    def test_a_name_cannot_speak_for_the_verdict(self):
        self.assertIn("""the network "a';final" from""", audit(make_log("quoted", 'network a";final'))["verdict"])


class Summary(unittest.TestCase):
    def assert_says(self, line, status, said, unsaid):
        summary = audit(line, status)["summary"]
        self.assertRegex(summary, said)
        self.assertNotRegex(summary, unsaid)
        self.assertNotRegex(
            summary.partition("The reason: ")[0], "(?i)[0-9a-f]{16}|batch|canonical|genesis|(?<!-)root|header|sequencer|assurance|height"
        )

    def test_only_proofs_show_that_nothing_was_left_out(self):
        recording = f"{EXAMPLE}/log.dsdn --genesis {EXAMPLE}/genesis.json"
        last = audit(recording)["last_header"]
        self.assert_says(
            f"{recording} --trusted-header {last['height']}:{last['hash']}", 0, "none was changed, reordered or left out", "reservations"
        )
        self.assert_says(f"{EXAMPLE}/log.dsdn", 6, "not confirmed.*The reason: .*--genesis", "left out")
        self.assert_says(make_log("signed"), 0, "does not show that they are complete", "left out|on trust")

    def test_a_trusted_start_is_named(self):
        replay(f"checkpoint create {make_log('later')} --at seq:1 -o start")
        self.assert_says(f"later.dsdn --from checkpoint:start --expect-root {audit('later.dsdn')['root']}", 0, "taken on trust", "left out")

    def test_a_failure_has_no_word_of_approval(self):
        approval = "right signatures|left out"
        self.assert_says(f"{make_log('other')} --expect-root {'00' * 32}", 3, "failed.*Check what was given.*do not rely", approval)
        self.assert_says(with_wrong_roots("false", 2), 3, "failed.*Do not rely", approval)
        Path("cut.dsdn").write_bytes(Path("other.dsdn").read_bytes()[:-9])
        self.assert_says("cut.dsdn", 4, "damaged", approval)
        self.assert_says("missing.dsdn", 2, "says nothing about the records", approval)

    def test_misconduct_is_named_even_if_it_is_acknowledged(self):
        log = with_wrong_roots("wrong", 1)
        self.assert_says(log, 7, "signed a wrong result.*right signatures.*reservations", "failed")
        Path("known").write_text(audit(log, 7)["misconduct"]["cases"][0]["id"])
        self.assert_says(f"{log} --known known", 0, "acknowledged.*reservations", "failed")


unittest.main()
