"""Writes CAR files into the current directory, for test_sites.sh and as seeds of tests/corpus/car.

usage: make_car.py BYTES, the size of the largest block of good.car
"""
import hashlib
import struct
import sys


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def section(data):
    return varint(len(data)) + data


def raw_cid(code, digest):
    return b'\x01\x55' + varint(code) + section(digest)


def sha2(block):
    return raw_cid(0x12, hashlib.sha256(block).digest()), block


def car(roots, blocks):
    links = b''.join(b'\xd8\x2a\x58' + bytes([len(root) + 1, 0]) + root for root in roots)
    header = b'\xa2\x65roots' + bytes([0x80 + len(roots)]) + links + b'\x67version\x01'
    return section(header) + b''.join(section(cid + block) for cid, block in blocks)


def main():
    hello = sha2(b'hello world')
    directory = b'\x12\x20' + hashlib.sha256(b'\x0a\x02\x08\x01').digest(), b'\x0a\x02\x08\x01'
    blake = raw_cid(0xb220, hashlib.blake2b(b'blake', digest_size=32).digest()), b'blake'
    large = sha2(hashlib.shake_128(b'').digest(int(sys.argv[1])))
    good = car([hello[0], directory[0]], [hello, directory, large, hello, blake, (raw_cid(0, b'inline'), b'inline'), sha2(b'')])
    files = {
        'good': good,
        'v2': section(b'\xa1\x67version\x02') + struct.pack('<16xQQQ', 56, len(good), 56 + len(good)) + bytes(5) + good + b'index',
        'wrong': car([], [blake, (hello[0], b'hello World')]),
        'sha512': car([], [(raw_cid(0x13, hashlib.sha512(b'x').digest()), b'x')]),
    }
    for name, data in files.items():
        with open(name + '.car', 'wb') as file:
            file.write(data)


main()
