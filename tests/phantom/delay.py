"""Relays the links between the hosts of a lab, and delays them as the distances between four regions would.

usage: delay.py PORT HOST_ADDRESS=PUBLIC_ADDRESS...

The hosts are dealt to the regions in turn.  The public addresses must belong to this machine.
"""

import asyncio
import contextlib
import functools
import sys

# One way, in milliseconds, between us-east, eu-west, ap-southeast and sa-east.
DELAYS_MS = ((1, 40, 110, 60), (40, 1, 85, 90), (110, 85, 1, 160), (60, 90, 160, 1))
PORT = int(sys.argv[1])
PUBLIC = dict(pair.split("=") for pair in sys.argv[2:])
REGION = {host: number % len(DELAYS_MS) for number, host in enumerate(PUBLIC)}


async def carry(reader, writer, delay):
    loop = asyncio.get_running_loop()
    queue = asyncio.Queue()

    async def deliver():
        while item := await queue.get():
            await asyncio.sleep(item[0] - loop.time())
            if not writer.is_closing():
                writer.write(item[1])
        writer.close()

    delivery = asyncio.create_task(deliver())
    with contextlib.suppress(OSError):
        while data := await reader.read(1 << 16):
            queue.put_nowait((loop.time() + delay, data))
    queue.put_nowait(None)
    await delivery


async def relay(target, reader, writer):
    source = writer.get_extra_info("peername")[0]
    delay = DELAYS_MS[REGION[source]][REGION[target]] / 1000
    try:
        far_reader, far_writer = await asyncio.open_connection(target, PORT, local_addr=(PUBLIC[source], 0))
    except OSError:
        writer.close()
        return
    await asyncio.gather(carry(reader, far_writer, delay), carry(far_reader, writer, delay))


async def main():
    servers = [await asyncio.start_server(functools.partial(relay, host), PUBLIC[host], PORT) for host in PUBLIC]
    print("listening", flush=True)
    await asyncio.gather(*(server.serve_forever() for server in servers))


asyncio.run(main())
