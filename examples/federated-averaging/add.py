"""The program that a node runs: it adds the shares on its standard input."""
import json
import sys

MODULUS = 2**252 + 27742317777372353535851937790883648493  # the order of the group ristretto255


def add(vectors: list[list[int]]) -> list[int]:
    return [sum(column) % MODULUS for column in zip(*vectors)]


if __name__ == "__main__":
    json.dump(add(json.load(sys.stdin)), sys.stdout)
