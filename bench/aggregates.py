#!/usr/bin/env python3
"""Compares the cost of verifying an aggregate signature of 21 attestors: MuSig2 with libsecp256k1, and BLS12-381 with blst.

Needs `pip install blspy coincurve`.  A MuSig2 signature is an ordinary BIP-340 signature, so one of those is verified.
Both aggregate keys are computed beforehand.  Times are CPU time, the best of five rounds.
"""

import functools
import importlib
import operator
import time
import timeit
from collections.abc import Callable

ATTESTORS = 21
MESSAGE = bytes(32)


def report(name: str, size: int, verify: Callable[[], bool]) -> None:
    if not verify():
        raise SystemExit(f"{name}: the signature does not verify")
    seconds = min(timeit.repeat(verify, timer=time.process_time, number=200, repeat=5)) / 200
    print(f"{name:10} {size} bytes  {seconds * 1e6:7.1f} us")


def musig2() -> None:
    secret = importlib.import_module("coincurve").PrivateKey()
    signature = secret.sign_schnorr(MESSAGE)
    report("MuSig2", len(signature), lambda: secret.public_key_xonly.verify(signature, MESSAGE))


def bls() -> None:
    scheme = importlib.import_module("blspy").PopSchemeMPL
    secrets = [scheme.key_gen(bytes([i]) * 32) for i in range(ATTESTORS)]
    key = functools.reduce(operator.add, (secret.get_g1() for secret in secrets))
    signature = scheme.aggregate([scheme.sign(secret, MESSAGE) for secret in secrets])
    report("BLS12-381", len(bytes(signature)), lambda: scheme.verify(key, MESSAGE, signature))


if __name__ == "__main__":
    musig2()
    bls()
