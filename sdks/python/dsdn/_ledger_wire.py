"""Keys, and the encoding of a ledger's events by its schema (docs/formats/wire.md)."""

from __future__ import annotations

import ctypes
import ctypes.util
import functools
import hashlib
import importlib
import os
import re
from collections.abc import Mapping, Sequence
from typing import Any, Callable, NamedTuple, Union

Json = dict[str, Any]
Events = Union[Mapping[str, Any], Sequence[Mapping[str, Any]]]
Signer = tuple[bytes, Callable[[bytes], bytes]]  # the public key, and what signs a digest

_BUNDLE_TAG = b"dsdn/bundle/1"
_POOL_KIND = b"\1"
_ED25519_SCHEME = b"\1"


class LedgerError(Exception):
    """`id` names the transaction if it is or may be in the log, and `event` is the index of the rejected event."""

    def __init__(self, code: str, message: str, id: str | None = None, event: int | None = None) -> None:
        super().__init__(code, message, id, event)
        self.code, self.message, self.id, self.event = code, message, id, event

    def __str__(self) -> str:
        return "".join(c if c.isprintable() else "?" for c in f"{self.code}: {self.message}")


def invalid(place: str, problem: str) -> LedgerError:
    return LedgerError("INVALID", f"{place} {problem}")


class Transaction(NamedTuple):
    """`bytes` is the body for POST /bundles."""

    id: str
    bytes: bytes


# ---- keys ----


@functools.cache
def _sodium() -> ctypes.CDLL | None:
    name = ctypes.util.find_library("sodium")
    library = ctypes.CDLL(name) if name else None
    return library if library and library.sodium_init() >= 0 else None


def _sodium_signer(sodium: ctypes.CDLL, seed: bytes) -> Signer:
    public, secret = ctypes.create_string_buffer(32), ctypes.create_string_buffer(64)
    sodium.crypto_sign_seed_keypair(public, secret, seed)

    def sign(digest: bytes) -> bytes:
        signature = ctypes.create_string_buffer(64)
        sodium.crypto_sign_detached(signature, None, digest, ctypes.c_ulonglong(len(digest)), secret)
        return signature.raw

    return public.raw, sign


def _cryptography_signer(seed: bytes) -> Signer:
    try:
        ed25519 = importlib.import_module("cryptography.hazmat.primitives.asymmetric.ed25519")
        formats = importlib.import_module("cryptography.hazmat.primitives.serialization")
    except ImportError:
        raise LedgerError("UNSUPPORTED", "signing needs libsodium, or `pip install cryptography`") from None
    secret = ed25519.Ed25519PrivateKey.from_private_bytes(seed)
    return secret.public_key().public_bytes(formats.Encoding.Raw, formats.PublicFormat.Raw), secret.sign


class Key:
    """An Ed25519 key. `public_key` and the secret `seed` are hex digits."""

    def __init__(self, seed: str | bytes) -> None:
        secret = _binary(seed.strip() if isinstance(seed, str) else seed, "the seed", 32)
        sodium = _sodium()
        public, self.sign = _sodium_signer(sodium, secret) if sodium else _cryptography_signer(secret)
        self.public_key, self.seed = public.hex(), secret.hex()

    @classmethod
    def generate(cls) -> Key:
        return cls(os.urandom(32))

    @classmethod
    def from_seed(cls, seed: str | bytes) -> Key:
        """From 64 hex digits, as in the file of `dsdn key`."""
        return cls(seed)


# ---- fields ----


def _varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([128 | number & 127]) + _varint(number >> 7)


def _integer(value: object, place: str, width: int, signed: bool = False, most: int | None = None) -> bytes:
    if isinstance(value, str) and re.fullmatch("-?[0-9]{1,20}", value):
        value = int(value)
    if not isinstance(value, int) or isinstance(value, bool):
        raise invalid(place, "must be an integer")
    end = 1 << (8 * width - signed)
    least = -end if signed else 0
    most = end - 1 if most is None else most
    if not least <= value <= most:
        raise invalid(place, f"must be {least} to {most}")
    return value.to_bytes(width, "little", signed=signed)


def _binary(value: object, place: str, width: int = 0) -> bytes:
    if isinstance(value, str) and len(value) % 2 == 0 and re.fullmatch("[0-9a-fA-F]*", value):
        value = bytes.fromhex(value)
    if not isinstance(value, (bytes, bytearray)):
        raise invalid(place, "must be hex digits or bytes")
    if width and len(value) != width:
        raise invalid(place, f"must have {width} bytes")
    return bytes(value)


