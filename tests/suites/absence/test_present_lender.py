"""Cleo's delegate vanishes with her seat. Her own laptop stays on, so no one reads that she is absent."""

import lab
from calendar_club import CalendarClub
from laptops import CLUB
from people import Person
from successors import says, wait_until_says


class PresentLender(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = CalendarClub("ann", "ben", "cleo", "dan")
        cls.ann, cls.cleo = cls.club["ann"], cls.club["cleo"]
        cls.cleo.run("delegate", CLUB, "--to", "dan", "--seat", "--allow-concentration")
        wait_until_says(cls.cleo, ["status"], "may go off")
        cls.club.wait_until_sealed()
        cls.club["dan"].stop()
        cls.club.pass_days(9)

    def check_cleo_is_present(self):
        for home in (self.ann, self.cleo):
            status = wait_until_says(home, ["status"], "dan (not seen for", f"djdns host {CLUB}", "--old-node-lost")
            self.assertNotRegex(status, r"cleo \(not seen|--without cleo|cleo( \(you\))? last seen")

    def test_while_the_seat_is_lent(self):
        self.check_cleo_is_present()

    def test_after_she_has_taken_it_back(self):
        self.cleo.run("delegate", CLUB, "--back")
        wait_until_says(self.ann, ["status"], "cleo online")
        self.assertIn("cleo (you) on this machine", says(self.cleo, "status"))
        self.check_cleo_is_present()

    def test_she_was_last_seen_when_her_laptop_went_off(self):
        self.cleo.stop()
        status = wait_until_says(self.ann, ["status"], "cleo last seen")
        self.assertNotIn("cleo last seen 9 days", status)

    def test_a_new_machine_knows_when_old_friends_were_there(self):
        second = self.club["anns-second"]
        second.start()
        second.run("join", self.ann.run("invite"), "--recover", input=self.ann.run("key", "code"))
        self.assertNotIn("not seen yet", wait_until_says(second, ["status"], "dan last seen"))

        ann = Person(second)
        self.addCleanup(ann.leave)
        ann.sees("Last seen")
        self.assertNotIn("Not seen from this machine yet", ann.text)

    def test_one_click_makes_changes_final_again(self):
        self.cleo.start()
        height = self.club.page("ann")["height"]
        cleo = Person(self.cleo)
        self.addCleanup(cleo.leave)
        cleo.go(f"page?id={CLUB}&show=people")
        cleo.click("That machine is gone for good: sign here")
        lab.wait_for(lambda: self.club.page("ann")["height"] > height, "a seal", pause=0.5)


lab.main()
