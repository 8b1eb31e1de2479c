"""A page of 3,000 members has hosts, a whole reader and a light reader.

With DJDNS_RELEASED=PROGRAM, two of the three hosts have the released version.
"""

import pathlib
import re
import subprocess

import lab
from browsers import Chromium
from members import RELEASED
from moderated import DELEGATES, PAGE, PATIENCE, Node, Town, did, settle

MEMBERS = 3000
TERMINAL = pathlib.Path(lab.__file__).with_name("terminal.py")
SCREEN_LINES = 45


class Thousands(lab.Test):
    @classmethod
    def setUpClass(cls):
        # Each version has too few seats for a quorum of its own.
        cls.town = Town(MEMBERS, [None, RELEASED, RELEASED])
        cls.readers = []

    def add_reader(self, name, host, *flags):
        reader = Node(name)
        reader.meet(host)
        reader.run("page", "join", PAGE, self.town.id, "--replace", *flags, timeout=PATIENCE)
        reader.wait_for_final("www", "192.0.2.2")
        self.readers.append(reader)

    def test_both_versions_seal_together(self):
        self.town.make_first_seal()
        self.town.set_name("www", "192.0.2.2", self.town.voters())
        self.town.admit(self.town.voters())

    def test_readers_fetch_the_page(self):
        self.add_reader("light", self.town.hosts[0], "--light")
        self.add_reader("whole", self.town.hosts[1])

    def test_all_readers_follow_a_seal(self):
        self.town.set_name("www", "192.0.2.3", self.town.voters())
        for reader in self.readers:
            reader.wait_for_final("www", "192.0.2.3")

    def test_a_proposal_arrives_among_thousands_of_ballots(self):
        self.town.set_name("www", "192.0.2.4", self.town.members[:MEMBERS])

    def test_every_member_has_a_name(self):
        settle(self.town.hosts)
        listed = self.town.hosts[0].run("people", self.town.id, timeout=PATIENCE)
        self.assertEqual([n for n in range(MEMBERS) if f"member{n} " not in listed], [])

    def on_terminal(self, *words):
        command = ["env", "PAGER=cat", "NO_COLOR=1", "python3", TERMINAL, "", "n", "djdns", *words]
        shown = self.town.hosts[0].execute(*command, check=False, timeout=PATIENCE).stdout
        self.assertLess(len(shown.splitlines()), SCREEN_LINES, shown)
        return shown

    def test_a_terminal_lists_the_delegates_first(self):
        shown = self.on_terminal("people", self.town.id)
        listed = {int(number) for number in re.findall(r"member(\d+)", shown)}
        self.assertEqual((len(listed), listed - set(range(DELEGATES))), (20, set()), shown)
        self.assertIn(f"of {MEMBERS + 1} members", shown.replace(",", ""))

    def test_other_lists_fit_on_a_screen(self):
        self.town.hosts[0].run("people", self.town.id, "remove", did(self.town.members[-2]), "--yes", timeout=PATIENCE)
        self.assertIn("carry the most votes", self.on_terminal("page", "participants", self.town.id))
        self.assertIn("known seal", self.on_terminal("page", "show", self.town.id))
        self.assertIn("%", self.on_terminal("proposals", self.town.id))
        self.assertIn("more: see", self.on_terminal("status"))

    def test_the_console_lists_the_delegates_first(self):
        host = self.town.hosts[0]
        console = host.spawn("djdns", "open", "--print", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.addCleanup(console.terminate)
        browser = Chromium(host)
        page = browser.open(console.stdout.readline().strip())
        self.assertIsNone(page.error)

        link = browser.js("return document.querySelector(args[0]).href", f'a[href*="{self.town.id}"][href*="show=people"]')
        shown = browser.open(link).text
        listed = {int(number) for number in re.findall(r"(?m)^member(\d+)", shown)}
        self.assertIn("The 20 with the most votes, of 3 001", " ".join(shown.split()))
        self.assertGreaterEqual(len(listed), 20, shown)
        self.assertLessEqual(listed, set(range(DELEGATES)), shown)


lab.main()
