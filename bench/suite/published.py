"""The benchmarks whose figures are published, in the order in which they run.  The templates in this folder say where the figures go."""

from dataclasses import dataclass

BIN = "build/quick/bin"


@dataclass(frozen=True)
class Benchmark:
    program: str
    full: str  # the arguments of a real run
    small: str  # those of a run that only shows that it works
    targets: str  # of the build
    packages: str = ""  # groups of scripts/packages

    def command(self, small: bool) -> str:
        return f"{self.program} {self.small if small else self.full}".strip()


AUDIT = "dsdn-replay bench-old-network"
TICKET = f"{AUDIT} dsdn dsdn-coordinator dsdn-devnet"

HEADLINE = {
    "race": Benchmark("bench/race/run", "", "--events 20000 --rounds 1", "bench-race bench-contestant dsdn-replay"),
    "verify": Benchmark("bench/verify --only generated,busy", "--rounds 3", "--events 5000 --heights 200 --rounds 1", AUDIT),
    "month": Benchmark("bench/year", "--heights 1000000", "--heights 5000", TICKET),
    "busy": Benchmark("bench/year --shape busy", "--heights 70000", "--heights 1000", TICKET),
}

BENCHMARKS = HEADLINE | {
    "four-peers": Benchmark("bench/year --peers 4 --serve-mbit 50", "--heights 1000000", "--heights 5000", f"{TICKET} dsdn-node"),
    "days": Benchmark("bench/verify --only days,first,daily", "--days 7 --rounds 3", "--days 3 --time-step 900000 --rounds 1", AUDIT),
    "periods": Benchmark("bench/periods", "", "--days 6 --rounds 1", AUDIT),
    "questions": Benchmark("bench/questions", "", "--events 10000", AUDIT),
    "shard": Benchmark("bench/shard", "--events 500000", "--days 4 --time-step 60000 --heights 300 --events 8000 --shards 3", TICKET),
    "browser": Benchmark("bench/browser", "--days 2", "--days 1 --events 3000", f"{AUDIT} verifier", "wasm node"),
    "ledger": Benchmark("bench/ledger", "", "--events 2000 --rounds 1", "dsdn-replay ledger_log", "wasm rust-wasm"),
    "ledger-queries": Benchmark(f"bench/ledger-queries {BIN}", "", "20000", "programs", "wasm"),
    "sequencer": Benchmark(f"bench/ledger-sequencer {BIN}", "--seconds 40", "--seconds 2", "programs", "wasm"),
    "flood": Benchmark(f"bench/ledger-sequencer {BIN} --flood accepted", "--seconds 40", "--seconds 2", "programs", "wasm"),
    "s3": Benchmark("bench/s3 small large", "--rounds 3", "--rounds 1 --size 8", "programs bench-s3-fill", "bench seaweedfs"),
    "fees": Benchmark("bench/bucket-fees", "--gb 1", "--gb 0.02", "programs"),
    "erasure-fees": Benchmark("bench/bucket-fees --erasure", "--gb 1", "--gb 0.02", "programs"),
    "upload": Benchmark("bench/upload", "--size 1024", "--size 16 --rounds 1", "programs", "bench"),
    "long-line": Benchmark(f"bench/long-line {BIN}", "100", "20", "programs bench-wire"),
    "bad-link": Benchmark(f"bench/bad-link {BIN}", "3 100", "1 8", "programs bench-wire", "bench lab"),
    "wasm": Benchmark(f"{BIN}/bench-wasm native", "", "", "bench-wasm", "wasm"),
    "images": Benchmark("bench/images exact fast", "", "quick", "programs", "images"),
    "service": Benchmark("bench/service", "--rounds 3", "--rounds 1", "programs", "bench images node"),
    "gateway": Benchmark("bench/gateway", "--size 512", "--size 16 --rounds 1", "programs", "bench"),
    "idle": Benchmark("bench/peers idle", "", "quick", "programs", "lab"),
    "memory": Benchmark(f"{BIN}/bench-memory --each 1", "", "--nodes 100 --chunks 10000", "bench-memory"),
    "copies": Benchmark(f"{BIN}/bench-petabyte", "", "copies 16", "bench-petabyte"),
    "stripes": Benchmark(f"{BIN}/bench-petabyte stripes", "200", "16", "bench-petabyte"),
    "packs": Benchmark(f"{BIN}/bench-petabyte packs", "", "16", "bench-petabyte"),
    "catch-up": Benchmark(
        "bench/catch-up", "", "--heights 1000 --pause 300 --only recording,genesis,pause", f"{TICKET} dsdn-node dsdn-validator"
    ),
    "state": Benchmark("bench/state", "--events 2000000", "--events 10000 --only files,growth", TICKET),
    "gas": Benchmark(f"{BIN}/bench-gas", "", "", "bench-gas"),
}
