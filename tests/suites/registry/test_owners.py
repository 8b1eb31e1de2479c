"""Owners change their names while three of five moderators run `djdns watch --approve-owners`."""

import os
import subprocess
import time

import lab
from nodes import wait_for

PAGE = "registry"
IS_TIMED = int(os.environ.get("SCALE", 100)) >= 100


def new_key(home, name):
    return home.json("key", "new", name)["key"]


class Owners(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.moderators = [lab.Home(name) for name in ("ann", "ben", "cat", "dan", "eli")]
        cls.ann, cls.ben, cls.zoe, cls.watchers = *cls.moderators[:2], lab.Home("zoe"), {}
        cls.club = lab.Club(PAGE, *cls.moderators)
        cls.club.follow(cls.zoe)
        cls.keys = {name: new_key(cls.zoe, name) for name in ("zoe", "eve")}
        for home in cls.moderators[:3]:
            cls.watch(home)

    @classmethod
    def watch(cls, home):
        with open(home.folder / "watch.log", "a") as log:
            words = "djdns", "watch", "--no-desktop", "--approve-owners", PAGE
            cls.watchers[home] = home.spawn(*words, stdout=subprocess.DEVNULL, stderr=log)

    def ask(self, key, *words):
        return self.zoe.run("request", PAGE, *words, "--as", key, "-q")

    def answer(self, name, rtype="A"):
        return self.zoe.run("resolve", f"{name}.{PAGE}", rtype, check=False)

    def expect(self, text, name, rtype="A"):
        wait_for(lambda: text in self.answer(name, rtype), f"{text} at {name}")

    def grant(self, request):
        """Two people approve a request."""
        proposal = wait_for(lambda: self.ann.run("propose", PAGE, "--from-request", request, "-q", check=False), "the request")
        self.vote(proposal)

    def vote(self, proposal):
        wait_for(lambda: self.ben.execute("djdns", "vote", PAGE, proposal, check=False).returncode == 0, "the proposal")

    def needs_person(self, request, reason):
        line = f"{request[:8]} waits for a person: {reason}"
        for home in self.watchers:
            wait_for(lambda: line in (home.folder / "watch.log").read_text(), f"{home.name}'s rule to say: {line}")

    def test_a_person_grants_a_free_name(self):
        self.grant(self.ask("zoe", "set", "shop", "A", "192.0.2.1", "--and", "set www.shop A 192.0.2.1"))
        self.expect(self.keys["zoe"], "shop._owners", "TXT")
        self.expect("192.0.2.1", "www.shop")

    def test_a_moved_service_is_answered_in_10_s(self):
        for address in ("192.0.2.2", "192.0.2.3", "192.0.2.4"):
            start = time.monotonic()
            self.ask("zoe", "set", "shop", "A", address, "--and", f"set www.shop A {address}")
            self.expect(address, "www.shop")
            if IS_TIMED:
                self.assertLess(time.monotonic() - start, 10)
        wait_for(lambda: "voted by rule" in self.moderators[4].run("page", "history", PAGE), "the rule in the history")

    def test_a_thief_waits_and_the_owner_gets_through(self):
        theft = self.ask("eve", "set", "shop", "A", "192.0.2.66")
        record = self.ask("eve", "set", "shop._owners", "TXT", self.keys["eve"])
        self.ask("zoe", "set", "shop", "A", "192.0.2.5")
        self.expect("192.0.2.5", "shop")
        self.assertEqual(self.zoe.json("request", "status", theft)["state"], "waiting")
        refused = self.ann.execute("djdns", "propose", PAGE, "--from-request", record, check=False)
        self.assertIn("writes the owner of `shop`", refused.stderr)

    def test_a_moderators_change_needs_a_person_once(self):
        self.vote(self.ann.run("delete", "--page", PAGE, "www.shop", "-q"))
        wait_for(lambda: "192.0.2" not in self.answer("www.shop"), "the removal")
        request = self.ask("zoe", "set", "shop", "A", "192.0.2.6")
        self.needs_person(request, "the moderators have changed `shop`")
        self.grant(request)
        self.expect("192.0.2.6", "shop")

    def test_a_former_owner_is_a_stranger(self):
        handover = self.ask("zoe", "hand-over", "shop", self.keys["eve"])
        self.needs_person(handover, "it hands a name over")
        self.grant(handover)
        self.expect(self.keys["eve"], "shop._owners", "TXT")
        late = self.ask("zoe", "set", "shop", "TXT", "mine")
        self.ask("eve", "set", "shop", "A", "192.0.2.7")
        self.expect("192.0.2.7", "shop")
        self.assertEqual(self.zoe.json("request", "status", late)["state"], "waiting")
        self.assertNotIn("mine", self.answer("shop", "TXT"))

    def test_the_limit_of_rate_survives_a_restart(self):
        # With two watchers, each has to vote on every change.
        self.watchers.pop(self.moderators[2]).terminate()
        for last in range(100, 120):
            if last == 110:
                for home, watcher in list(self.watchers.items()):
                    watcher.kill()
                    watcher.wait()
                    self.watch(home)
            request = self.ask("eve", "set", "shop", "A", f"192.0.2.{last}")
            line = f"{request[:8]} waits for a person: 20 requests of its owner"
            is_limited = lambda: any(line in (home.folder / "watch.log").read_text() for home in self.watchers)
            wait_for(lambda: f"192.0.2.{last}" in self.answer("shop") or is_limited(), "the rule")
            if is_limited():
                break
        else:
            self.needs_person(self.ask("eve", "set", "shop", "A", "192.0.2.200"), "20 requests of its owner")
        self.assertGreaterEqual(last, 119)

    def test_removing_a_name_removes_its_owner(self):
        self.vote(self.ann.run("delete", "--page", PAGE, "shop", "--below", "-q"))
        wait_for(lambda: "shop" not in self.zoe.run("page", "export", PAGE), "the removal")


lab.main()
