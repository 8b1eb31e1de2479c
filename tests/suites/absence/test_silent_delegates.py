"""Two of five delegates stop voting while their machines stay on. The others are told whose votes the page lacks, and renew it."""

import lab
from delegates import TOWN, WATCH, Town, approve, printed_command, wait_for_members
from people import Person
from successors import Story, report, says, switch, wait_until_says

LOCKED = "can no longer be changed without the votes of"


class SilentDelegates(Story):
    @classmethod
    def setUpClass(cls):
        lenders = dict.fromkeys(("ann", "ben", "cleo", "dan", "eve"), 9)
        cls.town = Town(lenders)
        cls.ann, cls.ben, cls.cleo, cls.dan, cls.eve = map(cls.town.add, lenders)

    def let_a_removal_expire(self, member):
        self.ann.run("people", TOWN, "remove", member, "--yes")
        for delegate in self.ben, self.cleo:
            approve(delegate, member)
        for delegate in self.town.running:
            wait_until_says(delegate, ["proposals", TOWN], "a vote from", "would be enough")
        self.town.pass_days(35)

    def test_a_healthy_page_is_not_renewed(self):
        self.assertIn("needs no renewal", says(self.ann, "page", "renew", TOWN))
        wait_until_says(self.ann, ["page", "renew", TOWN, "--only-active"], "needs no renewal")
        self.assertNotIn("cast no vote", says(self.ann, "status"))

    def test_an_expired_change_names_the_silent_delegates(self):
        self.let_a_removal_expire("ann-lender0")

        for command in (WATCH, ["status"], ["inbox"]):
            text = wait_until_says(self.ben, command, LOCKED, "dan (20 %)", "eve (20 %)", "60 % approved", "strands 18 lenders")
            self.assertEqual(sorted(printed_command(text, "people")), sorted(["people", TOWN, "remove", "dan", "eve"]))

    def test_prune_removes_no_one_for_not_voting(self):
        self.assertEqual(self.ann.json("people", TOWN, "prune")["members"], [])

    def test_one_returning_delegate_unlocks_the_page(self):
        self.dan.run("set", "--page", TOWN, "dan", "A", "192.0.2.4")

        text = wait_until_says(self.ben, ["status"], "may fail without the votes of eve (20 %)", "strands 9 lenders")
        self.assertEqual(printed_command(text, "people"), ["people", TOWN, "remove", "eve"])
        self.assertIn("needs no renewal", says(self.ann, "page", "renew", TOWN))

    def test_the_console_has_the_warning_and_the_renewal(self):
        self.town.pass_days(35)
        lab.wait_for(lambda: not report(self.ann, "proposals", TOWN)["operations"], "the expiry of dan's proposal", pause=1)
        self.let_a_removal_expire("ann-lender1")
        wait_until_says(self.ann, ["status"], LOCKED, "`djdns page renew ourtown --only-active`")

        ann = Person(self.ann, width=390)
        self.addCleanup(ann.leave)
        ann.sees("Members have stopped voting", "dan (20 %)")
        self.assertEqual(ann.faults(), [])

        ann.click("Renew the club")
        ann.click("Keep only the members whose own machines", selector="label")
        ann.click("Found the new page")

        # The machines of dan and eve are on.
        ann.sees("It leaves out 47 members", "seen within the last week")
        ann.click("Found the page even if", selector="label")
        ann.click("Found the new page")
        ann.sees(f"You renewed {TOWN}")

    def test_the_new_page_seals_without_them(self):
        new = self.ann.json("page", "show", TOWN)["page_id"]
        self.assertNotIn(LOCKED, wait_until_says(self.ben, ["status"], "waits for your approval"))

        for delegate in self.ben, self.cleo:
            switch(delegate, new, TOWN)
        wait_for_members(self.ann, new, 3)


lab.main()
