"""The token of a private ledger, and where it may go. No message quotes it, not even one that refuses it."""

from __future__ import annotations

import re

from ._ledger_wire import flag, invalid

_LOOPBACK = re.compile(r"https?://(localhost|127(\.(25[0-5]|2[0-4]\d|1?\d?\d)){3}|\[::1\])(:\d+)?(/.*)?", re.IGNORECASE | re.ASCII)
_TOKEN = re.compile(r"[\w.~+/=-]+", re.ASCII)


def is_loopback(url: str) -> bool:
    return bool(_LOOPBACK.fullmatch(url))


def token_for(urls: list[str], token: object, allow_plain_http: object) -> str | None:
    """The token may be the text of a file of tokens, of which the first counts."""
    may_be_plain = flag(allow_plain_http, "allow_plain_http")
    if token is None:
        return None
    lines = map(str.strip, token.removeprefix("\ufeff").split("\n") if isinstance(token, str) else [])
    first = next((line for line in lines if line and not line.startswith("#")), "")
    if not _TOKEN.fullmatch(first):
        raise invalid("the token", "must be a text of letters, digits and -._~+/=")
    for url in urls:
        if url.lower().startswith("http:") and not is_loopback(url) and not may_be_plain:
            raise invalid("the token", f"would go to {url.split('/')[2]} unencrypted; use https, or pass allow_plain_http")
    return first
