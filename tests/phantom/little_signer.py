"""A wallet's signer, written from docs/formats/phantom-signer.md and the pages that it links to.

It shares no code with the product, and is only for tests: its seed is public.
usage: little_signer.py SOCKET NETWORK.  The file ./mode can make it misbehave.
"""

import hashlib
import hmac
import json
import socketserver
import struct
import subprocess
import sys
from pathlib import Path

P = 2**256 - 2**32 - 977
N = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141
G = (
    0x79BE667EF9DCBBAC55A06295CE870B07029BFCDB2DCE28D959F2815B16F81798,
    0x483ADA7726A3C4655DA4FBFC0E1108A8FD17B448A68554199C47D08FFB10D4B8,
)
HARDENED = 2**31
CHAINS = {"receive": (0, 0), "change": (0, 1), "payout": (2, 2), "bond": (1, 3), "operator": (1, 6)}
TYPES = {"UtxoTxSubmitted": 0x0F01, "BondLocked": 0x0F10}
NETWORK = bytes.fromhex(sys.argv[2])
unhex = bytes.fromhex


def number(data):
    return int.from_bytes(data, "big")


def scalar(n):
    return n.to_bytes(32, "big")


def add(a, b):
    if a is None:
        return b
    rise, run = (3 * a[0] ** 2, 2 * a[1]) if a == b else (b[1] - a[1], b[0] - a[0])
    slope = rise * pow(run, -1, P)
    x = (slope * slope - a[0] - b[0]) % P
    return x, (slope * (a[0] - x) - a[1]) % P


def public(secret):
    total, power = None, G
    for bit in range(256):
        if secret >> bit & 1:
            total = add(total, power)
        power = add(power, power)
    return bytes([2 + total[1] % 2]) + scalar(total[0])


def bip340_hash(tag, data):
    return hashlib.sha256(2 * hashlib.sha256(tag).digest() + data).digest()


def with_even_y(secret):
    point = public(secret)
    return (secret if point[0] == 2 else N - secret), point[1:]


def schnorr(secret, message):
    d, key = with_even_y(secret)
    k, r = with_even_y(number(bip340_hash(b"BIP0340/nonce", scalar(d) + key + message)) % N)
    return r + scalar((k + d * number(bip340_hash(b"BIP0340/challenge", r + key + message))) % N)


def derive(account, *steps):
    digest = hmac.digest(b"Bitcoin seed", bytes(range(32)), "sha512")
    secret = number(digest[:32])
    for step in (HARDENED + 20547, HARDENED + account, *steps):
        parent = b"\0" + scalar(secret) if step >= HARDENED else public(secret)
        digest = hmac.digest(digest[32:], parent + struct.pack(">I", step), "sha512")
        secret = (secret + number(digest[:32])) % N
    return secret, digest[32:]


def counted(data):
    assert len(data) < 128
    return bytes([len(data)]) + data


def blake3(tag, data):
    return subprocess.check_output(["b3sum", "--raw"], input=counted(tag) + data)


def wallet_keys():
    watch, values = {"format": "phantom-watch-1"}, b""
    for account, role in enumerate(("wallet", "bond", "payout")):
        secret, chain_code = derive(account)
        watch[role] = {"key": public(secret).hex(), "chain_code": chain_code.hex()}
        values += public(secret) + chain_code
    scan = scalar(derive(3)[0])
    watch.update(scan_secret=scan.hex(), checksum=bip340_hash(b"Phantom/watch", values + scan)[:8].hex())
    return {"network": NETWORK.hex(), "watch": watch}


def address_bytes(address):
    """Shard, kind and lock."""
    bits = "".join(f"{'qpzry9x8gf2tvdw0s3jn54khce6mua7l'.index(c):05b}" for c in address[4:-6])
    return int(bits[: 34 * 8], 2).to_bytes(34, "big")


def bond_keys(bond):
    return unhex("".join(bond[key] for key in ("seat", "attest_key", "bond_key", "payout_key", "operator_key")))


def draft_id(draft):
    bond = draft.get("bond")
    if draft["type"] == "BondUnlocked":
        to = address_bytes(draft["outputs"][0]["address"])
        return blake3(b"phantom/unlock/1", NETWORK + unhex(bond["seat"] + bond["bond_id"]) + to[1:])
    data = unhex(draft["genesis"]) + struct.pack("<H", TYPES[draft["type"]])
    if bond:
        data += bond_keys(bond) + counted(bond["address"].encode())
        data += unhex(bond["seat_signature"] + bond["operator_signature"]) + struct.pack("<Q", int(bond["amount"]))
    data += bytes([len(draft["inputs"])])
    for coin in draft["inputs"]:
        data += unhex(coin["id"]) + struct.pack("<IQB", coin["index"], int(coin["value"]), coin["kind"])
        data += unhex(coin["lock"]) + counted(unhex(coin.get("datum", "")))
    data += bytes([len(draft.get("outputs", []))])
    for output in draft.get("outputs", []):
        data += struct.pack("<Q", int(output["value"])) + address_bytes(output["address"])
        data += counted(unhex(output.get("datum", "")))
    return blake3(b"phantom/tx/1", data + struct.pack("<Q", int(draft["not_before"])))


def is_our_network(genesis, shard_genesis):
    hashed = hashlib.sha256(counted(b"dsdn/genesis/1") + shard_genesis).digest()
    return genesis == NETWORK or (genesis == hashed and shard_genesis[-64:-32] == NETWORK)


def sign_draft(request, mode):
    draft, bond = request["draft"], request["draft"].get("bond")
    if not is_our_network(unhex(draft["genesis"]), unhex(request.get("shard_genesis", ""))):
        return {"error": "wrong_network", "message": "not my network"}

    def sign(key, message):
        path = next(path for path in draft["paths"] if path["key"] == key)
        secret = derive(*CHAINS[path["chain"]], path["index"])[0]
        return schnorr(secret + (mode == "wrong-key"), message).hex()

    if mode == "other-amount":
        draft["outputs"][0]["value"] = str(int(draft["outputs"][0]["value"]) - 1)
    if draft["type"] == "BondLocked":
        enrolment = blake3(b"phantom/enrol/1", NETWORK + bond_keys(bond) + bond["address"].encode())
        bond["operator_signature"] = sign(bond["operator_key"], enrolment)
    draft["id"] = draft_id(draft).hex()
    keys = {coin["lock"] for coin in draft.get("inputs", [])} or {bond["bond_key"]}
    if mode != "unsigned":
        draft["signatures"] = [{"key": key, "signature": sign(key, unhex(draft["id"]))} for key in keys]
    return {"draft": draft}


def respond(request, mode):
    if mode == "refuse":
        return {"error": "refused", "message": "not\x1b[2J today"}
    if mode == "long":
        return {"padding": "x" * 300000}
    if request["version"] == 1 and request["method"] == "wallet_keys":
        return wallet_keys()
    if request["version"] == 1 and request["method"] == "sign_draft":
        return sign_draft(request, mode)
    return {"error": "unsupported", "message": "unknown version or method"}


class Caller(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            mode = Path("mode").read_text().strip() if Path("mode").exists() else ""
            if mode == "hang-up":
                return
            if mode != "mute":
                self.wfile.write(json.dumps(respond(json.loads(line), mode)).encode() + b"\n")


with socketserver.ThreadingUnixStreamServer(sys.argv[1], Caller) as server:
    print("listening", flush=True)
    server.serve_forever()
