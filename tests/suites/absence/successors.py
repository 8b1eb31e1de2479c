"""Clubs whose clocks move together, for the stories of successors and their readers."""

import json

import lab
from laptops import Laptop, Laptops

CLUB = "ourclub"
DAY = 24 * 3600


def says(home, *words):
    """Both outputs of a command, in one line."""
    outcome = home.execute("djdns", *words, check=False)
    return " ".join((outcome.stdout + outcome.stderr).split())


def report(home, *words):
    outcome = home.execute("djdns", *words, "--json", check=False)
    return json.loads(outcome.stdout) if outcome.stdout.strip() else {}


def wait_until_says(home, words, *parts):
    """Returns the output once it has all parts."""
    last = [""]

    def has_parts():
        last[0] = says(home, *words)
        return all(part in last[0] for part in parts)

    try:
        lab.wait_for(has_parts, f"{parts} in {words} at {home.name}'s", pause=0.5)
    except AssertionError as error:
        raise AssertionError(f"{error}: {last[0]}") from None
    return last[0]


def anchor(home, name=CLUB):
    """The page that a machine trusts for a name, or None."""
    return next((row["page_id"] for row in report(home, "status")["anchors"] if row["name"] == f"{name}."), None)


def renew(home, *left_out, page=CLUB):
    return home.run("page", "renew", page, *(word for name in left_out for word in ("--without", name))).split()[0]


def switch(home, successor, page=CLUB):
    wait_until_says(home, ["page", "successors", page], f"New page {successor[:8]}")
    home.run("page", "switch", page, successor[:8], "--yes")


def vote(home, page, proposal):
    lab.wait_for(lambda: home.execute("djdns", "vote", page, proposal, check=False).returncode == 0, f"{home.name}'s vote", pause=0.5)


class Story(lab.Test):
    """Each step needs the steps before it."""

    @classmethod
    def start_homes(cls, *names):
        cls.calendar = Laptops()
        clock = {"DJDNS_TEST_CLOCK": str(cls.calendar.clock), "LD_PRELOAD": str(cls.calendar.library)}
        cls.homes = {name: Laptop(name, "server", clock) for name in names}
        for name, home in cls.homes.items():
            setattr(cls, name, home)
            home.start()

    @classmethod
    def found_club(cls, *members):
        """A club whose name www is final."""
        cls.club = lab.Club(CLUB, *members)
        cls.old = cls.club.id
        cls.club.change("set", "www", "A", "192.0.2.80")
        for home in members:
            wait_until_says(home, ["explain", f"www.{CLUB}"], ": final")

    def run(self, result):
        return super().run(result) if result.wasSuccessful() else result

    def pass_days(self, days, *running):
        """All machines are off for some days. Then these machines start."""
        for home in self.homes.values():
            if home.daemon.poll() is None:
                home.stop()

        self.calendar.pass_time(days * DAY)
        for home in running:
            home.start()
