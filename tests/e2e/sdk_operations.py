"""The Python package against a development network; test_sdk_library.sh prepares the network and the working directory."""

import ctypes
import fcntl
import os
import pickle
import random
import signal
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlsplit

import dsdn

DATA = random.Random(1).randbytes(2_500_000)


def command(*arguments):
    return subprocess.run(["dsdn", *arguments], check=True, capture_output=True).stdout


def eventually(read, wanted):
    """A handle sees the writes of other processes once its follower has read them."""
    end = time.monotonic() + 120
    while read() != wanted:
        assert time.monotonic() < end, read()
        time.sleep(0.05)


class Operations(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        ctypes.CDLL("./clash.so", os.RTLD_GLOBAL)
        cls.net = dsdn.connect()
        cls.addClassCleanup(cls.net.close)

    def fails(self, code, text, function, *arguments, **options):
        with self.assertRaises(dsdn.Error) as caught:
            function(*arguments, **options)
        self.assertEqual(caught.exception.code, code, caught.exception)
        self.assertIn(text, caught.exception.cause)
        return caught.exception

    def test_files(self):
        net, seen = self.net, []
        file = net.upload("dätä.bin", bytearray(DATA), progress=seen.append)
        self.assertEqual((file.name, file.size, file.public), ("dätä.bin", len(DATA), False))
        self.assertEqual([p.percent for p in seen], sorted(p.percent for p in seen))
        self.assertEqual((seen[-1].stage, seen[-1].percent), ("done", 100))
        self.assertEqual(command("get", file.id, "-o", "-"), DATA)
        self.assertEqual(net.download("dätä.bin"), DATA)
        self.assertEqual(net.download(file.id, offset=1_048_570, length=10), DATA[1_048_570:1_048_580])
        net.download_file(file.id, "saved")
        self.fails("EXISTS", "", net.download_file, file.id, "saved")
        net.download_file(file.id, Path("saved"), replace=True, length=5)
        self.assertEqual(net.upload("copy", Path("saved"), public=True).size, 5)
        self.assertEqual(net.download("copy"), DATA[:5])
        self.assertEqual(net.download(net.upload("empty", b"").id), b"")
        self.assertEqual(net.download(net.upload("coded", DATA, erasure="2+1").id), DATA)
        self.assertEqual(net.status(file=file.id)["copies_wanted"], 3)
        self.assertIn((file.id, "current"), [(entry.id, entry.state) for entry in net.list()])
        net.delete("copy")
        self.fails("NOT_FOUND", "", net.download, "copy")
        kept = net.upload("kept", b"rows", lock="1d")
        lock = net.lock("kept", "1y")
        self.assertIn((kept.id, lock.locked_ms), [(entry.id, entry.locked_ms) for entry in net.list()])
        self.fails("INCOMPLETE", "locked until", net.delete, "kept")

    def test_protections(self):
        net, key = self.net, Path(self.net.home, "key")
        net.upload("dump", b"rows")
        self.fails("USAGE", "your secret key", net.download_file, "dump", key, replace=True)
        self.fails("USAGE", "not published", net.upload, "leak", key, public=True)
        self.fails("USAGE", "not published", net.put, "leaks", "key", key.read_bytes(), public=True)
        with self.assertLogs("dsdn") as logged:
            net.upload("dump", b"")
        self.assertIn("is empty", str(logged.output))

        net.put("drafts", "note", b"stored")
        for folder, force in (Path("careful"), False), (Path("forced"), True):
            net.sync("dsdn://drafts", folder)
            (folder / "note").write_text("edited here")
            net.sync("dsdn://drafts", folder, force=force)
            self.assertEqual("edited here" in [path.read_text() for path in folder.rglob("note")], not force)

    def test_buckets(self):
        net = self.net
        self.assertEqual(net.put("photos", "2026/cat.jpg", memoryview(DATA)).bytes, len(DATA))
        self.assertEqual(command("get", "dsdn://photos/2026/cat.jpg", "-o", "-"), DATA)
        self.assertEqual(net.get("photos", "2026/cat.jpg"), DATA)
        self.assertEqual(net.get("dsdn://photos", "2026/cat.jpg", offset=len(DATA) - 3, length=9), DATA[-3:])
        self.assertEqual(net.get_file("photos", "2026/cat.jpg", "cat.jpg").size, len(DATA))
        self.fails("NOT_FOUND", 'no key "2026"', net.get, "photos", "2026")
        self.fails("USAGE", "is private", net.put, "photos", "a", b"", public=True)

        net.put("photos", "empty", b"", flush=False)
        net.put("photos", "page", Path("site/index.html"), flush=False)
        self.assertEqual((net.get("photos", "empty"), net.get("photos", "page")), (b"", b"hello\n"))
        net.flush()
        self.assertEqual([(e.type, e.name) for e in net.list("photos")], [("folder", "2026/"), ("file", "empty"), ("file", "page")])
        self.assertEqual([(e.key, e.size) for e in net.list("photos", "2026")], [("2026/cat.jpg", len(DATA))])
        self.assertEqual(net.list("photos", "none"), [])
        self.assertIn(("bucket", "photos"), [(entry.type, entry.name) for entry in net.list()])

        self.fails("USAGE", "is a folder", net.remove, "photos", "2026")
        self.assertEqual(net.remove("photos", "2026", recursive=True).deleted, 1)
        self.assertEqual(net.sync("dsdn://photos", "mirror").copied, 2)
        Path("mirror/empty").unlink()
        summary = net.sync("mirror", "dsdn://photos", delete=True)
        self.assertEqual((summary.deleted, summary.unchanged), (1, 1))
        command("upload", "cat.jpg", "dsdn://photos/page")
        eventually(lambda: net.get("photos", "page", length=4), DATA[:4])

    def test_versions(self):
        net = self.net
        self.fails("USAGE", '"on" or "suspended"', net.set_versioning, "essays", "off")
        net.set_versioning("essays")
        net.put("essays", "a", b"one")
        net.put("essays", "a", b"two", flush=False)
        net.remove("essays", "a")
        marker, second, first = net.versions("essays")
        self.assertEqual((marker.marker, marker.latest, second.marker, second.latest), (True, True, False, False))
        self.assertEqual(net.get("essays", "a", version_id=first.version_id), b"one")
        self.fails("NOT_FOUND", "delete marker", net.get, "essays", "a", version_id=marker.version_id)
        self.assertEqual(net.versions("essays", deleted=True), [second])
        self.assertEqual((net.undelete("essays", "a").restored, net.get("essays", "a")), (1, b"two"))
        emptied = net.restore("essays", "commit:1", delete=True)
        self.assertEqual((emptied.deleted, net.list("essays")), (1, []))
        self.assertEqual((net.restore("essays", emptied.undo).restored, net.get("essays", "a")), (1, b"two"))
        net.remove("essays", "a", version_id=first.version_id)
        self.fails("NOT_FOUND", "has no version", net.undelete, "essays", "a", version_id=first.version_id)

    def test_workloads(self):
        workload = self.net.run("count.wasm", audience="public", input=Path("site/index.html"))
        with ThreadPoolExecutor() as threads:
            waiting = threads.submit(workload.wait, check=False)
            self.assertIn(workload.id, [listed["id"] for listed in self.net.status()["workloads"]])
            result = waiting.result()
        self.assertEqual((result.exit_code, result.log, result.failure.code), (2, b"usage: count WORD\n", "INCOMPLETE"))
        self.assertGreater(result.steps, 0)
        self.assertEqual(self.fails("INCOMPLETE", "2", workload.wait).log, result.log)
        self.assertEqual(self.net.workload(workload.id[:12]).status()["state"], "failed")
        self.fails("NOT_FOUND", "", self.net.workload("0" * 64).wait)
        Path("damaged.wasm").write_bytes(Path("count.wasm").read_bytes()[:500])
        self.assertRaises(dsdn.Error, self.net.run, "damaged.wasm", audience="public")

    def test_max_fee_is_reserved(self):
        self.fails("INCOMPLETE", "of them for the run", self.net.run, "count.wasm", audience="public", max_fee=10**15)  # more than the balance

    def test_a_run_needs_an_audience_and_keeps_secrets_from_the_public(self) -> None:
        before = len(self.net.status()["workloads"])
        self.assertRaisesRegex(TypeError, "audience", self.net.run, "count.wasm")
        self.fails("USAGE", "must say who may read", self.net.run, "count.wasm", audience="everybody")
        key = b"-----BEGIN PRIVATE KEY-----"
        self.fails("USAGE", "allow_secrets", self.net.run, "count.wasm", audience="public", input=key)
        reading, writing = os.pipe()
        with open(reading, "rb"):
            os.write(writing, key)
            os.close(writing)
            self.fails("USAGE", "allow_secrets", self.net.run, "count.wasm", audience="public", input=Path(f"/dev/fd/{reading}"))
        runs = [self.net.run("count.wasm", [word], audience="local", input=key) for word in ("PRIVATE", "x")]
        self.assertEqual([run.wait().output for run in runs], [b'1 of 3 words are "PRIVATE"\n', b'0 of 3 words are "x"\n'])
        self.assertEqual((runs[0].wait().exit_code, runs[0].status()["state"]), (0, "done"))
        self.fails("INCOMPLETE", "has ended", runs[0].cancel)
        failing = self.net.run("count.wasm", audience="local")
        self.assertEqual(self.fails("INCOMPLETE", "2", failing.wait).log, b"usage: count WORD\n")
        self.assertEqual((failing.wait(check=False).exit_code, failing.status()["state"]), (2, "failed"))
        self.fails("NOT_FOUND", "", runs[0].wait)  # the next run has dropped it
        self.assertEqual(len(self.net.status()["workloads"]), before)

    def test_output_in_a_bucket(self) -> None:
        net, said = self.net, b'1 of 2 words are "a"\n'
        net.put("opened", "page", b"", public=True)
        self.fails("USAGE", "is public", net.run, "count.wasm", audience="local", output="dsdn://opened")
        self.fails("USAGE", "not a folder of a bucket", net.run, "count.wasm", audience="public", output="folder")
        for audience in "public", "local":
            run = net.run("count.wasm", ["a"], audience=audience, input=b"a b", output=f"dsdn://counts/{audience}")
            self.assertEqual((run.wait().output, net.get("counts", f"{audience}/stdout")), (said, said))
            if audience == "public":
                run.wait(output="dsdn://opened/again")
                self.assertEqual(net.get("opened", "again/stdout"), said)
        self.fails("USAGE", "is public", run.wait, output="dsdn://opened/leak")
        with self.assertLogs("dsdn") as logged:
            self.fails("INCOMPLETE", "2", net.run("count.wasm", audience="local", output="dsdn://counts/failed").wait)
        self.assertIn("nothing was written", str(logged.output))
        self.assertEqual([entry.name for entry in net.list("counts")], ["local/", "public/"])

    def test_options_of_images(self) -> None:
        Path("module").mkdir()
        Path("module/main.c").write_text("int main(void) {}")
        for program in "count.wasm", "module":
            for option in {"mode": "fast"}, {"image_publisher": "0" * 64}:
                self.fails("USAGE", f'"{next(iter(option))}" is for scripts', self.net.run, program, audience="local", **option)

    def test_buffer_of_wide_items(self):
        self.assertEqual(self.net.upload("words", memoryview(DATA[:64]).cast("I")).size, 64)

    def test_deployments(self):
        seen = []
        site = self.net.deploy("site", public=True, name="hello", progress=lambda progress: seen.append(progress.stage))
        self.assertEqual(seen[-1], "done")
        self.assertEqual(site.intent["type"], "static")
        address = urlsplit(site.url)
        with closing(HTTPConnection("127.0.0.1", address.port)) as gateway:
            eventually(lambda: gateway.request("GET", "/", headers={"Host": address.netloc}) or gateway.getresponse().read(), b"hello\n")
        self.assertEqual(self.net.status(deployment="hello")["url"], site.url)
        self.assertIn("hello", [listed["name"] for listed in self.net.status()["deployments"]])

        Path("batch").mkdir()
        Path("batch/main.c").write_text("int main(void) { return }")
        with self.assertLogs("dsdn") as messages:
            self.fails("USAGE", "the build failed", self.net.deploy, "batch")
        self.assertIn("main.c:1", "".join(messages.output))
        Path("batch/main.c").write_text('#include <stdio.h>\nint main(void) { puts("built"); }')
        self.assertEqual(self.net.deploy("batch").output, b"built\n")

    def test_errors(self):
        error = self.fails("USAGE", 'did you mean "copies"', self.net.upload, "a", b"a", copeis=2)
        self.assertEqual(len({error.message, error.message_id, error.suggestion, error.suggestion_id, ""}), 5)
        self.assertEqual(pickle.loads(pickle.dumps(error)).cause, error.cause)
        self.assertRaises(TypeError, self.net.upload, "a", "text")
        self.fails("NOT_FOUND", "there is no home", dsdn.connect, "nowhere")

    def test_ctrl_c_and_close(self):
        """Another process has the lock of the home's writers, so the upload cannot end by itself."""

        def when_waiting(action):
            return lambda progress: "waiting for another" in progress.text and action()

        signal.signal(signal.SIGINT, signal.default_int_handler)
        with dsdn.connect() as net, open(Path(net.home, "lock"), "ab") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            with self.assertRaises(KeyboardInterrupt):
                net.upload("never", b"a", progress=when_waiting(lambda: os.kill(os.getpid(), signal.SIGINT)))
            self.assertGreater(net.balance(), 0)
            self.fails("INTERRUPTED", "", net.upload, "never", b"a", progress=when_waiting(net.close))
            self.assertRaises(ValueError, net.balance)


if __name__ == "__main__":
    unittest.main()
