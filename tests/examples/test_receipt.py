"""examples/hidden-receipt without a network.  The issuer signs every forgery, so only the proofs can expose it."""
import dataclasses
import secrets
import unittest

import crypto
import receipt as receipts

SEED = bytes(range(32))
MAX = 2**64 - 1
ORDER = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141


def issue(*amounts):
    header = receipts.Header("net", crypto.key_pair(SEED)[0].hex(), "payer", "invoice")
    return receipts.issue(header, [(f"item {n}", amount) for n, amount in enumerate(amounts)], SEED)


class Receipts(unittest.TestCase):
    def setUp(self):
        self.receipt, self.openings = issue(5, 7)

    def refused(self, reason, receipt=None, seed=SEED):
        receipt = receipt or self.receipt
        receipts.sign(receipt, seed)
        self.assertRaisesRegex(ValueError, reason, receipts.verify, receipts.loads(receipts.dumps(receipt).encode()))

    def test_size_and_header_are_the_same_for_all_amounts(self):
        shapes = set()
        for amounts in [(0,), (0, 0), (MAX, 0), (2**63, 2**63 - 1), (1, 10**8)]:
            receipt, openings = issue(*amounts)
            receipts.verify(receipt)
            self.assertEqual([receipts.parse_amount(each.amount) for each in openings], [*amounts, sum(amounts)])
            shapes |= {(len(line.proof) // 2, line.proof[:4]) for line in receipt.lines}
        self.assertEqual(shapes, {(5126, "403f")})

    def test_equal_amounts_look_different(self):
        self.assertEqual(len({line.commitment for _ in range(2) for line in issue(0, 0)[0].lines}), 6)

    def test_bad_amounts_are_not_issued(self):
        for amounts in [(), (-1, 2), (MAX + 1,), (MAX, 1), (1,) * 101]:
            self.assertRaisesRegex(ValueError, "not between|1 to 100 items", issue, *amounts)
        for text in ["", "-1", "1,5", "1e3", "0.000000001", "nan"]:
            self.assertRaisesRegex(ValueError, "not an amount", receipts.parse_amount, text)

    def rebuild(self, amounts, blinds, commitments=None):
        for position, line in enumerate(self.receipt.lines):
            line.commitment = (commitments or {}).get(position, crypto.commit(amounts[position], blinds[position])).hex()
        for position, line in enumerate(self.receipt.lines):
            line.proof = crypto.prove_range(amounts[position], blinds[position], receipts.binding(self.receipt, position)).hex()

    def test_wrong_or_wrapped_total_with_valid_proofs(self):
        for amounts in [(6, 7, 12), (5, 7, 11), (MAX, 13, 12)]:
            self.rebuild(amounts, [bytes.fromhex(each.blind) for each in self.openings])
            self.refused("do not add up")

    def test_negative_amount_that_adds_up(self):
        blinds = [bytes.fromhex(each.blind) for each in self.openings]
        five = crypto.commit(5, (ORDER - int(self.openings[1].blind, 16)).to_bytes(32, "big"))
        minus_five = bytes([five[0] ^ 1]) + five[1:]
        self.rebuild((17, 2**64 - 5, 12), blinds, {1: minus_five})
        self.refused("proof of 'item 1' is invalid")

    def test_forged_replayed_and_missing_proofs(self):
        for position, line in enumerate(self.receipt.lines):
            good = line.proof
            for proof in ["", good[:-2], good + "00", good[:-64] + secrets.token_hex(32), issue(5, 7)[0].lines[position].proof]:
                line.proof = proof
                self.refused(f"proof of '{line.name}' is {'invalid' if proof else 'missing'}")
            line.proof = good

    def test_proofs_are_bound_to_their_position(self):
        receipt, _ = issue(5)
        item, total = receipt.lines
        self.assertEqual(item.commitment, total.commitment)
        item.proof, total.proof = total.proof, item.proof
        self.refused("range proof", receipt)

    def test_proofs_are_bound_to_their_context(self):
        other = crypto.key_pair(bytes(32))[0].hex()
        for field in ["network", "issuer", "payer", "label"]:
            self.assertRaisesRegex(ValueError, f"receipt's {field}", receipts.verify, self.receipt, **{field: other})
            moved = receipts.Receipt(dataclasses.replace(self.receipt.header, **{field: other}), self.receipt.lines)
            self.refused("range proof", moved, bytes(32) if field == "issuer" else SEED)
        self.receipt.lines[0].name = "renamed"
        self.refused("range proof")

    def test_another_signer(self):
        self.refused("signature is invalid", seed=bytes(32))

    def test_openings(self):
        receipts.check_opening(self.receipt, self.openings[0])
        for change in [{"amount": "1"}, {"amount": receipts.format_amount(2**64 + 5)}, {"name": "total"}, {"blind": "00"}]:
            self.assertRaises(ValueError, receipts.check_opening, self.receipt, dataclasses.replace(self.openings[0], **change))

    def test_malformed_files(self):
        good = receipts.dumps(self.receipt)
        for text in ["", "[]", "{}", "1", "[" * 10**5, *(good.replace("{", start, 1) for start in ['{"paid": 1,', '{"lines": [],'])]:
            self.assertRaisesRegex(ValueError, "not a receipt", receipts.loads, text.encode())
        self.receipt.lines[0].commitment = "08"
        self.refused("commitment is malformed")
        self.receipt.header.label = "\x1b[2J"
        self.refused("printable")


unittest.main()
