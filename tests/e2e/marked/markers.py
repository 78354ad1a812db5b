"""Collects what outsiders can see of a ledger, and searches it for markers.

markers.py blobs DEVNET_URL       adds the new blobs of the ledger's namespace to the file `blobs`
markers.py outside URL ORIGINS    prints the answer of every route without a token, and checks which are closed
markers.py inside URL             prints the answers with the token
markers.py find KEY PATH...       names the markers in these files and folders; KEY is the author's

ORIGINS is `any` if pages of other origins may call the closed routes, and otherwise `none`.
"""

import base64
import contextlib
import functools
import http.client
import json
import re
import sys
from collections.abc import Iterator
from compression import zstd
from pathlib import Path
from typing import Any, NamedTuple

AMOUNT = 7_340_912_865_527
OPEN = {"/health", "/ready", "/newest.step", "/proofs/{height}"}
DAYS = ["/index.txt", "/index.html", "/genesis.json", "/checkpoints.txt", "/0.checkpoint"]
ZSTD_MAGIC = bytes.fromhex("28b52ffd")
ENVELOPE = "?envelope=true&level=3"


class Answer(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes


@functools.cache
def bearer(name: str) -> dict[str, str]:
    return {"Authorization": "Bearer " + Path(name).read_text().split()[0]}


@functools.cache
def connection_to(url: str) -> http.client.HTTPConnection:
    """It is kept, so a request without a token also follows one that had it."""
    return http.client.HTTPConnection(url.removeprefix("http://"), timeout=120)


def ask(url: str, method: str, path: str, headers: dict[str, str], body: bytes | None = None) -> Answer:
    """Of a stream, it reads only the head."""
    connection = connection_to(url)
    connection.request(method, path, body, headers)
    response = connection.getresponse()
    is_stream = response.getheader("Content-Type", "").startswith("text/event-stream")
    answer = Answer(response.status, response.headers, b"" if is_stream else response.read())
    if is_stream:
        connection.close()
    return answer


def show(answer: Answer) -> None:
    sys.stdout.buffer.write(answer.headers.as_bytes() + answer.body + b"\n")


def genesis() -> Any:
    return json.loads(Path("genesis.json").read_text())["payload"]


def blobs(devnet: str) -> None:
    def call(method: str, *params: object) -> Any:
        request = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).encode()
        return json.loads(ask(devnet, "POST", "/", bearer("token.read"), request).body)["result"]

    namespace = base64.b64encode(bytes.fromhex(genesis()["da_namespace"])).decode()
    progress, end = Path("blobs.next"), int(call("header.LocalHead")["header"]["height"]) + 1
    with open("blobs", "ab") as file:
        for height in range(int(progress.read_text() if progress.exists() else genesis()["da_start"]), end):
            file.writelines(base64.b64decode(blob["data"]) for blob in call("blob.GetAll", height, [namespace]) or [])
    progress.write_text(str(end))


# ---- routes


def routes(url: str) -> Iterator[tuple[str, str, str, bool]]:
    """The server's own table: each method and pattern, a path for it, and whether it is said to need a token."""
    values = {"table": "quaggamark_purse", "height": genesis()["da_start"], "part": "state"}
    paths = json.loads(ask(url, "GET", "/openapi.json", bearer("api.token")).body)["paths"]
    assert OPEN | {"/schema", "/transactions", "/metrics", "/changes"} <= paths.keys(), paths.keys()
    for pattern, operations in paths.items():
        path = re.sub(r"\{(\w+)\}", lambda name: values.get(name[1], "0" * 64), pattern)
        for method, operation in operations.items():
            yield method.upper(), pattern, path, "security" in operation


