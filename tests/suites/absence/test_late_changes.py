"""Ann renames a healthy club, and the others go on with the old page for a while. Her switch outlasts damage and a restore."""

import pathlib
import re
import shlex

import lab
from people import Person
from successors import CLUB, Story, anchor, report, says, switch, vote, wait_until_says

CHOIR, PUBLIC = "ourchoir", "wikipedia.org"
MISSED_NAME, MISSED_REMOVAL = "and the new page has not", "1 member that the old page no longer has"


class LateChanges(Story):
    @classmethod
    def setUpClass(cls):
        cls.start_homes("ann", "ben", "cleo", "dan", "eve", "zoe")
        cls.found_club(cls.ann, cls.ben, cls.cleo, cls.dan, cls.eve)
        cls.club.follow(cls.zoe)

    def rename(self, home, name, *options):
        return home.json("page", "renew", CLUB, "--rename", name, "--yes", *options)["page_id"]

    def wait_for_page(self, page, **expected):
        def is_reached():
            shown = report(self.ann, "page", "show", page)
            return all(shown.get(field) == value for field, value in expected.items())

        lab.wait_for(is_reached, f"{expected} at ann's", pause=0.5)

    def set_on_old_page(self, name, address):
        vote(self.cleo, CLUB, self.ben.run("set", "--page", CLUB, name, "A", address, "-q"))

    def switched_to(self, *options):
        return self.ann.json("page", "successors", self.old, *options)["switched_to"]

    def test_a_successor_with_a_public_name_needs_more_than_yes(self):
        public = self.rename(self.eve, PUBLIC, "--replace")

        wait_until_says(self.ben, ["inbox"], f"The name {PUBLIC} also exists in the public DNS", "would replace all public names")
        self.assertIn("Nothing was changed", says(self.ben, "page", "switch", CLUB, public[:8], "--yes"))
        self.assertEqual((anchor(self.ben), anchor(self.ben, PUBLIC)), (self.old, None))

        self.eve.run("page", "switch", self.old, "--back")
        for home in self.ann, self.ben:
            wait_until_says(home, ["page", "successors", CLUB], "no member of ourclub endorses a successor")

    def test_a_change_and_a_removal_on_the_old_page_are_offered_again(self):
        LateChanges.new = self.rename(self.ann, CHOIR)
        for home in self.ben, self.cleo, self.dan, self.eve:
            wait_until_says(home, ["page", "successors", CLUB], f"New page {self.new[:8]}")

        self.set_on_old_page("late", "192.0.2.82")
        self.wait_for_page(self.old, entries=2)
        removal = self.ben.run("people", CLUB, "remove", "eve", "-q")
        for home in self.eve, self.cleo, self.dan:
            vote(home, CLUB, removal)
        self.wait_for_page(self.old, participants=4, open_operations=0)

        wait_until_says(self.ann, ["status"], MISSED_NAME, MISSED_REMOVAL)
        wait_until_says(self.ann, ["inbox"], "+ late 3600 A 192.0.2.82", "they still vote on the new page")

    def test_dismissed_changes_return_with_the_next_change(self):
        self.ann.run(*re.search(r"dismiss it: djdns (.*? --dismiss-changes)", says(self.ann, "inbox"))[1].split())
        status = says(self.ann, "status")
        for words in MISSED_NAME, MISSED_REMOVAL:
            self.assertNotIn(words, status)

        self.set_on_old_page("later", "192.0.2.83")
        wait_until_says(self.ann, ["status"], f"has changed 2 names, {MISSED_NAME}", MISSED_REMOVAL)

    def test_the_console_dismisses_them_too(self):
        ann = Person(self.ann)
        self.addCleanup(ann.leave)

        for button, address in ("Dismiss them", "192.0.2.84"), ("Dismiss the old page's changes", "192.0.2.83"):
            ann.go("inbox")
            ann.click(button)
            ann.sees("These changes are no longer offered")
            status = says(self.ann, "status")
            for words in MISSED_NAME, MISSED_REMOVAL:
                self.assertNotIn(words, status)

            self.set_on_old_page("later", address)
            wait_until_says(self.ann, ["inbox"], f"+ later 3600 A {address}", "they still vote on the new page")

    def test_the_console_proposes_the_changes(self):
        ann = Person(self.ann, width=390)
        self.addCleanup(ann.leave)

        ann.go("inbox")
        ann.sees("The new page lacks the changes of 2 names", "Members that the old page of ourclub no longer has")
        self.assertEqual(ann.faults(), [])
        ann.click("Propose these changes")
        ann.sees("You proposed")
        self.assertNotIn(MISSED_NAME, says(self.ann, "status"))

    def test_the_printed_command_proposes_the_removal(self):
        self.ann.run(*shlex.split(re.search(r"propose the removal: djdns (.*?); dismiss it", says(self.ann, "inbox"))[1]))

        self.assertNotIn(MISSED_REMOVAL, says(self.ann, "status"))
        self.assertIn("ann wants to remove eve", says(self.ann, "proposals", CHOIR))

    def test_a_reader_is_offered_the_step_at_70_percent_without_a_week(self):
        switch(self.ben, self.new)
        wait_until_says(self.zoe, ["status"], "ourclub is split: a successor is endorsed by 2 of 4 members")

        switch(self.cleo, self.new)
        offer = "ourclub has a successor, endorsed by 3 of 4 members", "The endorsers have enough votes for any change of the old page"
        wait_until_says(self.zoe, ["status"], *offer, f"is named {CHOIR}")
        self.assertIsNone(anchor(self.zoe, CHOIR))

        step = re.search(r"follow it: djdns (.*?); decline", says(self.zoe, "page", "successors", CLUB))[1]
        self.assertNotIn("--replace", step)
        self.zoe.run(*step.split(), "--yes")
        self.assertEqual(anchor(self.zoe, CHOIR), self.new)
        self.assertIn("192.0.2.80", self.zoe.run("resolve", f"www.{CHOIR}"))

    def test_the_new_page_seals_what_the_old_page_had_decided(self):
        switch(self.dan, self.new)

        def are_final():
            listed = self.ann.json("proposals", CHOIR)
            rows = listed["operations"] + listed.get("batches", [])
            for home in self.ben, self.cleo, self.dan:
                for row in rows:
                    home.run("vote", CHOIR, row["id"], check=False)
            return not rows

        lab.wait_for(are_final, "the seals of the new page", pause=0.5)
        self.wait_for_page(self.new, participants=4, entries=3)
        wait_until_says(self.zoe, ["resolve", f"later.{CHOIR}"], "192.0.2.83")

    def test_damaged_files_are_named_and_taken_from_a_backup(self):
        data = pathlib.Path(report(self.ann, "status")["data_dir"])
        self.ann.run("backup", "--no-keys", "good.backup")

        for name, loss in ("successors", "Their successors are offered again"), ("predecessors", "are no longer named"):
            with self.subTest(name):
                self.ann.stop()
                content = (data / name).read_bytes()
                (data / name).write_bytes(content[:-1] + bytes([content[-1] ^ 0x80]))
                self.ann.start()

                wait_until_says(self.ann, ["status"], f"`{name}`", loss)
                self.assertIn("192.0.2.80", self.ann.run("resolve", f"www.{CHOIR}"))

                self.ann.stop()
                self.assertEqual(self.ann.json("repair", "--from", "good.backup")["taken"], [name])
                self.ann.start()
                self.assertNotIn(f"`{name}`", says(self.ann, "status"))
                self.assertEqual(self.switched_to(), self.new)

    def test_a_restore_keeps_the_switch(self):
        self.ann.stop()
        self.ann.run("restore", "good.backup", "--data-dir", "restored")

        self.assertEqual(self.switched_to("--data-dir", "restored"), self.new)
        self.assertTrue((self.ann.folder / "restored/predecessors").exists())
        self.assertIn("late", self.ann.run("page", "history", self.old, "--data-dir", "restored"))


lab.main()
