#!/usr/bin/env python3
"""Stands in for Celestia's programs. dsdn-devnet has the blocks, and this adds the accounts and a light node's store.

    celestia.py consensus CHAIN HOST:PORT   a consensus endpoint; all that run in one folder share the accounts in its file `accounts`
    celestia.py light ...                   as celestia-node's program; it passes all but state.* on to the devnet at DEVNET

An endpoint also takes `faucet [ADDRESS, UTIA]`, and `lose [N]`: the Nth transfer from now fails, but lands before its sender's next one.
It follows the source of celestia-node v0.32.1. To compare it with the real programs, run `tests/e2e/celestia-test DIR pilot`.
"""

import argparse
import fcntl
import http.client
import json
import os
import re
import secrets
import sys
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

DEVNET = os.environ.get("DEVNET", "")
DEVNET_TOKEN = os.environ.get("DEVNET_TOKEN", "none")
FEE_UTIA = 3000


def post(address: str, body: bytes, authorization: str = "Bearer " + DEVNET_TOKEN) -> tuple[int, bytes]:
    connection = http.client.HTTPConnection(address)
    try:
        connection.request("POST", "/", body, {"Authorization": authorization, "Content-Type": "application/json"})
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


def ask(address: str, method: str, *params: Any) -> Any:
    answer = json.loads(post(address, json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).encode())[1])
    if "error" in answer:
        raise OSError(answer["error"]["message"])
    return answer["result"]


def serve(host: str, port: int, answer: Callable[[str, list[Any]], Any]) -> None:
    """What `answer` leaves with NotImplemented goes to the devnet."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            call = json.loads(body)
            try:
                result = answer(call["method"], call["params"]) if isinstance(call, dict) else NotImplemented
                if result is NotImplemented:
                    status, body = post(DEVNET, body, self.headers["Authorization"] or "")
                else:
                    status, body = 200, json.dumps({"jsonrpc": "2.0", "id": call["id"], "result": result}).encode()
            except OSError as error:
                status, body = 200, json.dumps({"jsonrpc": "2.0", "id": call["id"], "error": {"code": 1, "message": str(error)}}).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: Any) -> None:
            pass

    ThreadingHTTPServer.request_queue_size = 128
    ThreadingHTTPServer.handle_error = lambda *_: None  # type: ignore[method-assign]
    ThreadingHTTPServer((host, port), Handler).serve_forever()


# ---- the consensus endpoint ----


def account_step(state: dict[str, Any], method: str, params: list[Any]) -> Any:
    def land(sender: str, to: str, utia: int) -> None:
        if state.get(sender, 0) < utia + FEE_UTIA:
            raise OSError("insufficient funds")
        state[sender] -= utia + FEE_UTIA
        state[to] = state.get(to, 0) + utia

    if method == "balance":
        return {"denom": "utia", "amount": str(state.get(params[0], 0))}
    if method == "faucet":
        state[params[0]] = state.get(params[0], 0) + params[1]
    elif method == "lose":
        state["lose"] = params[0]
    else:
        if held := state.pop("mempool", None):
            land(*held)
        state["lose"] = state.get("lose", 0) - 1
        if state["lose"] == 0:
            state["mempool"] = params
            raise OSError("transaction with hash 00 not found")
        land(*params)
    return True


def consensus(chain: str, address: str) -> None:
    def answer(method: str, params: list[Any]) -> Any:
        if method == "chain":
            return chain
        with open("accounts", "a+") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            file.seek(0)
            state = json.loads(file.read() or "{}")
            try:
                return account_step(state, method, params)
            finally:
                file.truncate(0)
                json.dump(state, file)

    host, port = address.split(":")
    serve(host, int(port), answer)


# ---- the light node ----


def start(store: Path, given: dict[str, Any]) -> None:
    chain = "mocha-5" if given["p2p.network"] == "mocha" else given["p2p.network"]
    core = given["core.ip"] and f"{given['core.ip']}:{given['core.port']}"
    config, account = Path(given["node.config"] or store / "config.toml").read_text(), (store / "keys/account").read_text()

    def setting(name: str) -> int:
        return int(re.findall(rf'{name} = "?(\d+)', config)[0])

    if core and ask(core, "chain") != chain:
        sys.exit("wrong network in core.ip endpoint")
    headers = store / "data/headers"
    stored, tail = headers.read_text().split() if headers.exists() else (chain, "1")
    if {stored, ask(DEVNET, "header.LocalHead")["header"]["chain_id"]} != {chain}:
        sys.exit("the stored headers, or the peers, are of another chain")
    first = setting("SyncFromHeight") or int(tail)
    headers.write_text(f"{chain} {first}")

    def answer(method: str, params: list[Any]) -> Any:
        if method == "header.Tail":
            return ask(DEVNET, "header.GetByHeight", first)
        if not core and (method.startswith("state.") or method == "blob.Submit"):
            raise OSError("node is running without state access. run with --core.ip <CORE NODE IP> to resolve")
        if method == "state.AccountAddress":
            return account
        if method in ("state.Balance", "state.BalanceForAddress"):
            return ask(core, "balance", params[0] if params else account)
        if method == "state.Transfer":
            ask(core, "transfer", account, params[0], int(params[1]))
            return {"height": int(ask(DEVNET, "header.LocalHead")["header"]["height"])}
        if method == "blob.Submit":
            ask(core, "chain")
        return NotImplemented

    serve("127.0.0.1", int(given["rpc.port"] or setting("Port")), answer)


def light() -> None:
    parser = argparse.ArgumentParser(allow_abbrev=False)
    parser.add_argument("words", nargs="+")
    for option in ("p2p.network", "node.store", "node.config", "rpc.addr", "rpc.port", "core.ip", "core.port", "log.level"):
        parser.add_argument("--" + option)
    given = vars(parser.parse_args())
    store = Path(given["node.store"] or "")
    match given["words"]:
        case ["light", "init"]:
            for folder in ("keys", "data"):
                (store / folder).mkdir(parents=True, exist_ok=True)
            (store / "config.toml").write_text(f'[RPC]\n  Port = "{given["rpc.port"]}"\n[Header.Syncer]\n    SyncFromHeight = 0\n')
            if not (store / "keys/account").exists():
                (store / "keys/account").write_text("celestia1" + secrets.token_hex(19))
                print("MNEMONIC secret words")
        case ["light", "auth", "write"]:
            print(DEVNET_TOKEN)
        case ["light", "start"]:
            start(store, given)
        case ["light", "config-update"] | ["version"]:
            pass
        case _:
            sys.exit("unknown command")


if sys.argv[1] == "consensus":
    consensus(*sys.argv[2:])
else:
    light()