def _text(value: object, place: str) -> bytes:
    if not isinstance(value, str) or re.search(r"[\0\ud800-\udfff]", value):
        raise invalid(place, "must be Unicode text without U+0000")
    return value.encode()


def _with_length(field: Json, content: bytes, place: str) -> bytes:
    if len(content) > field["max"]:
        raise invalid(place, f"must have at most {field['max']} bytes")
    return _varint(len(content)) + content


def _list(field: Json, items: object, place: str) -> bytes:
    if not isinstance(items, (list, tuple)) or len(items) > field["max"]:
        raise invalid(place, f"must be a list of at most {field['max']} items")
    parts = [_varint(len(items))]
    for i, item in enumerate(items):
        parts.append(_record(field["fields"], item, f"{place}[{i}]") if "fields" in field else _binary(item, f"{place}[{i}]", 32))
    return b"".join(parts)


def _amount(value: object, place: str) -> bytes:
    parts = value if isinstance(value, Mapping) else {}
    return _integer(parts.get("asset"), f"{place}.asset", 1) + _integer(parts.get("units"), f"{place}.units", 8)


def _value(field: Json, value: object, place: str) -> bytes:
    form = field["form"]
    if form == "integer":
        return _integer(value, place, field["width"], field["signed"], field.get("max"))
    if form == "hex":
        return _binary(value, place, field["width"])
    if form == "text":
        return _with_length(field, _text(value, place), place)
    if form == "bytes":
        return _with_length(field, _binary(value, place), place)
    if form == "amount":
        return _amount(value, place)
    if form in ("hashes", "records"):
        return _list(field, value, place)
    raise invalid(place, f"has the kind {field['kind']}, which needs a newer client")


def _field(field: Json, value: object, place: str) -> bytes:
    if value is not None:
        return (b"\1" if field["optional"] else b"") + _value(field, value, place)
    if field["optional"] or field["form"] == "records":
        return b"\0"
    raise invalid(place, "is missing")


def _record(fields: list[Json], values: object, place: str) -> bytes:
    if not isinstance(values, Mapping):
        raise invalid(place, "must be a dict")
    unknown = set(values) - {field["name"] for field in fields}
    if unknown:
        raise invalid(place, f"has no field {unknown.pop()}")
    return b"".join(_field(field, values.get(field["name"]), f"{place}.{field['name']}") for field in fields)


# ---- transactions ----


def _frame(kind: Json, payload: object) -> bytes:
    content = _record(kind["fields"], payload, kind["name"])
    return _integer(kind["type"], "the type", 2) + bytes([kind["version"]]) + _varint(len(content)) + content


def encode_events(schema: Json, events: Events, atomic: bool) -> list[bytes]:
    """The marker of an atomic transaction comes last, so that the events keep their indexes."""
    kinds = {kind["name"]: kind for kind in schema["events"]}
    frames = []
    for event in [events] if isinstance(events, Mapping) else events:
        if event.get("type") not in kinds:
            raise invalid(f"the event {event.get('type')}", f"is none of {', '.join(kinds)}")
        frames.append(_frame(kinds[event["type"]], event.get("payload")))
    if not frames:
        raise invalid("a transaction", "needs an event")
    if atomic and not schema["atomic"]:
        raise invalid("an atomic transaction", "needs a ledger that records its rules")
    return [*frames, _frame(schema["atomic"], {"reserved": 0})] if atomic else frames


def seal(genesis: str, key: Key, frames: list[bytes], nonce: int, valid_until: int) -> Transaction:
    events = b"".join(frames)
    terms = (
        _ED25519_SCHEME
        + bytes.fromhex(key.public_key)
        + _integer(nonce, "the nonce", 8)
        + _integer(valid_until, "valid_until", 8)
        + _integer(len(frames), "the number of events", 2)
        + _integer(len(events), "the size of the events", 4)
    )
    digest = hashlib.sha256(bytes([len(_BUNDLE_TAG)]) + _BUNDLE_TAG + _binary(genesis, "the genesis hash", 32) + terms + events).digest()
    return Transaction(digest.hex(), _POOL_KIND + terms + key.sign(digest) + events)
