"""The machines of delegates die one after another. The others run the commands that djdns prints, up to a renewal that seals.

TOWN=3000 is the long form, without the removals.
"""

import os
import time

import lab
from delegates import TOWN, WATCH, Town, approve, printed_command, wait_for_members
from successors import Story, says, switch, wait_until_says

MEMBERS = int(os.environ.get("TOWN", 120))
# Fay has a tenth of the seats, and the other five delegates share the rest.
FEW, MANY = MEMBERS // 10 - 1, MEMBERS * 9 // 50 - 1


class DeadDelegates(Story):
    @classmethod
    def setUpClass(cls):
        lenders = dict.fromkeys(("ann", "ben", "cleo", "dan", "eve"), MANY) | {"fay": FEW}
        cls.town = Town(lenders)
        cls.ann, cls.ben, cls.cleo, cls.dan, cls.eve, cls.fay = map(cls.town.add, lenders)

    def test_stranded_seats_are_a_notice_after_a_month(self):
        self.town.pass_days(10, self.ann, self.ben, self.cleo, self.dan, self.eve)
        wait_until_says(self.ann, ["people", TOWN, "lending"], "has not been seen for 10 days")
        self.assertNotIn("no machine has signed", says(self.ann, "status"))

        self.town.pass_days(21)
        for command in (WATCH, ["status"], ["inbox"]):
            text = wait_until_says(self.ann, command, f"has signed for {FEW} lent seats", "(not seen for 31 days)", "restore --same-node")
            self.assertEqual(printed_command(text, "people"), ["people", TOWN, "prune"])

    def test_the_printed_command_removes_them(self):
        if "TOWN" in os.environ:
            return
        self.ann.run(*printed_command(says(self.ann, "status"), "people"))
        for delegate in self.ben, self.cleo, self.dan:
            approve(delegate, "remove")

        wait_for_members(self.ann, self.town.id, 5 * (MANY + 1))
        self.assertNotIn("lent seats in", says(self.ann, "status"))

    def test_a_machine_that_was_off_renews_nothing(self):
        self.town.pass_days(8, self.ann, self.ben)

        # The machines have listened for each other after five seconds.
        for _ in range(10):
            self.assertNotEqual(self.ann.execute("djdns", "page", "renew", TOWN, "--only-active", check=False).returncode, 0)
            time.sleep(1)

    def test_the_advised_renewal_seals(self):
        self.town.pass_days(35, self.ann, self.ben, self.cleo)
        status = wait_until_says(self.ann, ["status"], "page renew", "how to join again")
        self.assertEqual(printed_command(says(self.ann, "status", "--details"), "page renew"), ["page", "renew", TOWN, "--only-active"])

        done = self.ann.execute("djdns", *printed_command(status, "page renew"))
        self.assertIn("how to join again", done.stderr)
        self.assertNotIn("may be locked", done.stderr)

        DeadDelegates.new = done.stdout.split()[0]
        self.assertNotIn("page renew", wait_until_says(self.ben, ["status"], "waits for your approval"))
        for delegate in self.ben, self.cleo:
            switch(delegate, self.new, TOWN)
        wait_for_members(self.ann, self.new, 3)

    def test_a_lender_asks_to_come_back(self):
        lender = self.town.add("ann-lender0")
        wait_until_says(lender, ["status"], "leaves you out", "ask to come back")

        # Her machine has not searched for ten minutes yet, so it takes the renewal for a split.
        wait_until_says(lender, ["page", "successors", TOWN], "It leaves you out")
        lender.run("page", "switch", TOWN, self.new[:8], "--rejoin", "--replace", "--yes")
        lab.wait_for(lambda: self.ann.json("admit", TOWN)["waiting"], "her request", pause=1)


lab.main()
