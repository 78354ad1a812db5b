"""ledger_latency.mjs for the Python client.  Usage: ledger_latency.py COUNT RATE PURSES URL KEY_FILE"""

import json
import sys
import time
from concurrent.futures import Future
from functools import partial
from pathlib import Path
from queue import SimpleQueue

from dsdn.ledger import Key, Sent, connect


def main() -> None:
    count, rate, purses = map(int, sys.argv[1:4])
    ledger, key = connect(sys.argv[4]), Key.from_seed(Path(sys.argv[5]).read_text())
    ends: SimpleQueue[tuple[int, float, str]] = SimpleQueue()

    def note(number: int, answer: Future[Sent]) -> None:
        ends.put((number, time.monotonic(), repr(answer.exception()) if answer.exception() else answer.result().state))

    half, begun, cpu = purses // 2, time.monotonic() + 0.5, time.process_time()
    for number in range(count):
        time.sleep(max(0, begun + number / rate - time.monotonic()))
        payload = {"payer": number * 2654435761 % half, "payee": half + number * 40503 % half, "amount": 1}
        ledger.send_async(key, {"type": "Paid", "payload": payload}, wait="preconfirmed").add_done_callback(partial(note, number))
    answers = sorted(ends.get() for _ in range(count))
    cpu_us = 1e6 * (time.process_time() - cpu) / count
    states = [state for _, _, state in answers]
    if failures := set(states) - {"preconfirmed", "included"}:
        sys.exit(f"a payment has failed: {failures.pop()}")
    ms = [1000 * (end - begun - number / rate) for number, end, _ in answers]
    print(json.dumps({"ms": ms, "late": states.count("included"), "cpu_us": cpu_us}))


main()
