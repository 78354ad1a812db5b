"""The calls into libdsdn-sdk (dsdn_sdk.h)."""

from __future__ import annotations

import ctypes
import functools
import json
import logging
import os
import threading
import weakref
from ctypes import POINTER, c_char_p, c_int, c_size_t, c_void_p
from typing import Any, Callable, NamedTuple, Optional, Union

Json = dict[str, Any]
Bytes = Union[bytes, bytearray, memoryview]
OnProgress = Optional[Callable[["Progress"], object]]

_RUNNING = -1
_POLL_MS = 100  # Python handles Ctrl-C between two polls


class Progress(NamedTuple):
    """How far a call is. `done` and `total` are bytes of the current transfer."""

    stage: str
    percent: int
    done: int
    total: int
    text: str

    def __str__(self) -> str:
        return f"{self.percent:3}% {self.stage} {self.text}".rstrip()


class Error(Exception):
    """A failed operation. The attributes that end in `_id` are Indonesian. `output` and `log` are those of a program that failed."""

    def __init__(self, details: Json, output: bytes = b"", log: bytes = b"") -> None:
        super().__init__(details, output, log)
        self.code: str = details["code"]
        self.cause: str = details["cause"]
        self.message: str = details["message_en"]
        self.message_id: str = details["message_id"]
        self.suggestion: str = details["suggestion_en"]
        self.suggestion_id: str = details["suggestion_id"]
        self.link: str = details["docs_link"]
        self.output, self.log = output, log

    def __str__(self) -> str:
        return f"{self.code}: {self.cause}"


@functools.cache
def _load() -> ctypes.CDLL:
    try:
        c = ctypes.CDLL(os.environ.get("DSDN_SDK_LIBRARY") or "libdsdn-sdk.so.1")
    except OSError as error:
        raise OSError(f"{error}. Install DSDN, or set DSDN_SDK_LIBRARY to the path of libdsdn-sdk.so.1") from None
    c.dsdn_sdk_new.argtypes, c.dsdn_sdk_new.restype = [], c_void_p
    c.dsdn_sdk_start.argtypes, c.dsdn_sdk_start.restype = [c_void_p, c_char_p, c_char_p, c_void_p, c_size_t], c_void_p
    c.dsdn_sdk_poll.argtypes, c.dsdn_sdk_poll.restype = [c_void_p, c_int], c_int
    c.dsdn_sdk_bytes.argtypes, c.dsdn_sdk_bytes.restype = [c_void_p, c_char_p, POINTER(c_size_t)], c_void_p
    for function, result in (c.dsdn_sdk_progress, c_char_p), (c.dsdn_sdk_json, c_char_p), (c.dsdn_sdk_free, None), (c.dsdn_sdk_close, None):
        function.argtypes, function.restype = [c_void_p], result
    return c


def _borrow(data: Bytes) -> bytes | ctypes.Array[ctypes.c_char]:
    if isinstance(data, bytes):
        return data
    view = memoryview(data)
    return view.tobytes() if view.readonly or not view.c_contiguous else (ctypes.c_char * view.nbytes).from_buffer(view)


def _copy(call: int, name: str) -> bytes:
    size = c_size_t()
    address = _load().dsdn_sdk_bytes(call, name.encode(), ctypes.byref(size))
    return (ctypes.c_char * size.value).from_address(address).raw if address else b""


def _await(call: int, progress: OnProgress) -> int:
    code, shown, wait_ms = _RUNNING, None, 0
    while code == _RUNNING:
        code, wait_ms = _load().dsdn_sdk_poll(call, wait_ms), _POLL_MS
        if progress and shown != (now := _load().dsdn_sdk_progress(call)):
            shown, fields = now, json.loads(now)
            progress(Progress(*(fields[name] for name in Progress._fields)))
    return code


class Handle:
    def __init__(self) -> None:
        self._pointer = _load().dsdn_sdk_new()
        self._lock = threading.RLock()  # no call may start while the handle is being closed
        self._close = weakref.finalize(self, _load().dsdn_sdk_close, self._pointer)

    def close(self) -> None:
        with self._lock:
            self._close()

    def call(self, operation: str, data: Bytes = b"", progress: OnProgress = None, **options: object) -> Json:
        """Runs an operation. Any exception, such as Ctrl-C or one from `progress`, interrupts it."""
        c, content, call = _load(), _borrow(data), None
        text = json.dumps(options, default=os.fspath, ensure_ascii=False).encode()
        try:
            with self._lock:
                if not self._close.alive:
                    raise ValueError("the connection is closed")
                call = c.dsdn_sdk_start(self._pointer, operation.encode(), text, content, len(content))
            failed = _await(call, progress)
            result: Json = json.loads(c.dsdn_sdk_json(call))
            for warning in result.pop("warnings", ()):
                logging.getLogger("dsdn").warning("%s", warning)
            parts = {name: _copy(call, name) for name in ("data", "output", "log")}
            if failed:
                raise Error(result, parts["output"], parts["log"])
            return result if operation in ("status", "cancel") else {**result, **parts}
        finally:
            c.dsdn_sdk_free(call)
