#!/usr/bin/env python3
"""Runs a Celestia light node in the current directory, for dsdn-celestia.service.

    light-node.py init [OPTION...]   makes the account and the token if they are missing, and updates the configuration
    light-node.py run [OPTION...]    runs the node; the options are those of `celestia light start`

    DSDN_CELESTIA_NETWORK    the chain, such as mocha-5
    DSDN_CELESTIA_ENDPOINTS  consensus endpoints, each as HOST:PORT or tls://HOST:PORT
    DSDN_CELESTIA_SKIP_SYNC  N: a node that has no headers of this chain fetches only the newest N
    DSDN_CELESTIA_PATIENCE   the seconds for which an endpoint may fail before the next is taken (60)

celestia-node cannot change its endpoint. It takes additional ones, but then starts only if all of them answer, and still needs the first
for every transaction. So this script gives it one, and restarts it with another. Without any, it runs the node so that it can still read.

`store` has the key and the configuration, and `store/data` is a link to `headers/CHAIN`. That folder exists only once it is usable.
SyncFromHeight stops the pruning, so it never enters the store's configuration, and the node that serves DSDN has never seen it.
"""

import argparse
import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NoReturn

STORE, HEADERS, TOKEN = Path("store"), Path("headers"), Path("token.write")
ENDPOINT = re.compile(r"(tls://)?([A-Za-z0-9.-]+):([0-9]{1,5})")
STOP_S = 30


def say(text: str) -> None:
    print(f"light-node: {text}", file=sys.stderr, flush=True)


def fail(text: str) -> NoReturn:
    say(text)
    sys.exit(1)


def ask(port: int, method: str) -> Any:
    """None: the node does not answer, or refuses."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
    try:
        headers = {"Authorization": "Bearer " + TOKEN.read_text().split()[-1], "Content-Type": "application/json"}
        connection.request("POST", "/", json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": []}), headers)
        return json.load(connection.getresponse()).get("result")
    except (OSError, ValueError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def command(chain: str, *words: str) -> list[str]:
    return ["celestia", "light", *words, "--p2p.network", chain, "--node.store", str(STORE)]


@contextmanager
def started(chain: str, options: list[str]) -> Iterator[subprocess.Popen[bytes]]:
    node = subprocess.Popen(command(chain, "start") + options)
    try:
        yield node
    finally:
        node.terminate()
        try:
            node.wait(STOP_S)
        except subprocess.TimeoutExpired:
            node.kill()
            node.wait()


# ---- the store ----


def make_store(chain: str, port: int) -> None:
    if TOKEN.exists() and TOKEN.stat().st_size:
        subprocess.run(command(chain, "config-update"), check=True)
        return
    # `init` prints the account's secret words, which must stay out of the journal.
    subprocess.run(command(chain, "init") + ["--rpc.addr", "127.0.0.1", "--rpc.port", str(port)], check=True, stdout=subprocess.DEVNULL)
    with open("token.new", "w") as token:
        subprocess.run(command(chain, "auth", "write"), check=True, stdout=token)
        os.fsync(token.fileno())
    os.replace("token.new", TOKEN)


def use_headers(folder: Path) -> None:
    folder.mkdir(exist_ok=True)
    (STORE / "data").unlink(missing_ok=True)
    (STORE / "data").symlink_to(".." / folder)


def await_height(node: subprocess.Popen[bytes], port: int, method: str, least: int) -> int:
    while node.poll() is None:
        if (answer := ask(port, method)) and (height := int(answer["header"]["height"])) >= least:
            return height
        time.sleep(0.5)
    fail(f"celestia has ended with the status {node.returncode} before it had the chain's newest headers")


def fetch_newest_headers(chain: str, options: list[str], folder: Path, kept: int) -> None:
    """The height comes from the peers that the node trusts anyway. It listens on another port, so that nobody takes it for ready."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    options = [*options, "--rpc.port", str(port)]
    new, config = HEADERS / ".new", HEADERS / ".config.toml"

    shutil.rmtree(new, ignore_errors=True)
    use_headers(new)
    with started(chain, options) as node:
        head = await_height(node, port, "header.NetworkHead", 1)

    first = max(1, head - kept)
    say(f"{chain} is at height {head}; leaving out the headers before {first}")
    text, found = re.subn(r"(?m)^(\s*SyncFromHeight) = .*", rf"\1 = {first}", (STORE / "config.toml").read_text())
    if found != 1:
        fail("this release of celestia-node has no SyncFromHeight, so it cannot skip the sync")
    config.write_text(text)
    shutil.rmtree(new)
    use_headers(new)
    with started(chain, [*options, "--node.config", str(config)]) as node:
        await_height(node, port, "header.LocalHead", head)
    config.unlink()
    os.sync()
    new.rename(folder)


