"""The laptops of a club, of which at most two are on, and a calendar that moves all their clocks (tests/support/clock.c).

Every laptop is in a home of its own, with default settings. Only ann's router forwards a port, so the others meet her laptop.
"""

import json
import os
import pathlib
import subprocess

import lab
import nodes

CLUB = "ourclub"
MINUTE, HOUR, WEEK = 60, 3600, 7 * 24 * 3600
# The length of the meetings in each cycle. A seal takes three cycles (S9), and more if it is a lost laptop's turn to propose it.
# The first meetings are brief, to keep the story quick. Later meetings outlast the two seconds for which a node listens to its
# peer before it ends a wait (S3), and finally the ten seconds before it objects (S4).
MEETING_SECONDS = [0.5] * 3 + [2.5] * 9 + [11] * 4


class Laptop(lab.Home):
    """Only djdns gets the calendar's clock, because Chromium does not run with it."""

    def __init__(self, name, kind, clock):
        self.clock = clock
        super().__init__(name, kind, serve=None)

    def spawn(self, *command, env=None, **options):
        return super().spawn(*command, env={**(self.clock if command[0] == "djdns" else {}), **(env or {})}, **options)


class Laptops:
    def __init__(self):
        lab.world()
        scratch = pathlib.Path(os.environ["LAB_SCRATCH"])
        self.homes, self.on, self.ahead = {}, set(), 0
        self.clock, self.library = scratch / "clock", scratch / "clock.so"
        self.clock.write_text("0")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.library, nodes.ROOT / "tests/support/clock.c"], check=True)

    def __getitem__(self, name):
        """A laptop, which is new and off at its first use."""
        if name not in self.homes:
            clock = {"DJDNS_TEST_CLOCK": str(self.clock), "LD_PRELOAD": str(self.library)}
            self.homes[name] = Laptop(name, "open" if name == "ann" else "filter", clock)
        return self.homes[name]

    def pass_time(self, seconds):
        self.ahead += seconds
        self.clock.write_text(str(self.ahead))

    def pass_weeks(self, weeks):
        self.switch_on()
        self.pass_time(weeks * WEEK)

    def switch_on(self, *names):
        """Switches these laptops on, and all other laptops off."""
        assert len(names) <= 2
        for name in self.on - set(names):
            self[name].stop()
        for name in names:
            if name not in self.on:
                self[name].start()
        self.on = set(names)

    def report(self, name, *words):
        """The JSON output of a command, or None if it fails."""
        outcome = self[name].execute("djdns", *words, "--json", check=False)
        return json.loads(outcome.stdout) if outcome.returncode == 0 else None

    def page(self, name):
        return self.report(name, "page", "show", CLUB)

    def status(self, name):
        return json.loads(self[name].run("status", "--json", check=False))

    def knowledge(self, name):
        page, proposals = self.page(name), self.report(name, "proposals", CLUB)
        votes = proposals and sorted((row["id"], row["state"], len(row["ballots"])) for row in proposals["operations"])
        return page and (page["height"], votes, [seat["node"] for seat in page["roster"]])

    def meet(self, name):
        """A laptop is on together with ann's, until both know the same proposals and votes."""
        self.switch_on("ann", name)
        lab.wait_for(lambda: self[name].way_to(self["ann"]), f"{name}'s connection to ann", pause=0.1)
        lab.wait_for(lambda: self.knowledge("ann") == self.knowledge(name), f"{name} and ann to be in sync", pause=0.1)

    def meet_until(self, names, condition, what):
        """These laptops meet ann's in turn, three a day, until the condition holds for the page on each of them."""
        pending, awaited = set(names), None
        for cycle, seconds in enumerate(MEETING_SECONDS):
            # If every laptop has had its chance to propose, the turn is with a lost laptop until a week has passed (S3).
            before, awaited = awaited, " ".join(self.status("ann")["unsealed"])
            if cycle > 3 and awaited == before and "takes over after" in awaited:
                self.pass_weeks(1)
            for name in names:
                self.switch_on("ann")
                self.pass_time(8 * HOUR)
                self.meet(name)
                # A proposer first listens to its peer for two seconds (S3).
                nodes.poll(lambda: "turn" not in " ".join(self.status(name)["unsealed"]), 5, pause=0.25)
                # No command shows when the signatures for a seal have been passed on.
                if nodes.poll(lambda: condition(self.page(name)), seconds, pause=0.25):
                    pending.discard(name)
                if not pending:
                    return
        raise AssertionError(f"waited {len(MEETING_SECONDS)} cycles of meetings for {what}:\n{self['ann'].run('status', '--details', check=False)}")
