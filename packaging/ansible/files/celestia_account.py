"""Waits for this machine's Celestia light node, and prints its account as JSON. Usage: celestia_account.py SECONDS

The exit status is 0 if the node has synced and knows its balance, 6 if it is still syncing after five minutes, and 1 if it
has made no progress for SECONDS.
"""

import calendar
import http.client
import json
import sys
import time
from pathlib import Path
from typing import Any

TOKEN = Path("/var/lib/dsdn-celestia/token.write")
ROUND_S = 300
FRESH_S = 120  # the age of the newest header of a node that has synced


class NoAnswer(Exception):
    pass


def ask(method: str) -> Any:
    connection = http.client.HTTPConnection("127.0.0.1:26658", timeout=30)
    try:
        headers = {"Authorization": "Bearer " + TOKEN.read_text().split()[-1], "Content-Type": "application/json"}
        connection.request("POST", "/", json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": []}), headers)
        answer = json.load(connection.getresponse())
    except (OSError, ValueError, http.client.HTTPException) as error:
        raise NoAnswer(f"it does not answer {method}: {error}") from error
    finally:
        connection.close()
    if "result" not in answer:
        advice = "; check --core.ip, --core.port and --core.tls" if method.startswith("state.") else ""
        raise NoAnswer(f"it refuses {method}: {answer.get('error')}{advice}")
    return answer["result"]


def main() -> None:
    begun = moved = time.monotonic()
    height = None
    while True:
        try:
            head, sync = ask("header.LocalHead")["header"], ask("header.SyncState")
            if height is not None and sync["height"] > height and sync["height"] < sync["to_height"]:
                moved = time.monotonic()
            height = sync["height"]
            age_s = time.time() - calendar.timegm(time.strptime(head["time"][:19], "%Y-%m-%dT%H:%M:%S"))
            if height + 2 < sync["to_height"] or age_s > FRESH_S:
                raise NoAnswer(
                    f"it is at height {height} of {sync['to_height']} on {head['chain_id']}, and its newest header is {age_s:.0f} s old; "
                    "a node that stands still has no peers, or is too old a release for this chain"
                )
            utia = int(ask("state.Balance")["amount"])
            print(json.dumps({"address": ask("state.AccountAddress"), "chain": head["chain_id"], "utia": utia}))
            return
        except NoAnswer as why:
            if time.monotonic() > moved + int(sys.argv[1]):
                sys.exit(f"The light node is not usable: {why}. See `journalctl -u dsdn-celestia`.")
            if moved > begun + ROUND_S:
                print(f"The light node is still syncing: {why}", file=sys.stderr)
                sys.exit(6)
        time.sleep(1)


main()
