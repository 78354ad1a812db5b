"""HTTP/1.1 on connections that are kept between requests.

http.client dials, with TLS and through the proxy that the environment names. Requests and responses are written and read here, because its
own way costs more CPU time than all the rest of a payment. A connection is kept once its response has been read to the end. No request is
repeated here, because the caller must know that a transaction may have arrived.
"""

from __future__ import annotations

import base64
import functools
import http.client
import re
import selectors
import socket
import ssl
import threading
import urllib.request
import weakref
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from string import punctuation
from typing import Self
from urllib.parse import quote, unquote, urljoin, urlsplit

_KEPT_MAX = 8  # for each server
_HEAD_MAX = 64 << 10
_RECEIVE_MAX = 64 << 10
_REDIRECTIONS_MAX = 10
_REDIRECTS = (301, 302, 303, 307, 308)
_USER_AGENT = "dsdn-python"  # some firewalls refuse that of urllib
_URL = re.compile(r"(https?://[^/?#\s]+)(/[!-~]*)", re.IGNORECASE)
_STATUS = re.compile(r"HTTP/1\.([01]) ([0-9]{3})\b")
_HEAD_END = re.compile(rb"\r?\n\r?\n")
_LINE_END = re.compile(rb"\r?\n")
_Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)  # these need no descriptor of their own


class _Wire:
    """One connection, and what was received on it but not taken yet."""

    def __init__(self, dialled: socket.socket) -> None:
        self.socket = dialled
        self._received, self._at = b"", 0
        self._selector = _Selector()
        self._selector.register(dialled.fileno(), selectors.EVENT_READ)

    def is_idle(self) -> bool:
        """A connection with something to read between two requests has been closed by its server."""
        return self._at == len(self._received) and not self._selector.select(0)

    def set_timeout(self, seconds: float) -> None:
        if self.socket.gettimeout() != seconds:
            self.socket.settimeout(seconds)

    def take(self, most: int) -> bytes:
        """Empty if the server has closed the connection."""
        if self._at == len(self._received):
            self._received, self._at = self.socket.recv(_RECEIVE_MAX), 0
        piece = self._received[self._at : self._at + most]
        self._at += len(piece)
        return piece

    def take_exactly(self, length: int) -> Iterator[bytes]:
        while length:
            piece = self.take(length)
            if not piece:
                raise ConnectionError("the response was cut off")
            length -= len(piece)
            yield piece

    def take_until(self, end: re.Pattern[bytes]) -> str:
        while not (found := end.search(self._received, self._at)):
            if len(self._received) - self._at > _HEAD_MAX:
                raise http.client.HTTPException(f"the response has a head or a chunk's line of over {_HEAD_MAX} bytes")
            more = self.socket.recv(_RECEIVE_MAX)
            if not more:
                raise ConnectionError("the server has closed the connection")
            self._received, self._at = self._received[self._at :] + more, 0
        text = self._received[self._at : found.start()].decode("latin-1")
        self._at = found.end()
        return text


def _length(text: str, base: int) -> int:
    with suppress(ValueError):
        if (length := int(text, base)) >= 0:
            return length
    raise http.client.HTTPException(f"the response has the length {text[:40]!r}")


class Response:
    """Reads the head at once. The names of `headers` are in lower case. Only `cut` is for other threads."""

    def __init__(self, wire: _Wire, kept: deque[_Wire]) -> None:
        self._wire, self._kept = wire, kept
        self.closed = self._is_reusable = False
        while True:
            first, *others = wire.take_until(_HEAD_END).split("\n")
            if not (status := _STATUS.match(first)):
                raise http.client.HTTPException(f"the response begins with {first[:40]!r}, and is not HTTP")
            if (code := int(status[2])) >= 200:  # the others are interim responses
                break
        self.status = code
        self.headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in others)}
        self._body = self._pieces(stays_open=status[1] == "1" and "close" not in self.headers.get("connection", "").lower())

    def _pieces(self, *, stays_open: bool) -> Iterator[bytes]:
        wire = self._wire
        if self.status in (204, 304):
            pass
        elif "chunked" in self.headers.get("transfer-encoding", "").lower():
            while length := _length(wire.take_until(_LINE_END).partition(";")[0], 16):
                yield from wire.take_exactly(length)
                if wire.take_until(_LINE_END):
                    raise http.client.HTTPException("a chunk of the response is longer than it says")
            while wire.take_until(_LINE_END):  # the trailer
                pass
        elif "content-length" in self.headers:
            yield from wire.take_exactly(_length(self.headers["content-length"], 10))
        else:
            yield from iter(functools.partial(wire.take, _RECEIVE_MAX), b"")
            return
        self._is_reusable = stays_open

    def read(self) -> bytes:
        """The rest of the body."""
        return b"".join(self._body)

    def lines(self) -> Iterator[list[bytes]]:
        """The whole lines that have come together, without their ends."""
        begun: list[bytes] = []
        for piece in self._body:
            *whole, rest = piece.split(b"\n")
            if whole and begun:
                whole[0], begun = b"".join([*begun, whole[0]]), []
            if rest:
                begun.append(rest)
            if whole:
                yield whole

    def set_timeout(self, seconds: float) -> None:
        """For each further read."""
        self._wire.set_timeout(seconds)

    def cut(self) -> None:
        """Ends a read that waits. SSLSocket.shutdown would take the TLS state away from under it."""
        with suppress(OSError):
            socket.socket.shutdown(self._wire.socket, socket.SHUT_RDWR)

    def close(self) -> None:
        if self.closed:
            return
        self.closed = True
        if self._is_reusable and len(self._kept) < _KEPT_MAX:
            self._kept.append(self._wire)
        else:
            self._wire.socket.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _close_all(kept: deque[_Wire]) -> None:
    while kept:
        kept.pop().socket.close()


