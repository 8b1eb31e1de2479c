"""After any life with honest mishaps, a quorum can make a new change final on the same page. life.py has the lives.

DJDNS_SEED [1] is the first seed, and DJDNS_SEEDS [20] the number of lives, of which LIVES_AT_ONCE [3] run at a time. In every fourth life one
member has the program DJDNS_RELEASED. A failure prints the life as commands, and each machine's status. With LOGS, each life gets a directory there.
"""

import concurrent.futures
import os
import pathlib
import subprocess
import sys

import lab
import life
from members import RELEASED

FIRST = int(os.environ.get("DJDNS_SEED", "1"))
SEEDS = range(FIRST, FIRST + int(os.environ.get("DJDNS_SEEDS", "20")))


def live(seed):
    """Each life has its own internet, because the clocks of its machines would outvote those of another life."""
    environment = dict(os.environ)
    if logs := environment.get("LOGS"):
        environment["LOGS"] = f"{logs}/life{seed}"
        pathlib.Path(environment["LOGS"]).mkdir(parents=True, exist_ok=True)
    command = [sys.executable, "-B", life.__file__, str(seed)]
    return subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


class Lives(lab.Test):
    @classmethod
    def setUpClass(cls):
        threads = concurrent.futures.ThreadPoolExecutor(int(os.environ.get("LIVES_AT_ONCE", "3")))
        cls.lives = {seed: threads.submit(live, seed) for seed in SEEDS if RELEASED or not life.has_released_member(seed)}

    def check(self, seed):
        if seed not in self.lives:
            self.skipTest("DJDNS_RELEASED names no program")
        done = self.lives[seed].result()
        if done.returncode:
            self.fail(f"\n{done.stdout}\nTo repeat this life: DJDNS_SEED={seed} DJDNS_SEEDS=1")
        print(done.stdout.strip(), end=" ... ", file=sys.stderr, flush=True)


for seed in SEEDS:
    setattr(Lives, f"test_life_{seed:04}", lambda self, seed=seed: self.check(seed))

lab.main()
