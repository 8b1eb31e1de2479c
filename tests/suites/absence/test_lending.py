"""Lending can be seen: by delegates, by lenders and by all members, on the command line and in the console."""

import subprocess

import lab
from calendar_club import CalendarClub
from laptops import CLUB
from people import Person

BASE58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"


def strangers_key():
    """A public key whose secret half is thrown away."""
    secret = subprocess.run(["openssl", "genpkey", "-algorithm", "ed25519"], capture_output=True, check=True).stdout
    public = subprocess.run(["openssl", "pkey", "-pubout", "-outform", "DER"], input=secret, capture_output=True, check=True).stdout
    number, digits = int.from_bytes(b"\xed\x01" + public[-32:], "big"), ""
    while number:
        number, digit = divmod(number, 58)
        digits = BASE58[digit] + digits
    return "did:key:z" + digits


class Lending(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = CalendarClub("ann", "ben", "cleo", "dan")
        cls.ann, cls.ben, cls.cleo, cls.dan = cls.club.homes.values()
        cls.console = Person(cls.dan)

    def look_at(self, person, name):
        for width, theme in ((390, "dark"), (1280, "light")):
            person.look(width, theme)
            self.assertEqual(person.faults(), [])
            person.screenshot(name)

    def dans_node(self):
        return next(seat["node"] for seat in self.club.page("dan")["roster"] if seat["name"] == "dan")

    def test_a_club_without_loans_hears_nothing_of_them(self):
        self.assertNotIn("lent", self.club.wait_for_text("ann", "status", "all is well"))
        self.assertEqual(self.club.notices("ann"), [])

    def test_one_form_splits_a_vote(self):
        dan = self.console
        dan.go(f"page?id={CLUB}&show=people")
        dan.click("Actions for you")
        dan.click("Lend your vote")
        dan.choose("Lend to", "ann")
        dan.type("Percent", "70")
        dan.click("Split it between several members")
        dan.choose("Member 2", "ben")
        dan.type("Percent for member 2", "40")
        dan.click("Lend", near="Until")
        dan.sees("Only 30 % of your vote is left")
        self.look_at(dan, "split")

        dan.type("Percent", "")
        dan.click("Lend", near="Until")
        dan.sees("You lent your vote on ourclub to ann (60 %) and ben (40 %).", "ends up with ann (60 %) and ben (40 %)")
        dan.sees("Who carries the votes", "ann 40 %", "ben 35 %", "cleo 25 %")
        self.look_at(dan, "chart")

    def test_a_delegate_is_told_once_and_sees_what_she_carries(self):
        text = self.club.wait_for_notice("ann", "lent")
        self.assertEqual(text, "dan has lent you 60 % of their vote. Your vote now carries 40 % of all votes.")
        self.assertEqual(self.club.notices("ann"), [])

        carries = "Your vote on ourclub carries 40 % of all votes, with the votes lent by dan."
        self.club.wait_for_text("ann", "inbox", carries)
        self.club.wait_for_text("ann", "status", carries, "all is well")

        ann = Person(self.ann)
        self.addCleanup(ann.leave)
        ann.go("inbox")
        ann.sees(carries)

        ann.go(f"page?id={CLUB}&show=people")
        ann.click("Actions for you")
        ann.click("Before you leave")
        ann.sees("lent to ann", "would remain")
        self.assertEqual(self.ann.json("proposals", CLUB)["operations"], [])

    def test_a_lender_is_not_asked_and_sees_how_her_vote_was_cast(self):
        proposal = self.ben.run("set", "--page", CLUB, "www", "A", "192.0.2.80", "-q")
        self.club.wait_for_text("dan", "people lending", "Your lent vote: 40 % agreed through ben and 60 % not cast.")

        self.assertEqual(self.club.notices("dan"), [])
        self.assertEqual(self.dan.json("inbox")["pages"], [])
        self.assertNotIn("waits for votes", self.club.wait_for_text("dan", "status", "all is well", "You are not asked to vote"))
        self.console.go("inbox")
        self.console.sees("Nothing waits for your vote", "Your lent vote: 40 % agreed through ben")
        self.look_at(self.console, "lender")

        self.club.wait_for_notice("ann", "vote", "your vote decides")
        self.club.wait_for_text("ann", "inbox", "Your vote decides")
        self.assertNotIn("decides", self.club.wait_for_text("cleo", "inbox", "1 more vote is needed"))

        self.ann.run("vote", CLUB, proposal)
        lab.wait_for(lambda: not self.dan.json("proposals", CLUB)["operations"], "the seal")
        self.club.wait_for_text("dan", "people lending", "Your lent vote: agreed through ann and ben.")

    def test_a_lender_can_still_vote(self):
        self.cleo.run("set", "--page", CLUB, "mail", "A", "192.0.2.25")
        self.console.sees("Your lent vote: not cast.")
        self.console.click("Approve", near="mail.ourclub")
        self.console.sees("You approved", "is in effect")

    def test_a_circle_is_named_and_its_members_are_asked(self):
        self.ann.run("delegate", CLUB, "--to", "ben")
        self.club.wait_for_text("dan", "inbox", "ends up with ben, through ann")

        self.ben.run("delegate", CLUB, "--to", "ann", "--yes")
        self.club.wait_for_notice("dan", "uncast", "lend their votes in a circle", "ann", "ben")
        self.assertNotIn("all is well", self.club.wait_for_text("ben", "status", "in a circle"))
        self.club.wait_for_text("cleo", "people lending", "in a circle", "(abstains) 75.00 %")

        self.cleo.run("set", "--page", CLUB, "wiki", "A", "192.0.2.7")
        self.club.wait_for_notice("dan", "vote", "wiki.ourclub")
        self.console.go(f"page?id={CLUB}&show=people")
        self.console.sees("in a circle", "Reaches no voter 75 %")
        self.look_at(self.console, "circle")

        for delegate in (self.ann, self.ben):
            delegate.run("delegate", CLUB, "--back")
        self.club.wait_for_text("dan", "status", "all is well")

    def test_a_seat_needs_its_checkbox_and_consent_above_30_percent(self):
        dan = self.console
        own_node = self.dan.json("peers")["node"]
        self.assertEqual(self.dans_node(), own_node)

        dan.go(f"page?id={CLUB}&show=people")
        dan.click("Actions for you")
        dan.click("Lend your vote")
        dan.sees("more trust than a vote")
        dan.choose("Lend to", "ann")
        dan.click("Lend my seat too")
        dan.click("Lend", near="Until")
        dan.sees("would sign for 2 seats (50 %)")
        self.assertEqual(self.dans_node(), own_node)
        self.look_at(dan, "consent")

        dan.click("Yes, go on")
        dan.sees("You lent your vote on ourclub to ann.")
        self.assertEqual(self.dans_node(), self.ann.json("peers")["node"])

    def test_a_delegate_who_does_not_vote_is_named(self):
        self.club.wait_until_sealed()
        self.club.notices("dan")
        self.club.pass_days(8)
        self.club.wait_for_notice("dan", "uncast", "the delegate ann has not voted on a proposal that has waited for 8 days")
        self.club.wait_for_text("cleo", "people lending", "the delegate ann has not voted")
        self.console.go("inbox")
        self.console.sees("delegate ann has not voted", "Change your loan")
        self.console.go(f"page?id={CLUB}&show=people")
        self.console.sees("Some lent votes may not be cast", "the delegate ann has not voted")
        self.console.leave()


class LargePage(lab.Test):
    """300 members. 24 lenders with power 5 lend to zoe, who then carries 29 %."""

    def test_a_delegate_reads_that_her_vote_decides(self):
        crowd, zoe = lab.Home("crowd"), lab.Home("zoe")
        lenders = [f"lender{n}" for n in range(24)]
        members = [zoe.json("key", "new", "zoe")["key"], crowd.json("key", "new", "max")["key"] + "=20"]
        members += [crowd.json("key", "new", name)["key"] + "=5" for name in lenders]
        members += [strangers_key() for _ in range(300 - len(members))]

        page = crowd.run("page", "create", "crowd", *(word for key in members for word in ("--participant", key)), "-q")
        crowd.run("page", "join", "crowd", page)
        crowd.run("host", "crowd", "--as", "max")
        for name in lenders:
            crowd.run("delegate", "crowd", "--to", members[0], "--as", name)
        crowd.run("set", "--page", "crowd", "www", "A", "192.0.2.80", "--as", "max")

        zoe.run("join", crowd.run("page", "invite", "crowd"), "--only-follow")
        lab.wait_for(lambda: "Your vote decides" in zoe.run("inbox", check=False), "zoe's deciding vote")
        self.assertIn("carries 29.15 % of all votes", zoe.run("inbox"))
        self.assertIn("Your vote decides", zoe.run("status"))
        self.assertIn("With lent votes, a vote from zoe would be enough.", zoe.run("proposals", "crowd"))

        report = zoe.json("people", "crowd", "lending")
        self.assertEqual((report["members"], report["lenders"], len(report["carriers"])), (300, 24, 2))
        self.assertEqual(report["carriers"][0], {"key": members[0], "own_bp": 24, "share_bp": 2915, "lenders": 24, "is_silent": False})

        console = Person(zoe)
        console.sees("Your vote decides")
        console.go("page?id=crowd&show=people")
        console.sees("24 of 300 members lend their votes", "zoe (you) 29.15 %", "274 more members")
        # Her actions are open, because she has not chosen a machine for the club.
        console.click("Lend your vote")
        console.type("Lend to", "max")
        console.click("Lend", near="Until")
        console.sees("24 votes are lent to zoe")
        console.click("Yes, go on")
        console.sees("You lent your vote on crowd to max.", "max 33.97 %")
        Lending.look_at(self, console, "large")


lab.main()
