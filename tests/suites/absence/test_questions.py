"""The questions of a restore and of a renewal on a terminal, and the way back into a renewed club in the console."""

import lab
from calendar_club import CalendarClub
from laptops import CLUB
from people import Person
from questions import Terminal
from successors import anchor, switch, wait_until_says


class Questions(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = CalendarClub("ann", "ben", "cleo")
        cls.ann, cls.ben, cls.cleo = cls.club.homes.values()

    def run(self, result):
        return super().run(result) if result.wasSuccessful() else result

    def restore(self, home, reply):
        """Returns the node key after the restore."""
        home.execute("rm", "-r", self.club.status(home.name)["data_dir"])

        terminal = Terminal(home, "restore", "backup")
        terminal.answer("destroyed or wiped?", reply)
        terminal.end()

        home.start()
        node = home.json("peers")["node"]
        home.stop()
        return node

    def test_a_restore_keeps_the_node_key_only_after_a_yes(self):
        self.cleo.stop()
        self.club.pass_days(35)
        node = self.ann.json("peers")["node"]
        for home in self.ann, self.ben:
            self.club.wait_for_text(home.name, "status", "cleo (not seen for 35 days)")
        for home in self.ann, self.ben:
            home.stop()
            home.run("backup", "--keys", "backup")

        self.assertNotEqual(self.restore(self.ann, ""), node)
        self.assertEqual(self.restore(self.ann, "y"), node)

    def test_restored_nodes_know_who_is_missing(self):
        self.restore(self.ben, "y")
        self.ann.start()
        self.ben.start()
        self.club.wait_for_text("ann", "status", "cleo (not seen for 35 days)")

    def test_a_renewal_shows_its_card_first(self):
        old = anchor(self.ann)

        terminal = Terminal(self.ann, "page", "renew", CLUB, "--without", "cleo")
        terminal.answer("Go on without them?", "n")
        self.assertEqual(terminal.process.wait(60), 1)
        self.assertIn("cleo", terminal.read())
        self.assertEqual(anchor(self.ann), old)

        terminal = Terminal(self.ann, "page", "renew", CLUB, "--without", "cleo")
        terminal.answer("Go on without them?", "y")
        terminal.end()
        self.assertNotEqual(anchor(self.ann), old)

        switch(self.ben, anchor(self.ann))
        self.club.wait_until_sealed()

    def test_a_returning_member_asks_with_one_click(self):
        self.cleo.start()
        wait_until_says(self.cleo, ["status"], "--rejoin")
        cleo = Person(self.cleo)
        self.addCleanup(cleo.leave)

        cleo.click("Votes")
        cleo.click("Ask to come back")
        cleo.sees("to admit you again")
        wait_until_says(self.ann, ["inbox"], "cleo", "join")


if __name__ == "__main__":
    lab.main()
