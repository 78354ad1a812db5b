"""Copies documents/ to an encrypted bucket, and lets the owner of a public key read it.

usage: python3 share.py PUBLIC_KEY
"""

import subprocess
import sys

import dsdn


def main(reader: str) -> None:
    with dsdn.connect() as net:
        summary = net.sync("documents", "dsdn://documents", delete=True)
        print(f"{summary.copied} copied, {summary.unchanged} unchanged", file=sys.stderr)
        for entry in net.list("documents", recursive=True):
            print(f"{entry.size:8} {entry.name}", file=sys.stderr)
    subprocess.run(["dsdn", "share", "dsdn://documents", reader], check=True)  # prints the link for the reader


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
