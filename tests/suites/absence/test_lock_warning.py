"""A club of seven is warned before absences lock it. One member has lent his vote and his seat, and four vanish in turn."""

import re
import shlex

import lab
from calendar_club import CalendarClub
from laptops import CLUB
from people import Person


class LockWarning(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = CalendarClub("ann", "ben", "cleo", "dan", "eve", "fay", "max")
        cls.ann = cls.club["ann"]

    def approve_until_removed(self, voters, *removed):
        def is_removed():
            for name in voters:
                for page in self.club[name].json("inbox")["pages"]:
                    for row in page.get("batches", []) + page["operations"]:
                        self.club[name].run("vote", CLUB, row["id"], check=False)
            return not {seat["name"] for seat in self.club.page("ann")["roster"]} & set(removed)

        lab.wait_for(is_removed, f"the removal of {removed}")

    def test_a_lender_with_a_present_delegate_is_not_absent(self):
        # The first seal may lack Max's choice of a machine, and until that is final he cannot lend his seat.
        lend = "djdns", "delegate", CLUB, "--to", "ann", "--seat"
        lab.wait_for(lambda: self.club["max"].execute(*lend, check=False).returncode == 0, "max's command", pause=0.5)
        lab.wait_for(lambda: any(seat["away"] for seat in self.club.page("ann")["roster"]), "the loan")
        self.club.wait_until_sealed()
        self.club.notices("ann")

        for name in ("eve", "fay", "max"):
            self.club[name].stop()
        self.club.pass_days(31)

        text = self.club.wait_for_notice("ann", "absent", "eve (not seen for 31 days)", "fay (not seen for 31 days)", "remove")
        self.assertNotIn("max", text)
        self.assertEqual(self.club.notices("ann"), [])

    def test_status_and_inbox_have_the_step_that_removes_both(self):
        step = r"`djdns (people ourclub remove (?:eve fay|fay eve))`"
        for command in ("status", "inbox"):
            lab.wait_for(lambda command=command: re.search(step, self.club.wait_for_text("ben", command, "cannot afford to lose another member")), step)

        self.ann.run(*shlex.split(re.search(step, self.ann.run("inbox"))[1]))
        self.club.wait_for_text("ann", "inbox", "Their removal is proposed")
        self.approve_until_removed(("ben", "cleo", "dan"), "eve", "fay")
        self.assertNotIn("members are away", self.ann.run("status"))

    def test_the_console_proposes_the_removal_with_one_click(self):
        self.club.wait_until_sealed()
        self.club["dan"].stop()
        self.club.pass_days(32)
        self.club.wait_for_notice("ann", "absent", "dan (not seen for 32 days)", "`djdns people ourclub remove dan`")

        ann = Person(self.ann, width=390)
        ann.sees("Absent members can lock this club", "dan (not seen for 32 days)")
        self.assertEqual(ann.faults(), [])
        ann.screenshot("lock-warning")
        ann.click("Propose their removal")
        ann.sees("You proposed to remove dan", "Their removal is proposed")
        ann.leave()
        self.assertNotIn("cannot pass", self.club.wait_for_text("ben", "inbox", "wants to remove dan"))

    def test_a_locked_club_is_told_to_renew_after_a_month(self):
        self.club["cleo"].stop()
        self.club.pass_days(8)

        self.club.wait_for_notice("ben", "locked", "Ask them to switch on")
        self.club.wait_for_text("ben", "status", "can no longer be changed", "Ask them to switch on")
        absent = "It cannot pass without long absent members: dan (not seen for 40 days) and cleo (not seen for 8 days)."
        self.club.wait_for_text("ben", "inbox", absent)

        ben = Person(self.club["ben"])
        self.addCleanup(ben.leave)
        ben.go("inbox")
        ben.sees(absent, "can no longer be changed")
        ben.leave()

        # A new page with Max would need his machine.
        self.club.pass_days(23)
        self.club.wait_for_notice("ben", "locked", "`djdns page renew ourclub --only-active`")
        ben = Person(self.club["ben"])
        self.addCleanup(ben.leave)
        ben.go("inbox")
        ben.point_at("Renew the club", near="can no longer be changed")
        ben.click("Steps in a terminal", near="can no longer be changed")
        ben.sees("djdns page renew ourclub --only-active")

    def test_a_change_of_a_name_can_still_pass(self):
        outcome = self.club["ben"].execute("djdns", "set", "--page", CLUB, "www", "A", "192.0.2.80")
        self.assertNotIn("cannot pass", outcome.stdout + outcome.stderr)

    def test_the_warning_ends_when_the_members_return(self):
        for name in ("cleo", "dan"):
            self.club[name].start()
        lab.wait_for(lambda: "not seen for" not in self.ann.run("status"), "the end of the warning")


lab.main()
