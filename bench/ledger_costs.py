"""The cases of bench/ledger-sequencer --costs and --latency.  Each loads a new sequencer, or PostgreSQL, and prints a row of figures."""

import argparse
import hashlib
import http.client
import json
import math
import multiprocessing
import os
import re
import struct
import subprocess
import sys
import time
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.sharedctypes import Synchronized
from pathlib import Path

from dsdn.ledger import Key
from ledger_load import DRAIN_S, FLOODS, PURSES, Sequencer, pay

ROOT = Path(__file__).resolve().parent.parent
REQUEST_PAYMENTS = 1000
STEADY_RATE = 3000
WARM_UP_S = 3
LATENCY_RATIO_MAX = 3
TRANSPORTS = {"http": "", "https": ", over TLS"}
DRIVERS = {"Node": ["node", str(ROOT / "bench/ledger_latency.mjs")], "Python": [sys.executable, str(ROOT / "bench/ledger_latency.py")]}
PAYMENT = struct.Struct("<IIQ")
BUSY = {"POOL_FULL", "AUTHOR_FULL", "NONCE_FAR"}
POSTGRES_FIGURES = Path("postgres.json")
MISSED = Path("missed")
POSTGRES_SCHEMA = """
    CREATE TABLE purse (id integer PRIMARY KEY, coins bigint NOT NULL);
    CREATE TABLE audit (id bigserial PRIMARY KEY, at timestamptz DEFAULT now(), payer integer, payee integer, amount bigint);
    INSERT INTO purse SELECT id, 1000000 FROM generate_series(0, {purses} - 1) id; ANALYZE"""
# One prepared statement is the cheapest form.  Payers and payees are different purses, so that nothing deadlocks.
POSTGRES_PURSES = f"\\set payer random(0, {PURSES // 2 - 1})\n\\set payee random({PURSES // 2}, {PURSES - 1})"
POSTGRES_PAYMENT = """
WITH debit AS (UPDATE purse SET coins = coins - 1 WHERE id = :payer AND coins >= 1 RETURNING id),
     credit AS (UPDATE purse SET coins = coins + 1 WHERE id = :payee AND EXISTS (SELECT FROM debit) RETURNING id)
INSERT INTO audit (payer, payee, amount) SELECT :payer, id, 1 FROM credit;
"""


def numbered_key(number: int) -> Key:
    return Key.from_seed(hashlib.sha256(b"payer %d" % number).hexdigest())


def wait_until_applied(sequencer: Sequencer, count: int) -> None:
    deadline = time.monotonic() + DRAIN_S
    while (applied := sequencer.applied()) < count:
        if time.monotonic() > deadline:
            sys.exit(f"only {applied} of {count} events were applied")
        time.sleep(0.05)


def open_purses(sequencer: Sequencer, count: int) -> None:
    key = Key.from_seed(Path("app.key").read_text())
    for nonce, first in enumerate(range(0, count, PURSES), 1):
        events = [{"type": "Opened", "payload": {"id": i}} for i in range(first, min(first + PURSES, count))]
        submit(sequencer, sequencer.ledger.sign(key, events, nonce=nonce, atomic=False).bytes)
    wait_until_applied(sequencer, count)


def signed_requests(sequencer: Sequencer, key_count: int, count: int, purses: int, size: int) -> list[bytes]:
    head = sequencer.frame(FLOODS["accepted"])[: -PAYMENT.size]
    keys = [numbered_key(number) for number in range(min(key_count, count))]

    def payment(i: int) -> bytes:
        return sequencer.sign(
            keys[i % key_count], 1 + i // key_count, head + PAYMENT.pack(i * 2654435761 % purses, (7 * i + 1) % purses, 1)
        )

    return [b"".join(map(payment, range(first, min(first + size, count)))) for first in range(0, count, size)]


def submit(sequencer: Sequencer, request: bytes) -> None:
    """What was refused for lack of room is sent again, before anything else."""
    deadline = time.monotonic() + DRAIN_S
    while refused := (answer := sequencer.call("/bundles", request))["refused"]:
        if refused[0]["code"] not in BUSY or time.monotonic() > deadline:
            sys.exit(f"refused: {refused[0]}")
        size = len(request) // (len(answer["accepted"]) + len(refused))
        request = b"".join(request[size * r["index"] : size * (r["index"] + 1)] for r in refused)
        time.sleep(0.2)


def seconds_of(processes: Iterable[Path]) -> float:
    """With their children that have ended."""
    fields = (field for process in processes for field in (process / "stat").read_text().rpartition(")")[2].split()[11:15])
    return sum(map(int, fields)) / os.sysconf("SC_CLK_TCK")


def sql(statements: str) -> str:
    return subprocess.check_output(["psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-c", statements], text=True)


