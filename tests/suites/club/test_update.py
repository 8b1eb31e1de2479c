"""A club in which one machine still runs the released version, whose program DJDNS_RELEASED names. Then that machine is updated.

With DJDNS_0_6=PROGRAM, a machine of version 0.6 keeps music.
With DJDNS_0_5=PROGRAM, a machine of version 0.5 is updated too.
"""

import json
import os
import pathlib
import unittest

import lab
from albums import album, tracks

RELEASED = os.environ.get("DJDNS_RELEASED")
VERSION_0_6 = os.environ.get("DJDNS_0_6")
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
            return self.ann.json("propose", "ourclub", "apply", "-", "--yes", input=zone)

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


@unittest.skipUnless(VERSION_0_6, "DJDNS_0_6 names no program")
class Keepers(lab.Test):
    """A keeper of version 0.6, which does not say what it keeps, beside a new keeper and a new listener."""

    @classmethod
    def setUpClass(cls):
        cls.band, cls.fan, cls.new = (lab.Home(name) for name in ("band", "fan", "newer"))
        cls.old = released_home("older", VERSION_0_6)
        cls.club = lab.Club("label", cls.band)
        for home in cls.fan, cls.old, cls.new:
            cls.club.follow(home)
        cls.club.approve(cls.band.run("track", "add", album(cls.band, "First", ["Harbour", "Lantern", "Meadow", "Orchard"]), "-q"))
        for home, peer in (cls.old, cls.fan), (cls.new, cls.fan), (cls.new, cls.old):
            home.run("connect", peer.ipv4)

    def copies(self, home):
        return {track["title"] for track in tracks(home) if track["state"] == "copy"}

    def test_the_released_keeper_does_not_count_a_new_listeners_cache(self):
        self.fan.run("track", "get", "First")
        self.old.run("track", "keep", "label", "--copies", "2", "--max-size", "3M")
        lab.wait_for(lambda: len(self.copies(self.old)) == 2, "the released keeper's copies", pause=1)

    def test_a_new_keeper_takes_the_other_songs(self):
        self.new.run("track", "keep", "label", "--copies", "2", "--max-size", "3M")
        lab.wait_for(lambda: len(self.copies(self.old) | self.copies(self.new)) == 4, "a second copy of each song", pause=1)

    def test_new_commands_free_space_with_the_released_daemon(self):
        (self.old.folder / "djdns").unlink()
        self.assertEqual(self.old.json("track", "keep", "label", "--copies", "0")["copies"], 0)
        self.old.run("track", "forget", "First")
        self.assertEqual(self.copies(self.old), set())


@unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program")
class Disagreements(lab.Test):
    """Batches, requests and the history, where one member and one requester run the released version."""

    @classmethod
    def setUpClass(cls):
        cls.ben = lab.Home("ben")
        cls.cleo = released_home("cleo", RELEASED)
        cls.club = lab.Club("ourtown", cls.ben, cls.cleo)
        cls.zoe = lab.Home("zoe")
        cls.yan = released_home("yan", RELEASED)
        for home in (cls.zoe, cls.yan):
            cls.club.follow(home)
            home.run("key", "new", home.name)

    def everyone_serves(self, name, rtype, data):
        for home in (self.ben, self.cleo, self.zoe, self.yan):
            lab.wait_for(lambda home=home: data in home.run("resolve", f"{name}.ourtown", rtype, check=False), f"{name} at {home.name}'s")

    def grant(self, request, member):
        lab.wait_for(lambda: request[:8] in member.run("requests", "ourtown"), f"the request at {member.name}'s")
        self.club.approve(member.run("requests", "ourtown", request, "--approve", "-q").split()[0], member)

    def wait_for_seal(self, request, home):
        def state():
            return json.loads(home.run("request", "status", request, "--json", check=False))["operation_state"]

        lab.wait_for(lambda: state() == "sealed", f"the seal of {home.name}'s request")

    def test_the_released_node_approves_a_whole_rename(self):
        self.club.change("set", "cam", "A", "192.0.2.3")
        self.club.approve(self.ben.run("names", "rename", "cam.ourtown", "door", "-q"))

        self.everyone_serves("door", "A", "192.0.2.3")
        lab.wait_for(lambda: "cam" not in self.cleo.run("page", "export", "ourtown"), "the end of the old name")

    def test_the_released_node_grants_a_corrected_request(self):
        self.zoe.run("set", "shop.ourtown", "192.0.2.7")
        request = self.zoe.run("add", "shop.ourtown", "2001:db8::7", "-q")
        self.grant(request, self.cleo)

        self.everyone_serves("shop", "A", "192.0.2.7")
        self.everyone_serves("shop", "AAAA", "2001:db8::7")
        self.wait_for_seal(request, self.zoe)

    def test_a_request_of_the_released_node_is_granted(self):
        request = self.yan.run("set", "blog.ourtown", "192.0.2.8", "-q")
        self.grant(request, self.ben)

        self.everyone_serves("blog", "A", "192.0.2.8")
        self.wait_for_seal(request, self.yan)

    def test_the_history_names_the_released_member(self):
        self.club.approve(self.cleo.run("propose", "ourtown", "delete", "door", "-q"), self.cleo)
        lab.wait_for(lambda: "cleo" in self.ben.run("explain", "door.ourtown", check=False), "the removal in the history")

    def test_each_client_reads_the_other_daemon(self):
        self.ben.run("names", "rename", "shop.ourtown", "store")
        lab.wait_for(lambda: "store" in self.cleo.run("inbox"), "the rename at cleo's")
        commands = (["inbox"], ["names", "ourtown"], ["proposals", "ourtown"], ["explain", "shop.ourtown"], ["audit", "ourtown"])

        (self.cleo.folder / "djdns").unlink()
        for command in commands:
            self.cleo.run(*command)
            self.ben.execute(str(pathlib.Path(RELEASED).resolve()), *command)
        self.assertIn("store", self.cleo.run("inbox"))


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
