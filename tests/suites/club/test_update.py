"""A club in which one machine still runs the released version, whose program DJDNS_RELEASED names. Then that machine is updated."""

import json
import os
import pathlib
import unittest

import lab

RELEASED = os.environ.get("DJDNS_RELEASED")


def released_home(name):
    home = lab.Home(name, serve=None)
    (home.folder / "djdns").symlink_to(pathlib.Path(RELEASED).resolve())
    home.environment["PATH"] = f"{home.folder}:{home.environment['PATH']}"
    home.start()
    return home


@unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program")
class Update(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        cls.old = released_home("old")
        cls.club = lab.Club("ourclub", cls.ann, cls.old)

    def test_the_released_node_seals_a_correction_in_reused_slots(self):
        def apply(network):
            zone = "".join(f"n{n} A 10.0.{network}.{n}\n" for n in range(200))
            return self.ann.json("names", "ourclub", "import", "-", "--yes", input=zone)

        apply(1)
        lab.wait_for(lambda: apply(2)["left"] == 0, "the slots")
        self.club.approve(apply(2)["batches"][0])

        for home in (self.ann, self.old):
            lab.wait_for(lambda home=home: home.json("page", "show", "ourclub")["entries"] == 200, "the seal")
            self.assertEqual(home.run("page", "export", "ourclub").count("10.0.2."), 200)
            self.assertEqual([seat["contradiction"] for seat in home.json("page", "show", "ourclub")["roster"]], [None, None])

    def test_the_released_node_proposes(self):
        self.club.approve(self.old.run("set", "nas.ourclub", "A", "192.0.2.2", "-q"), self.old)
        self.assertIn("192.0.2.2", self.ann.run("resolve", "nas.ourclub"))

    def test_a_new_command_needs_the_restart(self):
        (self.old.folder / "djdns").unlink()
        for words in ["set", "tv.ourclub", "192.0.2.3"], ["page", "list"], ["inbox"]:
            refused = self.old.execute("djdns", *words, check=False)
            self.assertNotEqual(refused.returncode, 0, words)
            self.assertIn("djdns serve --restart", refused.stderr)
        self.assertNotIn("tv.ourclub", self.ann.run("proposals", "ourclub"))

    def test_the_released_daemon_goes_on(self):
        self.old.run("status", "--check")
        self.assertEqual(self.old.execute("dig", "+short", "@127.0.0.1", "nas.ourclub").stdout.strip(), "192.0.2.2")

    def test_the_restart_updates_the_daemon(self):
        self.old.run("serve", "--restart")
        self.assertNotIn("djdns serve --restart", self.old.run("status", check=False))
        self.old.run("page", "verify", "ourclub", "--full")
        self.club.approve(self.old.run("set", "tv.ourclub", "192.0.2.3", "-q"), self.old)


@unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program")
class Disagreements(lab.Test):
    """Batches, requests and the history, where one member and one requester run the released version."""

    @classmethod
    def setUpClass(cls):
        cls.ben = lab.Home("ben")
        cls.cleo = released_home("cleo")
        cls.club = lab.Club("ourtown", cls.ben, cls.cleo)
        cls.zoe = lab.Home("zoe")
        cls.yan = released_home("yan")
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
        self.club.approve(self.cleo.run("delete", "door.ourtown", "-q"), self.cleo)
        lab.wait_for(lambda: "cleo" in self.ben.run("explain", "door.ourtown", check=False), "the removal in the history")

    def test_both_versions_list_an_open_rename(self):
        self.ben.run("names", "rename", "shop.ourtown", "store")
        lab.wait_for(lambda: "store" in self.cleo.run("inbox"), "the rename at cleo's")
        for home in (self.ben, self.cleo):
            self.assertIn("store", home.run("proposals", "ourtown"))


lab.main()
