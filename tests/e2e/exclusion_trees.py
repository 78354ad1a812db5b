"""Compares what `dsdn sync` would upload from generated trees with `git check-ignore` and rsync."""

import os
import random
import subprocess
from pathlib import Path

NAMES = ["a", "b", "ab", "a.c", "b.c", "a.h", ".a", "A", "a b", "1", "é"]
WILDCARDS = ["*", "*.c", "a*", "*b", "?.?", "[ab]", "[!a]*", "*.[ch]", "[[:digit:]]", "[a-b]b"]


def lines(*command, statuses=(0,), text=None):
    result = subprocess.run(command, input=text, capture_output=True, encoding="utf-8", check=False)
    assert result.returncode in statuses, (command, result.stderr)
    return {line for line in result.stdout.splitlines() if not line.endswith(("/", "ignore"))}


def make_tree(rng, folder, depth=0):
    folder.mkdir()
    for name in rng.sample(NAMES, 6):
        if depth < 3 and rng.random() < 0.45:
            make_tree(rng, folder / name, depth + 1)
        else:
            (folder / name).touch()


def git_pattern(rng):
    parts = rng.choices(NAMES + WILDCARDS + ["**"] * 4, k=rng.choice([1, 1, 2, 2, 3, 4]))
    return rng.choice(["", "", "!"]) + rng.choice(["", "", "/"]) + "/".join(parts) + rng.choice(["", "", "/", " "])


def rsync_pattern(rng):
    """Leaves out where rsync differs from git: an unanchored a/b, and a/**/b for a/b."""
    name, other = rng.choices(NAMES + WILDCARDS, k=2)
    forms = [name, f"{name}/", f"/{name}", f"/{name}/{other}", f"**/{name}/{other}", f"/{name}/**.c"]
    return rng.choice([*forms, f"**/{name}/**"])


def uploaded(root, *options):
    printed = lines("dsdn", "sync", root, "dsdn://trees", "--dry-run", *options)
    return {line.removeprefix("upload ") for line in printed}


def compare_with_rsync(rng, root):
    options = [f"--exclude={rsync_pattern(rng)}" for _ in range(3)]
    expected = lines("rsync", "-rn8", "--out-format=%n", *options, f"{root}/", "empty")
    difference = uploaded(root, *options) ^ expected
    assert not difference, (root, options, difference)
    return len(expected)


def compare_with_git(rng, root, files):
    folders = [root] + [path for path in sorted(root.rglob("*")) if path.is_dir() and rng.random() < 0.3]
    rules = {folder: "\n".join(git_pattern(rng) for _ in range(5)) for folder in folders}
    for folder, text in rules.items():
        for name in ".gitignore", ".dsdnignore":
            (folder / name).write_text(text, encoding="utf-8")
    git = ["git", "-C", root, "--git-dir=../repository/.git", "--work-tree=."]
    git += ["-c", "core.quotePath=false", "-c", "core.excludesFile=/dev/null"]
    expected = files - lines(*git, "check-ignore", "--stdin", text="\n".join(files), statuses=(0, 1))
    difference = uploaded(root, "--public", "--force") ^ expected
    assert not difference, (root, difference, rules)
    return len(expected)


def main():
    first = int(os.environ.get("DSDN_SEED", "1"))
    print("first seed", first)
    lines("git", "init", "repository")
    Path("empty").mkdir()
    kept = total = 0
    for seed in range(first, first + int(os.environ.get("DSDN_SEEDS", "40"))):
        rng, root = random.Random(seed), Path(f"tree-{seed}")
        make_tree(rng, root)
        files = {str(path.relative_to(root)) for path in root.rglob("*") if path.is_file()}
        kept += compare_with_rsync(rng, root) + compare_with_git(rng, root, files)
        total += 2 * len(files)
    print(f"{kept} of {total} files were kept")
    assert 0 < kept < total


main()
