"""Uploads a file and downloads it again. Usage: transfer.py FILE COPY"""

import sys
from pathlib import Path

import dsdn

with dsdn.connect() as net:
    source = Path(sys.argv[1])
    file = net.upload(source.name, source, copies=1)
    net.download_file(file.id, sys.argv[2])