def measure_postgres(options: argparse.Namespace) -> None:
    def server_seconds() -> float:
        time.sleep(0.5)  # for the sessions to end
        children = Path(f"/proc/{options.pid}/task/{options.pid}/children").read_text().split()
        return seconds_of(Path("/proc", pid) for pid in [options.pid, *children])

    sql(POSTGRES_SCHEMA.format(purses=PURSES))
    Path("payment.sql").write_text(POSTGRES_PURSES + POSTGRES_PAYMENT)
    before, clients = server_seconds(), 8
    command = f"pgbench -n -M prepared -f payment.sql -c {clients} -t {options.count // clients}"
    report = subprocess.check_output(command.split(), text=True)
    rate, used = float(re.findall(r"tps = ([\d.]+)", report)[0]), server_seconds() - before
    cost_us = 1e6 * used / int(sql("SELECT count(*) FROM audit"))
    POSTGRES_FIGURES.write_text(json.dumps([cost_us, rate]))
    print(f"PostgreSQL, with an audit row | Rate = {rate:.0f} payments/s | CPU time of a payment = {cost_us:.1f} µs")


def report_cost(title: str, count: int, seconds: float, used: float) -> None:
    (their_us, their_rate), cost_us, rate = json.loads(POSTGRES_FIGURES.read_text()), 1e6 * used / count, count / seconds
    print(
        f"{title} | Rate = {rate:.0f} payments/s | CPU time of a payment = {cost_us:.1f} µs",
        f"| Rate against PostgreSQL's = {rate / their_rate:.2f} | CPU time against PostgreSQL's = {cost_us / their_us:.2f}",
    )


def copy_client() -> str:
    Path("ledger.mjs").write_bytes((ROOT / "sdks/node/ledger.js").read_bytes())
    return "ledger.mjs"


def measure_client(sequencer: Sequencer, options: argparse.Namespace) -> None:
    open_purses(sequencer, PURSES)
    before = sequencer.processor_seconds()
    command = ["node", str(ROOT / "bench/ledger_client.mjs"), copy_client(), sequencer.url, "app.key", str(options.count), str(PURSES)]
    seconds = float(subprocess.check_output(command))
    if sequencer.applied() != PURSES + options.count:
        sys.exit(f"{options.count} calls have made {sequencer.applied() - PURSES} payments")
    report_cost("One Node client, one payment a call", options.count, seconds, sequencer.processor_seconds() - before)


def measure_full_requests(sequencer: Sequencer, options: argparse.Namespace) -> None:
    """The time runs from the first request until the last payment has been read back from Celestia."""
    open_purses(sequencer, PURSES)
    requests = signed_requests(sequencer, options.keys, options.count, PURSES, REQUEST_PAYMENTS)
    before, begun = sequencer.processor_seconds(), time.monotonic()
    for request in requests:
        submit(sequencer, request)
    wait_until_applied(sequencer, PURSES + options.count)
    report_cost(f"Full requests, {options.keys:,} keys", options.count, time.monotonic() - begun, sequencer.processor_seconds() - before)


def probe(url: str, longest: "Synchronized[float]") -> None:
    connection = http.client.HTTPConnection(url.removeprefix("http://"))
    while True:
        begun = time.monotonic()
        connection.request("GET", "/row/purse?key=1")
        response = connection.getresponse()
        if response.status != 200 or not response.read():
            sys.exit(f"a read got status {response.status}")
        longest.value = max(longest.value, time.monotonic() - begun)
        time.sleep(0.001)


def measure_pause(sequencer: Sequencer, options: argparse.Namespace) -> None:
    """One process reads a row again and again, while payments arrive and somebody asks for proofs."""
    open_purses(sequencer, options.rows)
    size, longest_submission = STEADY_RATE // 50, 0.0
    requests = signed_requests(sequencer, 8, options.count, options.rows, size)
    first_batch = sequencer.metric("log_next")
    context = multiprocessing.get_context("fork")
    longest_read = context.Value("d", 0.0)
    prober = context.Process(target=probe, args=(sequencer.url, longest_read), daemon=True)
    prober.start()
    with ThreadPoolExecutor(1) as thread:
        proofs, begun = [], time.monotonic()
        for number, request in enumerate(requests):
            time.sleep(max(0, begun + number * size / STEADY_RATE - time.monotonic()))
            if number % 250 == 0:
                proofs.append(thread.submit(sequencer.call, "/row/purse?key=1&proof=true"))
            sent = time.monotonic()
            submit(sequencer, request)
            longest_submission = max(longest_submission, time.monotonic() - sent)
    wait_until_applied(sequencer, options.rows + options.count)
    if not prober.is_alive() or not all("proof" in proof.result() for proof in proofs):
        sys.exit("a read has failed")
    prober.terminate()
    if not any(int(file.name.partition(".")[0]) > first_batch for file in Path("a/log/checkpoints").glob("[0-9]*")):
        sys.exit("the run was too short for a checkpoint")
    print(
        f"{options.rows:,} rows, {STEADY_RATE:,} payments a second | Longest read = {1000 * longest_read.value:.1f} ms",
        f"| Longest submission = {1000 * longest_submission:.1f} ms",
    )


