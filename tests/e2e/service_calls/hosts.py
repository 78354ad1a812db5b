"""The other hosts of test_service_calls.sh.  Port 80 serves HTTP, 5432 leads to the socket in the argument, and 7 and 9 greet."""

import asyncio
import sys
from asyncio import StreamReader, StreamWriter


async def copy(reader: StreamReader, writer: StreamWriter) -> None:
    while data := await reader.read(65536):
        writer.write(data)
        await writer.drain()
    writer.close()


async def serve(reader: StreamReader, writer: StreamWriter) -> None:
    port = writer.get_extra_info("sockname")[1]
    print(f"called at {port}", flush=True)
    if port == 5432:
        from_database, to_database = await asyncio.open_unix_connection(sys.argv[1])
        await asyncio.gather(copy(reader, to_database), copy(from_database, writer))
    elif port == 80:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.0 200 OK\r\n\r\nreached")
    else:
        writer.write(b"greetings")
    writer.close()


async def main() -> None:
    servers = [await asyncio.start_server(serve, "192.0.2.7", port) for port in (7, 9, 80, 5432)]
    print("ready", flush=True)
    await servers[0].serve_forever()


asyncio.run(main())
