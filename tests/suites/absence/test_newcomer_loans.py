"""A newcomer lends as she joins, on the command line. Her choice waits in the file `loans`, which outlasts damage by a backup."""

import lab
from admissions import roster, says, wait_for_members
from successors import CLUB, vote, wait_until_says

DAMAGED = "the file with the loans that you chose when joining is damaged"


class NewcomerLoans(lab.Test):
    """The tests run in order. Ann has most of the power, and Ben's machine stays below 30 % with a second seat."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.ida = lab.Home("ann"), lab.Home("ben"), lab.Home("ida")
        cls.keys = {home.name: home.json("key", "new", home.name)["key"] for home in (cls.ann, cls.ben, cls.ida)}
        members = "--participant", cls.keys["ann"] + "=8", "--participant", cls.keys["ben"]
        cls.ann.run("page", "join", CLUB, cls.ann.run("page", "create", CLUB, *members, "--param", "seal_interval=1", "-q"))
        cls.ann.run("host", CLUB, "--name", "ann")

        cls.ben.run("join", cls.ann.run("page", "invite", CLUB), "--only-follow")
        wait_for_members(cls.ben, CLUB, 2)
        cls.ben.run("host", CLUB, "--name", "ben")
        lab.wait_for(lambda: all(seat["voting_node"] for seat in roster(cls.ann, CLUB)), "both machines", pause=0.5)
        cls.loans = cls.ida.folder / ".config/djdns/keys/loans"

    def test_a_damaged_file_is_named_and_taken_from_a_backup(self):
        self.ida.run("join", self.ann.run("page", "invite", CLUB), "--lend-to", "ben")
        chosen = self.loans.read_bytes()
        self.ida.run("backup", "--no-keys", "good.backup")

        self.loans.write_bytes(b"\xff" + chosen[1:])
        wait_until_says(self.ida, ["status"], DAMAGED, "lend with `djdns delegate`")

        self.ida.stop()
        self.ida.run("restore", "good.backup", "--data-dir", "restored")
        self.ida.start()
        self.assertEqual(self.loans.read_bytes(), chosen)

        self.assertIn("loans.damaged", says(self.ida, "status"))
        self.loans.with_suffix(".damaged").unlink()
        self.assertNotIn(DAMAGED, says(self.ida, "status"))

    def test_the_admission_lends_her_vote_and_her_seat(self):
        lab.wait_for(lambda: self.ann.json("admit", CLUB)["waiting"], "the request", pause=0.5)
        vote(self.ben, CLUB, self.ann.json("admit", CLUB, "ida")["admitted"][0]["operation"])

        self.assertNotIn("was not lent", wait_until_says(self.ida, ["status"], "your seat is lent to ben: this machine may go off"))
        seat = next(seat for seat in roster(self.ida, CLUB) if seat["key"] == self.keys["ida"])
        self.assertEqual((seat["voting_node"], seat["away"]), (self.ben.json("peers")["node"], [[self.keys["ben"], 10000]]))
        wait_until_says(self.ben, ["status"], "this machine signs for 1 lent seat")


lab.main()