def choose_headers(chain: str, options: list[str], kept: int) -> None:
    data, folder = STORE / "data", HEADERS / chain
    HEADERS.mkdir(exist_ok=True)
    if data.is_dir() and not data.is_symlink():  # as `init` makes it
        if any(data.iterdir()):
            data.rename(folder)
        else:
            data.rmdir()
    if kept and not folder.exists():
        fetch_newest_headers(chain, options, folder, kept)
    use_headers(folder)


# ---- endpoints ----


def parts(endpoint: str) -> tuple[bool, str, int]:
    found = ENDPOINT.fullmatch(endpoint)
    if not found or not 0 < int(found[3]) < 65536:
        fail(f"{endpoint!r} in DSDN_CELESTIA_ENDPOINTS is not HOST:PORT or tls://HOST:PORT")
    return bool(found[1]), found[2], int(found[3])


def core_options(endpoint: str) -> list[str]:
    has_tls, host, port = parts(endpoint)
    return ["--core.ip", host, "--core.port", str(port)] + ["--core.tls"] * has_tls


def accepts(endpoint: str) -> bool:
    try:
        socket.create_connection(parts(endpoint)[1:], timeout=5).close()
    except (OSError, UnicodeError):
        return False
    return True


def watch(node: subprocess.Popen[bytes], port: int, others: list[str], patience_s: float) -> bool:
    """Returns when the node has ended, or should try one of the others. False: it never had a balance, which needs its endpoint."""
    has_worked, worked = False, time.monotonic()
    while node.poll() is None:
        time.sleep(patience_s / 12)
        if ask(port, "state.Balance") or node.poll() is not None:
            has_worked, worked = has_worked or node.returncode is None, time.monotonic()
        elif time.monotonic() > worked + patience_s and ask(port, "header.SyncState") and any(map(accepts, others)):
            break
    return has_worked


def serve(chain: str, options: list[str], port: int, endpoints: list[str], patience_s: float) -> NoReturn:
    useless: set[str] = set()  # since the last one that worked
    while True:
        endpoint = next((each for each in endpoints if each not in useless and accepts(each)), None)
        if endpoint:
            say(f"using the consensus endpoint {endpoint}")
        elif endpoints:
            say(f"none of the consensus endpoints works ({', '.join(endpoints)}), so the node can read, but not post")
        with started(chain, options + core_options(endpoint) if endpoint else options) as node:
            if endpoints:
                has_worked = watch(node, port, [each for each in endpoints if each != endpoint], patience_s)
            if not endpoints or (not endpoint and node.returncode is not None):
                fail(f"celestia has ended with the status {node.wait()}")
        useless = useless | {endpoint} if endpoint and not has_worked else set()
        if endpoint:
            endpoints = [each for each in endpoints if each != endpoint] + [endpoint]


def count(name: str, default: int) -> int:
    if (text := os.environ.get(name)) and not re.fullmatch(r"[1-9][0-9]{0,8}", text):
        fail(f"{name} must be a whole number above 0")
    return int(text or default)


def main() -> None:
    if sys.argv[1:2] not in (["init"], ["run"]):
        sys.exit(__doc__)
    options = sys.argv[2:]
    chain, endpoints = os.environ.get("DSDN_CELESTIA_NETWORK", ""), os.environ.get("DSDN_CELESTIA_ENDPOINTS", "").split()
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("--rpc.port", dest="port", type=int, default=26658)
    port = parser.parse_known_args(options)[0].port
    if not re.fullmatch(r"[A-Za-z0-9][\w.-]*", chain) or chain in ("mocha", "mainnet"):
        fail("DSDN_CELESTIA_NETWORK must be the ID of one chain, such as mocha-5 or celestia")
    for endpoint in endpoints:
        parts(endpoint)
    # A token in --core.xtoken.path would go to every endpoint.
    if endpoints and any(option.startswith("--core.") for option in options):
        fail("give either DSDN_CELESTIA_ENDPOINTS or the options --core.*")

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    try:
        if sys.argv[1] == "init":
            make_store(chain, port)
            return
        choose_headers(chain, options, count("DSDN_CELESTIA_SKIP_SYNC", 0))
        serve(chain, options, port, endpoints, count("DSDN_CELESTIA_PATIENCE", 60))
    except (OSError, subprocess.CalledProcessError) as error:
        fail(str(error))


main()
