"""A club in which one machine still runs the released version, whose program DJDNS_RELEASED names. Then that machine is updated.

With DJDNS_0_5=PROGRAM, a machine of version 0.5 is updated too.
"""

import os
import pathlib
import unittest

import lab
from albums import album, tracks

RELEASED = os.environ.get("DJDNS_RELEASED")
VERSION_0_5 = os.environ.get("DJDNS_0_5")


def released_home(name, program):
    home = lab.Home(name, serve=None)
    (home.folder / "djdns").symlink_to(pathlib.Path(program).resolve())
    home.environment["PATH"] = f"{home.folder}:{home.environment['PATH']}"
    home.start()
    return home


@unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program")
class Update(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        cls.old = released_home("old", RELEASED)
        cls.club = lab.Club("ourclub", cls.ann, cls.old)

    def test_the_released_node_seals_a_correction_in_reused_slots(self):
        def apply(network):
            zone = "".join(f"n{n} A 10.0.{network}.{n}\n" for n in range(200))
            return self.ann.json("propose", "ourclub", "apply", "-", input=zone)

        apply(1)
        lab.wait_for(lambda: apply(2)["left"] == 0, "the slots")
        self.club.approve(apply(2)["batches"][0])

        for home in (self.ann, self.old):
            lab.wait_for(lambda home=home: home.json("page", "show", "ourclub")["entries"] == 200, "the seal")
            self.assertEqual(home.run("page", "export", "ourclub").count("10.0.2."), 200)
            self.assertEqual([seat["contradiction"] for seat in home.json("page", "show", "ourclub")["roster"]], [None, None])

    def test_new_commands_work_with_the_released_daemon(self):
        (self.old.folder / "djdns").unlink()
        self.club.change("set", "www", "A", "192.0.2.1")
        self.assertIn("192.0.2.1", self.old.run("resolve", "www.ourclub"))
        self.assertIn("ourclub", self.old.run("page", "list"))
        self.old.run("logs")
        self.old.run("inbox")
        self.assertIn("djdns serve --restart", self.old.run("status", check=False))

    def test_the_released_daemon_serves_a_proposal(self):
        self.club.approve(self.old.run("propose", "ourclub", "set", "nas", "A", "192.0.2.2", "-q"), self.old)
        self.assertIn("192.0.2.2", self.ann.run("resolve", "nas.ourclub"))

    def test_the_restart_updates_the_daemon(self):
        self.old.run("serve", "--restart")
        self.assertNotIn("djdns serve --restart", self.old.run("status", check=False))
        self.old.run("page", "verify", "ourclub", "--full")


@unittest.skipUnless(VERSION_0_5, "DJDNS_0_5 names no program")
class UpdateFromVersion05(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.new = lab.Home("new")
        cls.old = released_home("older", VERSION_0_5)
        cls.club = lab.Club("mixed", cls.new, cls.old)
        (cls.old.folder / "djdns").unlink()

    def test_a_newer_call_needs_the_restart(self):
        change = ("propose", "mixed", "set", "nas", "A", "192.0.2.2")
        self.assertIn("djdns serve --restart", self.old.execute("djdns", *change, check=False).stderr)
        self.old.run("serve", "--restart")
        lab.wait_for(lambda: self.old.execute("djdns", *change, check=False).returncode == 0, "the proposal")

    def test_the_updated_host_keeps_music_only_with_consent(self):
        self.club.approve(self.new.run("track", "add", album(self.new, "First", ["Harbour"]), "-q"))
        lab.wait_for(lambda: "keeps none of its music" in self.old.run("status", check=False), "the question")
        self.assertNotEqual(tracks(self.old)[0]["state"], "copy")

        self.old.run("track", "keep", "mixed")
        lab.wait_for(lambda: tracks(self.old)[0]["state"] == "copy", "the copy")


lab.main()
