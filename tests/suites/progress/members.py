"""A club whose members switch off, lose and replace their machines. It keeps a transcript of all that they do.

The daemons have default settings and a common calendar. The page may be sealed every second.
"""

import functools
import hashlib
import json
import os
import pathlib
import shlex
import subprocess
import tempfile
import time

import lab
from laptops import CLUB, Laptop, Laptops
from nodes import poll

DAY = 24 * 3600
RELEASED = os.environ.get("DJDNS_RELEASED") and os.path.abspath(os.environ["DJDNS_RELEASED"])
# The two problems that `status` reports whatever their cause.
LAGGING, OVERDUE = "does not catch up", "is overdue"
DISK = ".local/share"
# The exit code of a Rust program that has panicked.
PANIC = 101

calendar = functools.cache(Laptops)


class Machine(Laptop):
    """A laptop that is off at first. Its data directory is on a disk of its own. `old_program` replaces the program under test."""

    def __init__(self, name, transcript, old_program=None):
        super().__init__(name, "server", {"DJDNS_TEST_CLOCK": str(calendar().clock), "LD_PRELOAD": str(calendar().library)})
        self.transcript, self.is_on, self.old_program = transcript, False, old_program
        self.environment["PATH"] = f"{self.folder}:{self.environment['PATH']}"
        if old_program:
            (self.folder / "djdns").symlink_to(old_program)
        self.execute("sh", "-c", f"mkdir -p {DISK} && mount -t tmpfs -o size=4g none {DISK}")

    def note(self, text):
        self.transcript.note(f"{self.name} {text}")

    def switch_on(self, *options):
        if not self.is_on:
            self.note("switches on")
            self.start(*options)
            self.is_on = True

    def switch_off(self, is_crash=False):
        if self.is_on:
            self.check_daemon()
            self.note("crashes (kill -9)" if is_crash else "switches off")
            (self.daemon.kill if is_crash else self.daemon.terminate)()
            self.daemon.wait(lab.PATIENCE)
            self.is_on = False

    def restart(self):
        self.switch_off()
        self.switch_on()

    def check_daemon(self):
        assert not self.is_on or self.daemon.poll() is None, f"{self.name}'s daemon has ended:\n{self.log.read_text()[-2000:]}"

    def update(self):
        self.note("installs the new version")
        (self.folder / "djdns").unlink()
        self.old_program = None
        self.restart()

    def attempt(self, *words, **options):
        """Runs a command that may be refused, and adds it to the transcript."""
        done = self.execute("djdns", *words, check=False, **options)
        refusal = f"  # {done.returncode}: {' '.join(done.stderr.split())[:300]}" if done.returncode else ""
        self.transcript.note(f"{self.name}$ djdns {shlex.join(str(word)[:100] for word in words)}{refusal}")
        assert 0 <= done.returncode != PANIC, f"{self.name}: {words} has crashed:\n{done.stderr}"
        return done

    def must(self, *words, **options):
        done = self.attempt(*words, **options)
        assert done.returncode == 0, f"{self.name}: {words} is refused:\n{done.stderr}"
        return done.stdout.strip()

    def says(self, *words):
        """Both outputs of a command that only shows something."""
        done = self.execute("djdns", *words, check=False)
        return done.stdout + done.stderr

    def report(self, *words):
        """The JSON output of a command, or None."""
        output = self.run(*words, "--json", check=False)
        return json.loads(output) if output else None

    def page(self):
        page = self.report("page", "show", CLUB)
        return page if page and "roster" in page else {}

    def status(self):
        return " ".join(self.says("status").split())

    def state_of(self, proposal):
        rows = (self.report("proposals", CLUB, "--all") or {}).get("operations", [])
        return next((row["state"] for row in rows if row["id"] == proposal), None)

    def is_final(self, label):
        return f"{label}.{CLUB}.: final" in self.says("explain", f"{label}.{CLUB}")

    def approve_all(self):
        for page in (self.report("inbox") or {}).get("pages", []):
            for row in page.get("batches", []) + page["operations"]:
                self.attempt("vote", CLUB, row["id"][:8])

    def peers_of_page(self):
        return (self.page().get("alongside") or {}).get("peers", 0)

    def files(self):
        """The data directory and the keys, as an archive that keeps their times."""
        return self.execute("tar", "-c", f"{DISK}/djdns", ".config", text=False).stdout

    def fill_disk(self):
        self.note("has a full disk")
        self.execute("sh", "-c", f"mount -o remount,size=$(df -k --output=used {DISK} | tail -n 1 | tr -d ' ')k {DISK}")

    def free_disk(self):
        self.note("frees disk space")
        self.execute("mount", "-o", "remount,size=4g", DISK)

    def hang_disk(self):
        """Until `release_disk`, the daemon waits whenever it makes a write durable."""
        self.note("has a disk that hangs")
        delay = "--trace=fsync,fdatasync", "--inject=fsync,fdatasync:delay_enter=1800s"
        command = "strace", "--follow-forks", "--output=/dev/null", f"--attach={self.daemon.pid}", *delay
        self.strace = subprocess.Popen(command, stderr=subprocess.PIPE, text=True)
        assert "attached" in self.strace.stderr.readline()

    def release_disk(self):
        self.note("has a working disk again")
        self.strace.kill()
        self.strace.communicate()


