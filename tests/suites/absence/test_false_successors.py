"""False and disputed successors: no machine follows without its user, and each sees what is true."""

import shutil

import lab
from people import Person
from successors import CLUB, Story, anchor, renew, report, says, switch, wait_until_says


class FalseSuccessors(Story):
    @classmethod
    def setUpClass(cls):
        cls.start_homes("ann", "ben", "cleo", "dan", "eve", "zoe", "thief")
        cls.members = [cls.ann, cls.ben, cls.cleo, cls.dan, cls.eve]
        cls.found_club(*cls.members)
        cls.club.follow(cls.zoe)
        cls.club.follow(cls.thief)

    def assert_stay(self, *homes):
        for home in homes:
            self.assertEqual(anchor(home), self.old, home.name)
            self.assertIn("192.0.2.80", home.run("resolve", f"www.{CLUB}"))

    def assert_is_refused(self, successor):
        self.assertIn("the page is split, so nothing was changed", says(self.zoe, "page", "switch", CLUB, successor[:8], "--yes"))
        self.assert_stay(self.zoe)

    def wait_for_powers(self, *powers):
        def endorsed():
            return tuple(successor["power"] for successor in report(self.zoe, "page", "successors", CLUB)["successors"])

        lab.wait_for(lambda: endorsed() == powers, f"successors with the powers {powers}", pause=0.5)

    def test_a_stolen_key_moves_no_machine(self):
        shutil.copytree(self.eve.folder / ".config/djdns/keys", self.thief.folder / ".config/djdns/keys", dirs_exist_ok=True)
        wait_until_says(self.thief, ["page", "participants", CLUB], "ann", "ben", "cleo", "dan")
        stolen = renew(self.thief, "ann", "ben", "cleo", "dan")
        self.thief.run("set", "--page", CLUB, "www", "A", "192.0.2.66")

        for home in self.ann, self.eve:
            wait_until_says(home, ["inbox"], "Endorsed by 1 of 5 members: eve", "seen within the last week", "192.0.2.66")
        wait_until_says(self.zoe, ["page", "successors", CLUB], "too few votes", "192.0.2.66", "--replace")
        self.assertNotIn("successor", says(self.zoe, "status"))
        self.assert_is_refused(stolen)
        self.assert_stay(*self.members)

    def test_the_owner_of_the_key_withdraws_the_endorsement(self):
        self.thief.stop()
        self.eve.run("page", "switch", CLUB, "--back")

        self.wait_for_powers()

    def test_a_minority_of_a_healthy_page_is_a_split(self):
        FalseSuccessors.new = renew(self.ann, "dan", "eve")
        switch(self.ben, self.new)

        wait_until_says(self.zoe, ["status"], "ourclub is split", "5 of 5 members are still heard", "no majority")
        wait_until_says(self.dan, ["inbox"], "It leaves you out", "The club is split")
        self.assert_is_refused(self.new)
        self.assert_stay(self.cleo, self.dan, self.eve)

    def test_a_rival_with_a_changed_record_and_an_added_key_says_so(self):
        FalseSuccessors.rival = renew(self.dan, "ann", "ben", "cleo", "eve")
        self.dan.run("set", "--page", CLUB, "www", "A", "192.0.2.67")

        self.dan.run("key", "new", "stranger")
        accepted = self.dan.json("page", "accept", self.rival, "--as", "stranger")
        self.dan.run("propose", CLUB, "participant", "add", accepted["key"], "--acceptance", accepted["acceptance"], "--as", "dan")

        wait_until_says(self.zoe, ["status"], "2 different successors", f"{self.new[:8]} is endorsed by 2 of 5 members, and has the same records",
                        f"{self.rival[:8]} is endorsed by 1 of 5 members, and differs from the old page: 1 changed name, 1 added member")
        wait_until_says(self.cleo, ["inbox"], "192.0.2.67", "1 member that the old page does not have")
        self.assert_is_refused(self.rival)

    def test_the_console_shows_both_and_needs_the_checkbox(self):
        zoe = Person(self.zoe)
        self.addCleanup(zoe.leave)

        zoe.sees("ourclub is split", f"New page {self.new[:8]}", f"New page {self.rival[:8]}", "192.0.2.67")
        self.assertEqual(zoe.faults(), [])
        zoe.screenshot("split")
        zoe.click("Follow the new page", near=f"New page {self.rival[:8]}")
        zoe.sees("page is split, so nothing was changed")
        self.assert_stay(self.zoe)

    def test_a_reader_can_take_a_side_and_return(self):
        self.zoe.run("page", "switch", CLUB, self.new[:8], "--replace")
        self.assertEqual(anchor(self.zoe), self.new)

        self.zoe.run("page", "switch", CLUB, "--back")
        self.assert_stay(self.zoe)

    def test_a_week_does_not_help_a_minority(self):
        self.dan.run("page", "switch", self.old, "--back", "--as", "dan")
        self.wait_for_powers(2)
        self.pass_days(8, *self.members, self.zoe)

        lab.wait_for(lambda: "no contact" not in says(self.zoe, "status"), "zoe's contact", pause=0.5)
        wait_until_says(self.zoe, ["status"], "ourclub is split", "5 of 5 members are still heard")
        self.assert_is_refused(self.new)

    def test_a_reader_who_reaches_only_the_minority_is_not_offered_it(self):
        self.pass_days(8, self.ann, self.ben, self.zoe)

        wait_until_says(self.zoe, ["status"], "ourclub is split", "has not searched long enough")
        self.assert_is_refused(self.new)

    def test_an_offer_waits_for_the_reader(self):
        self.cleo.start()
        switch(self.cleo, self.new)

        wait_until_says(self.zoe, ["status"], "ourclub has a successor", "3 of 5 members are still heard")
        self.assert_stay(self.zoe)

    def test_absent_members_return(self):
        self.dan.start()
        self.eve.start()
        wait_until_says(self.eve, ["status"], "that leaves you out")

        wait_until_says(self.zoe, ["status"], "ourclub is split", "has not seen the old page lack a quorum")
        self.assert_is_refused(self.new)
        self.assert_stay(self.dan, self.eve)

    def test_a_reader_declines_the_split(self):
        self.zoe.run("page", "switch", CLUB, "--decline")
        self.assertNotIn("is split", says(self.zoe, "status"))


lab.main()
