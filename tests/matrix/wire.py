"""Keys, events, transactions and batches, written from docs/formats/wire.md without the product's code.

A participant is known by a name, from which its key follows.
"""

from __future__ import annotations

import ctypes
import functools
import hashlib
import struct
from ctypes.util import find_library
from typing import NamedTuple

HEADER_LEN = 225
TOKEN = 10**8

sodium = ctypes.CDLL(find_library("sodium"))
sodium.sodium_init()


def sha(data: bytes) -> bytes:
    return hashlib.sha256(data).digest()


def tagged(tag: str, data: bytes) -> bytes:
    return sha(bytes([len(tag)]) + tag.encode() + data)


@functools.cache
def key_pair(name: str) -> bytes:
    pair = ctypes.create_string_buffer(64)
    sodium.crypto_sign_seed_keypair(ctypes.create_string_buffer(32), pair, sha(name.encode()))
    return pair.raw


def key(name: str) -> bytes:
    return key_pair(name)[32:]


def sign(name: str, digest: bytes) -> bytes:
    signature = ctypes.create_string_buffer(64)
    sodium.crypto_sign_detached(signature, None, digest, ctypes.c_ulonglong(32), key_pair(name))
    return signature.raw


def flipped(data: bytes, at: int) -> bytes:
    changed = bytearray(data)
    changed[at] ^= 1
    return bytes(changed)


# ---- events ----


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def event(kind: int, payload: bytes) -> bytes:
    return struct.pack("<HB", kind, 1) + varint(len(payload)) + payload


def checkpoint_declared(sequence: int, root: bytes) -> bytes:
    return event(3, struct.pack("<Q", sequence) + root)


def param_changed(name: str, old: int, new: int, height: int) -> bytes:
    return event(4, bytes([len(name)]) + name.encode() + struct.pack("<qqBQB", old, new, 0, height, 0))


def authority_replaced(successor: str) -> bytes:
    return event(6, b"\1" + key(successor) + bytes(4))


def transfer(to: str, units: int) -> bytes:
    return event(0x0801, key(to) + struct.pack("<BQBBQ", 0, units, 0, 0, 2 * TOKEN))


# ---- transactions, each with one event ----


def by_sequencer(body: bytes) -> bytes:
    return b"\0\1" + bytes(48) + struct.pack("<HI", 1, len(body)) + bytes(64) + body


def by_author(network: bytes, author: str, nonce: int, body: bytes) -> bytes:
    fixed = b"\1" + key(author) + struct.pack("<QQHI", nonce, 0, 1, len(body))
    return b"\1" + fixed + sign(author, tagged("dsdn/bundle/1", network + fixed + body)) + body


# ---- batches ----


class Block(NamedTuple):
    height: int
    time_ms: int
    hash: bytes


class Signer(NamedTuple):
    name: str | None  # None: the batch is a takeover
    epoch: int


class Batch(NamedTuple):
    sequence: int
    origin: Block  # which also gives it its time
    events: int
    data: bytes
    certificate: bytes = b""

    @property
    def hash(self) -> bytes:
        return tagged("dsdn/batchid/1", self.data[:HEADER_LEN])

    @property
    def blob(self) -> bytes:
        return b"DSDC" + self.certificate + self.data if self.certificate else self.data


def batch(network: bytes, parent: Batch | None, origin: Block, signer: Signer, transactions: list[bytes]) -> Batch:
    sequence = parent.sequence + 1 if parent else 0
    cursor = parent.origin.height if parent and not signer.name else origin.height
    body = b"".join(transactions)
    header = b"DSDB\1" + network + struct.pack("<Q", sequence) + (parent.hash if parent else network)
    header += struct.pack("<4Q", signer.epoch, origin.time_ms, origin.height, origin.time_ms) + origin.hash
    header += struct.pack("<QI", cursor, 0xFFFFFFFF) + (key(signer.name) if signer.name else bytes(32))
    header += struct.pack("<II", len(transactions), len(body)) + tagged("dsdn/body/1", body)
    signature = sign(signer.name, tagged("dsdn/batch/1", header)) if signer.name else bytes(64)
    return Batch(sequence, origin, len(transactions), header + signature + body)


def certified(network: bytes, bare: Batch, quorum: list[str]) -> Batch:
    digest = tagged("dsdn/qcert/1", network + struct.pack("<IQ", 0, bare.sequence) + bare.hash)
    everybody = struct.pack("<IHB", 0, len(quorum), 2 ** len(quorum) - 1)
    return bare._replace(certificate=everybody + b"".join(sign(member, digest) for member in quorum))


def cosignature(network: bytes, auditor: str, sequence: int, root: bytes) -> str:
    signature = sign(auditor, tagged("dsdn/cosign/1", network + struct.pack("<Q", sequence) + root + b"\4"))
    return f"dsdn-cosignature-1 {network.hex()} {sequence} {root.hex()} canonical {key(auditor).hex()} {signature.hex()}\n"
