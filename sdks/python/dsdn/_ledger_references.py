"""Turns a reference's text into the hash that the log remembers (log/reference.h).

Only the key's owner can compute that hash, because it begins with a secret: the key's signature of a fixed message. So a key in a file and
the same key in a KMS agree, and outsiders cannot guess which invoice a transaction pays. The secret stays in this process's memory.
"""

from __future__ import annotations

import re
import unicodedata

from ._ledger_wire import SigningKey, invalid, public_key_of, signature_by, tagged_hash, verifies

_WHITE = " \t\n\r\u00a0\u200b\u202f\u3000\ufeff"
_QUOTES = "\"'\u2018\u2019\u201a\u201c\u201d\u201e\u00ab\u00bb"
_REFUSED = re.compile(r"[\0-\x1f\x7f-\x9f\ud800-\udfff]")


def _trimmed(text: object) -> str:
    """Without what comes along when a value is copied: white space, and quotation marks on both sides."""
    if not isinstance(text, str):
        raise invalid("reference", "must be a text")
    begin, end = 0, len(text)
    while True:
        while begin < end and text[begin] in _WHITE:
            begin += 1
        while begin < end and text[end - 1] in _WHITE:
            end -= 1
        if end - begin < 2 or text[begin] not in _QUOTES or text[end - 1] not in _QUOTES:
            break
        begin, end = begin + 1, end - 1
    if begin == end or _REFUSED.search(text, begin, end):
        raise invalid("reference", "must be Unicode text that is not empty, and has no control characters")
    return unicodedata.normalize("NFC", text[begin:end])


class References:
    def __init__(self, genesis: str) -> None:
        self._message = tagged_hash(b"dsdn/refkey/1", bytes.fromhex(genesis))
        self._secrets: dict[str, bytes] = {}  # by public key

    def hash_of(self, key: SigningKey, text: object) -> bytes:
        trimmed = _trimmed(text).encode()
        return tagged_hash(b"dsdn/ref/1", self._secret_of(key) + trimmed)

    def _secret_of(self, key: SigningKey) -> bytes:
        public_key = public_key_of(key)
        if public_key not in self._secrets:
            secret = signature_by(key, self._message)
            if not verifies(bytes.fromhex(public_key), self._message, secret):
                raise invalid(f"the key {public_key}", "gives a signature that does not fit it")
            if signature_by(key, self._message) != secret:
                raise invalid(f"the key {public_key}", "signs one message in two ways, so its references would not count only once")
            self._secrets[public_key] = secret
        return self._secrets[public_key]
