"""Archives, folders of days and checkpoints (docs/formats), with good checksums whatever they contain."""

from __future__ import annotations

import ctypes
import functools
import struct
from ctypes.util import find_library
from pathlib import Path

from wire import Batch, sha, tagged

BATCHES, CERTIFICATE, PROOF, TABLE = 1, 2, 4, 16  # kinds of section
SECTION_HEAD_LEN = 68

zstd = ctypes.CDLL(find_library("zstd"))
zstd.ZSTD_compress.restype = zstd.ZSTD_decompress.restype = ctypes.c_size_t


@functools.cache
def crc_table() -> list[int]:
    table = list(range(256))
    for _ in range(8):
        table = [value >> 1 ^ 0x82F63B78 * (value & 1) for value in table]
    return table


def crc(data: bytes) -> bytes:
    table, value = crc_table(), 0xFFFFFFFF
    for byte in data:
        value = table[value & 255 ^ byte] ^ value >> 8
    return struct.pack("<I", value ^ 0xFFFFFFFF)


def compress(content: bytes) -> bytes:
    out = ctypes.create_string_buffer(2 * len(content) + 99)
    length = zstd.ZSTD_compress(out, ctypes.c_size_t(len(out)), content, ctypes.c_size_t(len(content)), 1)
    return out.raw[:length]


# ---- archives in format 1 ----


def read_proofs(path: Path) -> dict[int, bytes]:
    data, proofs = path.read_bytes(), {}
    at = 96 + struct.unpack_from("<I", data, 12)[0]
    while data[at] != TABLE:
        kind, stored, length, height = struct.unpack_from("<B7xIIQ", data, at)
        at += SECTION_HEAD_LEN + stored
        if kind == PROOF:
            out = ctypes.create_string_buffer(length)
            assert zstd.ZSTD_decompress(out, ctypes.c_size_t(length), data[at - stored : at], ctypes.c_size_t(stored)) == length
            proofs[height] = out.raw
    return proofs


def write_archive(path: Path, genesis: bytes, batches: list[Batch], proofs: dict[int, bytes]) -> None:
    network = tagged("dsdn/genesis/1", genesis)
    fixed = b"DSDNARC1" + struct.pack("<II", 1, len(genesis)) + network + bytes(8) + network + bytes(4)
    parts = [fixed + crc(fixed + genesis) + genesis]
    contents = parts[:]

    def add_section(kind: int, number: int, content: bytes, count: int = 1, events: int = 0) -> int:
        """Returns its offset."""
        stored = content
        if kind != TABLE:
            stored = compress(content)
            contents.append(struct.pack("<BQI", kind, number, len(content)) + content)
        head = struct.pack("<BB6xIIQII", kind, kind != TABLE, len(stored), len(content), number, count, events)
        head += tagged("dsdn/archive/1", parts[-1])
        parts.append(head + crc(head + stored) + stored)
        return sum(map(len, parts[:-1]))

    for height, proof in proofs.items():
        add_section(PROOF, height, proof)
    for batch in batches:
        if batch.certificate:
            add_section(CERTIFICATE, batch.sequence, batch.certificate)
    events, table = sum(batch.events for batch in batches), []
    if batches:
        offset = add_section(BATCHES, 0, b"".join(struct.pack("<I", len(b.data)) + b.data for b in batches), len(batches), events)
        table.append(struct.pack("<Q16xII", offset, len(parts[-1]) - SECTION_HEAD_LEN, len(batches)))
    offset = add_section(TABLE, 0, b"".join(table), len(table))

    end = b"DSDNEND1" + struct.pack("<6Q", offset, len(table), len(parts) - 1, len(batches), events, sum(len(b.data) for b in batches))
    end += batches[-1].hash if batches else network
    end += tagged("dsdn/archive/content/1", b"".join(contents)) + tagged("dsdn/archive/1", parts[-1])
    end += tagged("dsdn/archive/1", end)
    path.write_bytes(b"".join(parts) + end + crc(end))


# ---- days ----


def with_commit(proof: bytes, commit: bytes | None) -> bytes:
    """The proof with one step for its own header, or with none."""
    steps_len, row_set_len, _, header_len = struct.unpack_from("<IIHH", proof, 4)
    step = b""
    if commit:
        step = struct.pack("<IH", 2 + header_len + len(commit), header_len) + proof[16 : 16 + header_len] + commit
    at = 16 + header_len + row_set_len
    return proof[:2] + struct.pack("<HI", bool(step), len(step)) + proof[8:at] + step + proof[at + steps_len :]


def write_days(folder: Path, genesis: bytes, proofs_by_date: dict[str, dict[int, bytes]]) -> None:
    index = f"dsdn-days 1 {tagged('dsdn/genesis/1', genesis).hex()}\n"
    for date, proofs in proofs_by_date.items():
        day = folder / f"{date}.dsdn"
        write_archive(day, genesis, [], proofs)
        index += f"{date} {min(proofs)} {max(proofs)} {day.stat().st_size}\n"
    (folder / "index.txt").write_text(index)


# ---- checkpoints in format 2 ----

ACCOUNTS, ACCOUNT_ROW_LEN = 0x0801, 73
STATE_ROOT = slice(96, 128)


def tree_root(leaves: dict[bytes, bytes], depth: int = 0) -> bytes:
    if len(leaves) < 2:
        return next(iter(leaves.values()), bytes(32))
    sides = [{path: leaf for path, leaf in leaves.items() if path[depth // 8] >> (7 - depth % 8) & 1 == side} for side in (0, 1)]
    return sha(b"\1" + b"".join(tree_root(side, depth + 1) for side in sides))


def change_balances(data: bytearray, rows: range, changes: dict[bytes, int]) -> bytes:
    """Returns the table's new root."""
    leaves = {}
    for row in rows:
        account, balance = struct.unpack_from("<32sQ", data, row)
        struct.pack_into("<Q", data, row + 32, balance + changes.get(account, 0))
        leaves[sha(account)] = sha(b"\0" + sha(account) + sha(b"\3" + data[row + 32 : row + ACCOUNT_ROW_LEN]))
    return tree_root(leaves)


def forge_checkpoint(path: Path, changes: dict[bytes, int]) -> None:
    """Adds to the balances of accounts, and gives the checkpoint the root of that state."""
    data = bytearray(path.read_bytes())
    (table_cnt,), (genesis_len, block_cnt) = struct.unpack_from("<I", data, 12), struct.unpack_from("<II", data, 224)
    entries = range(256 + genesis_len, 256 + genesis_len + 64 * table_cnt, 64)
    block = entries.stop
    lists_end = block + 8 * block_cnt
    rows = lists_end + 4
    roles: dict[int, bytes] = {}
    for entry in entries:
        table, role, blocks, length = struct.unpack_from("<HH8xIQ", data, entry)
        if table == ACCOUNTS:
            data[entry + 32 : entry + 64] = change_balances(data, range(rows, rows + length, ACCOUNT_ROW_LEN), changes)
            data[block + 4 : block + 8] = crc(data[rows : rows + length])
        roles[role] = roles.get(role, b"") + data[entry : entry + 2] + data[entry + 32 : entry + 64]
        rows, block = rows + length, block + 8 * blocks
    data[STATE_ROOT] = tagged("dsdn/state/2", b"".join(struct.pack("<H", r) + tagged("dsdn/role/2", roles[r]) for r in sorted(roles)))
    data[252:256] = crc(data[:252])
    data[lists_end : lists_end + 4] = crc(data[256:lists_end])
    path.write_bytes(data[:-32] + sha(data[:-32]))
