"""Checks the way of an alert on the machine that sends them. Usage: send_alert.py SECONDS MACHINE..."""

import json
import re
import sys
import time
import urllib.request
from collections.abc import Callable
from typing import Any

PROMETHEUS, ALERTMANAGER = "http://127.0.0.1:9090/api/v1", "http://127.0.0.1:9093"
DELIVERY_S = 120


def fetch(url: str, body: Any = None) -> str:
    request = urllib.request.Request(url, body and json.dumps(body).encode(), {"Content-Type": "application/json"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30) as response:
        return str(response.read().decode())


def prometheus(route: str) -> Any:
    return json.loads(fetch(f"{PROMETHEUS}/{route}"))["data"]


def wait(trouble: Callable[[], str | None], seconds: int) -> None:
    end = time.monotonic() + seconds
    while True:
        try:
            why = trouble()
        except OSError as error:
            why = f"Prometheus or Alertmanager does not answer: {error}"
        if not why:
            return
        if time.monotonic() > end:
            sys.exit(why)
        time.sleep(1)


def unwatched() -> str | None:
    targets = {target["labels"]["instance"].rpartition(":")[0]: target for target in prometheus("targets")["activeTargets"]}
    for machine in sys.argv[2:]:
        if machine not in targets:
            return f"Prometheus does not know {machine}; run pilot.yml"
        if targets[machine]["health"] != "up":
            return f"Prometheus cannot read {machine}; open its port to this machine: {targets[machine]['lastError']}"
    if not prometheus("rules")["groups"] or not prometheus("alertmanagers")["activeAlertmanagers"]:
        return "Prometheus has no rules, or no Alertmanager; run pilot.yml"
    return None


def delivered() -> float:
    """The requests that have succeeded. A failure is counted just after its latency, so ask twice."""
    page = fetch(f"{ALERTMANAGER}/metrics")
    ended, failed = (
        sum(map(float, re.findall(rf"^alertmanager_notification_{name}\S* (\S+)$", page, re.MULTILINE)))
        for name in ("latency_seconds_count", "requests_failed_total")
    )
    return ended - failed


def main() -> None:
    patience_s = int(sys.argv[1])
    wait(unwatched, patience_s)
    before = delivered()
    labels = {"alertname": "DsdnTest", "test": str(time.time_ns()), "severity": "ticket"}
    fetch(f"{ALERTMANAGER}/api/v2/alerts", [{"labels": labels, "annotations": {"summary": "a test of DSDN's alerts"}}])
    refused = "The receiver has not taken the alert. Check dsdn_alert_receiver, and see `journalctl -u prometheus-alertmanager`."
    wait(lambda: None if min(delivered(), delivered()) > before else refused, min(patience_s, DELIVERY_S))
    print(f"Prometheus reads all {len(sys.argv) - 2} machines, and the receiver has taken the alert DsdnTest.")
    for alert in prometheus("alerts")["alerts"]:
        print(f"{alert['state']}: {alert['labels']['alertname']}: {alert['annotations'].get('summary', '')}")


main()
