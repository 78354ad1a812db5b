"""examples/federated-averaging without a network."""
import json
import math
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path

import dataset
import pedersen
import protocol
from add import MODULUS, add
from model import Model

OPERATORS = {"n1": "o1", "n2": "o2", "n3": "o3", "twin": "o1"}


class Mailbox:
    def __init__(self, files, key):
        self.files, self.key = files, key

    def send(self, name, message, readers):
        self.files.setdefault((self.key, name), []).append((message, readers))

    def receive(self, sender, name):
        return [message for message, readers in self.files.get((sender, name), []) if self.key in readers]


class Rounds(unittest.TestCase):
    def setUp(self):
        self.round = protocol.Round("session", 1, "c", ["p1", "p2", "p3"], ["a1", "a2", "a3"], ["n1", "n2", "n3"], 2, None)
        self.contribute()

    def contribute(self, updates=(([1.5, 0], 1), ([-4, 0], 2), ([0.25, 0], 5))):
        self.files = {}
        for key, update in zip(self.round.participants, updates):
            protocol.contribute(self.round, Mailbox(self.files, key), *update)

    def aggregate(self, node=lambda node, shares: add(shares)):
        for index, key in enumerate(self.round.aggregators):
            protocol.aggregate(self.round, Mailbox(self.files, key), index, node)

    def combine(self):
        return protocol.combine(self.round, Mailbox(self.files, "c"))

    def sent(self, sender, subject):
        return self.files[sender, self.round.message_name(subject)]

    def body(self, sender, subject):
        return json.loads(self.sent(sender, subject)[0][0])["body"]

    def rewrite(self, sender, subject, body):
        protocol.send(self.round, Mailbox(self.files, sender), subject, body, self.sent(sender, subject).pop()[1])

    def test_average_is_weighted(self):
        self.aggregate()
        self.assertEqual(self.combine(), [-5.25 / 8, 0])

    def test_each_share_is_new_and_has_one_reader(self):
        values, blinds = set(), set()
        for _ in range(2):
            self.contribute()
            self.assertEqual([self.sent("p1", f"share-{n}")[0][1] for n in "123"], [["a1"], ["a2"], ["a3"]])
            shares = [self.body("p1", f"share-{n}") for n in "123"]
            values.update(*shares)
            blinds.add(add(shares)[0])
        self.assertEqual((len(values), len(blinds)), (24, 2))
        self.assertGreater(min(values), 2**192)

    def check_faults(self, sender, subject, step, what):
        sent, vector = self.sent(sender, subject), self.body(sender, subject)
        good, readers = sent[0]
        faults = [("is missing", []), ("is duplicated", [good, good]), ("is malformed", [good[:-1]])]
        for change in [{"number": 0}, {"session": "old"}, {"task": 1}, {"nodes": ["n2", "n1", "n3"]}]:
            faults.append(("is stale", [json.dumps({"round": replace(self.round, **change).digest(), "body": vector})]))
        for reason, messages in faults:
            sent[:] = [(message, readers) for message in messages]
            self.assertRaisesRegex(ValueError, f"{what} {reason}", step)
        changed = [[value + (i == position) for i, value in enumerate(vector)] for position in range(4)] + [vector[::-1]]
        for body in [*changed, None, vector + [0], [value + MODULUS for value in vector]]:
            self.rewrite(sender, subject, body)
            self.assertRaisesRegex(ValueError, f"{what} {'was changed' if body in changed else 'is malformed'}", step)

    def test_bad_shares(self):
        self.check_faults("p2", "share-1", self.aggregate, r"share of participant 2 for node 1 \(n1\)")

    def test_bad_sums(self):
        self.aggregate()
        self.check_faults("a3", "sum", self.combine, r"sum of node 3 \(n3\)")

    def test_copied_share(self):
        for subject in ["commitments", "share-1"]:
            self.rewrite("p3", subject, self.body("p1", subject))
        self.assertRaisesRegex(ValueError, "participant 3 .* duplicated", self.aggregate)

    def test_bad_commitments(self):
        for body in [None, [], ["ff" * 32] * 3, ["00"] * 3]:
            self.rewrite("p2", "commitments", body)
            self.assertRaisesRegex(ValueError, "commitments of participant 2 is malformed", self.aggregate)

    def test_bad_nodes(self):
        def down(node, shares):
            raise OSError("no answer")

        self.assertRaisesRegex(ValueError, "node 1 .* missing: no answer", self.aggregate, down)
        self.assertRaisesRegex(ValueError, "node 1 .* changed", self.aggregate, lambda node, shares: add(shares[1:]))

    def test_limits(self):
        for update in [([math.nan], 1), ([math.inf], 1), ([-2.0**113], 1), ([1], 0), ([1], 2**32 + 1)]:
            self.assertRaisesRegex(ValueError, "overflow|weight", self.contribute, [update])
        self.round.participants = [f"p{n}" for n in range(32)]
        self.contribute([([2.0**112, -2.0**112], 2**32)] * 32)
        self.aggregate()
        self.assertEqual(self.combine(), [2.0**112, -2.0**112])

    def test_committed_overflow(self):
        share = add([self.body("p1", "share-1"), [0, 0, 2**250, 0]])
        self.rewrite("p1", "share-1", share)
        self.rewrite("p1", "commitments", [pedersen.commit(share).hex(), *self.body("p1", "commitments")[1:]])
        self.aggregate()
        self.assertRaisesRegex(ValueError, "overflow", self.combine)

    def test_parties(self):
        protocol.check_parties(self.round, OPERATORS)
        for reason, field, keys in [("too few", "participants", "p1 p2"), ("same key", "participants", "p1 p2 p2"),
                                    ("same key", "aggregators", "a1 a2 c"), ("same key", "aggregators", "a1 a2 o1"),
                                    ("different operators", "nodes", "n1 n2 twin"), ("needs 3 nodes", "nodes", "n1 n2"),
                                    ("node 3 .* missing", "nodes", "n1 n2 gone")]:
            self.assertRaisesRegex(ValueError, reason, protocol.check_parties, replace(self.round, **{field: keys.split()}), OPERATORS)


