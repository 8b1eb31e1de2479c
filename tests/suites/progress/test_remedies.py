"""The commands that `status` prints for lent seats work: after the delegate's node has voted twice, and after it is lost."""

import re
import shlex
import time

import lab
from laptops import CLUB
from members import DAY, DISK, Machine, Members, Transcript, calendar

THREE, FOUR = ("ann", "ben", "cleo"), ("ann", "ben", "cleo", "dan")
VOTED_TWICE, STILL_LENT = "its key has voted twice", "is still lent to ann"
REPLACED = "has replaced the machine of the restored backup"


class Story(lab.Test):
    def found(self, names):
        """Founds a club whose last member lends her seat to Ann."""
        club = self.club = Members(names)
        self.addCleanup(club.only)
        club.propose("ann", "ben", "www")
        club.wait_until_final("www")

        lender = club[names[-1]]
        lender.must("delegate", CLUB, "--to", "ann", "--seat", "--allow-concentration")
        club.wait_for(lambda: "this machine may go off" in lender.status(), "the loan")
        club.wait_until_sealed()
        return club

    def commands(self, name, words):
        """Waits for the problem with these words in a member's `status`. Returns the commands of its advice."""

        def problem():
            items = re.findall(r"(?m)^- .*(?:\n  .*)*", self.club[name].says("status"))
            return next((item for item in items if words in " ".join(item.split())), None)

        advice = self.club.wait_for(problem, f"'{words}' at {name}'s")
        return [shlex.split(command) for command in re.findall(r"`djdns ([^`]*)`", advice)]

    def assert_makes_progress(self):
        self.club.propose("ann", "ben", "nas")
        self.club.wait_until_final("nas")
        for name in self.club.running():
            self.assertEqual(self.club[name].page()["page_id"], self.club.id)
            self.assertNotRegex(self.club[name].status(), f"{VOTED_TWICE}|{STILL_LENT}")


class VotedTwice(Story):
    """Ann's node signs for two of four seats, which could fork the page."""

    def setUp(self):
        club = self.found(FOUR)
        while club.proposer(club["ann"].page()) not in ("ann", "dan"):
            label = f"n{club['ann'].page()['height']}"
            club.propose("ann", "ben", label)
            club.wait_until_final(label)

        # A node proposes only in company, and any other seat would complete the seal. So Ann meets Dan, and later a reader.
        eve = club.machines["eve"] = Machine("eve", club.transcript)
        eve.switch_on()
        eve.must("join", club["ann"].run("page", "invite", CLUB), "--only-follow")
        club.wait_for(lambda: eve.page().get("seal") == club["ann"].page()["seal"], "the page at eve's")
        backup = club.back_up("ann")

        self.assertTrue(club.meet("ann", "dan"))
        club.propose("dan", "ann", "first")
        self.wait_for_prevote("dan", "first")

        club.only()
        ann = club.replace_machine("ann")
        ann.must("restore", backup, "--same-node")
        ann.must("page", "confirm", CLUB, "--accept-fork-risk")
        self.assertTrue(club.meet("ann", "ben"))
        proposal = club["ben"].must("set", f"second.{CLUB}", "192.0.2.2", "-q")
        club.wait_for(lambda: ann.state_of(proposal), "the proposal at ann's")
        # No command of a quiet page shows when the machines have asked each other for their votes.
        time.sleep(3)

        self.assertTrue(club.meet("ann", "eve"))
        ann.must("vote", CLUB, proposal[:8])
        self.wait_for_prevote("ann", "second")
        self.assertTrue(club.meet("ann", "dan"))

    def wait_for_prevote(self, name, label):
        self.club.wait_for(lambda: "33 % of" in self.club[name].says("explain", f"{label}.{CLUB}"), f"Ann's prevote for {label}")

    def test_the_page_seals_again_with_a_new_node_key(self):
        club, ann = self.club, self.club["ann"]
        reset, host = self.commands("ann", VOTED_TWICE)
        club.only(*FOUR)
        self.assertIn("remove `node.key`", ann.status())
        old_node = ann.peers()["node"]

        ann.switch_off()
        ann.execute("rm", f"{DISK}/djdns/node.key")
        ann.must(*reset)
        ann.switch_on()
        self.assertNotEqual(ann.peers()["node"], old_node)
        ann.must(*host)
        for label in "first", "second":
            club.wait_until_final(label)

        # The other seats have a quorum, so Dan can move his seat by a final change.
        _, take_back = self.commands("dan", STILL_LENT)
        club["dan"].must(*take_back)
        club.wait_until_sealed()
        self.assert_makes_progress()


