"""`host --old-node-lost` while the old machine is still connected (S2)."""

import shutil

import lab
from people import Person

TAKE_OVER = ("host", "ourclub", "--old-node-lost")


class OldNodeRuns(lab.Test):
    def setUp(self):
        self.old, self.new = lab.Home("ann"), lab.Home("new")
        lab.Club("ourclub", self.old).change("set", "www", "A", "192.0.2.1")
        lab.wait_for(lambda: self.old.json("page", "show", "ourclub")["open_operations"] == 0, "the seal")
        self.new.run("join", self.old.run("invite", "ourclub"), "--recover", input=self.old.run("key", "code"))

    def has_seat(self):
        return self.new.json("page", "show", "ourclub")["roster"][0]["voting_node"] == self.new.json("peers")["node"]

    def refusal(self, *options):
        done = self.new.execute("djdns", *TAKE_OVER, *options, check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        return done.stderr

    def withhold_seal(self):
        """The old machine stays connected and signs nothing, as a copy does before its user has answered."""
        self.old.stop()
        data = self.old.folder / ".local/share/djdns"
        shutil.copytree(data.rename(data.with_name("aside")), data)
        self.old.start()
        lab.wait_for(lambda: self.new.json("peers")["peers"], "the old machine to return")

        self.new.run("host", "ourclub")
        self.assertIn("so it is not lost", self.refusal("--yes"))
        lab.wait_for(lambda: "has not signed an overdue change" in self.refusal(), "the seal to be overdue", 120, pause=3)

    def test_it_is_refused_while_the_old_machine_signs(self):
        for options in [], ["--yes"]:
            self.assertIn("so it is not lost", self.refusal(*options))
        self.assertFalse(self.has_seat())

        self.old.stop()
        lab.wait_for(lambda: not self.new.json("peers")["peers"], "the old machine to leave")
        self.new.run(*TAKE_OVER)
        lab.wait_for(self.has_seat, "the seat to move")

    def test_consent_is_enough_if_it_withholds_a_seal(self):
        self.withhold_seal()
        self.assertIn("add --yes", self.refusal())
        self.assertFalse(self.has_seat())

        self.new.run(*TAKE_OVER, "--yes")
        lab.wait_for(self.has_seat, "the seat to move")

    def test_the_console_asks_for_that_consent(self):
        self.withhold_seal()
        ann = Person(self.new)
        self.addCleanup(ann.leave)
        ann.click("The old machine is gone for good")
        ann.click("Yes, go on")
        ann.sees("has not signed an overdue change", "Sign in its place?")
        ann.click("Yes, go on")
        lab.wait_for(self.has_seat, "the seat to move")


lab.main()
