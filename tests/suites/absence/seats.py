"""Homes with one moved clock, and members who share a home but not a key directory."""

import json
import os
import pty
import select
import time

import lab
import laptops

CLUB = "ourclub"


class Calendar(laptops.Laptops):
    """Homes with public addresses, of which any number are on."""

    def home(self, name):
        self.homes[name] = laptops.Laptop(name, "server", {"DJDNS_TEST_CLOCK": str(self.clock), "LD_PRELOAD": str(self.library)})
        self.homes[name].start()
        return self.homes[name]

    def pass_offline(self, seconds):
        """Time passes while every daemon is off. The daemons that ran start again."""
        running = [home for home in self.homes.values() if home.daemon and home.daemon.poll() is None]
        for home in running:
            home.stop()
        self.pass_time(seconds)
        for home in running:
            home.start()


class Member:
    def __init__(self, name, home):
        self.name, self.home = name, home
        self.env = {} if name == home.name else {"DJDNS_KEYS": str(home.folder / f"keys-{name}")}
        self.key = self.json("key", "new", name)["key"]

    def execute(self, *words, **options):
        return self.home.execute("djdns", *words, env=self.env, **options)

    def run(self, *words):
        return self.execute(*words).stdout.strip()

    def json(self, *words):
        return json.loads(self.run(*words, "--json"))

    def works(self, *words):
        return self.execute(*words, check=False).returncode == 0

    def says(self, *words):
        """Both outputs of a command, on one line."""
        done = self.execute(*words, check=False)
        return " ".join((done.stdout + done.stderr).split())

    def sees(self, text):
        lab.wait_for(lambda: text in self.says("status"), f"{text!r} in {self.name}'s status", pause=0.5)

    def types(self, replies, *words):
        """Runs a command at a terminal, and replies to its questions in turn. Returns the screen, on one line."""
        terminal, inside = pty.openpty()
        process = self.home.spawn("djdns", *words, env={**self.env, "PAGER": "cat"}, stdin=inside, stdout=inside, stderr=inside)
        os.close(inside)

        screen, replied, end = "", 0, time.monotonic() + lab.PATIENCE
        while select.select([terminal], [], [], max(0, end - time.monotonic()))[0]:
            try:
                screen += os.read(terminal, 65536).decode(errors="replace")
            except OSError:
                break
            if screen.count("[y/N]") > replied:
                assert replied < len(replies), f"an unexpected question:\n{screen}"
                os.write(terminal, f"{replies[replied]}\n".encode())
                replied += 1

        process.wait(lab.PATIENCE)
        os.close(terminal)
        assert replied == len(replies), f"a question is missing:\n{screen}"
        return " ".join(screen.split())

    def roster(self):
        return {seat["key"]: seat for seat in self.json("page", "participants", CLUB)}

    def vote(self, proposal):
        """Approves a proposal once it has arrived, unless it needs no more votes."""

        def is_done():
            done = self.execute("vote", CLUB, proposal, check=False)
            return done.returncode == 0 or any(word in done.stderr for word in ("is closed", "sealed", "final"))

        lab.wait_for(is_done, f"{self.name}'s vote")


def found(members, *parameters):
    """The first member creates the page, and the other members' homes fetch it. No member has a node yet."""
    founder = members[0]
    participants = [word for member in members for word in ("--participant", member.key)]
    page = founder.run("page", "create", CLUB, *participants, *parameters, "-q")
    founder.run("page", "join", CLUB, page)

    invitation = founder.run("page", "invite", CLUB)
    for home in dict.fromkeys(member.home for member in members if member.home is not founder.home):
        home.run("join", invitation, "--only-follow")
        lab.wait_for(lambda home=home: home.run("page", "show", page, check=False), f"the page at {home.name}'s")
