"""Writes the stored copies of a history into a folder: young, grown, or grown with some damage.

    recording.dsdn   batches and proofs        days/          proofs, and a list of checkpoints
    archive.dsdn     batches                   directory/     batches, and an imported checkpoint
    checkpoints/     of the declared roots

Damage lies at the height of the history's deed, except for the forged checkpoint, which is the last before it.
"""

from __future__ import annotations

import shutil
from pathlib import Path

import files
import wire
from history import GROWN_HEAD, HEIGHTS_A_DAY, YOUNG_HEAD, History, date_of
from programs import output_of
from wire import TOKEN, Batch, key

STEP_EVERY = HEIGHTS_A_DAY // 3


def head_of(copy: str) -> int:
    return YOUNG_HEAD if copy == "young" else GROWN_HEAD


def batches_up_to(history: History, height: int) -> list[Batch]:
    return [batch for batch in history.log if history.heights[batch.hash] <= height]


def damaged_sequence(history: History) -> int:
    return len(batches_up_to(history, history.deed_height - 1))


def checkpoint_name(sequence: int) -> str:
    return f"{sequence:012}.checkpoint"


class Publisher:
    def __init__(self, history: History) -> None:
        self.history = history
        chain = history.chain
        options = "--genesis genesis.json -o recorded.dsdn"
        output_of("dsdn-replay", "record", chain.source, *options.split(), *history.rules, statuses=(0, 3))
        self.proofs = {
            height: files.with_commit(proof, chain.commit(height) if height == 1 or height % STEP_EVERY == 0 else None)
            for height, proof in files.read_proofs(Path("recorded.dsdn")).items()
        }
        Path("checkpoints").mkdir()
        files.write_archive(Path("so-far.dsdn"), history.genesis, history.log, {})
        for sequence in history.declared:
            options = f"--at seq:{sequence} --require authorised --jobs 1 -o checkpoints/{checkpoint_name(sequence)}"
            output_of("dsdn-replay", "checkpoint", "create", "so-far.dsdn", *options.split(), *history.rules)

    def publish(self, copy: str) -> None:
        history, folder = self.history, Path(copy)
        batches = batches_up_to(history, head_of(copy))
        proofs = {height: proof for height, proof in self.proofs.items() if height <= head_of(copy)}
        shutil.copytree("checkpoints", folder / "checkpoints")
        newest = folder / "checkpoints" / checkpoint_name(history.checkpoints[-1])

        at = damaged_sequence(history)
        if copy == "altered_proof":
            proofs[history.deed_height] = wire.flipped(proofs[history.deed_height], -history.dice.randint(1, 400))
        if copy == "forged_signature":
            batches[at] = batches[at]._replace(data=wire.flipped(batches[at].data, wire.HEADER_LEN))
        if copy == "other_batches":  # properly signed, but never posted
            for i in range(at, len(batches)):
                batches[i] = wire.batch(history.network, batches[i - 1], batches[i].origin, history.signer, [])
        if copy == "forged_checkpoint":
            files.forge_checkpoint(newest, {key("payee"): -900 * TOKEN, key("payer"): 900 * TOKEN})

        files.write_archive(folder / "recording.dsdn", history.genesis, batches, proofs)
        files.write_archive(folder / "archive.dsdn", history.genesis, batches, {})
        output_of("dsdn-replay", "export", folder / "archive.dsdn", "-o", f"{folder}/directory/", *history.rules)
        root = newest.read_bytes()[files.STATE_ROOT].hex()
        output_of("dsdn-replay", "checkpoint", "import", newest, folder / "directory", "--expect-root", root, *history.rules)
        self.write_days(folder, proofs)
        if copy == "missing_day":
            (folder / "days" / f"{date_of(history.chain.blocks[history.deed_height].time_ms)}.dsdn").unlink()

    def write_days(self, folder: Path, proofs: dict[int, bytes]) -> None:
        history, days = self.history, folder / "days"
        shutil.copytree(folder / "checkpoints", days)
        shutil.copy("genesis.json", days)
        by_date: dict[str, dict[int, bytes]] = {}
        for height, proof in proofs.items():
            first_of_day = height - (height - 1) % HEIGHTS_A_DAY
            by_date.setdefault(date_of(history.chain.blocks[first_of_day].time_ms), {})[height] = proof
        files.write_days(days, history.genesis, by_date)

        listing = f"dsdn-checkpoints 1 {history.network.hex()}\n"
        for sequence in history.checkpoints:
            data = (days / checkpoint_name(sequence)).read_bytes()
            events = sum(batch.events for batch in history.log[: sequence + 1])
            listing += f"{sequence} {history.log[sequence].origin.height} {events} {len(data)} {data[files.STATE_ROOT].hex()}\n"
        (days / "checkpoints.txt").write_text(listing)
