"""Two of five go on holiday, and stay away. The other three renew the club, and one of the two comes back."""

import re
import shlex

import lab
from calendar_club import CalendarClub
from laptops import CLUB
from successors import anchor, renew, says, switch, vote, wait_until_says


class Holiday(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = CalendarClub("ann", "ben", "cleo", "dan", "eve")
        cls.ann, cls.ben, cls.cleo, cls.dan, cls.eve = cls.club.homes.values()
        cls.old = anchor(cls.ann)

    def run(self, result):
        return super().run(result) if result.wasSuccessful() else result

    def test_a_member_hears_of_a_decision_and_undoes_it(self):
        self.club.notices("cleo")
        vote(self.ben, CLUB, self.ann.run("set", "--page", CLUB, "www", "A", "192.0.2.80").strip())

        text = self.club.wait_for_notice("cleo", "decided", "www.ourclub", "was accepted")
        wait_until_says(self.cleo, ["explain", f"www.{CLUB}"], ": final")
        vote(self.dan, CLUB, self.cleo.run(*shlex.split(re.search("`djdns (.*)`", text)[1])).strip())
        lab.wait_for(lambda: all(self.club.page(name)["entries"] == 0 for name in self.club.homes), "the end of www")

    def test_a_week_gets_no_advice_to_renew(self):
        self.dan.stop()
        self.eve.stop()
        self.club.pass_days(9)

        said = self.club.wait_for_text("ann", "status", "dan (not seen for 9 days)", "Ask them to switch on")
        self.assertNotIn("page renew", said)

    def test_the_members_who_were_away_get_no_such_advice_after_a_month(self):
        for home in self.ann, self.ben, self.cleo:
            home.stop()
        self.club.pass_days(31)
        self.dan.start()
        self.eve.start()

        self.assertNotIn("page renew", self.club.wait_for_text("dan", "status", "ann (not seen for", "Ask them to switch on"))
        self.dan.stop()
        self.eve.stop()

    def test_two_who_follow_the_advice_found_one_page(self):
        for home in self.ann, self.ben, self.cleo:
            home.start()
        self.club.wait_for_text("ann", "status", "djdns page renew")

        new = renew(self.ann, "dan", "eve")
        wait_until_says(self.ben, ["inbox"], "It leaves out")
        self.assertEqual(renew(self.ben, "dan", "eve"), new)
        switch(self.cleo, new)
        self.club.wait_until_sealed()

    def test_the_old_page_gets_no_further_seal(self):
        for home in self.dan, self.eve:
            home.start()
            wait_until_says(home, ["status"], "leaves you out")

        vote(self.eve, CLUB, self.dan.run("set", "--page", CLUB, "late", "A", "192.0.2.81").strip())
        self.club.pass_time(120)
        self.eve.run("page", "switch", CLUB, "--decline")
        wait_until_says(self.eve, ["status"], "have moved to a new page")

    def test_a_returning_member_asks_with_one_step(self):
        command = re.search("`djdns (page switch [^`]* --rejoin)`", says(self.dan, "status"))[1]
        self.dan.run(*shlex.split(command), "--yes")

        self.assertEqual(anchor(self.dan), anchor(self.ann))
        wait_until_says(self.ann, ["inbox"], "dan", "join")
        wait_until_says(self.eve, ["explain", f"late.{CLUB}"], "not final")


if __name__ == "__main__":
    lab.main()
