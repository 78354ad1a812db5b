"""Connections of http.client that are kept between requests, with TLS and through the proxy that the environment names.

urllib would close each after one request, and cannot send a request without waiting for its response. A connection is kept once its
response has been read to the end. No request is repeated here, because the caller must know that a transaction may have arrived.
A request with a token follows no redirection, and takes no proxy to this machine.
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

from ._ledger_tokens import is_loopback

_KEPT_MAX = 8  # for each server
_RECEIVE_MAX = 64 << 10
_REDIRECTIONS_MAX = 10
REDIRECTS = (301, 302, 303, 307, 308)
_USER_AGENT = "dsdn-python"  # some firewalls refuse that of urllib
_URL = re.compile(r"(https?://[^/?#\s]+)(/[!-~]*)", re.IGNORECASE)
_Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)  # these need no descriptor of their own

type _Kept = deque[http.client.HTTPConnection]


class _FinalResponse(http.client.HTTPResponse):
    """http.client skips no interim response but 100."""

    def begin(self) -> None:
        super().begin()
        while self.status < 200:
            self.headers = None  # type: ignore[assignment]
            super().begin()


class Response:
    """Reads the head at once. Only `cut` is for other threads."""

    def __init__(self, connection: http.client.HTTPConnection, kept: _Kept) -> None:
        self._connection, self._kept = connection, kept
        self._socket: socket.socket = connection.sock  # the connection forgets it if the server will close it
        self._response = connection.getresponse()
        self.status, self.headers = self._response.status, self._response.headers
        self.closed = self._is_whole = False

    def read(self) -> bytes:
        """The rest of the body."""
        return b"".join(self._pieces())

    def _pieces(self) -> Iterator[bytes]:
        while piece := self._response.read1(_RECEIVE_MAX):
            yield piece
        if self._response.length:
            raise ConnectionError("the response was cut off")
        self._is_whole = True

    def lines(self) -> Iterator[list[bytes]]:
        """The whole lines that have come together, without their ends."""
        begun: list[bytes] = []
        for piece in self._pieces():
            *whole, rest = piece.split(b"\n")
            if whole and begun:
                whole[0], begun = b"".join([*begun, whole[0]]), []
            if rest:
                begun.append(rest)
            if whole:
                yield whole

    def set_timeout(self, seconds: float) -> None:
        """For each further read."""
        self._socket.settimeout(seconds)

    def cut(self) -> None:
        """Ends a read that waits. SSLSocket.shutdown would take the TLS state away from under it."""
        with suppress(OSError):
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def close(self) -> None:
        if self.closed:
            return
        self.closed = True
        self._response.close()
        if self._is_whole and self._connection.sock and len(self._kept) < _KEPT_MAX:
            self._kept.append(self._connection)
        else:
            self._connection.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _close_all(kept: _Kept) -> None:
    while kept:
        kept.pop().close()


def _is_idle(connection: http.client.HTTPConnection) -> bool:
    """A connection with something to read between two requests has been closed by its server."""
    with _Selector() as selector:
        selector.register(connection.sock, selectors.EVENT_READ)
        return not selector.select(0)


class _Route:
    """The way to one server, and the connections that are kept for it."""

    def __init__(self, origin: str, is_direct: bool) -> None:
        scheme, host = origin.split("://")
        self.is_secure = scheme.lower() == "https"
        self.host = host if host.isascii() else host.encode("idna").decode()  # the one that is dialled
        self.tunnel: tuple[str, dict[str, str]] | None = None
        self.prefix = ""  # of each request's target
        self.kept: _Kept = deque()
        weakref.finalize(self, _close_all, self.kept)
        self.headers = {"Host": self.host, "User-Agent": _USER_AGENT}
        named = urllib.request.getproxies().get(scheme.lower())
        if named and not is_direct and not urllib.request.proxy_bypass(self.host):
            proxy = urlsplit(named if "://" in named else f"//{named}")
            secret = base64.b64encode(f"{unquote(proxy.username or '')}:{unquote(proxy.password or '')}".encode()).decode()
            credentials = {"Proxy-Authorization": f"Basic {secret}"} if proxy.username else {}
            if self.is_secure:
                self.tunnel = self.host, credentials
            else:
                self.prefix, self.is_secure = f"http://{self.host}", proxy.scheme == "https"
                self.headers |= credentials
            self.host = proxy.netloc.rpartition("@")[2]

    def take_kept(self) -> http.client.HTTPConnection | None:
        with suppress(IndexError):
            while not _is_idle(connection := self.kept.pop()):
                connection.close()
            return connection
        return None


class Exchange:
    """A request that has left. Its owner must call `response`."""

    def __init__(self, connection: http.client.HTTPConnection, kept: _Kept) -> None:
        self._connection, self._kept = connection, kept

    def response(self) -> Response:
        try:
            return Response(self._connection, self._kept)
        except BaseException:
            self._connection.close()
            raise


class Connections:
    """Several threads may use it, but not two processes. Each timeout is for one step, such as a read."""

    def __init__(self, token: str | None = None) -> None:
        self._token = token
        self._routes: dict[str, _Route] = {}

    @functools.cached_property
    def _tls(self) -> ssl.SSLContext:
        return ssl.create_default_context()

    def _new_connection(self, route: _Route, timeout_s: float) -> http.client.HTTPConnection:
        if route.is_secure:
            connection: http.client.HTTPConnection = http.client.HTTPSConnection(route.host, timeout=timeout_s, context=self._tls)
        else:
            connection = http.client.HTTPConnection(route.host, timeout=timeout_s)
        if route.tunnel:
            connection.set_tunnel(route.tunnel[0], headers=route.tunnel[1])
        connection.response_class = _FinalResponse
        return connection

    def request(self, url: str, body: bytes | None, timeout_s: float, nonce_proof: str | None = None) -> Exchange:
        """A POST if it has a body, and otherwise a GET."""
        if not (parts := _URL.fullmatch(url)):
            raise http.client.InvalidURL(f"{url!r} is no URL of HTTP")
        route = self._routes.get(parts[1]) or self._routes.setdefault(
            parts[1], _Route(parts[1], bool(self._token) and is_loopback(parts[1]))
        )
        headers = route.headers | ({"Dsdn-Nonce-Proof": nonce_proof} if nonce_proof else {})
        headers |= {"Authorization": f"Bearer {self._token}"} if self._token else {}
        headers |= {"Content-Type": "application/octet-stream"} if body else {}
        connection = route.take_kept() or self._new_connection(route, timeout_s)
        try:
            if connection.sock and connection.sock.gettimeout() != timeout_s:
                connection.sock.settimeout(timeout_s)
            connection.request("POST" if body else "GET", route.prefix + parts[2], body or None, headers)
        except BaseException:
            connection.close()
            raise
        return Exchange(connection, route.kept)

    def get(self, url: str, timeout_s: float, nonce_proof: str | None = None) -> Response:
        """Gives the response, whatever its status. Without a token it follows redirections, but does not pass the proof on."""
        for _ in range(_REDIRECTIONS_MAX):
            response = self.request(url, None, timeout_s, nonce_proof).response()
            if self._token or response.status not in REDIRECTS or "location" not in response.headers:
                return response
            response.close()
            nonce_proof = None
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
