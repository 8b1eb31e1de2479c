"""A club whose laptops share a calendar (tests/support/clock.c). Unlike in laptops.py, any number of them are on."""

import json

import lab
from laptops import CLUB, Laptop, Laptops

DAY = 24 * 3600


class CalendarClub(Laptops):
    def __init__(self, *names):
        super().__init__()
        clock = {"DJDNS_TEST_CLOCK": str(self.clock), "LD_PRELOAD": str(self.library)}
        for name in names:
            self.homes[name] = Laptop(name, "server", clock)
            self[name].start()

        self.club = lab.Club(CLUB, *self.homes.values())
        self.keys = {seat["name"]: seat["key"] for seat in self.wait_until_sealed()["roster"]}

    def running(self):
        return [name for name, home in self.homes.items() if home.daemon and home.daemon.poll() is None]

    def wait_until_sealed(self):
        """Waits until all running laptops have the same seal, and each seat votes through the node that it names."""

        def sealed():
            pages = [self.page(name) for name in self.running()]
            seats = [[(seat["node"], seat["voting_node"]) for seat in page["roster"]] for page in pages]
            is_same = all(page["seal"] == pages[0]["seal"] for page in pages) and all(row == seats[0] for row in seats)
            return is_same and pages[0]["height"] > 0 and all(node and node == voting for node, voting in seats[0]) and pages[0]

        return lab.wait_for(sealed, "a seal with all seats")

    def pass_days(self, days):
        """The running laptops go off, and come on again later."""
        names = self.running()
        for name in names:
            self[name].stop()
        self.pass_time(days * DAY)
        for name in names:
            self[name].start()

    def notices(self, name):
        """The notices that are new since the last call."""
        return [json.loads(line) for line in self[name].run("watch", "--once", "--no-desktop", "--json").splitlines()]

    def wait_for_notice(self, name, kind, *parts):
        """Returns the text of the next notice of this kind that has all these parts."""

        def is_meant(notice):
            return notice["kind"] == kind and all(part in notice["text"] for part in parts)

        return lab.wait_for(lambda: next(filter(is_meant, self.notices(name)), None), f"{name}'s notice `{kind}` with {parts}")["text"]

    def wait_for_text(self, name, command, *parts):
        """Repeats a command until its output has all these parts, and returns the output."""

        def output():
            outcome = self[name].execute("djdns", *command.split())
            text = " ".join((outcome.stdout + outcome.stderr).split())
            self.last_output = text
            return all(part in text for part in parts) and text

        try:
            return lab.wait_for(output, f"{parts} in {name}'s `djdns {command}`")
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.last_output}") from None
