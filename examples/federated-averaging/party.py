"""party.py HOME BOARD [CSV] <ROUND: performs one party's step of a round.  The key in HOME decides which party that is."""
from __future__ import annotations

import json
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import dataset
import protocol
from model import Model
from protocol import require

MESSAGE_BYTES_MAX = 1 << 16


class Party:
    """An account on the network.  Its messages are files: the log says who stored them, and they are encrypted for their readers.

    Their IDs are announced as empty files BOARD/SENDER/NAME/ID.  The board need be neither secret nor trusted.
    """

    def __init__(self, home: Path, board: Path) -> None:
        self.home, self.board = home, board
        self.key: str = self.dsdn("key", str(home / "key"))["public_key"]

    def dsdn(self, *arguments: str, stdin: bytes = b"", partial: str = "") -> Any:
        """Returns a command's details.  A failure raises OSError, unless the details have the field `partial`."""
        answer = json.loads(subprocess.run(["dsdn", *arguments, "--home", self.home, "--json"], input=stdin, capture_output=True).stdout)
        if not answer["summary"]["ok"] and partial not in answer["details"]:
            raise OSError(f"dsdn {arguments[0]}: {answer['summary']['error']['cause']}")
        return answer["details"]

    def operators(self) -> dict[str, str]:
        return {node["id"]: node["operator"] for node in self.dsdn("market", "workers")["list"] if node["status"] == "active"}

    def send(self, name: str, message: bytes, readers: list[str]) -> None:
        with tempfile.TemporaryDirectory(dir=self.home) as folder:
            Path(folder, name).write_bytes(message)
            (file,) = self.dsdn("upload", f"{folder}/{name}", *(f"--reader={reader}" for reader in readers))["actions"]
        announcement = self.board / self.key / name / file["id"]
        announcement.parent.mkdir(parents=True, exist_ok=True)
        announcement.touch()

    def announcements(self, sender: str, name: str) -> list[Path]:
        return list((self.board / sender / name).glob("[0-9a-f]" * 64))

    def download(self, sender: str, file_id: str) -> bytes:
        with tempfile.TemporaryDirectory(dir=self.home) as folder:
            self.dsdn("get", file_id, "--owner", sender, "--bytes", str(MESSAGE_BYTES_MAX), "-o", f"{folder}/message")
            return Path(folder, "message").read_bytes()

    def receive(self, sender: str, name: str) -> list[bytes]:
        return [self.download(sender, each.name) for each in self.announcements(sender, name)[:2]]  # two are enough to tell a duplicate

    def add_on_node(self, node: str, shares: list[list[int]]) -> object:
        """With a single --on, the run is encrypted for that node alone, so no retry can show it to another."""
        program = str(Path(__file__).with_name("add.py"))
        run = self.dsdn("run", program, "--private", "--on", node, "--fast", "--input", "-", stdin=json.dumps(shares).encode())
        require(run["readers"] == run["workload"]["nodes"] == [node], "the run was not confined to that node")
        print(f"node {node[:8]} added {len(shares)} shares in the private run {run['workload']['id']}")
        return json.loads(run["output"] or "null")


def main(home: str, board: str, *files: str) -> None:
    party, round = Party(Path(home), Path(board)), protocol.Round(**json.load(sys.stdin))
    protocol.check_parties(round, party.operators())
    if party.key in round.participants:
        require(len(files) == 1, "a participant needs one CSV file")
        model = Model(**round.task)
        _, rows = dataset.load(Path(files[0]), model.columns)
        protocol.contribute(round, party, model.update(rows), len(rows))
    elif party.key in round.aggregators:
        protocol.aggregate(round, party, round.aggregators.index(party.key), party.add_on_node)
    else:
        require(party.key == round.coordinator, f"the key in {home} is no party of this round")
        print(json.dumps(protocol.combine(round, party)))


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    try:
        main(*sys.argv[1:])
    except (ValueError, OSError) as error:
        sys.exit(str(error))
