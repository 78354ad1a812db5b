"""Opens the link to a standby as a sequencer would, but with any key, and prints what the standby says.

usage: caller.py HOST:PORT KEY_FILE GENESIS_HASH EPOCH
"""

import socket
import ssl
import struct
import subprocess
import sys
from pathlib import Path

OPEN, DATA, CLOSE, KIND = 1, 2, 5, 0x4C
PKCS8 = bytes.fromhex("302e020100300506032b657004220420")

address, key_file, genesis, epoch = sys.argv[1:]
Path("caller.der").write_bytes(PKCS8 + bytes.fromhex(Path(key_file).read_text().strip()))
subprocess.run("openssl pkey -inform DER -in caller.der -out caller.pem".split(), check=True)
subprocess.run("openssl req -x509 -subj /CN=any -key caller.pem -out caller.crt".split(), check=True)

context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname = False
context.verify_mode = ssl.CERT_NONE
context.load_cert_chain("caller.crt", "caller.pem")
context.set_alpn_protocols(["dsdn-svc/1"])
host, port = address.split(":")
with context.wrap_socket(socket.create_connection((host, int(port)))) as link:
    head = bytes.fromhex(genesis) + struct.pack("<Q", int(epoch))
    try:
        link.sendall(struct.pack("<BBHI", OPEN, KIND, len(head), 1) + head)
        frame = link.recv(4096)
    except OSError:
        frame = b""
print("closed" if not frame else {DATA: "welcome", CLOSE: frame[8:].decode()}[frame[0]])
