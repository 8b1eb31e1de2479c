"""A lost laptop on the command line: the recovery code, a second machine, a lost key, and a stolen key."""

import lab
from questions import Terminal


def says(home, *words, **options):
    done = home.execute("djdns", *words, **options)
    return " ".join((done.stdout + done.stderr).split())


class Recovery(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo, cls.dan = homes = [lab.Home(name) for name in ("ann", "ben", "cleo", "dan")]
        cls.club = lab.Club("ourclub", *homes)
        cls.club.approve(cls.cleo.run("set", "--page", "ourclub", "nas", "A", "192.0.2.1", "-q"), cls.cleo)
        cls.line = cls.ann.run("page", "invite", "ourclub")

    def seats(self, name):
        return [seat for seat in self.ann.json("page", "show", "ourclub")["roster"] if seat["name"] == name]

    def seals_on(self, name, home):
        node = home.peers()["node"]
        lab.wait_for(lambda: [seat["voting_node"] for seat in self.seats(name)] == [node], f"{name}'s sealing on {home.name}")

    def test_a_member_without_a_copy_is_reminded_once(self):
        self.assertNotIn("djdns key code", says(self.cleo, "page", "list"))
        self.assertIn("djdns key code", Terminal(self.cleo, "page", "list").end())
        self.assertNotIn("djdns key code", Terminal(self.cleo, "page", "list").end())
        self.ben.run("key", "export", "ben")
        self.assertNotIn("djdns key code", Terminal(self.ben, "page", "list").end())

    def test_the_code_adds_a_machine_that_does_not_seal(self):
        type(self).code, second = self.cleo.run("key", "code"), lab.Home("second")
        self.assertIn("still makes changes final", says(second, "join", self.line, "--recover", input=self.code.lower().replace("-", " ")))
        self.club.approve(second.run("set", "--page", "ourclub", "wiki", "A", "192.0.2.2", "-q"), second)
        (seat,) = self.seats("cleo")
        self.assertEqual((seat["node"], seat["contradiction"]), (self.cleo.peers()["node"], None))
        self.assertNotIn(self.code[:11], second.log.read_text())
        lab.wait_for(lambda: second.way_to(self.cleo), "the connection to cleo's first machine")
        self.assertIn("is still running", says(second, "join", self.line, "--old-machine-gone", check=False))
        second.stop()

    def test_the_sealing_moves_only_from_a_lost_machine(self):
        self.cleo.stop()
        type(self).new = new = lab.Home("new")
        join = Terminal(new, "join", self.line, "--name", "Cleo")
        join.answer("at each login?", "n")
        join.answer("Is this you?", "y")
        join.answer("Do you have your recovery code?", "y")
        join.answer("Your recovery code", "oops")
        join.answer("Enter all 12 groups", self.code[:20] + self.code[21:])
        join.answer("gone for good?", "y\nn")
        self.assertIn("This machine now makes changes final", join.end())
        self.seals_on("cleo", new)
        self.assertEqual([key["name"] for key in new.json("key", "list")], ["cleo"])

    def test_a_stolen_key_is_replaced(self):
        (proposal,) = self.new.json("key", "replace")["proposals"]
        for voter in (self.ann, self.ben):
            lab.wait_for(lambda: voter.execute("djdns", "vote", "ourclub", proposal["id"], check=False).returncode == 0, "the vote")
        lab.wait_for(lambda: "has replaced your old key" in says(self.new, "page", "list"), "the new key")
        self.seals_on("cleo", self.new)
        self.assertEqual([(key["name"], key["key"]) for key in self.new.json("key", "list")], [("cleo", self.seats("cleo")[0]["key"])])
        thief = lab.Home("thief")
        self.assertIn("belongs to no member", says(thief, "join", self.line, "--recover", input=self.code, check=False))
        self.assertEqual(thief.json("key", "list"), [])
        thief.stop()

    def test_without_the_code_one_request_replaces_the_key(self):
        self.dan.stop()
        home, (old,) = lab.Home("dans-new"), self.seats("dan")
        self.ann.run("key", "name", "dan", old["key"])
        self.assertIn("already has a member called dan", says(home, "join", self.line, "--name", "dan"))
        lab.wait_for(lambda: "already has a member called dan" in says(self.ann, "inbox"), "the warning of a second dan")
        join = Terminal(home, "join", self.line, "--wait")
        join.answer("at each login?", "n")
        join.answer("Is this you?", "y")
        join.answer("Do you have your recovery code?", "n")
        for voter in (self.ann, self.ben, self.new):
            lab.wait_for(lambda: "Check in person" in says(voter, "inbox"), f"the request at {voter.name}'s")
            self.assertNotIn("already has", says(voter, "inbox"))
            self.assertIn("leaves out", says(voter, "admit", "ourclub", "--all"))
            self.assertIn("Nothing was changed. To go on anyway, add --lost-key", says(voter, "admit", "ourclub", "dan", check=False))
            self.assertEqual(voter.json("admit", "ourclub")["waiting"], [])
            admit = Terminal(voter, "admit", "ourclub")
            admit.answer("Replace the key of dan?", "y")
            self.assertIn("Check in person", admit.end())
            if voter is self.ann:
                for other in (self.ben, self.new):
                    lab.wait_for(lambda: any(row["state"] == "open" for row in other.json("proposals", "ourclub")["operations"]), "the proposal")
                    self.assertEqual(says(other, "inbox").count("Check in person"), 1)
        self.assertIn("you are admitted", join.end())
        self.seals_on("dan", home)
        self.assertNotEqual(self.seats("dan")[0]["key"], old["key"])
        self.assertEqual(len(self.ann.json("page", "show", "ourclub")["roster"]), 4)
        self.assertNotIn("dan (z6Mk", self.ann.run("status", check=False))
        self.assertEqual(self.ann.json("key", "name"), [[self.seats("dan")[0]["key"], "dan"]])


class ClubOfTwo(lab.Test):
    def test_only_the_code_rescues_it(self):
        eve, fay, new = lab.Home("eve"), lab.Home("fay"), lab.Home("fays-new")
        club = lab.Club("duo", eve, fay)
        club.change("set", "www", "A", "192.0.2.1")
        code, line = fay.run("key", "code"), eve.run("page", "invite", "duo")
        fay.stop()
        self.assertIn("cannot replace your key", says(new, "join", line, "--name", "fay", "--lost-key", check=False))
        new.run("join", line, "--recover", "--old-machine-gone", input=code)
        club.members = (eve, new)
        club.change("set", "www", "A", "192.0.2.2")
        lab.wait_for(lambda: eve.json("page", "show", "duo")["open_operations"] == 0, "the seal")


lab.main()
