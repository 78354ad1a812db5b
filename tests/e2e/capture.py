"""Captures all packets on some interfaces while a command runs, and prints how many there were and how often they contain a text.

usage: capture.py TEXT INTERFACE,... COMMAND...

The kernel writes into ring buffers that are read only at the end, so a slow machine loses nothing.
"""
import mmap
import socket
import struct
import subprocess
import sys

ETH_P_ALL, SOL_PACKET, PACKET_RX_RING, PACKET_STATISTICS, PACKET_VERSION, TPACKET_V3 = 3, 263, 5, 6, 10, 2
BLOCK, BLOCKS, FRAME, RETIRE_MS = 1 << 18, 64, 1 << 11, 60000


def open_ring(interface):
    packets = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    packets.setsockopt(SOL_PACKET, PACKET_VERSION, TPACKET_V3)
    packets.setsockopt(SOL_PACKET, PACKET_RX_RING, struct.pack('7I', BLOCK, BLOCKS, FRAME, BLOCK * BLOCKS // FRAME, RETIRE_MS, 0, 0))
    packets.bind((interface, ETH_P_ALL))
    return packets, mmap.mmap(packets.fileno(), BLOCK * BLOCKS)


rings = [open_ring(interface) for interface in sys.argv[2].split(',')]
subprocess.run(sys.argv[3:], stdout=sys.stderr, check=True)
seen = matches = 0
for packets, ring in rings:
    count, dropped, _ = struct.unpack('3I', packets.getsockopt(SOL_PACKET, PACKET_STATISTICS, 12))
    if dropped:
        sys.exit(f'{dropped} packets did not fit into the buffer')
    seen += count
    matches += ring[:].count(sys.argv[1].encode())
print(f'{{"packets":{seen},"matches":{matches}}}')
