"""A reader counts the seats that an endorser has borrowed, both for the endorser and as still heard.

Ann has 31 % of the power herself, so the reader is told of her page at once, and the reason shows whether Ann has a majority.
"""

import lab
import moderated
from delegates import TOWN, Town
from successors import Story, report, wait_until_says


class BorrowedSeats(Story):
    @classmethod
    def setUpClass(cls):
        # Ann signs for 49 %, ben for 35 % and cleo for 16 %.
        cls.town = Town({"ann": 18, "ben": 34, "cleo": 15}, powers={"ann": 31})
        cls.ann, cls.ben, cls.cleo, cls.zoe, cls.lia = map(cls.town.add, ("ann", "ben", "cleo", "zoe", "lia"))
        lab.wait_for(lambda: cls.lia.execute("djdns", "page", "follow", TOWN, "--light", check=False).returncode == 0, "the light copy")

    def test_49_percent_cannot_take_the_readers(self):
        self.town.pass_days(8)
        others = [f"--without={moderated.did(key)}" for name, key in self.town.keys.items() if name != "ann"]
        self.ann.run("page", "renew", TOWN, *others)
        lab.wait_for(lambda: report(self.ann, "page", "show", TOWN)["height"], "the first seal of ann's page", pause=1)

        # Ann's machine no longer attests the old page, which has then lacked a quorum for a week.
        self.town.pass_days(8)
        for reader in self.zoe, self.lia:
            wait_until_says(reader, ["status"], "is split", "with 100 % of the votes are still heard", "no majority")

    def test_they_are_most_of_the_remaining_seats(self):
        # Ben's machine stays on. Its 35 % outweigh ann's own 31 %, but not the 49 % that she signs for.
        self.town.pass_days(8, self.ann, self.ben, self.zoe, self.lia)

        # Ben's machine keeps the light copy fresh, and such a copy assumes a quorum.
        for reader, doubt in (self.zoe, "has not searched long enough"), (self.lia, "has not seen the old page lack a quorum"):
            wait_until_says(reader, ["status"], doubt, "18 % of the votes are lent to the endorsers")
            self.assertEqual(report(reader, "page", "successors", TOWN)["heard_power"], 84)


lab.main()
