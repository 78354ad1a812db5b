"""The operations."""

from __future__ import annotations

import builtins
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Union

from ._library import Content, Error, Handle, Json, OnProgress
from ._results import Deployment, Entry, File, Result, Summary, build

Path = Union[str, "os.PathLike[str]"]
Option = Union[str, int, bool, Sequence[str], "os.PathLike[str]", None]


def connect(home: Path | None = None, *, join: str | None = None, progress: OnProgress = None, **options: Option) -> Client:
    """Connects to the network of a home, by default the one that `dsdn` uses. `join` takes a ticket, and creates the home."""
    handle = Handle()
    try:
        return Client(handle, handle.call("connect", b"", progress, home=home, join=join, **options))
    except BaseException:
        handle.close()
        raise


class Client:
    """A connection with one key. Threads may share it, and their calls run one after another. Failures raise `Error`."""

    def __init__(self, handle: Handle, connected: Json) -> None:
        self._handle, self._call = handle, handle.call
        self.home: str = connected["home"]
        self.public_key: str = connected["public_key"]

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Interrupts the calls of other threads, and disconnects."""
        self._handle.close()

    def balance(self, owner: str | None = None) -> int:
        """The spendable tokens in base units, of which 10**8 make a token."""
        return int(self._call("balance", owner=owner)["balance"])

    def upload(self, name: str, content: Content, *, public: bool = False, progress: OnProgress = None, **options: Option) -> File:
        """Stores a single file, which is encrypted unless it is public."""
        return build(File, self._call("upload", content, progress, name=name, public=public, **options))

    def download(self, name: str, *, owner: str | None = None, progress: OnProgress = None, **options: Option) -> bytes:
        """Returns the verified content of a single file, given its name or ID."""
        return bytes(self._call("download", b"", progress, name=name, owner=owner, **options)["data"])

    def download_file(self, name: str, path: Path, *, replace: bool = False, progress: OnProgress = None, **options: Option) -> File:
        """Saves a single file to `path`."""
        return build(File, self._call("download", b"", progress, name=name, path=path, replace=replace, **options))

    def delete(self, name: str, *, all: bool = False) -> None:
        """Deletes a single file. One that has several versions needs `all`, or an ID as its name."""
        self._call("remove", name=name, all=all)

    def put(self, bucket: str, key: str, content: Content, *, progress: OnProgress = None, **options: Option) -> Summary:
        """Stores content under a key, and creates the bucket if it is missing. With `flush=False` it does not wait for the network."""
        return build(Summary, self._call("put", content, progress, bucket=bucket, key=key, **options))

    def get(self, bucket: str, key: str, *, progress: OnProgress = None, **options: Option) -> bytes:
        """Returns the verified content of a key."""
        return bytes(self._call("get", b"", progress, bucket=bucket, key=key, **options)["data"])

    def get_file(self, bucket: str, key: str, path: Path, *, progress: OnProgress = None, **options: Option) -> Entry:
        """Saves the content of a key to `path`."""
        return build(Entry, self._call("get", b"", progress, bucket=bucket, key=key, path=path, **options))

    def list(self, bucket: str | None = None, prefix: str | None = None, *, recursive: bool = False) -> builtins.list[Entry]:
        """Lists a folder of a bucket, or without a bucket, all single files and buckets."""
        return [build(Entry, entry) for entry in self._call("list", bucket=bucket, prefix=prefix, recursive=recursive)["entries"]]

    def remove(self, bucket: str, key: str, *, recursive: bool = False, flush: bool = True) -> Summary:
        """Deletes a key, or with `recursive` a folder."""
        return build(Summary, self._call("remove", bucket=bucket, key=key, recursive=recursive, flush=flush))

    def sync(self, source: Path, destination: Path, *, delete: bool = False, progress: OnProgress = None, **options: Option) -> Summary:
        """Copies what differs between a folder and an address such as "dsdn://photos", in either direction."""
        return build(Summary, self._call("sync", b"", progress, source=source, destination=destination, delete=delete, **options))

    def flush(self) -> None:
        """Publishes the writes that were made with `flush=False`."""
        self._call("flush")

    def run(
        self,
        program: Path,
        args: Sequence[str] = (),
        *,
        input: Content = b"",
        env: Mapping[str, str] | None = None,
        progress: OnProgress = None,
        **options: Option,
    ) -> Workload:
        """Submits a workload. The program, its arguments and its input are public."""
        variables = None if env is None else dict(env)
        return self.workload(self._call("run", input, progress, program=program, args=args, env=variables, **options)["id"])

    def workload(self, id: str) -> Workload:
        """A workload that was submitted earlier."""
        return Workload(id, self._handle)

    def deploy(self, path: Path = ".", *, public: bool = False, progress: OnProgress = None, **options: Option) -> Deployment:
        """Builds and deploys a project, as `dsdn deploy` does."""
        return build(Deployment, self._call("deploy", b"", progress, path=path, public=public, **options))

    def status(self, *, file: str | None = None, deployment: str | None = None) -> Json:
        """The status of a file or a deployment, or by default of all deployments and workloads."""
        return self._call("status", file=file, deployment=deployment)


@dataclass(frozen=True)
class Workload:
    id: str
    _handle: Handle = field(repr=False, compare=False)

    def wait(self, *, check: bool = True, progress: OnProgress = None) -> Result:
        """Waits for the verified result. If the program failed, it raises `Error` unless `check` is false."""
        result = self._handle.call("wait", b"", progress, workload=self.id, check=check)
        return build(Result, {**result, "steps": int(result["steps"]), "failure": result["failure"] and Error(result["failure"])})

    def status(self) -> Json:
        """Its "state" is "queued", "running", "done", "failed" or "cancelled"."""
        return self._handle.call("status", workload=self.id)

    def cancel(self) -> None:
        """Cancels it and refunds the fee. That is possible only until a node takes it."""
        self._handle.call("cancel", workload=self.id)
