"""Cleo moderates a page below her club, which follows her to each new laptop. People and hosts get new names."""

import lab
from people import Person
from questions import Terminal
from successors import says, wait_until_says

CLUB, GAMES = "ourclub", "games.ourclub"


class Subpage(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.cleo = lab.Home("ann"), lab.Home("cleo")
        cls.club = lab.Club(CLUB, cls.ann, cls.cleo)
        page = cls.cleo.run("page", "create", GAMES, "--participant", "cleo", "--param", "seal_interval=1", "-q")
        cls.club.approve(cls.cleo.run("propose", CLUB, "link", "games", page, "-q"), cls.cleo)
        cls.cleo.run("host", GAMES)
        cls.code, cls.line = cls.cleo.run("key", "code"), cls.ann.run("invite")

    def run(self, result):
        """Each step needs the steps before it."""
        return super().run(result) if result.wasSuccessful() else result

    def wait_for_sealer(self, home, page=GAMES):
        """Waits until Ann has a seal that names this home. No command runs on that home."""
        node = home.node

        def is_sealed():
            report = self.ann.json("page", "show", page)
            return any(seat["voting_node"] == node for seat in report["roster"]) and report["height"] > 0

        lab.wait_for(is_sealed, f"{home.name} to seal {page}", pause=0.5)

    def change_becomes_final(self, home, label):
        before = self.ann.json("page", "show", GAMES)["entries"]
        home.run("set", f"{label}.{GAMES}", "192.0.2.1")
        lab.wait_for(lambda: self.ann.json("page", "show", GAMES)["entries"] > before, f"{label} to be final", pause=0.5)

    def new_laptop(self, name):
        home = lab.Home(name)
        home.node = home.peers()["node"]
        return home

    def test_the_page_follows_her_to_a_new_laptop(self):
        wait_until_says(self.ann, ["page", "show", GAMES], GAMES)
        self.change_becomes_final(self.cleo, "chess")
        self.cleo.stop()

        type(self).second = second = self.new_laptop("second")
        done = second.execute("djdns", "join", self.line, "--recover", "--old-machine-gone", input=self.code)
        self.assertIn(f"this machine now makes changes of {GAMES} final", done.stderr)
        self.wait_for_sealer(second)
        self.change_becomes_final(second, "go")

    def test_a_script_may_still_name_each_page(self):
        self.second.run("host", GAMES, "--old-node-lost")
        self.change_becomes_final(self.second, "cards")

    def test_the_console_brings_the_page_too(self):
        self.second.stop()
        type(self).third = third = self.new_laptop("third")
        cleo = Person(third, width=390)
        self.addCleanup(cleo.leave)
        cleo.click("Join a club")
        cleo.type("Invitation", self.line)
        cleo.type("Your name", "cleo")
        cleo.click("Join", selector="button")
        cleo.click("Yes, and I have my recovery code")
        cleo.type("Recovery code", self.code)
        cleo.click("Restore my membership")
        cleo.click("is gone for good", selector="button")
        cleo.sees("Welcome back to ourclub")

        self.wait_for_sealer(third)
        self.change_becomes_final(third, "dice")


class LaterPages(lab.Test):
    """Dana's other pages arrive after her answer."""

    @classmethod
    def setUpClass(cls):
        cls.ben, cls.old, cls.new = lab.Home("ben"), lab.Home("dana"), lab.Home("danas-new")
        for name in ("choir", "quartet", "readers"):
            lab.Club(name, cls.ben, cls.old).change("set", "www", "A", "192.0.2.1")

        cls.old.run("found", "diary", "--alone")
        cls.bundle = cls.new.folder / "bundle"
        cls.bundle.write_bytes(cls.old.execute("djdns", "page", "export", "diary", "--format", "bundle", text=False).stdout)
        cls.diary, code = cls.old.json("page", "show", "diary")["page_id"], cls.old.run("key", "code")
        cls.old.stop()

        cls.new.run("join", cls.ben.run("invite", "choir"), "--recover", "--old-machine-gone", input=code)
        cls.node = cls.new.peers()["node"]

    def has_moved(self, page):
        self.new.run("status", check=False)
        return any(seat["node"] == self.node for seat in self.new.json("page", "show", page)["roster"])

    def test_a_second_club_needs_no_second_answer(self):
        self.new.run("join", self.ben.run("invite", "quartet"), "--only-follow")
        lab.wait_for(lambda: self.has_moved("quartet"), "the second club on the new laptop", pause=0.5)

    def test_a_copy_that_no_peer_confirms_needs_her_command(self):
        self.new.run("page", "carry", self.bundle)
        self.new.run("page", "join", "diary", self.diary)
        self.assertIn("To take over now: `djdns host diary --old-node-lost`", says(self.new, "status"))
        self.assertFalse(self.has_moved("diary"))

        self.new.run("host", "diary", "--old-node-lost")
        self.assertNotIn("your lost machine", says(self.new, "status"))

    def test_a_laptop_that_turns_up_keeps_its_pages(self):
        self.old.start()
        lab.wait_for(lambda: self.new.way_to(self.old), "the old laptop's connection")
        self.new.run("status", check=False)
        self.old.stop()

        self.new.run("join", self.ben.run("invite", "readers"), "--only-follow")
        lab.wait_for(lambda: (self.new.json("page", "show", "readers")["alongside"] or {}).get("in_step"), "the third club")
        self.assertFalse(self.has_moved("readers"))
        self.assertNotIn("your lost machine", says(self.new, "status"))


class Names(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.eve, cls.fay = lab.Home("eve"), lab.Home("fay")

    def test_a_new_name_is_shown_on_her_machine_and_to_her_host(self):
        self.eve.run("found", "gardeners", "--friends", "1", "--name", "eve")
        self.fay.run("join", self.eve.run("invite"), "--name", "fay")
        wait_until_says(self.eve, ["admit", "gardeners"], "fay")
        self.eve.run("admit", "gardeners", "fay")
        wait_until_says(self.fay, ["status"], "fay (you)")

        lab.wait_for(lambda: self.fay.run("host", "gardeners", "--name", "Fatima", check=False), "her new name")
        self.assertIn("Fatima (you)", says(self.fay, "status"))
        self.assertNotIn("fay", wait_until_says(self.eve, ["people"], "Fatima"))

        # A name that Eve gives herself stays.
        self.eve.run("key", "name", "fay", "fay")
        self.assertNotIn("Fatima", says(self.eve, "people"))

    def test_a_terminal_offers_to_replace_a_public_ending(self):
        hosts = self.eve.folder / "hosts"
        hosts.write_text("10.0.0.1 nas.example.com\n10.0.0.2 tv.example.com\n")
        self.eve.run("found", "mylab", "--alone")

        terminal = Terminal(self.eve, "names", "mylab", "import", hosts)
        terminal.answer("so that nas.example.com becomes nas.mylab?", "y")
        terminal.end()
        self.assertIn("10.0.0.2", self.eve.run("resolve", "tv.mylab"))

    def test_the_console_offers_it_too(self):
        fay = Person(self.fay, width=390)
        self.addCleanup(fay.leave)
        fay.click("Clubs")
        fay.click("Found a club")
        fay.type("Name of the club", "attic")
        fay.click("More options")
        fay.click("Found it alone", selector="label")
        fay.type("First records", "host-record=nas.example.com,10.0.0.1")
        fay.click("Found the club", selector="button")

        fay.sees("so that nas.example.com becomes nas.attic?")
        self.assertEqual(fay.faults(), [])
        fay.click("Replace the ending", selector="label")
        fay.click("Found the club", selector="button")
        fay.sees("You founded attic")
        self.assertIn("10.0.0.1", self.fay.run("resolve", "nas.attic"))


lab.main()
