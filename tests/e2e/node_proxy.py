"""Stands at a node's registered address and forwards to the node.  What the user sees is chosen by the file `mode`:

    pass        the node itself
    plain       a listener without TLS
    FILE.pem    a listener with this certificate and key

Each connection on which the user sends anything but a handshake with the proxy adds a line to `forwarded`, and each
one that ends before that a line to `refused`.  Other clients, such as the coordinator, always get the node itself.

usage: node_proxy.py HOST PORT NODE_PORT USER_ADDRESS
"""
import select
import socket
import socketserver
import ssl
import sys
from pathlib import Path

TLS_RECORD, WEBSOCKET, GREETING = b'\x16', b'GET ', b'\0SP\0\0\x31\0\0'


def note(name, mode):
    with open(name, 'a') as file:
        print(mode, file=file)


def relay(client, first):
    with socket.create_connection(('127.0.0.1', int(sys.argv[3]))) as node:
        node.sendall(first)
        while True:
            for source in select.select([client, node], [], [])[0]:
                data = source.recv(1 << 16)
                if not data:
                    return
                (node if source is client else client).sendall(data)


def accept(client, mode):
    """Returns the connection and the client's first bytes; there are none if it has given up."""
    if mode.endswith('.pem'):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(mode)
        context.set_alpn_protocols(['dsdn-sp/1'])
        context.num_tickets = 0
        client = context.wrap_socket(client, server_side=True)
    first = client.recv(1 << 16)
    if mode == 'plain' and first.startswith((TLS_RECORD, WEBSOCKET)):  # a WebSocket would carry TLS too
        client.sendall(GREETING)
        return client, b''
    return client, first


class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        if self.client_address[0] != sys.argv[4]:
            relay(self.request, b'')
            return
        mode = Path('mode').read_text().strip()
        try:
            client, first = accept(self.request, mode)
        except OSError:
            first = b''
        note('forwarded' if first else 'refused', mode)
        if first:
            relay(client, first)


socketserver.ThreadingTCPServer.allow_reuse_address = True
with socketserver.ThreadingTCPServer((sys.argv[1], int(sys.argv[2])), Handler) as server:
    print('{}', flush=True)
    server.serve_forever()