def check_closed(url: str, method: str, path: str, origins: str) -> None:
    token = bearer("api.token")["Authorization"]
    wrong = ["", "Bearer ", token[:-1], token + "0", token.replace("Bearer", "Basic")]
    for headers in {}, *({"Authorization": text} for text in wrong if path == "/schema"):
        answer = ask(url, method, path + ENVELOPE, headers, b"0" * 200 if method == "POST" else None)
        show(answer)
        assert answer.status == 401 and "x-dsdn-state" not in answer.headers, (path, headers, answer)
        assert json.loads(answer.body).keys() == {"code", "message"} and b"UNAUTHORIZED" in answer.body, answer
    assert ask(url, "HEAD", path, {}).status == 401, path
    preflight = ask(url, "OPTIONS", path, {"Origin": "https://a.example", "Access-Control-Request-Method": method})
    show(preflight)
    if origins == "none":
        assert preflight.status == 401, (path, preflight)
        for answer in preflight, ask(url, method, path, bearer("api.token")):
            assert "Access-Control-Allow-Origin" not in answer.headers, path
    elif path == "/schema":
        assert preflight.status == 204 and "Authorization" in preflight.headers["Access-Control-Allow-Headers"]
        assert ask(url, method, path, {}).headers["Access-Control-Allow-Origin"] == "*"


def check_open(url: str, path: str, origins: str) -> None:
    for query in "", ENVELOPE:
        answer = ask(url, "GET", path + query, {})
        show(answer)
        assert answer.status in (200, 404) or (path, answer.status) == ("/ready", 503), (path, answer)
        assert b'"audit"' not in answer.body, (path, answer)
        assert origins == "any" or "x-dsdn-state" not in answer.headers, path


def outside(url: str, origins: str) -> None:
    for method, pattern, path, is_described_as_closed in routes(url):
        assert is_described_as_closed == (pattern not in OPEN), pattern
        if pattern in OPEN:
            check_open(url, path, origins)
        else:
            check_closed(url, method, path, origins)
    check_closed(url, "GET", "/a/route/of/the/future", origins)
    days = re.findall(r"\d{4}-\d\d-\d\d", ask(url, "GET", "/index.txt", {}).body.decode())
    for path in DAYS + [f"/{day}.dsdn" for day in days]:
        check_open(url, path, origins)
    assert json.loads(ask(url, "GET", "/health", {}).body) == {"alive": True}
    reason = json.loads(ask(url, "GET", "/ready", {}).body)["reason"]
    assert reason is None or (reason["message"], reason["advice"]) == ("the details need a token", ""), reason


def inside(url: str) -> None:
    for method, _, path, _ in routes(url):
        answer = ask(url, method, path, bearer("api.token"))
        assert answer.status != 401, path
        show(answer)


# ---- searching


def spellings(marker: bytes) -> Iterator[bytes]:
    """In lower case, as the text in which they are sought."""
    yield marker.lower()
    yield marker.hex().encode()
    for before in range(3):  # base64 depends on the position, and its ends on the neighbours
        encoded = base64.b64encode(bytes(before) + marker)
        yield encoded[(8 * before + 5) // 6 : 8 * (before + len(marker)) // 6].lower()


def readings(content: bytes) -> Iterator[bytes]:
    """The days are compressed, so each zstd frame is searched unpacked too."""
    yield content
    for frame in re.finditer(re.escape(ZSTD_MAGIC), content):
        with contextlib.suppress(zstd.ZstdError):  # those four bytes may stand there by chance
            yield zstd.ZstdDecompressor().decompress(content[frame.start() :])


def find(key: str, *paths: str) -> None:
    markers = {
        "rules": [b"quaggamark"],
        "holder": [b"narwhalmark"],
        "amount": [str(AMOUNT).encode(), AMOUNT.to_bytes(8, "little")],
        "balance": [str(2 * AMOUNT).encode(), (2 * AMOUNT).to_bytes(8, "little")],
        "author": [bytes.fromhex(key), key.encode()],
    }
    files = [file for path in map(Path, paths) for file in (path.rglob("*") if path.is_dir() else [path])]
    texts = [text.lower() for file in files if not file.is_dir() for text in readings(file.read_bytes())]
    assert any(texts), f"there is nothing to search in {paths}"
    for name, forms in markers.items():
        if any(spelling in text for form in forms for spelling in spellings(form) for text in texts):
            print(name)


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
