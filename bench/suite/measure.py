"""Installs and builds what the published benchmarks need, runs them in turn, and saves their figures after each.

Without a NAME it runs those that have no result from an idle machine yet, so the same command continues after an interruption.
Exit status: 0 all were measured, 2 one was not.  Missed targets are only listed, because they depend on the machine.
"""

import argparse
import fcntl
import os
import platform
import re
import subprocess
import sys
import time
from pathlib import Path

from pages import render
from published import BENCHMARKS, BIN, HEADLINE
from results import ROOT, Problem, Results, Run, figures_of

MISSED_A_TARGET = 3
FEATURES = {"avx2": "AVX2", "avx512f": "AVX-512F", "avx512ifma": "IFMA", "sha_ni": "SHA-NI", "sha2": "SHA-2"}


def describe_machine() -> str:
    facts = dict(re.findall(r"^(.+?)\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE))
    flags = facts.get("flags", facts.get("Features", "")).split()
    model = " ".join(re.sub(r"\((R|TM)\)|\bCPU\b|\bProcessor\b", "", facts.get("model name", platform.machine())).split())
    features = [name for flag, name in FEATURES.items() if flag in flags]
    if not {"sha_ni", "sha2"} & set(flags):
        features.append("no SHA instructions")
    features += [f"{mask}={os.environ[mask]}" for mask in ("DSDN_CPU", "OPENSSL_ia32cap") if mask in os.environ]
    cores = f"{len(os.sched_getaffinity(0))} {'virtual ' if 'hypervisor' in flags else ''}cores"
    return f"{cores} ({model}; {', '.join(features)})"


def busy_cores() -> float:
    """The least of a few samples, so that what a benchmark leaves the kernel to finish does not count."""

    def busy_seconds() -> float:
        user, nice, system = Path("/proc/stat").read_text().split()[1:4]
        return (int(user) + int(nice) + int(system)) / os.sysconf("SC_CLK_TCK")

    def sample(seconds: float) -> float:
        before = busy_seconds()
        time.sleep(seconds)
        return (busy_seconds() - before) / seconds

    return round(min(sample(0.25) for _ in range(3)), 2)


def build(names: list[str]) -> None:
    packages = {group for name in names for group in BENCHMARKS[name].packages.split()}
    targets = {target for name in names for target in BENCHMARKS[name].targets.split()}
    subprocess.run([str(ROOT / "scripts/packages"), "headline", *sorted(packages)], check=True)
    subprocess.run([str(ROOT / "scripts/build"), "quick", "dsdn-replay", *sorted(targets)], check=True)


def lock_until_exit(path: Path) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    try:
        fcntl.flock(os.open(f"{path}.lock", os.O_WRONLY | os.O_CREAT, 0o644), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError as error:
        raise Problem(f"another run is writing {path}") from error


def open_results(path: Path, programs: Path) -> Results:
    version = subprocess.check_output([programs / "dsdn-replay", "--version"], text=True)
    release, *_, protocol = re.findall(r"\d+\.\d+\.\d+", version)
    fresh = Results(release, protocol, describe_machine(), {})
    lock_until_exit(path)
    results = Results.load(path) if path.exists() else fresh
    if results.origin != fresh.origin:
        raise Problem(f"{path} is from {results.origin}, but this is {fresh.origin}; remove it, or name another with --results")
    return results


def measure(command: str, programs: Path) -> Run:
    words = [word.replace(BIN, str(programs)) for word in command.split()]
    environment = os.environ | {"DSDN_BIN": str(programs), "PATH": os.environ["PATH"] + ":/usr/sbin"}
    busy_before, began, lines = busy_cores(), time.monotonic(), []
    with subprocess.Popen(words, cwd=ROOT, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, encoding="utf-8") as process:
        for line in process.stdout or ():
            print(line, end="", flush=True)
            lines.append(line)
    if process.returncode not in (0, MISSED_A_TARGET):
        raise Problem(f"it ended with status {process.returncode}")
    figures = [figure for line in lines for figure in figures_of(line)]
    if not figures:
        raise Problem("it printed no figure")
    return Run(command, round(time.monotonic() - began), max(busy_before, busy_cores()), process.returncode == 0, figures)


def summarise(results: Results, names: list[str]) -> None:
    runs = {name: results.runs[name] for name in names if name in results.runs}
    for title, listed in (
        ("Missed a target", [name for name, run in runs.items() if not run.met_targets]),
        ("Ran beside other work", [name for name, run in runs.items() if not run.was_idle]),
    ):
        if listed:
            print(f"{title}: {' '.join(listed)}")
    if failed := [name for name in names if name not in runs]:
        raise Problem(f"not measured: {' '.join(failed)}")


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("bench/all", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="measure only these, even if they have a result")
    parser.add_argument("--headline", action="store_true", help=f"the same as: {' '.join(HEADLINE)}; then print the README's figures")
    parser.add_argument("--list", action="store_true", help="only print the names and commands")
    parser.add_argument("--small", action="store_true", help="use tiny inputs, to see that the benchmarks work")
    parser.add_argument("--bin", type=Path, metavar="DIR", help="use these programs; install and build nothing")
    parser.add_argument("--results", type=Path, metavar="FILE", help="instead of build/bench/results.json, or small.json there")
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in BENCHMARKS]:
        parser.error(f"there is no benchmark '{unknown[0]}'; see --list")
    return options


def main() -> None:
    options = read_options()
    named = [*HEADLINE, *options.names] if options.headline else options.names
    commands = {name: BENCHMARKS[name].command(options.small) for name in named or BENCHMARKS}
    if options.list:
        print("\n".join(f"{name:16}{command}" for name, command in commands.items()))
        return
    if not options.bin:
        build(list(commands))
    programs = (options.bin or ROOT / BIN).absolute()
    path = options.results or ROOT / "build/bench" / ("small.json" if options.small else "results.json")
    results = open_results(path, programs)
    for name, command in commands.items():
        earlier = results.runs.get(name)
        if not named and earlier and earlier.command == command and earlier.was_idle:
            continue
        print(f"== {name}: {command}", flush=True)
        results.runs.pop(name, None)
        try:
            results.runs[name] = measure(command, programs)
        except (Problem, OSError) as problem:
            print(f"bench/all: {name}: {problem}", file=sys.stderr)
        results.save(path)
    print(f"\nThe figures are in {path}.")
    summarise(results, list(commands))
    if options.headline:
        print("\n" + re.sub(r"\*\*|\[|\]\(.*?\)", "", render("headline.md.in", results)), end="")


try:
    main()
except (Problem, OSError, subprocess.CalledProcessError) as error:
    print(f"bench/all: {error}", file=sys.stderr)
    sys.exit(2)
except KeyboardInterrupt:
    sys.exit(130)
