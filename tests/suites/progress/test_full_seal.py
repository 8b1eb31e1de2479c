"""A change has passed with ballots that are too large for one seal. `status` says so, and its remedy makes the change final."""

import hashlib

import histories
import lab
from histories import Key
from moderated import DELEGATES, PATIENCE, Town

MEMBERS = 10_000
VOTERS = 7_100
TOO_MANY = "has too many votes to become final"


class FullSeal(lab.Test):
    @classmethod
    def setUpClass(cls):
        town = cls.town = Town(MEMBERS)
        town.make_first_seal()
        town.catch_up()

        # No delegate votes, so the admission needs nearly all of these ballots.
        cls.voters = town.members[DELEGATES : DELEGATES + VOTERS]

        # `set_name` takes the page's height as the slot. Of two open proposals in one slot, one replaces the other.
        cls.admission = town.history.admit(town.author, Key.named("newcomer"), slot=0)

    def status(self):
        return " ".join(self.town.hosts[0].run("status", check=False, timeout=PATIENCE).split())

    def members(self):
        return len(self.town.hosts[0].json("page", "show", self.town.id, timeout=PATIENCE)["roster"])

    def test_status_names_the_change(self):
        # Each ballot has the most rows and the longest reason, which makes 10 kB.
        unknown = [hashlib.sha256(bytes([n])).digest() for n in range(255)]
        rows = sorted([target, histories.APPROVE] for target in [self.admission.id, *unknown])
        ballots = [self.town.history.ballot(voter, rows=rows, reason="x" * 1000) for voter in self.voters]
        self.town.deliver(self.admission)
        for start in range(0, VOTERS, 1000):
            self.town.deliver(*ballots[start : start + 1000])

        self.assertIn(f"{self.admission.id.hex()[:8]} on big.town has passed, but {TOO_MANY}", self.status())

    def test_other_changes_become_final(self):
        self.town.set_name("www", "192.0.2.2", self.town.delegates)
        self.assertEqual(self.members(), MEMBERS)

    def test_short_ballots_make_the_change_final(self):
        self.town.history.time += 1
        self.town.deliver(*(self.town.history.ballot(voter, self.admission) for voter in self.voters))

        lab.wait_for(lambda: self.members() == MEMBERS + 1, "the admission", PATIENCE, pause=5)
        self.assertNotIn(TOO_MANY, self.status())


lab.main()
