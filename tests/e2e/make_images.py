"""Writes the wheels and container images of test_image_layers.sh into the current folder."""

import gzip
import hashlib
import io
import json
import tarfile
import zipfile
from pathlib import Path


def wheel(name, tag="py3-none-any", requires=()):
    info = f"{name}-1.0.dist-info"
    metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: 1.0\nRequires-Python: >=3.13\n"
    metadata += "".join(f"Requires-Dist: {line}\n" for line in requires)
    Path("wheels").mkdir(exist_ok=True)
    with zipfile.ZipFile(f"wheels/{name}-1.0-{tag}.whl", "w") as archive:
        archive.writestr(f"{name}.py", f"def main():\n    print('{name} {tag}')\n")
        archive.writestr(f"{info}/METADATA", metadata)
        archive.writestr(f"{info}/WHEEL", f"Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: {tag}\n")
        archive.writestr(f"{info}/entry_points.txt", f"[console_scripts]\n{name} = {name}:main\n")
        archive.writestr(f"{info}/RECORD", "")


def entry(name, content=b"", **fields):
    info = tarfile.TarInfo(name)
    for field, value in {"size": len(content), "mtime": 1700000000, **fields}.items():
        setattr(info, field, value)
    return info, content


def tar(*entries):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as archive:
        for info, content in entries:
            archive.addfile(info, io.BytesIO(content))
    return data.getvalue()


def image(name, layer, architecture="amd64", copies=1, **declared):
    blobs = Path(name, "blobs/sha256")
    blobs.mkdir(parents=True)

    def blob(kind, data):
        data = data if isinstance(data, bytes) else json.dumps(data).encode()
        digest = hashlib.sha256(data).hexdigest()
        (blobs / digest).write_bytes(data)
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(data)}

    rootfs = {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()] * copies}
    config = blob("config.v1+json", {"os": "linux", "architecture": architecture, "rootfs": rootfs, "config": {"Cmd": ["/a"]}})
    layers = [{**blob("layer.v1.tar+gzip", gzip.compress(layer)), **declared}] * copies
    manifest = blob("manifest.v1+json", {"schemaVersion": 2, "config": config, "layers": layers})
    Path(name, "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [manifest]}))
    Path(name, "oci-layout").write_text('{"imageLayoutVersion":"1.0.0"}')


wheel("greeter", requires=["native; python_version == '3.13'", "absent; python_version < '3.13'", "absent; sys_platform == 'win32'"])
for python in ("cp311", "cp313"):
    wheel("native", f"{python}-{python}-manylinux_2_39_x86_64")
wheel("outdated", "cp311-cp311-manylinux2014_x86_64")

image("small", tar(entry("a", b"text", uid=7)))
image("foreign", tar(entry("a")), "arm64")
image("garbage", b"this is not an archive\n" * 100)
image("declared", tar(entry("a")), size=5 << 30)
image("repeating", tar(entry("a", bytes(64 << 20))), copies=70)
image("expanding", entry("a", size=5 << 30)[0].tobuf() + bytes(1 << 20))

Path("first.tar").write_bytes(
    tar(
        entry("srv/closed", type=tarfile.DIRTYPE, mode=0),
        entry("srv/closed/unreadable", b"read anyway\n", mode=0),
        entry("srv/linked", type=tarfile.LNKTYPE, linkname="srv/closed/unreadable", mode=0),
        entry("srv/deleted"),
        entry("srv/emptied/old"),
        *(entry(f"opt/{number}", bytes(number * 10)) for number in range(500)),
    )
)
Path("second.tar").write_bytes(
    tar(entry("srv/.wh.deleted"), entry("srv/emptied/.wh..wh..opq"), entry("srv/emptied/new"), entry("etc/issue", b"replaced\n"))
)
Path("deleting.tar").write_bytes(tar(entry("usr/bin/.wh.sed")))
