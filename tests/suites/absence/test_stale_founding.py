"""Dan renews from an old copy, so his successor is founded with another record, and with a key that the club has removed."""

import lab
from people import Person
from successors import CLUB, Story, anchor, renew, report, says, switch, vote, wait_until_says

SHOP = f"shop.{CLUB}"
CARD = "It has 1 member that the old page does not have", "No vote on the new page explains these", "+ www 3600 A 192.0.2.80"


class StaleFounding(Story):
    """Sam runs a subpage, and Zoe is a reader."""

    @classmethod
    def setUpClass(cls):
        cls.start_homes("ann", "ben", "cleo", "dan", "eve", "sam", "zoe")
        cls.found_club(cls.ann, cls.ben, cls.cleo, cls.dan, cls.eve)
        cls.club.follow(cls.sam)
        cls.club.follow(cls.zoe)

        cls.sam.run("key", "new", "sam")
        cls.shop = cls.sam.run("page", "create", SHOP, "--participant", "sam", "--zone", "-", "-q", input="www A 192.0.2.90\n")
        cls.sam.run("host", cls.shop)
        cls.club.change("link", "shop", cls.shop)
        for home in cls.ann, cls.dan:
            lab.wait_for(lambda home=home: report(home, "page", "show", CLUB)["entries"] == 2, "the link's seal", pause=0.5)

    def assert_stay(self, *homes):
        for home in homes:
            self.assertEqual(anchor(home), self.old, home.name)
            self.assertIn("192.0.2.81", home.run("resolve", f"www.{CLUB}"))

    def test_the_card_names_the_record_and_the_key(self):
        self.dan.stop()
        self.club.change("set", "www", "A", "192.0.2.81")
        removal = self.ann.run("people", CLUB, "remove", "eve", "-q")
        for home in self.ben, self.cleo, self.eve:
            vote(home, CLUB, removal)
        for home in self.ann, self.ben, self.cleo, self.zoe:
            lab.wait_for(lambda home=home: report(home, "page", "show", CLUB)["participants"] == 4, "the removal", pause=0.5)

        StaleFounding.new = renew(self.dan, "ann", "ben")
        self.dan.start()

        wait_until_says(self.cleo, ["inbox"], "Endorsed by 1 of 4 members: dan", *CARD)
        self.assertIn("--yes", says(self.cleo, "page", "switch", CLUB, self.new[:8]))
        self.assert_stay(self.ann, self.ben, self.cleo, self.zoe)

    def test_the_console_tells_the_removed_member(self):
        eve = Person(self.eve)
        self.addCleanup(eve.leave)

        eve.go("inbox")
        eve.sees(f"You are no longer a member of {CLUB}, as ann proposed")

    def test_a_member_declines_switches_and_returns_in_the_console(self):
        cleo = Person(self.cleo)
        self.addCleanup(cleo.leave)

        cleo.go("inbox")
        cleo.sees(*CARD)
        cleo.click("Decline")
        cleo.sees("You declined the new page")
        self.assertNotIn("New page", says(self.cleo, "inbox"))
        self.assert_stay(self.cleo)

        cleo.go(f"page?id={CLUB}&show=settings")
        cleo.sees("You have declined it")
        cleo.click("Switch to the new page")
        cleo.sees("You switched to the new page")
        self.assertEqual(anchor(self.cleo), self.new)
        wait_until_says(self.ann, ["inbox"], "Endorsed by 2 of 4 members")

        cleo.go(f"page?id={CLUB}&show=settings")
        cleo.click("Return to the old page")
        cleo.sees(f"This machine uses the old page of {CLUB} again")
        self.assert_stay(self.cleo)
        wait_until_says(self.ann, ["inbox"], "Endorsed by 1 of 4 members")

    def test_a_reader_is_told_of_both_differences(self):
        switch(self.cleo, self.new)

        wait_until_says(self.zoe, ["status"], "ourclub is split", "differs from the old page: 1 changed name, 1 added member")
        wait_until_says(self.zoe, ["page", "successors", CLUB], *CARD)
        self.assertIn("nothing was changed", says(self.zoe, "page", "switch", CLUB, self.new[:8], "--yes"))
        self.assert_stay(self.ann, self.ben, self.zoe)

    def test_a_subpage_resolves_through_the_successor(self):
        self.zoe.run("page", "switch", CLUB, self.new[:8], "--replace", "--yes")
        homes = self.cleo, self.dan, self.zoe
        for home in homes:
            self.assertEqual(anchor(home), self.new)
            wait_until_says(home, ["resolve", f"www.{SHOP}"], "192.0.2.90")

        self.sam.run("set", "--page", self.shop, "www", "A", "192.0.2.91")
        for home in homes:
            wait_until_says(home, ["resolve", f"www.{SHOP}"], "192.0.2.91")

    def test_the_console_proposes_the_missed_removal(self):
        dan = Person(self.dan)
        self.addCleanup(dan.leave)

        dan.go("inbox")
        dan.click("Propose the removal", near="Members that the old page of ourclub no longer has")
        dan.sees("You proposed to remove")
        self.assertNotIn("that the old page no longer has", says(self.dan, "status"))
        wait_until_says(self.cleo, ["inbox"], "dan wants to remove")


lab.main()
