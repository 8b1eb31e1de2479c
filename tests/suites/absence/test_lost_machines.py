"""A club of ten is warned early of two absences. Then a delegate changes machines, and loses the new one. Each advice works as printed."""

import re
import shlex

import lab
from calendar_club import CalendarClub
from laptops import CLUB, Laptop
from people import Person
from successors import says, vote, wait_until_says

PRESENT = ("ann", "ben", "cleo", "dan", "eve", "fay", "gus", "hal")
ABSENT = ("ida", "jon")


def printed(text, before):
    """The arguments of the command that follows these words."""
    return shlex.split(re.search(rf"{before} `djdns (.*?)`", text)[1])


class LostMachines(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = CalendarClub(*PRESENT, *ABSENT)
        cls.ann, cls.ben, cls.cleo, cls.dan = (cls.club[name] for name in PRESENT[:4])

    def run(self, result):
        """Each step needs the steps before it."""
        return super().run(result) if result.wasSuccessful() else result

    def node(self, name):
        return self.club[name].json("peers")["node"]

    def wait_for_signer(self, member, machine):
        node = self.node(machine)

        def signs():
            roster = self.club.page("ann")["roster"]
            return any(seat["key"] == self.club.keys[member] and seat["voting_node"] == node for seat in roster)

        lab.wait_for(signs, f"{machine} to sign for {member}", pause=0.5)

    def test_the_warning_comes_while_a_further_absence_is_affordable(self):
        for name in ABSENT:
            self.club[name].stop()
        self.club.pass_days(40)

        parts = "can afford only a few more absences", "ida (not seen for", "jon (not seen for"
        self.club.wait_for_notice("ann", "absent", *parts)
        status = wait_until_says(self.ben, ["status"], *parts)
        self.assertCountEqual(printed(status, "remove them now:"), ["people", CLUB, "remove", *ABSENT])

    def test_one_click_proposes_both_removals(self):
        ann = Person(self.ann, width=390)
        self.addCleanup(ann.leave)

        ann.sees("Absent members can lock this club", "can afford only a few more absences")
        self.assertEqual(ann.faults(), [])
        ann.click("Propose their removal")
        ann.sees("You proposed to remove", "Their removal is proposed")

    def test_one_vote_of_each_member_removes_both(self):
        [batch] = self.ann.json("people", CLUB)["batches"]
        # Seven votes are needed. An eighth could come after the seal.
        for name in PRESENT[1:7]:
            vote(self.club[name], CLUB, batch["id"])

        lab.wait_for(lambda: len(self.club.page("ann")["roster"]) == len(PRESENT), "both removals", pause=0.5)
        self.club.wait_until_sealed()
        self.assertNotIn("members are away", says(self.ann, "status"))

    def test_a_delegate_who_changes_machines_is_told_of_the_lent_seat(self):
        self.cleo.run("delegate", CLUB, "--to", "ben", "--seat")
        self.wait_for_signer("cleo", "ben")
        self.club.wait_until_sealed()

        server = self.club.homes["server"] = Laptop("server", "server", self.ben.clock)
        server.start()
        self.club.club.follow(server)

        said = says(self.ben, "host", CLUB, "--node", self.node("server"))
        self.assertIn("your previous machine still has to sign for 1 lent seat in ourclub", said)
        self.wait_for_signer("ben", "server")
        self.club.wait_until_sealed()

    def test_the_lender_follows_her_delegate(self):
        status = wait_until_says(self.cleo, ["status"], "is still lent to ben, who has moved to another machine without it")
        self.assertNotIn("this machine may go off", status)

        self.cleo.run(*("ben" if word == "NAME" else word for word in printed(status, "Lend it again with")))
        self.wait_for_signer("cleo", "server")
        wait_until_says(self.cleo, ["status"], "your seat is lent to ben: this machine may go off")

    def test_a_lost_machine_with_three_seats_stalls_the_page(self):
        self.dan.run("delegate", CLUB, "--to", "ben", "--seat", "--allow-concentration")
        self.wait_for_signer("dan", "server")
        self.club.wait_until_sealed()

        for name in "ben", "server":
            self.club[name].stop()
        self.club.pass_days(9)

        for lender in self.cleo, self.dan:
            wait_until_says(lender, ["status"], "on a machine that is lost or was not seen for a week", "no final change can move the seat")

    def test_the_first_lender_declares_the_machine_lost(self):
        advice = printed(says(self.cleo, "status"), "If that machine is gone for good, run")
        self.assertEqual(advice, ["host", CLUB, "--old-node-lost"])

        cleo = Person(self.cleo)
        self.addCleanup(cleo.leave)
        cleo.go(f"page?id={CLUB}&show=people")
        cleo.click("That machine is gone for good")
        cleo.sees("This machine now makes changes")
        self.wait_for_signer("cleo", "cleo")

        vote(self.club["eve"], CLUB, proposal := self.ann.run("set", "--page", CLUB, "www", "A", "192.0.2.80", "-q"))
        vote(self.club["fay"], CLUB, proposal)
        wait_until_says(self.dan, ["explain", f"www.{CLUB}"], ": final")
        self.assertNotIn("is still lent", says(self.cleo, "status"))

    def test_the_second_lender_needs_only_to_take_the_seat_back(self):
        status = wait_until_says(self.dan, ["status"], "on a machine that is lost or was not seen for a week", "or take it back with")
        self.assertNotIn("no final change can move the seat", status)

        self.dan.run(*printed(status, "or take it back with"))
        self.wait_for_signer("dan", "dan")
        self.club.wait_until_sealed()
        self.ann.run("page", "verify", CLUB, "--full")


lab.main()
