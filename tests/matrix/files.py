"""Archives, data directories, folders of days and checkpoints (docs/formats), with good checksums whatever they contain."""

from __future__ import annotations

import ctypes
import functools
import itertools
import struct
from ctypes.util import find_library
from pathlib import Path

from wire import Batch, sha, tagged

BATCHES, CERTIFICATE, PROOF, KEPT_PROOF, TABLE = 1, 2, 4, 6, 16  # kinds of section
SECTION_HEAD_LEN = 68

zstd = ctypes.CDLL(find_library("zstd"))
zstd.ZSTD_compress.restype = zstd.ZSTD_decompress.restype = ctypes.c_size_t


@functools.cache
def crc_table() -> list[int]:
    table = list(range(256))
    for _ in range(8):
        table = [value >> 1 ^ 0x82F63B78 * (value & 1) for value in table]
    return table


@functools.lru_cache(4096)  # copies of a log have most sections in common
def crc(data: bytes, start: int = 0) -> bytes:
    table, value = crc_table(), start ^ 0xFFFFFFFF
    for byte in data:
        value = table[value & 255 ^ byte] ^ value >> 8
    return struct.pack("<I", value ^ 0xFFFFFFFF)


@functools.lru_cache(4096)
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


def write_archive(path: Path, genesis: bytes, batches: list[Batch], proofs: dict[int, bytes], kept: bool = False) -> None:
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
        if kept:
            bare, step = without_step(proof)
            add_section(KEPT_PROOF, height, struct.pack("<I", len(step)) + step + bare)
        else:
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


def without_step(proof: bytes) -> tuple[bytes, bytes]:
    """Takes a result of `with_commit` apart, because a daemon stores the step by itself."""
    steps_len, row_set_len, _, header_len = struct.unpack_from("<IIHH", proof, 4)
    at = 16 + header_len + row_set_len
    return with_commit(proof, None), proof[at : at + steps_len]


def write_days(folder: Path, genesis: bytes, proofs_by_date: dict[str, dict[int, bytes]], batches: list[Batch] | None = None) -> None:
    """A true day has no batches.  These are put into the last."""
    index = f"dsdn-days 1 {tagged('dsdn/genesis/1', genesis).hex()}\n"
    for date, proofs in proofs_by_date.items():
        day = folder / f"{date}.dsdn"
        write_archive(day, genesis, batches if batches and date == max(proofs_by_date) else [], proofs)
        index += f"{date} {min(proofs)} {max(proofs)} {day.stat().st_size}\n"
    (folder / "index.txt").write_text(index)


# ---- data directories ----

SIGNATURES_VERIFIED, CERTIFIED = 1, 2  # flags of a record
PROOF_ENTRIES, PROOF_ENTRY_LEN, FIRST_BLOCK_LEN = 1536, 36, 1040


def with_crc(data: bytes) -> bytes:
    return data + crc(data)


def write_log(folder: Path, genesis: bytes, batches: list[Batch], first: int = 0) -> None:
    """With the batches from `first` on.  Each record claims that its signatures were verified."""
    network = tagged("dsdn/genesis/1", genesis)
    hashes = [network, *(batch.hash for batch in batches)]
    events = sum(batch.events for batch in batches[:first])
    segment = with_crc(b"DSDNSEG1" + network + struct.pack("<QQ", first, events) + hashes[first])
    for sequence, batch in enumerate(batches[first:], first):
        flags, content = SIGNATURES_VERIFIED, batch.data
        if batch.certificate:
            flags, content = flags | CERTIFIED, struct.pack("<I", len(batch.certificate)) + batch.certificate + content
        record = struct.pack("<IQQII", len(content), sequence, events, batch.events, flags) + batch.hash + content
        segment += crc(record) + record
        events += batch.events
    extent = network + struct.pack("<7QI", first, first, len(segment), len(batches), events, first, 0, 0) + hashes[-1]
    slots = [with_crc(b"DSDNDUR1" + struct.pack("<Q", counter) + extent).ljust(4096, b"\0") for counter in (2, 1)]
    (folder / "segments").mkdir(parents=True)
    (folder / "segments" / f"{first:012}.seg").write_bytes(segment)
    (folder / "genesis.bin").write_bytes(genesis)
    (folder / "durable").write_bytes(b"".join(slots))


def write_proof_store(folder: Path, proofs: dict[int, bytes], time_ms: int) -> None:
    """One closed file for each run of heights.  A proof may have 64 KiB."""
    folder.mkdir()
    for first in (height for height in proofs if height - 1 not in proofs):
        heights = list(itertools.takewhile(proofs.__contains__, itertools.count(first)))
        entries, content = b"", b""
        for height in heights:
            proof, step = without_step(proofs[height])
            at = 8 + PROOF_ENTRIES * PROOF_ENTRY_LEN + len(content)
            entries += struct.pack("<QI", at, len(proof)) + crc(proof[:FIRST_BLOCK_LEN], height) + crc(proof[FIRST_BLOCK_LEN:], height)
            entries += struct.pack("<QI", at + len(proof), len(step)) + crc(step, height) if step else bytes(16)
            content += proof + step
        table = entries.ljust(PROOF_ENTRIES * PROOF_ENTRY_LEN, b"\0")
        (folder / f"{first:012}-{heights[-1]:012}").write_bytes(struct.pack("<Q", time_ms) + table + content)


# ---- checkpoints in format 2 ----

ROW_LENS = {0x0801: 73, 0x1E01: 17}  # of a network's accounts, and of the members of tests/e2e/club
STATE_ROOT = slice(96, 128)


def tree_root(leaves: dict[bytes, bytes], depth: int = 0) -> bytes:
    if len(leaves) < 2:
        return next(iter(leaves.values()), bytes(32))
    sides = [{path: leaf for path, leaf in leaves.items() if path[depth // 8] >> (7 - depth % 8) & 1 == side} for side in (0, 1)]
    return sha(b"\1" + b"".join(tree_root(side, depth + 1) for side in sides))


def change_balances(data: bytearray, rows: range, changes: dict[bytes, int]) -> bytes:
    """Returns the table's new root."""
    leaves, key_len = {}, len(next(iter(changes)))
    for row in rows:
        account, balance = struct.unpack_from(f"<{key_len}sQ", data, row)
        struct.pack_into("<Q", data, row + key_len, balance + changes.get(account, 0))
        leaves[sha(account)] = sha(b"\0" + sha(account) + sha(b"\3" + data[row + key_len : row + rows.step]))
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
        if table in ROW_LENS:
            data[entry + 32 : entry + 64] = change_balances(data, range(rows, rows + length, ROW_LENS[table]), changes)
            data[block + 4 : block + 8] = crc(bytes(data[rows : rows + length]))
        roles[role] = roles.get(role, b"") + data[entry : entry + 2] + data[entry + 32 : entry + 64]
        rows, block = rows + length, block + 8 * blocks
    data[STATE_ROOT] = tagged("dsdn/state/2", b"".join(struct.pack("<H", r) + tagged("dsdn/role/2", roles[r]) for r in sorted(roles)))
    data[252:256] = crc(bytes(data[:252]))
    data[lists_end : lists_end + 4] = crc(bytes(data[256:lists_end]))
    path.write_bytes(data[:-32] + sha(data[:-32]))
