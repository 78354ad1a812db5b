"""Each rule of the nemesis notices what it is for, and its plans are what they promise.  tests/e2e/test_nemesis.sh runs this."""

import io
import unittest

import memory
import plans
from history import History
from network import Shape
from rounds import duties
from rules import violations

SHAPE = Shape(4, 1000, 30, [])
GOOD = [
    ("fault", {}),
    ("progress", {"healed": True, "stalled": []}),
    ("post", {"serial": 1, "acknowledged": True}),
    ("post", {"serial": 2, "acknowledged": False}),
    ("pay", {"serial": 3, "acknowledged": True}),
    ("listing", {"serials": [1, 3]}),
    ("read", {"status": 0, "tokens": 5}),
    ("state", {"who": "v1", "code": "ready", "next": 7, "root": "aa"}),
    ("state", {"who": "v1", "code": "CATCHING_UP", "next": 3, "root": "bb"}),
    ("exit", {"who": "n1", "status": 2, "full": True}),
    ("upload", {"status": 0, "object": "f"}),
    ("kept", {"object": "f"}),
    ("canonical", {}),
]
BAD = [
    ("no progress", "progress", {"healed": False, "stalled": ["log"]}),
    ("n1 ended with status 2", "exit", {"who": "n1", "status": 2, "full": False}),
    ("n1 ended with status -11", "exit", {"who": "n1", "status": -11, "full": True}),
    ("v2 had another root", "state", {"who": "v2", "code": "ready", "next": 7, "root": "cc"}),
    ("ready at batch 7, and then at 3", "state", {"who": "v1", "code": "ready", "next": 3, "root": "bb"}),
    ("a balance went back", "read", {"status": 0, "tokens": 4}),
    ("was not found", "download", {"status": 404, "right": False, "object": "f"}),
    ("had wrong bytes", "download", {"status": 200, "right": False, "object": "f"}),
    ("the file g cannot be read", "upload", {"status": 0, "object": "g"}),
    ("in the log 0 times", "post", {"serial": 4, "acknowledged": True}),
    ("in the log 0 times", "pay", {"serial": 4, "acknowledged": True}),
    ("in the log 2 times", "listing", {"serials": [2, 2]}),
    ("accused", "wrong", {"what": "somebody was accused"}),
]


def history_of(entries):
    history = History(io.StringIO())
    for kind, facts in entries:
        history.note(kind, **facts)
    return history


class Rules(unittest.TestCase):
    def test_each_violation_is_named_alone(self):
        self.assertEqual(violations(history_of(GOOD), True), [])
        for text, *entry in BAD:
            (line,) = violations(history_of([*GOOD, entry]), True)
            self.assertIn(text, line)

    def test_a_run_without_evidence_fails(self):
        for kind in "fault", "progress", "post", "pay", "listing", "read", "state", "upload", "kept", "canonical":
            self.assertTrue(violations(history_of([entry for entry in GOOD if entry[0] != kind]), True), kind)

    def test_what_was_asked_before_is_no_progress(self):
        history = history_of([("pay", {"asked": 0, "acknowledged": True})])
        self.assertEqual([duty for duty, is_done in duties(history, SHAPE, 0, True) if is_done()], ["pay"])
        history = history_of([("pay", {"asked": -1, "acknowledged": True})])
        self.assertEqual([duty for duty, is_done in duties(history, SHAPE, 0, True) if is_done()], [])

    def test_a_leak_has_its_slope(self):
        history = history_of([("size", {"t": 60 * n, "who": "v4", "life": 1, "mib": 20 + n / 6, "files": 9}) for n in range(120)])
        self.assertIn("+10.0 MiB an hour", list(memory.report(history, "v4"))[-1])


class Plans(unittest.TestCase):
    def test_a_seed_decides_its_rounds_and_their_text_repeats_them(self):
        first, again, other = ([plans.draw_round(seed, n, SHAPE.daemons) for n in range(300)] for seed in (1, 1, 2))
        self.assertEqual(first, again)
        self.assertNotEqual(first, other)
        self.assertEqual({fault.kind for faults in first for fault in faults}, set(plans.ARGUMENTS))
        self.assertEqual(plans.read_rounds([str(line) for faults in first for line in (*faults, "heal")], SHAPE.daemons), first)

    def test_the_spared_host_is_never_restarted(self):
        faults = [fault for n in range(300) for fault in plans.sparing(plans.draw_round(1, n, SHAPE.daemons), "v4")]
        restarted = {name for fault in faults if fault.kind in ("kill", "full") for name in fault.arguments[0].split(",")}
        self.assertEqual(restarted, {*SHAPE.daemons, "celestia"} - {"v4"})


if __name__ == "__main__":
    unittest.main()
