"""Posts an empty batch to the test's devnet, to compete with one of the sequencer.

Usage: rival.py DEVNET_URL LEDGER_URL KEY_FILE genuine|forged     a standby's attempt for a place that is taken
"""

import base64
import hashlib
import json
import struct
import sys
import urllib.request
from pathlib import Path

from dsdn.ledger import Key, connect


def tagged(tag, message):
    return hashlib.sha256(bytes([len(tag)]) + tag.encode() + message).digest()


def header_after(head, key, epoch):
    return struct.pack(
        "<4sB32sQ32sQQQQ32sQI32sII32s",
        b"DSDB",
        1,
        bytes.fromhex(head["genesis"]),
        int(head["sequence"]),
        bytes.fromhex(head["batch_hash"]),
        epoch,
        int(head["time_ms"]) + 1,
        int(head["origin_height"]),
        int(head["origin_time"]),
        bytes.fromhex(head["origin_hash"]),
        int(head["cursor_height"]),
        head["cursor_index"],
        bytes.fromhex(key.public_key),
        0,
        0,
        tagged("dsdn/body/1", b""),
    )


def call(devnet, method, *params):
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).encode()
    request = urllib.request.Request(devnet, body, {"Authorization": "Bearer " + Path("token.admin").read_text().strip()})
    answer = json.load(urllib.request.urlopen(request))
    assert "error" not in answer, answer


def post(devnet, blob):
    namespace = bytes.fromhex(json.loads(Path("genesis.json").read_text())["payload"]["da_namespace"])
    encoded = {"namespace": base64.b64encode(namespace).decode(), "data": base64.b64encode(blob).decode(), "share_version": 0}
    call(devnet, "blob.Submit", [encoded], {})


def roll_back(devnet, head):
    """With a certificate of the genesis' quorum, it beats the batch that followed this head."""
    key, member = (Key.from_seed(Path(name).read_text()) for name in ("a.key", "quorum.key"))
    header = header_after(head, key, 0)
    vote = bytes.fromhex(head["genesis"]) + struct.pack("<IQ", 0, int(head["sequence"])) + tagged("dsdn/batchid/1", header)
    certificate = struct.pack("<IHB", 0, 1, 1) + member.sign(tagged("dsdn/qcert/1", vote))
    post(devnet, b"DSDC" + certificate + header + key.sign(tagged("dsdn/batch/1", header)))


def attempt(devnet, url, key_file, kind):
    key = Key.from_seed(Path(key_file).read_text())
    head = connect(url).row("head", 0)
    head["sequence"] = int(head["sequence"]) - 1
    header = header_after(head, key, int(head["next_epoch"]))
    post(devnet, header + (key if kind == "genuine" else Key.generate()).sign(tagged("dsdn/batch/1", header)))


if __name__ == "__main__":
    attempt(*sys.argv[1:])