def measure_steady(sequencer: Sequencer, options: argparse.Namespace) -> None:
    """bench/ledger-sequencer ends the row with the time of a restart."""
    open_purses(sequencer, PURSES)
    seconds = options.count // STEADY_RATE
    longest_wait = pay(sequencer, Key.from_seed(Path("app.key").read_text()), STEADY_RATE, seconds)
    if sequencer.applied() != PURSES + seconds * STEADY_RATE:
        sys.exit("payments were rejected")
    print(
        f"{seconds} s at {STEADY_RATE:,} a second | Longest wait = {longest_wait:.1f} s | Memory = {sequencer.megabytes('VmHWM')} MB",
        end="",
    )


def time_payments(
    title: str, options: argparse.Namespace, program: list[str], *server: str, theirs: list[float] | None = None
) -> list[float]:
    """Gives the median and the 99th percentile after the warm-up.  `theirs` are PostgreSQL's."""
    result = json.loads(subprocess.check_output([*program, *map(str, (payment_count(options), options.rate, options.rows)), *server]))
    times = sorted(result["ms"][options.rate * WARM_UP_S :])
    median, tail = (times[math.ceil(len(times) * part) - 1] for part in (0.5, 0.99))
    row = f"{title} | Median = {median:.2f} ms | 99th percentile = {tail:.1f} ms | Client's CPU time = {result['cpu_us']:.0f} µs"
    if theirs:
        row += f" | Median against PostgreSQL's = {median / theirs[0]:.1f} | 99th percentile against it = {tail / theirs[1]:.1f}"
    print(row, flush=True)
    if result["late"]:
        print(f"{result['late']} of these payments got no preconfirmation")
    return [median, tail]


def payment_count(options: argparse.Namespace) -> int:
    return int(options.rate * (WARM_UP_S + options.seconds))


def measure_postgres_latency(options: argparse.Namespace) -> None:
    sql(POSTGRES_SCHEMA.format(purses=options.rows))
    Path("payment.sql").write_text(POSTGRES_PAYMENT.replace(":payer", "$1").replace(":payee", "$2"))
    figures = {}
    for scheme, over in TRANSPORTS.items():
        sql("CHECKPOINT")
        figures[scheme] = time_payments(f"PostgreSQL{over}", options, DRIVERS["Node"], "postgres", scheme)
    if int(sql("SELECT count(*) FROM audit")) != len(TRANSPORTS) * payment_count(options):
        sys.exit("PostgreSQL has not made every payment")
    POSTGRES_FIGURES.write_text(json.dumps(figures))


def wait_for_preconfirmations(sequencer: Sequencer) -> None:
    deadline = time.monotonic() + DRAIN_S
    while reason := sequencer.call("/ledger")["no_preconfirmations"]:
        if time.monotonic() > deadline:
            sys.exit(f"the sequencer gives no preconfirmations: {reason}")
        time.sleep(0.1)


def measure_latency(sequencer: Sequencer, options: argparse.Namespace) -> None:
    """A payment without a preconfirmation counts with its wait for Celestia."""
    if not sequencer.applied():
        open_purses(sequencer, options.rows)
    scheme = sequencer.url.partition(":")[0]
    theirs = json.loads(POSTGRES_FIGURES.read_text())[scheme]
    for name, client in ("Node", ["ledger", copy_client()]), ("Python", []):
        wait_for_preconfirmations(sequencer)
        expected = sequencer.applied() + payment_count(options)
        title = f"A ledger, from {name}{TRANSPORTS[scheme]}"
        median, _ = time_payments(title, options, DRIVERS[name], *client, sequencer.url, "app.key", theirs=theirs)
        wait_until_applied(sequencer, expected)
        if sequencer.applied() != expected:
            sys.exit(f"{sequencer.applied() - expected} payments too many were made")
        if (name, scheme) == ("Node", "http") and median > LATENCY_RATIO_MAX * theirs[0]:
            print(f"MISSED: that median should be at most {LATENCY_RATIO_MAX} times PostgreSQL's")
            MISSED.touch()


def main() -> None:
    cases = {
        "client": measure_client,
        "full": measure_full_requests,
        "pause": measure_pause,
        "steady": measure_steady,
        "latency": measure_latency,
    }
    parser = argparse.ArgumentParser()
    parser.add_argument("case", choices=["keys", "postgres", "postgres-latency", *cases])
    parser.add_argument("--url")
    parser.add_argument("--pid")
    for name, default in {"--count": None, "--keys": None, "--rows": 300_000, "--rate": 1000, "--seconds": 15}.items():
        parser.add_argument(name, type=int, default=default)
    options = parser.parse_args()
    if options.case == "keys":
        print(",".join(numbered_key(number).public_key for number in range(options.keys)))
    elif options.case == "postgres":
        measure_postgres(options)
    elif options.case == "postgres-latency":
        measure_postgres_latency(options)
    else:
        cases[options.case](Sequencer(options.url, options.pid), options)


main()
