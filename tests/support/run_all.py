"""`tests/run --all`: runs each suite for this system that has not passed with the same program and inputs.

DJDNS is the program. target/suites has a log of each suite, and a record of each suite that passed.
"""

import contextlib
import dataclasses
import fcntl
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

import suites
from suites import ROOT

RESULTS = ROOT / "target/suites"
# .ci/run runs the first suite, and a release runs the second.
ELSEWHERE = ["rust", "platforms"]
# These suites measure time or keep all processors busy. The other suites mostly wait, so two run at once.
ALONE = ["heavy", "timed", "slow", "namespaces", "progress", "readers", "registry", "upstreams"]
PARALLEL = 2
# These variables would leave out a part of a suite.
FILTERS = ["TARGETS", "PARTS", "SCALE", "MODERATORS", "DJDNS_STORIES"]
# Seconds that an interrupted suite gets to remove its mounts and files.
CLEANUP_TIMEOUT = 10


@dataclasses.dataclass
class Suite:
    name: str
    hashes: dict[str, str]
    result: str = "not run"
    remark: str = ""
    seconds: int | None = None
    started: float = 0

    @property
    def log(self) -> pathlib.Path:
        return RESULTS / f"{self.name}.log"

    @property
    def record(self) -> pathlib.Path:
        return RESULTS / f"{self.name}.json"

    def load(self) -> None:
        """Takes the result of an earlier run. With a damaged record, the suite runs again."""
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
            record = json.loads(self.record.read_text())
            if record["hashes"] == self.hashes:
                self.seconds = int(record["seconds"])
                self.result = "passed"
                self.remark = "in an earlier run"

    def start(self) -> subprocess.Popen:
        print(f"{self.name} has started", flush=True)
        self.started = time.monotonic()
        self.remark = "interrupted"
        with open(self.log, "wb") as log:
            command = [str(ROOT / "tests/run"), self.name]
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def finish(self, code: int) -> None:
        self.seconds = round(time.monotonic() - self.started)
        self.result = "failed" if code else "passed"
        self.remark = str(self.log.relative_to(ROOT)) if code else ""
        print(f"{self.name} has {self.result} after {self.seconds} s", flush=True)

        if code:
            print(*self.log.read_text(errors="replace").splitlines()[-30:], sep="\n", flush=True)
        elif suites.hash_inputs(ROOT, self.name) == self.hashes["inputs"]:
            self.record.write_text(json.dumps({"hashes": self.hashes, "seconds": self.seconds}))
        else:
            self.remark = "not recorded, because its inputs changed meanwhile"


def stop(process: subprocess.Popen) -> None:
    """Ends a suite's whole session, because `timeout` starts process groups of its own."""
    subprocess.run(["pkill", "-TERM", "--session", str(process.pid)], check=False)
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(CLEANUP_TIMEOUT)
    subprocess.run(["pkill", "-KILL", "--session", str(process.pid)], check=False)


def run(waiting: list[Suite]) -> None:
    running: dict[subprocess.Popen, Suite] = {}
    try:
        while waiting or running:
            together = [*running.values(), *waiting[:1]]
            capacity = 1 if any(suite.name in ALONE for suite in together) else PARALLEL
            if waiting and len(running) < capacity:
                suite = waiting.pop(0)
                running[suite.start()] = suite
                continue

            time.sleep(0.1)
            for process in list(running):
                if process.poll() is not None:
                    running.pop(process).finish(process.returncode)
    finally:
        for process in running:
            stop(process)


def print_table(table: list[Suite]) -> None:
    print(f"\n{'SUITE':14}{'RESULT':9}{'SECONDS':>7}")
    for suite in table:
        seconds = "" if suite.seconds is None else suite.seconds
        print(f"{suite.name:14}{suite.result:9}{seconds:>7}  {suite.remark}".rstrip())

    results = [suite.result for suite in table]
    print(", ".join(f"{results.count(result)} {result}" for result in ("passed", "failed", "not run")))


def main(chosen: list[str]) -> int:
    names = [name for name in suites.names(ROOT) if name not in ELSEWHERE]
    for name in chosen:
        if name not in names:
            sys.exit(f"tests/run: --all has no suite `{name}`. Its suites are: {' '.join(names)}")

    RESULTS.mkdir(parents=True, exist_ok=True)
    try:
        fcntl.flock(os.open(RESULTS, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit("tests/run: another `tests/run --all` is running in this checkout. Wait for it, or stop it")

    # The suites get a copy, so that a build in the meantime does not change their program.
    program = pathlib.Path(shutil.copy(os.environ["DJDNS"], RESULTS / "djdns.new")).replace(RESULTS / "djdns")
    os.environ.update(DJDNS=str(program), DJDNS_NO_SKIPS="1")
    for variable in FILTERS:
        os.environ.pop(variable, None)

    program_hash = suites.hash_file(program)
    table = [Suite(name, {"program": program_hash, "inputs": suites.hash_inputs(ROOT, name)}) for name in names]
    for suite in table:
        suite.load()

    wanted = [table[names.index(name)] for name in dict.fromkeys(chosen or names)]
    waiting = [suite for suite in wanted if suite.result != "passed"]
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    try:
        run(sorted(waiting, key=lambda suite: suite.name in ALONE))
    except KeyboardInterrupt:
        print("\ninterrupted. The same command continues with the suites that have not passed")

    print_table(table)
    return 0 if all(suite.result == "passed" for suite in wanted) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
