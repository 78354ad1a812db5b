"""What the suite asks of git: the changed files, and a checkout that edits do not reach."""

from __future__ import annotations

import hashlib
import os
import re
import subprocess
from pathlib import Path

RECENT_SECONDS = 12 * 3600


def git(*arguments: str) -> str:
    return subprocess.check_output(["git", "-c", "core.quotePath=false", *arguments], text=True).strip()


def head() -> str:
    """Empty in a copy of the sources without their history."""
    return git("rev-parse", "HEAD") if Path(".git").exists() else ""


def commit_number() -> int:
    """Grows by one with each commit.  A shallow clone cannot count its commits, and takes the hash."""
    if not head():
        return 0
    is_shallow = git("rev-parse", "--is-shallow-repository") == "true"
    return int(head()[:6], 16) if is_shallow else int(git("rev-list", "--count", "HEAD"))


def upstream_base() -> str:
    """The commit at which this branch left the one that it tracks; empty if it tracks none."""
    return subprocess.run(["git", "merge-base", "HEAD", "@{upstream}"], capture_output=True, text=True).stdout.strip()


def default_base(green_commit: str) -> str:
    """The last commit that passed on this machine; or else the last that is half a day older than the newest; or else an empty tree."""
    if subprocess.run(["git", "merge-base", "--is-ancestor", green_commit, "HEAD"], capture_output=True).returncode == 0:
        return green_commit
    start = int(git("log", "-1", "--format=%ct")) - RECENT_SECONDS
    return git("rev-list", "-1", "--first-parent", f"--min-age={start}", "HEAD") or git("hash-object", "-t", "tree", "/dev/null")


def changes_since(base: str) -> list[str]:
    """Includes what is not yet committed."""
    untracked = git("ls-files", "--others", "--exclude-standard").splitlines()
    return sorted(git("diff", "--name-only", "--no-renames", base, "--").splitlines() + untracked)


def files_to_lint(changes: list[str]) -> list[str]:
    """The changed files, and for each changed header a C file through which clang-tidy sees it."""
    older = set(Path("tests/lint/older").read_text().splitlines())
    files = git("ls-files", "--cached", "--others", "--exclude-standard").splitlines()
    newer = [path for path in files if path not in older and Path(path).is_file()]
    chosen = set(newer) & set(changes)
    include = re.compile(r'^#include "([^"]+)"', re.MULTILINE)
    sources = {path: include.findall(Path(path).read_text(errors="replace")) for path in newer if path.endswith(".c")}
    for header in sorted(path for path in chosen if path.endswith(".h")):
        users = [path for path, headers in sources.items() if header in headers]
        if chosen.isdisjoint(users):
            chosen.update(users[:1])
    return sorted(chosen)


def journal(kind: str) -> Path | None:
    """A run is resumed only by one of its kind, with the same sources and settings."""
    if not head():
        return None
    state = hashlib.sha256((kind + git("rev-parse", "HEAD^{tree}")).encode())
    for path in changes_since("HEAD"):
        state.update(path.encode() + (Path(path).read_bytes() if Path(path).is_file() else b""))
    state.update(repr(sorted(item for item in os.environ.items() if item[0].startswith("DSDN_"))).encode())
    Path("build/passed").mkdir(parents=True, exist_ok=True)
    return Path("build/passed", state.hexdigest()[:16]).resolve()


def check_out(folder: Path) -> None:
    """Makes the folder a checkout of the newest commit.  Its builds stay, and so do the times of unchanged files."""
    git("init", "--quiet", str(folder))
    git("-C", str(folder), "fetch", "--quiet", "--update-shallow", str(Path.cwd()), "HEAD")
    git("-C", str(folder), "checkout", "--quiet", "--force", "--detach", "FETCH_HEAD")
    git("-C", str(folder), "clean", "--quiet", "--force", "-d")
