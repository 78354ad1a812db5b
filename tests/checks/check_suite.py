"""Runs .ci/run and scripts/test in a small project of shell tests, with the real CMake, Ninja and git."""

import fcntl
import json
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROJECT = """
cmake_minimum_required(VERSION 3.22)
project(small NONE)
enable_testing()
include(tests/tiers.cmake)
add_custom_target(untested ALL COMMAND sh ${PROJECT_SOURCE_DIR}/compile)
file(WRITE $ENV{TRACE}.werror "${DSDN_WERROR}")
add_custom_target(dsdn-replay)
add_custom_target(replay_root)
file(GLOB tests RELATIVE ${PROJECT_SOURCE_DIR}/tests CONFIGURE_DEPENDS tests/test_*)
foreach(name ${tests})
  dsdn_test(${name} COMMAND ${PROJECT_SOURCE_DIR}/tests/${name})
endforeach()
dsdn_write_test_list()
"""
LEAVES_LOG = '[ -z "$DSDN_TWIN" ] || echo "log: the twin agrees on 2 of 3 batches, with 5 events"'
FAILS_ONCE = '[ -e "$TRACE.once" ] || { touch "$TRACE.once"; exit 1; }'


class Suite(unittest.TestCase):
    def setUp(self):
        self.work = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.work)
        self.tree, self.trace, self.rows = self.work / "tree", self.work / "trace", {}
        self.env = {"PATH": "/usr/bin:" + os.environ["PATH"], "HOME": str(self.work), "TRACE": str(self.trace)}
        shutil.copytree(ROOT / "scripts/suite", self.tree / "scripts/suite")
        scripts = [f"scripts/{name}" for name in ("test", "build", "jobs", "toolchains")]
        for path in ".ci/run", ".gitignore", *scripts, "tests/tiers.cmake", "tests/support/scratch.sh":
            self.write(path, (ROOT / path).read_text())
        presets = json.loads((ROOT / "CMakePresets.json").read_text())["configurePresets"][:1] + [
            {"name": name, "inherits": "base", "cacheVariables": {"CMAKE_BUILD_TYPE": kind}}
            for name, kind in [("quick", "Release"), ("sanitized", "Debug"), ("tsan", "Debug")]
        ]
        self.write("CMakePresets.json", json.dumps({"version": 3, "configurePresets": presets}))
        self.write("CMakeLists.txt", PROJECT)
        self.write("tests/lint/older", "old.c\n")
        self.write("scripts/lint", '#!/bin/sh\necho "$@" >"$TRACE.lint"; [ ! -e untidy ]')
        for path in "scripts/packages", "scripts/determinism", "compile":
            self.write(path, "#!/bin/sh\n")
        self.add("test_default", "default 1 plain -", LEAVES_LOG)
        self.git("init", "-q")
        self.commit()

    def write(self, path, text):
        file = self.tree / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(0o755)

    def add(self, name, row, body=""):
        self.rows[name] = row
        self.write(f"tests/{name}", f'#!/bin/sh\necho {name}${{DSDN_STEP:+/$DSDN_STEP}} >>"$TRACE"\n{body}\n')
        self.write("tests/tiers.txt", "".join(f"{name} {row}\n" for name, row in self.rows.items()))

    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=", *words], cwd=self.tree, env=self.env, check=True)

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "-qm", "change", "--allow-empty")

    def ran(self, command, status=0):
        """The tests that the command started, sorted."""
        self.trace.write_text("")
        done = subprocess.run(command.split(), cwd=self.tree, env=self.env, capture_output=True, text=True)
        self.output = done.stdout + done.stderr
        self.assertEqual(done.returncode, status, self.output)
        self.assertNotIn("Traceback", self.output)
        return sorted(self.trace.read_text().split())

    def queue(self):
        self.assertEqual(self.ran(".ci/run --list --since HEAD"), [])
        return [line.split()[1] for line in self.output.splitlines() if line.startswith("queue test_")]

    def test_the_fixed_list_is_whole_after_a_large_change_and_without_time(self):
        self.add("test_slow", "slow 9999 all -")
        self.add("test_short", "short 9999 plain -")
        self.add("test_fixed", "fixed 9999 plain node")
        self.add("test_queued", "slow 1 plain node")
        for number in range(1000):
            self.write(f"many/{number}.c", "")
        self.assertEqual(self.ran(".ci/run --deadline 0"), ["test_default", "test_fixed", "test_short", "test_slow"])
        left = (self.tree / "build/not-reached.txt").read_text().splitlines()
        self.assertCountEqual(left, ["test_queued", "test_slow (sanitized)", "determinism"])
        self.assertEqual(self.ran("scripts/test"), ["test_default", "test_short/7"])

    def test_the_queue_starts_only_what_can_end_in_time(self):
        self.add("test_long", "slow 2701 plain node")
        self.add("test_queued", "slow 1 all node")
        self.assertEqual(self.ran(".ci/run"), ["test_default", "test_queued", "test_queued/7"])
        self.assertIn("test_long", self.output.partition("not reached")[2])

    def test_each_part_can_turn_the_run_red(self):
        self.add("test_queued", "slow 1 plain node", "kill -9 $$")
        self.ran(".ci/run", 1)
        self.assertIn("FAILED: test_queued", self.output)
        for path, failure in ("untidy", "lint"), ("compile", "build quick"):
            self.write(path, "exit 1")
            self.ran(".ci/run", 1)
            self.assertIn(f"FAILED: {failure}", self.output)

    def test_ci_fails_unless_the_twin_has_compared_a_log(self):
        self.ran(".ci/run --deadline 0")
        self.assertIn("the twin agrees on 1 logs, 0 of them to their end, with 5 events", self.output)
        self.add("test_default", "default 1 plain -")
        self.ran(".ci/run --deadline 0", 1)
        self.assertIn("FAILED: the twin", self.output)

    def test_warnings_stop_ci_and_no_user_even_in_the_same_tree(self):
        for command, setting in ("scripts/test", ""), (".ci/run", "ON"), ("scripts/build quick", ""), ("scripts/test release", "ON"):
            self.ran(command)
            self.assertEqual((self.work / "trace.werror").read_text(), setting, command)

    def test_a_skipped_case_is_reported_with_what_it_needs(self):
        self.add("test_default", "default 1 plain -", r"printf '[ RUN      ] a\n[  NEEDS   ] /dev/fuse\n[  SKIPPED ] a\n'")
        self.ran("scripts/test")
        self.assertIn("test_default: needs /dev/fuse", self.output)

    def test_the_order_of_the_queue(self):
        for name in "abcde":
            self.add(f"test_{name}", "slow 1 plain node", "exit 1" if name == "e" else "")
        self.commit()
        for name in "bade":
            self.ran(f"scripts/test test_{name}$", int(name == "e"))
        self.add("test_d", "slow 1 plain node", "true")
        expected = ["test_e", "test_d", "test_c", "test_b", "test_a"]
        self.assertEqual(self.queue(), expected)
        self.ran(".ci/run --deadline 0 --since HEAD")
        self.commit()
        self.assertEqual(self.queue(), expected, "a changed test that was not reached lost its place")

    def test_without_a_readable_record_the_commit_shuffles_the_queue(self):
        for number in range(20):
            self.add(f"test_{number}", "slow 1 plain node")
        self.commit()
        first = self.queue()
        self.ran("scripts/test test_1")
        next(self.work.rglob("dsdn-tests.json")).write_text('{"jobs": [')
        self.assertEqual(self.queue(), first)
        self.commit()
        self.assertNotEqual(self.queue(), first)

    def test_a_change_is_linted_until_it_has_passed(self):
        self.ran(".ci/run --deadline 0")
        for path in "old.c", "new.c", "untidy":
            self.write(path, "")
        self.commit()
        for _ in range(2):
            self.ran(".ci/run --deadline 0", 1)
            self.assertEqual((self.work / "trace.lint").read_text(), "new.c untidy\n")

    def test_a_script_gets_one_more_try(self):
        self.add("test_flaky.sh", "slow 1 plain -", FAILS_ONCE)
        self.add("test_broken.sh", "slow 1 plain -", "exit 1")
        self.assertEqual(self.ran("scripts/test flaky"), ["test_flaky.sh"] * 2)
        self.assertIn("FLAKY: test_flaky.sh", self.output)
        self.assertEqual(self.ran("scripts/test broken", 1), ["test_broken.sh"] * 2)
        self.assertNotIn("FLAKY", self.output)

    def test_programs_and_sanitized_scripts_do_not(self):
        self.add("test_program", "slow 1 plain -", "exit 1")
        self.add("test_flaky.sh", "slow 1 all -", FAILS_ONCE)
        self.assertEqual(self.ran("scripts/test program", 1), ["test_program"])
        self.assertEqual(self.ran("scripts/test sanitized", 1), ["test_flaky.sh/7"])

    def test_all_resumes_whatever_is_edited(self):
        self.add("test_once", "slow 9999 plain node", FAILS_ONCE)
        self.commit()
        self.assertEqual(self.ran("scripts/test all", 1), ["test_default", "test_once"])
        self.write("compile", "exit 1")
        self.assertEqual(self.ran("scripts/test all"), ["test_once"])
        self.assertIn("uncommitted changes are not tested", self.output)
        self.assertIn("\n4 passed, 0 failed", self.output)

    def test_all_starts_anew_on_another_commit_with_the_failures_first(self):
        self.add("test_once", "slow 0.001 plain node", FAILS_ONCE)
        self.commit()
        self.ran("scripts/test all", 1)
        self.write("new.c", "")
        self.commit()
        self.ran("scripts/test all")
        self.assertEqual(self.trace.read_text().split(), ["test_once", "test_default"])

    def test_a_step_starts_anew_when_an_uncommitted_file_is_edited_again(self):
        self.add("test_broken", "slow 1 plain -", "exit 1")
        self.write("new.c", "first")
        self.ran("scripts/test release", 1)
        self.assertEqual(self.ran("scripts/test release", 1), ["test_broken"])
        self.write("new.c", "other")
        self.assertEqual(self.ran("scripts/test release", 1), ["test_broken", "test_default"])

    def test_what_a_passed_test_leaves_running_is_ended(self):
        self.add("test_default", "default 1 plain -", 'exec 9<"$TRACE"; flock 9; while [ -e "$TRACE" ]; do sleep 1; done &')
        self.ran("scripts/test")
        self.assertEqual(subprocess.run(["flock", "--wait", "30", self.trace, "true"]).returncode, 0)

    def test_a_terminated_run_ends_its_tests(self):
        self.add("test_default", "default 1 plain -", 'exec 9<"$TRACE"; flock 9; sleep 600 & kill $PPID; wait')
        self.ran("scripts/test", 130)
        with self.trace.open() as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)


if __name__ == "__main__":
    unittest.main()