class _Route:
    """The way to one server, and the connections that are kept for it."""

    def __init__(self, origin: str) -> None:
        scheme, host = origin.split("://")
        self.is_secure = scheme.lower() == "https"
        self.host = host if host.isascii() else host.encode("idna").decode()  # the one that is dialled
        self.tunnel: tuple[str, dict[str, str]] | None = None
        self.prefix = ""  # of each request's target
        self.kept: deque[_Wire] = deque()
        weakref.finalize(self, _close_all, self.kept)
        headers = {"Host": self.host, "User-Agent": _USER_AGENT, "Accept-Encoding": "identity"}
        named = urllib.request.getproxies().get(scheme.lower())
        if named and not urllib.request.proxy_bypass(self.host):
            proxy = urlsplit(named if "://" in named else f"//{named}")
            secret = base64.b64encode(f"{unquote(proxy.username or '')}:{unquote(proxy.password or '')}".encode()).decode()
            credentials = {"Proxy-Authorization": f"Basic {secret}"} if proxy.username else {}
            if self.is_secure:
                self.tunnel = self.host, credentials
            else:
                self.prefix, self.is_secure = f"http://{self.host}", proxy.scheme == "https"
                headers |= credentials
            self.host = proxy.netloc.rpartition("@")[2]
        self.headers = "".join(f"{name}: {value}\r\n" for name, value in headers.items())

    def take_kept(self) -> _Wire | None:
        with suppress(IndexError):
            while not (wire := self.kept.pop()).is_idle():
                wire.socket.close()
            return wire
        return None


class Exchange:
    """A request that has left. Its owner must call `response`."""

    def __init__(self, wire: _Wire, kept: deque[_Wire]) -> None:
        self._wire, self._kept = wire, kept

    def response(self) -> Response:
        try:
            return Response(self._wire, self._kept)
        except BaseException:
            self._wire.socket.close()
            raise


class Connections:
    """Several threads may use it, but not two processes. Each timeout is for one step, such as a read."""

    def __init__(self) -> None:
        self._routes: dict[str, _Route] = {}

    @functools.cached_property
    def _tls(self) -> ssl.SSLContext:
        return ssl.create_default_context()

    def _dial(self, route: _Route, timeout_s: float) -> _Wire:
        if route.is_secure:
            connection: http.client.HTTPConnection = http.client.HTTPSConnection(route.host, timeout=timeout_s, context=self._tls)
        else:
            connection = http.client.HTTPConnection(route.host, timeout=timeout_s)
        if route.tunnel:
            connection.set_tunnel(route.tunnel[0], headers=route.tunnel[1])
        try:
            connection.connect()
        except BaseException:
            connection.close()
            raise
        return _Wire(connection.sock)

    def request(self, url: str, body: bytes | None, timeout_s: float, authorization: str | None = None) -> Exchange:
        """A POST if it has a body, and otherwise a GET."""
        if not (parts := _URL.fullmatch(url)):
            raise http.client.InvalidURL(f"{url!r} is no URL of HTTP")
        route = self._routes.get(parts[1]) or self._routes.setdefault(parts[1], _Route(parts[1]))
        head = f"{'POST' if body else 'GET'} {route.prefix}{parts[2]} HTTP/1.1\r\n{route.headers}"
        head += f"Authorization: {authorization}\r\n" if authorization else ""
        head += f"Content-Type: application/octet-stream\r\nContent-Length: {len(body)}\r\n\r\n" if body else "\r\n"
        wire = route.take_kept() or self._dial(route, timeout_s)
        try:
            wire.set_timeout(timeout_s)
            wire.socket.sendall(head.encode() + (body or b""))
        except BaseException:
            wire.socket.close()
            raise
        return Exchange(wire, route.kept)

    def get(self, url: str, timeout_s: float, authorization: str | None = None) -> Response:
        """Gives the response, whatever its status. It follows redirections, but does not pass the authorization on."""
        for _ in range(_REDIRECTIONS_MAX):
            response = self.request(url, None, timeout_s, authorization).response()
            if response.status not in _REDIRECTS or "location" not in response.headers:
                return response
            response.close()
            authorization = None
            url = urljoin(url, quote(response.headers["location"], punctuation, "latin-1")).partition("#")[0]
        raise http.client.HTTPException(f"it redirects more than {_REDIRECTIONS_MAX} times")


class Connection:
    """Lets one thread end a response that another is waiting for."""

    def __init__(self) -> None:
        self.is_cut = False
        self._response: Response | None = None  # only until it is closed, because its connection may then serve another
        self._lock = threading.RLock()  # the garbage collector can close a subscription at any time

    @contextmanager
    def reading(self, response: Response) -> Iterator[None]:
        with response:
            with self._lock:
                if self.is_cut:
                    raise ConnectionError("the connection was given up")
                self._response = response
            try:
                yield
            finally:
                with self._lock:
                    self._response = None

    def cut(self) -> None:
        with self._lock:
            self.is_cut = True
            if self._response:
                self._response.cut()
