"""Pedersen commitments to vectors, on libsodium's ristretto255.  The sum of commitments is the commitment to the sum of their vectors."""
import hashlib
from collections.abc import Iterable
from ctypes import CDLL, create_string_buffer
from ctypes.util import find_library

sodium = CDLL(find_library("sodium"))
if sodium.sodium_init() < 0:
    raise OSError("libsodium could not be initialized")


def call(function: str, *arguments: bytes) -> bytes:
    point = create_string_buffer(32)
    if sodium[function](point, *arguments) != 0:
        raise ValueError(f"{function} failed")
    return point.raw


def generator(index: int) -> bytes:
    """Generators come from a hash, so nobody knows a relation between them."""
    return call("crypto_core_ristretto255_from_hash", hashlib.sha512(f"DSDN-example-federated-v1 {index}".encode()).digest())


def is_point(point: bytes) -> bool:
    return len(point) == 32 and sodium.crypto_core_ristretto255_is_valid_point(point) == 1


def add(points: Iterable[bytes]) -> bytes:
    total = bytes(32)
    for point in points:
        total = call("crypto_core_ristretto255_add", total, point)
    return total


def commit(vector: list[int]) -> bytes:
    """One element must be random: it is the blinding factor that hides the others."""
    return add(call("crypto_scalarmult_ristretto255", value.to_bytes(32, "little"), generator(index))
               for index, value in enumerate(vector) if value)
