"""HTTP connections that are kept between requests.

urllib still chooses the proxy and follows redirections, but it would close each connection after one request, and load the system's
certificates for the next. Here a connection is kept once its response has been read to the end. No request is repeated here, because the
caller must know that a transaction may have arrived.
"""

from __future__ import annotations

import functools
import http.client
import os
import selectors
import socket
import ssl
import threading
import urllib.error
import urllib.request
import weakref
from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any

_KEPT_MAX = 8  # for each server
_USER_AGENT = "dsdn-python"  # some firewalls refuse that of urllib

type _Route = tuple[str, str, str]  # the scheme, the host that is dialled, and the server's, which differ with a proxy
type _Kept = dict[_Route, deque[http.client.HTTPConnection]]


class _Response(http.client.HTTPResponse):
    """`release` is called once, when the response lets go of its connection, with whether all of it was read."""

    release: Callable[[bool], None] | None = None
    socket: socket.socket
    _is_whole = False

    def _read_and_discard_trailer(self) -> None:
        super()._read_and_discard_trailer()  # type: ignore[misc]
        self._is_whole = True

    def close(self) -> None:
        super().close()
        release, self.release = self.release, None
        if release:
            release(not self.will_close and (self._is_whole or self.length == 0))


def _close_all(kept: _Kept) -> None:
    for connections in kept.values():
        while connections:
            connections.pop().close()


def _take_open(kept: deque[http.client.HTTPConnection]) -> http.client.HTTPConnection | None:
    """An idle connection with something to read has been closed by its server."""
    with suppress(IndexError):
        while True:
            connection = kept.pop()
            with selectors.DefaultSelector() as selector:
                selector.register(connection.sock, selectors.EVENT_READ)
                if not selector.select(0):
                    return connection
            connection.close()
    return None


class _Handler(urllib.request.HTTPHandler, urllib.request.HTTPSHandler):
    def __init__(self) -> None:
        urllib.request.AbstractHTTPHandler.__init__(self)
        self._kept: _Kept = defaultdict(deque)
        weakref.finalize(self, _close_all, self._kept)

    @functools.cached_property
    def _tls(self) -> ssl.SSLContext:
        return ssl.create_default_context()

    def _dial(self, request: urllib.request.Request, tunnel: str | None) -> http.client.HTTPConnection:
        is_secure = request.type == "https"
        connection = http.client.HTTPSConnection(request.host, context=self._tls) if is_secure else http.client.HTTPConnection(request.host)
        connection.response_class = _Response
        if tunnel:
            credentials = request.get_header("Proxy-authorization")
            connection.set_tunnel(tunnel, headers={"Proxy-Authorization": credentials} if credentials else {})
        return connection

    def _exchange(self, connection: http.client.HTTPConnection, request: urllib.request.Request, headers: dict[str, str]) -> _Response:
        try:
            connection.timeout = request.timeout
            if connection.sock:
                connection.sock.settimeout(request.timeout)
            connection.request(request.get_method(), request.selector, request.data, headers)
            own_socket, response = connection.sock, connection.getresponse()
        except BaseException:
            connection.close()
            raise
        assert isinstance(response, _Response)
        response.socket = own_socket
        return response

    def http_open(self, request: urllib.request.Request) -> http.client.HTTPResponse:
        tunnel: str | None = getattr(request, "_tunnel_host")  # noqa: B009
        kept = self._kept[request.type, request.host, tunnel or ""]
        headers = {name: value for name, value in request.header_items() if not (tunnel and name == "Proxy-authorization")}
        connection = _take_open(kept) or self._dial(request, tunnel)
        response = self._exchange(connection, request, headers)

        def release(is_whole: bool) -> None:
            if is_whole and len(kept) < _KEPT_MAX:
                kept.append(connection)
            else:
                connection.close()

        response.release, response.url, response.msg = release, request.full_url, response.reason  # type: ignore[assignment]
        return response

    def https_open(self, request: urllib.request.Request) -> http.client.HTTPResponse:
        return self.http_open(request)


class Connections:
    """Several threads may use it, but not two processes."""

    def __init__(self) -> None:
        self._opener = urllib.request.build_opener(_Handler())
        self._opener.addheaders = [("User-Agent", _USER_AGENT)]

    def open(self, url: str, body: bytes | None, timeout_s: float, *, then_s: float | None = None) -> Any:
        """Gives the response, whatever its status. `then_s` is the timeout for each read of its body, if that differs."""
        headers = {"Content-Type": "application/octet-stream"} if body else {}
        try:
            response = self._opener.open(urllib.request.Request(url, body, headers), timeout=timeout_s)
        except urllib.error.HTTPError as refusal:
            return refusal
        if then_s:
            response.socket.settimeout(then_s)
        return response


class Connection:
    """Lets one thread end a response that another is waiting for."""

    def __init__(self) -> None:
        self.is_cut = False
        self._socket: socket.socket | None = None
        self._lock = threading.RLock()  # the garbage collector can close a subscription at any time

    @contextmanager
    def reading(self, response: Any) -> Iterator[None]:
        with response, socket.socket(fileno=os.dup(response.fileno())) as duplicate:
            with self._lock:
                if self.is_cut:
                    raise ConnectionError("the connection was given up")
                self._socket = duplicate
            try:
                yield
            finally:
                with self._lock:
                    self._socket = None

    def cut(self) -> None:
        with self._lock, suppress(OSError):
            self.is_cut = True
            if self._socket:
                self._socket.shutdown(socket.SHUT_RDWR)
