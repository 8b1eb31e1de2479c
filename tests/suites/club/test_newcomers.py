"""Requests to join: their names reach every voter, and their decisions reach every machine."""

import lab


class Newcomers(lab.Test):
    """The tests run in order. Ann and Ben have a club, and guests ask to join from one further home."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.guests = lab.Home("ann"), lab.Home("ben"), lab.Home("guests")
        lab.Club("ourclub", cls.ann, cls.ben)
        lab.wait_for(lambda: all(seat["node"] for seat in cls.ann.json("page", "show", "ourclub")["roster"]), "two machines")
        cls.invitation = cls.ann.run("invite")

    def asking(self, home):
        """The names in `djdns people` and in `djdns admit`."""
        people = home.json("people")["requests"] + home.json("admit", "ourclub")["waiting"]
        return {person["name"] for person in people}

    def ask(self, name, *members):
        self.guests.run("key", "new", name)
        self.guests.run("join", self.invitation, "--as", name, "--name", name)
        lab.wait_for(lambda: all(self.asking(home) == {name} for home in members), f"{name}'s request")

    def vote(self, home, proposal, *options):
        lab.wait_for(lambda: home.execute("djdns", "vote", "ourclub", proposal, *options, check=False).returncode == 0, f"{home.name}'s vote")

    def test_a_refusal_reaches_the_other_members(self):
        self.ask("mallory", self.ann, self.ben)
        self.assertIn("mallory asks to join", self.ben.run("people"))
        [request] = self.ann.json("requests", "ourclub")["petitions"]
        self.ann.run("requests", "ourclub", request["id"], "--refuse", "--reason", "we do not know you")
        lab.wait_for(lambda: not self.asking(self.ben), "the refusal at Ben's")

    def test_a_request_that_was_voted_down_stays_away(self):
        self.ask("oscar", self.ann, self.ben)
        admission = self.ann.json("admit", "ourclub", "oscar")["admitted"][0]["operation"]
        self.vote(self.ben, admission, "--reject")
        lab.wait_for(lambda: "ben voted against" in self.ann.run("inbox"), "the notice")
        # Another change of the roster ends the proposal.
        self.vote(self.ben, self.ann.run("propose", "ourclub", "params", "soft_ttl_max=30", "-q"))
        for home in (self.ann, self.ben):
            lab.wait_for(lambda: not home.json("proposals", "ourclub")["operations"], "the seal")
            self.assertEqual(self.asking(home), set())
        self.assertIn("Your proposal to admit oscar to ourclub was rejected", self.ann.run("status"))
        type(self).rejected = admission

    def test_a_voter_without_the_request_sees_the_name(self):
        self.ben.daemon.terminate()
        self.ben.daemon.wait()
        self.ask("fay", self.ann)
        self.guests.daemon.terminate()
        self.guests.daemon.wait()
        [request] = self.ann.json("requests", "ourclub")["petitions"]
        admission = self.ann.run("propose", "ourclub", "--from-request", request["id"], "--reason", "my sister", "-q")
        self.ben.start()
        lab.wait_for(lambda: "ann wants to admit fay" in self.ben.run("inbox"), "the proposal")
        self.vote(self.ben, admission)
        members = lambda: sorted(member["name"] for member in self.ben.json("people")["members"])
        lab.wait_for(lambda: len(members()) == 3, "the admission")
        self.assertEqual(members(), ["ann", "ben", "fay"])

    def test_the_last_admission_ends_the_founding(self):
        self.ben.run("join", self.ann.json("found", "choir", "--friends", "1")["invitation"])
        lab.wait_for(lambda: self.ann.json("admit", "choir")["waiting"], "Ben's request")
        self.ann.run("admit", "choir", "ben")
        lab.wait_for(lambda: len(self.ann.json("people", "choir")["members"]) == 2, "the admission")
        status = self.ann.run("status")
        self.assertIn("choir is being founded", status)
        self.assertNotIn("--done", status)

    def test_a_repeated_admission_has_the_name(self):
        self.assertIn("oscar asked to join", self.ann.execute("djdns", "retry", self.rejected).stderr)


lab.main()
