"""Accepts TLS on a loopback port, which it prints as JSON, and forwards each connection to a plain port.

usage: tls_front.py CERTIFICATE KEY PORT
"""

import asyncio
import contextlib
import ssl
import sys


async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.closing(writer), contextlib.suppress(OSError):
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()


async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    from_server, to_server = await asyncio.open_connection("127.0.0.1", int(sys.argv[3]))
    await asyncio.gather(copy(reader, to_server), copy(from_server, writer))


async def main() -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(sys.argv[1], sys.argv[2])
    server = await asyncio.start_server(forward, "127.0.0.1", 0, ssl=context)
    print(f'{{"port":{server.sockets[0].getsockname()[1]}}}', flush=True)
    await server.serve_forever()


asyncio.run(main())
