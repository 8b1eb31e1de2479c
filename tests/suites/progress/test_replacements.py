"""A delegate's machine with half of the seats is lost. Its replacement forks no page, and says whom it waits for."""

import time

import lab
from laptops import CLUB
from members import Members

FOUR = "ann", "ben", "cleo", "dan"
WAITS_FOR_BEN = "until this machine has met the machine of ben"
# Seconds for which the machines stay together, to show that they seal nothing. Seals take about one second.
WATCH_SECONDS = 5


class Story(lab.Test):
    """Dan has lent his seat to Ann, who has made a backup since."""

    def setUp(self):
        self.club = Members(FOUR)
        self.addCleanup(self.club.only)

        # The first seal may lack Dan's own choice of a machine, and he cannot lend his seat before that is final.
        lend = "delegate", CLUB, "--to", "ann", "--seat", "--allow-concentration"
        self.club.wait_for(lambda: self.club["dan"].attempt(*lend).returncode == 0, "the loan")
        self.club.wait_for(lambda: len({seat["voting_node"] for seat in self.club["cleo"].page()["roster"]}) == 3, "the seat to move")
        self.club.wait_until_sealed()
        self.backup = self.club.back_up("ann")

    def seal_without_cleo(self):
        self.club.only("ann", "ben")
        self.club.propose("ann", "ben", "nas")
        self.club.wait_until_final("nas")

    def restore(self, *options):
        self.club.only()
        self.club.replace_machine("ann").must("restore", self.backup, *options)

    def take_over(self):
        self.restore()
        self.assertTrue(self.club.meet("ann", "cleo", "dan"))
        self.club["ann"].must("host", CLUB, "--old-node-lost")
        self.club["dan"].must("host", CLUB, "--old-node-lost")

    def assert_waits_for_ben(self):
        self.club.wait_for(lambda: WAITS_FOR_BEN in self.club["ann"].status(), "Ann's status to name Ben")
        height = self.club["cleo"].page()["height"]
        proposal = self.club["cleo"].must("set", f"wiki.{CLUB}", "192.0.2.3", "-q")
        self.club.wait_for(lambda: self.club["ann"].attempt("vote", CLUB, proposal).returncode == 0, "Ann's vote")

        time.sleep(WATCH_SECONDS)
        self.assertEqual(self.club["cleo"].page()["height"], height)
        self.assertIn(f"djdns page confirm {CLUB}", self.club["ann"].status())

    def assert_one_history_with_ben(self):
        self.club["ben"].switch_on()
        self.club.wait_until_final("nas")
        self.club.wait_until_final("wiki")

        # If a member had prevoted that seal before she responded, the witnesses are asked once more at the next height.
        self.club.wait_for(lambda: "--accept-fork-risk" not in self.club["ann"].status(), "the end of the wait")

    def assert_ann_can_end_the_wait(self):
        self.assertEqual(self.club["ann"].report("page", "confirm", CLUB), {"was_waiting": False})
        self.assertIn("The page forks if", self.club["ann"].must("page", "confirm", CLUB, "--accept-fork-risk"))


class Restore(Story):
    def test_it_waits_for_the_member_with_the_last_seal(self):
        self.seal_without_cleo()
        self.restore("--same-node")
        self.assertTrue(self.club.meet("ann", "cleo"))
        self.assert_waits_for_ben()
        self.assert_one_history_with_ben()

    def test_a_member_who_never_returns_stops_nothing(self):
        self.restore("--same-node")
        self.assertTrue(self.club.meet("ann", "cleo"))
        self.assert_waits_for_ben()
        self.assert_ann_can_end_the_wait()
        self.club.wait_until_final("wiki")


class TakeOver(Story):
    def test_it_waits_for_the_member_with_the_last_seal(self):
        self.seal_without_cleo()
        self.take_over()
        self.assert_waits_for_ben()
        self.assert_one_history_with_ben()

    def test_a_club_with_a_stick_can_end_the_wait(self):
        self.take_over()
        self.assert_waits_for_ben()
        self.club.only()

        self.assertIn(WAITS_FOR_BEN, self.club["dan"].status())
        for name in "ann", "dan":
            self.assertEqual(self.club[name].report("page", "confirm", CLUB, "--accept-fork-risk"), {"was_waiting": True})

        # Ben's seat may have the turn to propose, which ends after a week (S3).
        for days in 0, 8, 8:
            self.club.pass_days(days)
            self.club.carry("ann", ("cleo", "dan", "ann") * 5)
        self.assertTrue(all(self.club[name].is_final("wiki") for name in ("ann", "cleo", "dan")), self.club.story())


lab.main()
