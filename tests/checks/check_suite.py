"""Runs .ci/run and scripts/test in a small project of shell tests, with the real CMake, Ninja and git."""

import fcntl
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SLICES = 12
PROJECT = """
cmake_minimum_required(VERSION 4.4)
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
PROMISES = "| Promise | Tests |\n| --- | --- |\n| It works. | {} |\n"
FAILS_ONCE = '[ -e "$TRACE.once" ] || { touch "$TRACE.once"; exit 1; }'


class Suite(unittest.TestCase):
    def setUp(self):
        self.work = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.work)
        self.tree, self.trace, self.rows = self.work / "tree", self.work / "trace", {}
        self.env = {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": str(self.work), "TRACE": str(self.trace)}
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
        for path in "scripts/packages", "compile":
            self.write(path, "#!/bin/sh\n")
        self.write("scripts/determinism", '#!/bin/sh\necho determinism >>"$TRACE"')
        self.write("tests/tools/mutants", '#!/bin/sh\necho planted >>"$TRACE"; cp "$1" "$TRACE.planted"')
        self.write("tests/mutants", "= product: test_default\n\n-right\n+wrong\n")
        self.write("tests/folders.txt", "")
        self.write("docs/contributing/guarantees.md", PROMISES.format("`test_default`"))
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

    def next_slice(self):
        self.assertEqual(self.ran(".ci/run --list --since HEAD"), [])
        return int(re.search(r"and slice (\d+) ", self.output)[1])

    def slice_of_the_long_test(self):
        self.ran("scripts/test plan")
        return int(re.search(r"slice (\d+) +1 tests .* long tests", self.output)[1])

    def set_next_slice(self, number):
        self.ran("scripts/test test_default")
        record = next(self.work.rglob("dsdn-tests.json"))
        record.write_text(json.dumps({**json.loads(record.read_text()), "turn": number - 1}))

    def test_cost_decides_what_every_run_has(self):
        self.add("test_cheap", "slow 14 all node")
        self.add("test_dear", "slow 15 all -")
        self.add("test_short", "short 70 plain -")
        self.add("test_promised", "always 100 plain node")
        self.commit()
        expected = ["test_cheap", "test_default", "test_promised", "test_short"]
        self.assertEqual(self.ran(".ci/run --slice 0 --since HEAD"), expected)
        self.assertEqual(self.ran(".ci/run --deadline 0 --since HEAD"), expected)
        self.assertEqual(self.ran("scripts/test"), ["test_default", "test_short/7"])

    def test_twelve_green_runs_have_every_other_job_once(self):
        for number in range(9):
            self.add(f"test_{number}", f"slow {30 + 20 * number} all node")
        self.commit()
        ran = [name for _ in range(SLICES) for name in self.ran(".ci/run --since HEAD")]
        others = [f"test_{number}{build}" for number in range(9) for build in ("", "/7")]
        self.assertCountEqual(ran, ["test_default"] * SLICES + others + ["determinism", "planted"])

    def test_without_a_readable_record_the_commit_chooses_the_slice(self):
        first = self.next_slice()
        self.set_next_slice(first % SLICES + 1)
        next(self.work.rglob("dsdn-tests.json")).write_text('{"turn": [')
        self.assertEqual(self.next_slice(), first)
        self.commit()
        self.assertEqual(self.next_slice(), first % SLICES + 1)

    def test_only_a_green_run_of_the_slice_whose_turn_it_is_advances(self):
        self.add("test_dear", "slow 30 plain -", FAILS_ONCE)
        self.commit()
        number = self.slice_of_the_long_test()
        self.set_next_slice(number)
        self.ran(".ci/run --since HEAD", 1)
        self.assertEqual(self.ran(f"scripts/test slice-{number}"), ["test_dear"])
        self.ran(f".ci/run --since HEAD --slice {SLICES}")
        self.assertEqual(self.next_slice(), number)
        self.assertEqual(self.ran(".ci/run --since HEAD"), ["test_dear", "test_default"])
        self.assertEqual(self.next_slice(), number + 1)

    def test_a_run_has_what_has_changed_and_what_failed_last_time(self):
        for name in "abc":
            self.add(f"test_{name}", "slow 30 all node", FAILS_ONCE if name == "a" else "")
        self.commit()
        self.ran("scripts/test test_a", 1)
        self.add("test_b", "slow 30 all node", "true")
        self.assertEqual(self.ran(".ci/run --slice 0 --since HEAD"), ["test_a", "test_b", "test_default"])
        self.commit()
        self.assertEqual(self.ran(".ci/run --slice 0 --since HEAD"), ["test_default"])

    def test_the_last_stop_names_what_it_left_out_and_the_slice_is_not_done(self):
        self.add("test_endless", "slow 30 plain -", 'exec 9<"$TRACE"; flock 9; sleep 600')
        self.commit()
        number = self.slice_of_the_long_test()
        self.set_next_slice(number)
        self.ran(".ci/run --since HEAD --deadline 0.1")
        self.assertRegex(self.output, f"slice {number} is NOT done(.|\\n)*NOT CHECKED.*\\n +test_endless")
        self.assertEqual(self.next_slice(), number)
        with self.trace.open() as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)

    def test_a_changed_test_that_the_stop_left_out_is_in_the_next_run(self):
        self.add("test_dear", "slow 30 plain -")
        self.commit()
        self.assertEqual(self.ran(".ci/run --since HEAD~ --slice 0 --deadline 0.00001"), ["test_default"])
        self.assertEqual(self.ran(".ci/run --slice 0"), ["test_dear", "test_default"])

    def test_a_run_that_is_stopped_before_its_slice_is_red(self):
        main = (self.tree / "scripts/suite/main.py").read_text()
        self.write("scripts/suite/main.py", main.replace("LAST_STOP_MINUTES = 85", "LAST_STOP_MINUTES = 0.1"))
        self.add("test_default", "default 1 plain -", "sleep 600")
        for compiler in "", "sleep 600":
            self.write("compile", compiler)
            self.ran(".ci/run", 1)
            self.assertIn("FAILED: the last stop came before", self.output)

    def test_a_run_that_would_take_too_long_fails_whichever_slice_it_is(self):
        self.ran("scripts/test plan")
        self.ran("scripts/test plan --list", 2)
        self.add("test_dear", "slow 3600 plain -")
        self.commit()
        for command in "scripts/test plan", ".ci/run --slice 1 --since HEAD":
            self.ran(command, 1)
            self.assertRegex(self.output, r"FAILED: a run with slice \d+ would take [\d.]+ minutes, and may take 75")

    def test_every_run_must_have_a_test_of_each_promise(self):
        self.add("test_dear", "slow 30 plain -")
        for tests, fault in ("`test_dear`", "not every run has a test"), ("`test_default`, `test_gone`", "there is no test test_gone"):
            self.write("docs/contributing/guarantees.md", PROMISES.format(tests))
            self.ran("scripts/test plan", 1)
            self.assertIn(fault, self.output)

    def test_each_part_can_turn_the_run_red(self):
        self.add("test_dear", "slow 30 plain node", "kill -9 $$")
        self.commit()
        for number in self.slice_of_the_long_test(), 0:  # the second time, it runs because it has failed
            self.ran(f".ci/run --since HEAD --slice {number}", 1)
            self.assertIn("FAILED: test_dear", self.output)
        for path, failure in ("untidy", "lint"), ("compile", "build quick"):
            self.write(path, "exit 1")
            self.ran(".ci/run", 1)
            self.assertIn(f"FAILED: {failure}", self.output)

    def test_the_rounds_try_every_planted_bug(self):
        self.write("tests/mutants", "".join(f"= product: test_default\n\n-right {number}\n+wrong\n\n" for number in range(40)))
        samples = []
        for round_number in range(2):
            self.set_next_slice(SLICES * round_number + 1)
            self.ran("scripts/test planted")
            samples += re.findall(r"right (\d+)", (self.work / "trace.planted").read_text())
        self.assertCountEqual(map(int, samples), range(40))

    def test_a_planted_bug_must_be_found_by_a_test_that_passes_without_it(self):
        self.write("tests/tools/mutants", (ROOT / "tests/tools/mutants").read_text())
        self.write("product", "right\nunused\n")
        self.add("test_default", "default 1 plain -", 'grep -q right "$(dirname "$0")/../product"')
        self.ran("scripts/test planted")
        self.write("tests/mutants", "= product: test_default\n\n-unused\n+wrong\n")
        self.ran("scripts/test planted", 1)
        self.assertIn("survived   product: 2: wrong", self.output)
        self.add("test_default", "default 1 plain -", "exit 1")
        self.ran("scripts/test planted", 1)
        self.assertIn("test_default fails without any bug", self.output)

    def test_changed_adds_the_tests_of_the_changes_and_names_those_for_which_it_has_no_time(self):
        for name, cost in ("inner", 10), ("outer", 10), ("long", 500), ("other", 1), ("edited", 500):
            self.add(f"test_{name}.sh", f"slow {cost} plain -")
        self.add("test_module", "slow 5 plain -")
        self.write("tests/unit/test_module.c", '#include "part/inner/module.h"\n')
        self.write("tests/folders.txt", "part/ outer long\npart/inner/ inner\nother/ other\n")
        self.commit()
        self.write("part/inner/module.c", "")
        self.add("test_edited.sh", "slow 500 plain -", "true")
        expected = ["test_default", "test_edited.sh", "test_inner.sh", "test_module", "test_outer.sh"]
        self.assertEqual(self.ran("scripts/test changed --since HEAD"), expected)
        self.assertIn("test_long.sh", self.output.partition("would take too long")[2])
        self.assertEqual((self.work / "trace.lint").read_text(), "part/inner/module.c tests/test_edited.sh\n")
        self.write("untidy", "")
        self.ran("scripts/test changed --since HEAD", 1)

    def test_the_table_of_folders_is_checked(self):
        self.write("tests/folders.txt", "gone/ missing\n")
        self.write("part/CMakeLists.txt", "")
        self.ran("scripts/test plan", 1)
        for fault in "there is no folder gone/", "there is no script test_missing.sh", "no script belongs to part/":
            self.assertIn(fault, self.output)

    def test_ci_fails_unless_the_twin_has_compared_a_log(self):
        self.ran(".ci/run --slice 0")
        self.assertIn("the twin agrees on 1 logs, 0 of them to their end, with 5 events", self.output)
        self.add("test_default", "default 1 plain -")
        self.ran(".ci/run --slice 0", 1)
        self.assertIn("FAILED: the twin", self.output)

    def test_warnings_stop_ci_and_no_user_even_in_the_same_tree(self):
        settings = [("scripts/test", ""), ("scripts/test changed", ""), (".ci/run", "ON"), ("scripts/test changed", "ON")]
        for command, setting in *settings, ("scripts/build quick", ""), ("scripts/test release", "ON"):
            self.ran(command)
            self.assertEqual((self.work / "trace.werror").read_text(), setting, command)

    def test_a_skipped_case_is_reported_with_what_it_needs(self):
        self.add("test_default", "default 1 plain -", r"printf '[ RUN      ] a\n[  NEEDS   ] /dev/fuse\n[  SKIPPED ] a\n'")
        self.ran("scripts/test")
        self.assertIn("test_default: needs /dev/fuse", self.output)

    def test_a_change_is_linted_until_it_has_passed(self):
        self.ran(".ci/run --slice 0")
        for path in "old.c", "new.c", "untidy":
            self.write(path, "")
        self.commit()
        for _ in range(2):
            self.ran(".ci/run --slice 0", 1)
            self.assertEqual((self.work / "trace.lint").read_text(), "new.c untidy\n")

    def test_a_script_gets_one_more_try(self):
        self.add("test_flaky.sh", "slow 1 plain -", FAILS_ONCE)
        self.add("test_broken.sh", "slow 1 plain -", "exit 1")
        self.assertEqual(self.ran("scripts/test flaky"), ["test_flaky.sh"] * 2)
        self.assertIn("FLAKY: test_flaky.sh", self.output)
        self.assertEqual(self.ran("scripts/test broken", 1), ["test_broken.sh"] * 2)
        self.assertNotIn("FLAKY", self.output)

    def test_the_others_leave_a_script_the_time_for_that_try(self):
        self.add("test_flaky.sh", "slow 30 plain -", f'[ "$(grep -c flaky "$TRACE")" = 2 ] || sleep 4; {FAILS_ONCE}')
        self.add("test_endless", "slow 30 plain -", "sleep 600")
        self.commit()
        self.assertEqual(self.ran(".ci/run --since HEAD~ --slice 0 --deadline 0.25").count("test_flaky.sh"), 2)
        self.assertRegex(self.output, "NOT CHECKED.*\\n +test_endless(.|\\n)*FLAKY: test_flaky.sh")

    def test_programs_and_sanitized_scripts_do_not(self):
        self.add("test_program", "slow 1 plain -", "exit 1")
        self.add("test_flaky.sh", "slow 1 all -", FAILS_ONCE)
        self.assertEqual(self.ran("scripts/test program", 1), ["test_program"])
        self.assertEqual(self.ran("scripts/test sanitized", 1), ["test_flaky.sh/7"])

    def test_all_resumes_whatever_is_edited(self):
        self.add("test_once", "slow 9999 plain node", FAILS_ONCE)
        self.commit()
        self.assertEqual(self.ran("scripts/test all", 1), ["determinism", "planted", "test_default", "test_once"])
        self.write("compile", "exit 1")
        self.assertEqual(self.ran("scripts/test all"), ["test_once"])
        self.assertIn("uncommitted changes are not tested", self.output)
        self.assertIn("\n5 passed, 0 failed", self.output)

    def test_all_starts_anew_on_another_commit_with_the_failures_first(self):
        self.add("test_once", "slow 0.001 plain node", FAILS_ONCE)
        self.commit()
        self.ran("scripts/test all", 1)
        self.write("new.c", "")
        self.commit()
        self.ran("scripts/test all")
        self.assertEqual(self.trace.read_text().split(), ["test_once", "test_default", "determinism", "planted"])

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

    def test_the_cost_of_a_script_includes_daemons_that_detach(self):
        busy = "python3 -c 'import time\nwhile time.process_time() < 1: pass'"
        self.add(
            "test_daemon.sh",
            "slow 1 plain -",
            f'(setsid {busy} & echo $! >"$TRACE")\nwhile [ -e /proc/$(cat "$TRACE") ]; do sleep 0.1; done',
        )
        self.ran("scripts/test daemon")
        self.assertGreaterEqual(float(re.search(r"([\d.]+) s of CPU time", (self.tree / "build/tests.log").read_text())[1]), 1)

    def test_a_terminated_run_ends_its_tests(self):
        self.add("test_default", "default 1 plain -", 'exec 9<"$TRACE"; flock 9; sleep 600 & kill $PPID; wait')
        self.ran("scripts/test", 130)
        with self.trace.open() as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)


if __name__ == "__main__":
    unittest.main()
