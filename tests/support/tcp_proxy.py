#!/usr/bin/env python3
"""Forwards connections from a loopback port to the host of a URL, and prints the port.

usage: tcp_proxy.py URL PORT     with 0, the system chooses the port
"""

import asyncio
import contextlib
import sys
from urllib.parse import urlsplit


async def copy(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
    with contextlib.closing(target), contextlib.suppress(OSError):
        while data := await source.read(65536):
            target.write(data)
            await target.drain()


async def serve(url: str, port: int) -> None:
    upstream = urlsplit(url)

    async def forward(from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        with contextlib.closing(to_client), contextlib.suppress(OSError):
            from_server, to_server = await asyncio.open_connection(upstream.hostname, upstream.port or 80)
            await asyncio.gather(copy(from_client, to_server), copy(from_server, to_client))

    server = await asyncio.start_server(forward, "127.0.0.1", port)
    print(server.sockets[0].getsockname()[1], flush=True)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(serve(sys.argv[1], int(sys.argv[2])))
