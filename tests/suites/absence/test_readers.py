"""Readers, a light copy and a gateway are told of a successor, and follow it with one step."""

import re

import lab
from people import Person
from site_helpers import publish
from successors import CLUB, Story, anchor, renew, says, switch, vote, wait_until_says

GATEWAY = '[gateway]\ndomain = "club.example"\npages = ["ourclub"]\n'


class Readers(Story):
    """Three of five members remain, which is most of the power, but too little for a seal."""

    @classmethod
    def setUpClass(cls):
        cls.start_homes("ann", "ben", "cleo", "dan", "eve", "zoe", "lia", "gateway")
        cls.found_club(cls.ann, cls.ben, cls.cleo, cls.dan, cls.eve)
        cls.club.follow(cls.zoe)
        cls.club.follow(cls.gateway)

        cls.club.fetch(cls.lia)
        lab.wait_for(lambda: cls.lia.execute("djdns", "page", "follow", CLUB, "--light", check=False).returncode == 0, "the light copy")

        config = cls.gateway.folder / ".config/djdns/djdns.toml"
        config.parent.mkdir(parents=True, exist_ok=True)
        config.write_text(GATEWAY)
        for home in cls.dan, cls.eve, cls.gateway:
            home.stop()

    def test_one_endorser_tells_no_reader(self):
        Readers.new = renew(self.ann, "dan", "eve")

        wait_until_says(self.zoe, ["page", "successors", CLUB], "Endorsed by 1 of 5 members", "The club is split")
        self.assertNotIn("successor", says(self.zoe, "status"))
        self.assertNotIn("successor", says(self.zoe, "watch", "--once"))

    def test_two_endorsers_are_a_split(self):
        switch(self.ben, self.new)

        for reader in self.zoe, self.lia:
            wait_until_says(reader, ["status"], "ourclub is split: a successor is endorsed by 2 of 5 members", "no majority")
            self.assertIn('"kind":"split"', says(reader, "watch", "--once", "--json"))
            self.assertIn("the page is split, so nothing was changed", says(reader, "page", "switch", CLUB, "--yes"))
            self.assertEqual(anchor(reader), self.old)
        self.assertNotIn("is split", says(self.cleo, "status"))

    def test_a_majority_is_a_split_for_a_week(self):
        switch(self.cleo, self.new)
        wait_until_says(self.zoe, ["status"], "endorsed by 3 of 5 members", "has not seen the old page lack a quorum for a week")
        wait_until_says(self.zoe, ["page", "successors", CLUB], "have made changes final")

    def test_a_reader_without_a_peer_does_not_count_the_week(self):
        self.pass_days(8, self.zoe)

        self.assertIn("is split", wait_until_says(self.zoe, ["status"], "no contact with the old page"))

    def test_a_reader_follows_with_the_printed_command(self):
        for home in self.ann, self.ben, self.cleo, self.lia, self.gateway:
            home.start()

        status = wait_until_says(self.zoe, ["status"], "ourclub has a successor", "3 of 5 members are still heard", "To follow")
        self.assertIn('"kind":"moved"', says(self.zoe, "watch", "--once", "--json"))
        self.assertEqual(anchor(self.zoe), self.old)

        self.zoe.run(*re.search(r"To follow: `djdns (.*?)`", status)[1].split())
        self.assertEqual(anchor(self.zoe), self.new)
        self.assertNotIn("successor", says(self.zoe, "status"))

        vote(self.ben, CLUB, self.ann.run("set", "--page", CLUB, "new", "A", "192.0.2.81", "-q"))
        wait_until_says(self.zoe, ["resolve", f"new.{CLUB}"], "192.0.2.81")

    def test_a_light_copy_follows_in_the_console_and_stays_light(self):
        wait_until_says(self.lia, ["status"], "ourclub has a successor", "a light copy cannot compare records")
        lia = Person(self.lia, width=390)
        self.addCleanup(lia.leave)

        lia.sees("ourclub has a successor", "It leaves out 2 members", "only a light copy")
        self.assertEqual(lia.faults(), [])
        lia.screenshot("reader")
        lia.click("Follow the new page")
        lia.sees("You switched to the new page")

        self.assertEqual(anchor(self.lia), self.new)
        wait_until_says(self.lia, ["resolve", f"new.{CLUB}"], "192.0.2.81")
        self.assertIn("copy light, as you chose", says(self.lia, "page", "show", self.new))
        self.assertNotIn(self.old[:8], says(self.lia, "page", "list", "--all"))
        self.assertNotIn("out of date", says(self.lia, "status"))

    def test_a_gateway_is_told_and_then_serves_the_new_page(self):
        def site():
            return self.gateway.curl("http://127.0.0.1:8056/", "-H", "Host: site.ourclub.club.example").text

        publish(self.ann, {"index.html": b"Renewed"}, f"site.{CLUB}")
        waiting = [row["id"] for row in self.ann.json("proposals", CLUB)["operations"] if row["state"] == "open"]
        vote(self.ben, CLUB, *waiting)

        wait_until_says(self.gateway, ["status"], "ourclub has a successor", "differs from the old page: 2 changed names")
        self.assertIn("has a successor", says(self.gateway, "watch", "--once", "--club", CLUB))
        self.assertIn("has a successor", self.gateway.curl("http://127.0.0.1:8053/health").text)
        self.assertNotEqual(site(), "Renewed")

        self.gateway.run("page", "switch", CLUB, "--yes")
        lab.wait_for(lambda: site() == "Renewed", "the site through the gateway", pause=0.5)


lab.main()