class DelegateLost(Story):
    """In a club of three, no seal is possible without the lent seat."""

    def test_the_lender_moves_her_seat(self):
        club = self.found(THREE)
        backup = club.back_up("ann")
        ann = club.replace_machine("ann")
        ann.must("restore", backup)
        ann.switch_on()
        self.assertIn("Ask the lenders", ann.attempt("host", CLUB, "--old-node-lost").stderr)

        self.commands("ben", "Only a lender can move her seat")
        (host,) = self.commands("cleo", STILL_LENT)
        self.assertIn("--old-node-lost", host)
        # The crashed machine counts as running until its connection has timed out.
        club.wait_for(lambda: club["cleo"].attempt(*host).returncode == 0, "Cleo's machine to take over")
        club.wait_until_sealed()
        self.assert_makes_progress()


class LenderLost(Story):
    """Dan loses his machine before his loan is sealed. While Cleo is away, that seal needs the lost machine."""

    def test_the_new_machine_takes_the_seat(self):
        club = self.club = Members(FOUR)
        self.addCleanup(club.only)
        club.propose("ann", "ben", "www")
        club.wait_until_final("www")

        self.assertTrue(club.meet("ann", "dan"))
        club["dan"].must("delegate", CLUB, "--to", "ann", "--seat", "--allow-concentration")
        backup = club.back_up("dan")
        dan = club.replace_machine("dan")
        dan.must("restore", backup)
        club.only("ann", "ben", "dan")

        host = self.commands("dan", "the old machine's node still signs")[0]
        dan.must(*host, "--old-node-lost")
        self.assert_makes_progress()


class TwoMachinesLost(Story):
    """Dan's second machine has replaced his first machine, but he has a backup only of the first machine."""

    def setUp(self):
        club = self.club = Members(FOUR)
        self.addCleanup(club.only)
        club.propose("ann", "ben", "www")
        club.wait_until_final("www")
        self.backup = club.back_up("dan")

        club.replace_machine("dan").must("restore", self.backup)
        club.only(*FOUR)
        club["dan"].must("host", CLUB, "--old-node-lost")
        club.wait_until_sealed()

    def test_the_third_machine_takes_the_seat(self):
        club = self.club
        dan = club.replace_machine("dan")
        dan.must("restore", self.backup)
        club.only("ann", "ben", "dan")

        host, _ = self.commands("dan", REPLACED)
        dan.must(*host)
        self.assert_makes_progress()
        self.assertNotIn(REPLACED, dan.status())

    def test_the_advice_can_be_dismissed(self):
        club = self.club
        dan = club.replace_machine("dan")
        dan.must("restore", self.backup)
        dan.switch_on()

        _, dismiss = self.commands("dan", REPLACED)
        dan.must(*dismiss)
        self.assertNotIn(REPLACED, dan.status())

    def test_a_second_machine_that_runs_keeps_the_seat(self):
        club = self.club
        third = club.machines["third"] = Machine("third", club.transcript)
        third.must("restore", self.backup)
        third.switch_on()

        club.wait_for(lambda: third.page().get("seal") == club["dan"].page()["seal"], "the newest seal at the third machine")
        club.wait_for(lambda: "--old-node-lost" not in third.status(), "the end of the advice")


class LaggingClock(lab.Test):
    def test_a_new_change_after_a_long_pause_is_no_reason_to_renew(self):
        ann = Machine("zoe", Transcript())
        ann.switch_on()
        self.addCleanup(ann.switch_off)
        ann.must("found", CLUB, "--alone", "--name", "ann")
        ann.must("propose", CLUB, "params", "seal_interval=3600")
        lab.wait_for(lambda: not ann.json("proposals", CLUB)["operations"], "the seal")

        ann.switch_off()
        calendar().pass_time(41 * DAY)
        ann.switch_on()
        for label in "first", "second":
            ann.must("set", f"{label}.{CLUB}", "192.0.2.1")

        self.assertIn("needs no renewal", ann.attempt("page", "renew", CLUB).stderr)


lab.main()
