"""A tour of the SDK. Usage: tour.py COUNT.wasm, where the module is built from sdks/tour/count.c."""

import sys

import dsdn


class Stop(Exception):
    pass


def stop(progress: dsdn.Progress) -> None:
    raise Stop


with dsdn.connect() as net:
    file = net.upload("tour.txt", b"the cat and the hat")
    print(f"uploaded {file.name}: {file.size} bytes, {'public' if file.public else 'encrypted'}")
    text = net.download("tour.txt")
    print(f"downloaded: {text.decode()}")

    seen: list[dsdn.Progress] = []
    workload = net.run(sys.argv[1], ["the"], audience="public", input=text)
    result = workload.wait(progress=seen.append)
    print(f"progress: {seen[-1].percent}% {seen[-1].stage}")
    print(f"exit code {result.exit_code}: {result.output.decode()}", end="")

    try:  # any exception interrupts a call, as Ctrl-C does
        net.upload("large.bin", bytes(1 << 20), progress=stop)
    except Stop:
        print("cancelled an upload")

    try:
        workload.cancel()
    except dsdn.Error as error:
        print(f"too late to cancel the workload: {error.code}")

    try:
        net.download("missing.txt")
    except dsdn.Error as error:
        print(f"error: {error.code}")
        print(f"en: {error.message} {error.suggestion}")
        print(f"id: {error.message_id} {error.suggestion_id}")
