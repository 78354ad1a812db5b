"""Bindings to libsecp256k1-zkp, for Pedersen commitments and range proofs, and to libsodium, for Ed25519.

wallycore's Python functions verify a range proof only for somebody who may also read its amount.  Its extension module exports the
C interface of libsecp256k1-zkp, which anybody can verify with, so this file calls that.
"""
from __future__ import annotations

import importlib
import secrets
from ctypes import CDLL, Array, byref, c_char_p, c_size_t, c_uint64, c_void_p, create_string_buffer
from ctypes.util import find_library

BITS = 64
AMOUNT_MAX = 2**BITS - 1
PROOF_BYTES_MAX = 5134
CONTEXT_NONE = 1

zkp = CDLL(importlib.import_module("_wallycore").__file__)
zkp.secp256k1_context_create.restype = c_void_p
context = c_void_p(zkp.secp256k1_context_create(CONTEXT_NONE))
generator = c_void_p.in_dll(zkp, "secp256k1_generator_h")
sodium = CDLL(find_library("sodium"))
if sodium.sodium_init() < 0:
    raise OSError("libsodium could not be initialized")


def require(condition: object, message: str) -> None:
    if not condition:
        raise ValueError(message)


def pointers(items: list[bytes]) -> tuple[Array[c_char_p], c_size_t]:
    return (c_char_p * len(items))(*items), c_size_t(len(items))


def parse(commitment: bytes) -> bytes:
    point = create_string_buffer(64)
    require(len(commitment) == 33 and zkp.secp256k1_pedersen_commitment_parse(context, point, commitment), "the commitment is malformed")
    return point.raw


def commit(amount: int, blind: bytes) -> bytes:
    require(0 <= amount <= AMOUNT_MAX, "the amount is out of range")  # ctypes would wrap it around
    point, commitment = create_string_buffer(64), create_string_buffer(33)
    require(len(blind) == 32 and zkp.secp256k1_pedersen_commit(context, point, blind, c_uint64(amount), generator),
            "the blinding factor is malformed")
    zkp.secp256k1_pedersen_commitment_serialize(context, commitment, point)
    return commitment.raw


def add_blinds(blinds: list[bytes]) -> bytes:
    total = create_string_buffer(32)
    require(zkp.secp256k1_pedersen_blind_sum(context, total, *pointers(blinds), c_size_t(len(blinds))), "a blinding factor is malformed")
    return total.raw


def adds_up(parts: list[bytes], total: bytes) -> bool:
    return bool(zkp.secp256k1_pedersen_verify_tally(context, *pointers([parse(part) for part in parts]), *pointers([parse(total)])))


def prove_range(amount: int, blind: bytes, binding: bytes) -> bytes:
    """Every proof covers all 64 bits from zero, so neither its size nor its header depends on the amount."""
    proof, size = create_string_buffer(PROOF_BYTES_MAX), c_size_t(PROOF_BYTES_MAX)
    nonce = secrets.token_bytes(32)  # would reveal the amount, and is not kept
    minimum, exponent = c_uint64(0), 0
    require(zkp.secp256k1_rangeproof_sign(context, proof, byref(size), minimum, parse(commit(amount, blind)), blind, nonce, exponent, BITS,
                                          c_uint64(amount), None, c_size_t(0), binding, c_size_t(len(binding)), generator),
            "the range proof could not be made")
    return proof.raw[:size.value]


def is_in_range(commitment: bytes, proof: bytes, binding: bytes) -> bool:
    low, high = c_uint64(), c_uint64()
    valid = zkp.secp256k1_rangeproof_verify(context, byref(low), byref(high), parse(commitment), proof, c_size_t(len(proof)),
                                            binding, c_size_t(len(binding)), generator)
    return bool(valid) and (low.value, high.value) == (0, AMOUNT_MAX)


def key_pair(seed: bytes) -> tuple[bytes, bytes]:
    public, secret = create_string_buffer(32), create_string_buffer(64)
    require(len(seed) == 32 and sodium.crypto_sign_seed_keypair(public, secret, seed) == 0, "a key has 64 hex digits")
    return public.raw, secret.raw


def sign(message: bytes, seed: bytes) -> bytes:
    signature = create_string_buffer(64)
    sodium.crypto_sign_detached(signature, None, message, c_uint64(len(message)), key_pair(seed)[1])
    return signature.raw


def is_signed(message: bytes, signature: bytes, public_key: bytes) -> bool:
    return (len(signature) == 64 and len(public_key) == 32
            and sodium.crypto_sign_verify_detached(signature, message, c_uint64(len(message)), public_key) == 0)
