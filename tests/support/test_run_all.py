"""Tests run_all.py and suites.py in a small project whose suites are shell scripts."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from nodes import wait_for

RUN = """#!/bin/sh
[ "$1" != --list ] || exec printf 'SUITE\\nweb\\nclub\\ntimed\\nplatforms\\n'
echo "$1" >> target/started
[ ! -e "target/$1.hangs" ] || timeout 600 sh -c 'echo $$ > target/pid.new; mv target/pid.new target/pid; exec sleep 600'
[ ! -e "target/$1.fails" ]
"""


class RunAll(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["git", "init", "-q", self.root], check=True)
        self.write(".gitignore", "/target\n")
        self.write("tests/run", RUN).chmod(0o755)
        for file in ("target/djdns", "tests/suites/web/run", "tests/suites/web/test_a.py", "tests/suites/club/run", "tests/support/lab.py"):
            self.write(file)
        for name in ("run_all.py", "suites.py"):
            shutil.copy(pathlib.Path(__file__).with_name(name), self.root / "tests/support")

    def write(self, file, text=""):
        path = self.root / file
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def start(self, script="run_all.py"):
        self.write("target/started")
        options = {"cwd": self.root, "env": dict(os.environ, DJDNS="target/djdns"), "text": True}
        return subprocess.Popen([sys.executable, "-B", f"tests/support/{script}"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options)

    def check(self, started, summary="3 passed, 0 failed, 0 not run", process=None):
        process = process or self.start()
        self.assertEqual(process.communicate()[0].splitlines()[-1], summary)
        self.assertEqual(process.returncode, 0 if summary.startswith("3 passed") else 1)
        self.assertCountEqual((self.root / "target/started").read_text().split(), started.split())

    def test_a_suite_runs_again_only_after_a_change(self):
        self.check("web club timed")
        self.check("")
        for file, started in [
            ("tests/suites/web/test_a.py", "web timed"),
            ("tests/support/lab.py", "web club timed"),
            ("target/djdns", "web club timed"),
            ("target/suites/club.json", "club"),
        ]:
            self.write(file, "changed")
            self.check(started)

    def test_a_failure_stops_no_other_suite(self):
        failure = self.write("target/web.fails")
        self.check("web club timed", "2 passed, 1 failed, 0 not run")
        failure.unlink()
        self.check("web")

    def test_an_interrupted_run_continues(self):
        hang = self.write("target/club.hangs")
        process = self.start()
        wait_for(lambda: (self.root / "target/suites/web.json").exists() and (self.root / "target/pid").exists())
        process.terminate()
        self.check("web club", "1 passed, 0 failed, 2 not run", process)

        pid = (self.root / "target/pid").read_text().strip()
        wait_for(lambda: not os.path.exists(f"/proc/{pid}/exe"), "the end of the suite's process")
        hang.unlink()
        self.check("club timed")

    def test_a_test_without_a_suite_is_named(self):
        self.write("tests/new/test_a.py")
        self.write("tests/suites/web/deeper/test_b.py")
        self.write("tests/suites/web/story.py", "lab.main()")
        self.write("tests/script").chmod(0o755)
        self.write("src/a.rs", '#[ignore = "why: tests/run other"]\n')
        process = self.start("suites.py")
        named = [line.split()[0] for line in process.communicate()[0].splitlines()[1:-1]]
        self.assertEqual(named, ["src/a.rs:", "tests/new/test_a.py", "tests/script", "tests/suites/web/deeper/test_b.py", "tests/suites/web/story.py"])
        self.assertEqual(process.returncode, 1)


unittest.main()