class Data(unittest.TestCase):
    def load(self, content, columns=("é", "y")):
        with tempfile.NamedTemporaryFile() as file:
            Path(file.name).write_bytes(content)
            return dataset.load(Path(file.name), columns)[1]

    def test_dialects(self):
        for text in ["é,y\n1.5,2", "é;y\r\n1,5;2\r\n;\r\n", "sep=;\né;y\n1.5;2", "y\té\r2\t1.5\r", '\n"é", "y"\n"1.5", 2', ",é,y\n0,1.5,2"]:
            for encoding in ["utf-8", "utf-8-sig", "utf-16", "utf-32"]:
                self.assertEqual(self.load(text.encode(encoding)), [[1.5, 2]], text)
        self.assertEqual(self.load(b"1,2\n3,4\n", None), [[1, 2], [3, 4]])

    def test_errors(self):
        self.assertRaisesRegex(ValueError, "byte 0 is not valid UTF-8", self.load, "é,y\n1,2".encode("cp1252"))
        for text, reason in [("", "no rows"), ("é,y", "no rows"), ("é,y\n1", "line 2 has 1"), ("é,y\n\n1,", "line 3, 'y'"),
                             ("é,y\n1,inf", "line 2"), ("é;y\n1.000;2,5", "'1.000'"), ("x,y\n1,2", "its columns"), ("y,y\n1,2", "same")]:
            self.assertRaisesRegex(ValueError, reason, self.load, text.encode())

    def test_columns_of_any_scale_train(self):
        rows = [[a * 1e9, b * 1e-6, 4.0, 7 + 2 * a - 3 * b] for a in range(3) for b in range(3)]
        model = Model(list("abcy"))
        for _ in range(4):
            model = model.after(model.update(rows))
        self.assertEqual(model.formula(), "'y' = 7 +2e-09 * 'a' -3e+06 * 'b' +0 * 'c'")


unittest.main()