class Transcript:
    def __init__(self):
        self.lines, self.began = [], time.monotonic()

    def note(self, line):
        self.lines.append(f"{time.monotonic() - self.began:6.1f}  {line}")

    def __str__(self):
        return "\n".join(self.lines)


class Members:
    """A sealed club whose machines are all on. `members["ann"]` is the machine that Ann uses now.

    `environment` has further variables for the first machines.
    """

    def __init__(self, names, released=(), transcript=None, environment=()):
        self.transcript = transcript or Transcript()
        self.machines = {name: Machine(name, self.transcript, RELEASED if name in released else None) for name in names}
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=os.environ["LAB_SCRATCH"]))
        for machine in self.machines.values():
            machine.environment.update(environment)
        self.only(*names)

        self.id = lab.Club(CLUB, *self.machines.values()).id
        self.transcript.note(f"{', '.join(names)} found {CLUB}" + "".join(f"; {name} has a released version" for name in released))
        self.wait_until_sealed()

    def __getitem__(self, name):
        return self.machines[name]

    def running(self):
        return [name for name, machine in self.machines.items() if machine.is_on]

    def only(self, *names):
        """Switches all other machines off, and then these machines on."""
        for name in self.running():
            if name not in names:
                self[name].switch_off()
        for name in names:
            self[name].switch_on()

    def meet(self, *names):
        """Only these machines are on. Returns whether they have connected."""
        self.only(*names)
        return poll(lambda: all(self[name].peers_of_page() >= len(names) - 1 for name in names), 20, pause=0.2, pause_max=2)

    def pass_days(self, days):
        self.only()
        self.transcript.note(f"{days} days pass")
        calendar().pass_time(days * DAY)

    def story(self):
        """What has happened, and what each machine says now."""
        statuses = (f"==== {name} ({'on' if it.is_on else 'off'})\n{it.says('status', '--details')}" for name, it in self.machines.items())
        return "\n".join([str(self.transcript), *statuses])

    def wait_for(self, condition, what, seconds=lab.PATIENCE):
        result = poll(condition, seconds, pause=0.25, pause_max=2)
        assert result, f"waited {seconds} s for {what}\n{self.story()}"
        return result

    def wait_until_sealed(self):
        """Waits until the running machines have the same seal and the same nodes, and no member's choice of a node is open."""

        def is_sealed():
            pages = [self[name].page() for name in self.running()]
            seats = [seat for page in pages for seat in page.get("roster", [{"node": None}])]
            is_named = all(seat["node"] and seat["node"] == seat["voting_node"] for seat in seats)
            if not is_named:
                return False

            # After `host --old-node-lost`, the new node votes on its own machine before any peer has heard of it.
            views = {(page["seal"], *(seat["node"] for seat in page["roster"])) for page in pages}
            return len(views) == 1 and pages[0]["height"] > 0

        self.wait_for(is_sealed, "a seal with all seats")

    def propose(self, author, voter, label, *record):
        """Two running members agree on a name. Returns the proposal's id."""
        proposal = self[author].must("set", f"{label}.{CLUB}", *(record or ("A", "192.0.2.80")), "-q")
        self.wait_for(lambda: self[voter].state_of(proposal), f"the proposal at {voter}'s")
        self[voter].must("vote", CLUB, proposal[:8])
        return proposal

    def wait_until_final(self, label, *names, seconds=lab.PATIENCE):
        self.wait_for(lambda: all(self[name].is_final(label) for name in names or self.running()), f"{label} to be final", seconds)

    def proposer(self, page):
        """The member whose seat proposes the next seal of this page in its first round (S3)."""
        seed = b"djdns/1/proposer/" + bytes.fromhex(self.id) + (page["height"] + 1).to_bytes(8, "big") + bytes(4)
        return page["roster"][int.from_bytes(hashlib.sha256(seed).digest()[:8], "big") % len(page["roster"])]["name"]

    def back_up(self, name):
        file = pathlib.Path(tempfile.mkdtemp(dir=self.folder)) / f"{name}.backup"
        self[name].must("backup", "--keys", file)
        return file

    def replace_machine(self, name, is_updated=False):
        """A member's machine never runs again. Returns her new machine, which is empty and off."""
        old = self[name]
        old.switch_off(is_crash=True)
        old.note("gets a new machine, at a new address")
        self.machines[name] = Machine(name, self.transcript, None if is_updated else old.old_program)
        return self[name]

    def carry(self, author, visits):
        """Takes a stick from machine to machine, as the guide does. Each member approves what she is offered."""
        stick = self.folder / "stick"
        export = "page", "export", CLUB, "--since", "1", "-o", stick
        self[author].attempt(*export)
        for name in visits:
            self[name].attempt("page", "carry", stick)
            self[name].approve_all()
            self[name].attempt(*export)
