"""Waits until each HOST:PORT answers /ready with 200. Usage: await_ready.py SECONDS HOST:PORT..."""

import http.client
import sys
import time


def trouble(address: str) -> str | None:
    connection = http.client.HTTPConnection(address, timeout=10)
    try:
        connection.request("GET", "/ready")
        response = connection.getresponse()
        return None if response.status == 200 else f"is not ready: {response.read(300)!r}"
    except (OSError, http.client.HTTPException) as error:
        return f"does not answer: {error}"
    finally:
        connection.close()


def main() -> None:
    end = time.monotonic() + int(sys.argv[1])
    while troubles := [f"{address} {why}" for address in sys.argv[2:] if (why := trouble(address))]:
        if time.monotonic() > end:
            advice = "No further machine is changed. If a change is the remedy, run the playbook with -e dsdn_force=true."
            sys.exit("\n".join([*troubles, advice]))
        time.sleep(0.5)


main()
