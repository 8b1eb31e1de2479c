"""Subpages that have only grown ask for a newer known seal, and a parent with 500 links approves all their requests at once."""

import base64
import time

import histories
import lab
import moderated
from histories import History, Key

PARENT = "top"
LINKS = 500
GROWN = 12


def found(label):
    """A page whose founder has signed its first seal."""
    founder = Key.named(f"founder of {label}")
    history = History.found(f"{label}.{PARENT}", {founder: 1}, {"www": histories.address("192.0.2.1")}, created=int(time.time()) - 3600)
    history.seal(history.presence(founder))
    history.members = [founder]
    return history


def admit(history, newcomer):
    history.decide(history.admit(history.members[0], newcomer), *history.members)
    history.seal(history.presence(newcomer))
    history.members.append(newcomer)


class Growth(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.pages = {f"n{n}": found(f"n{n}") for n in range(LINKS)}
        links = {label: histories.link(page.id, f"SEAL:{page.height}:{page.head.hex().upper()}") for label, page in cls.pages.items()}

        mayor, cls.member = Key.named("tom"), Key.named("ida")
        parent = History.found(PARENT, {mayor: 1}, links, created=int(time.time()) - 3600)
        parent.seal(parent.presence(mayor))
        cls.tom, cls.ida = moderated.Node("tom", mayor), moderated.Node("ida", cls.member)
        for node in cls.tom, cls.ida:
            node.carry(parent.bundle())
            node.run("page", "join", PARENT, parent.id.hex(), "--replace")

        cls.grown = list(cls.pages.values())[:GROWN]
        for page in cls.grown:
            admit(page, Key.named("second"))
            admit(page, cls.add_key(page.id.hex()[:8]))
        for page in cls.pages.values():
            cls.ida.carry(page.bundle())
        cls.ida.meet(cls.tom)

    @classmethod
    def add_key(cls, name):
        """Another key on ida's machine, because a parent takes only four requests of one key."""
        key = Key.named(name)
        key.node = cls.member.node
        secret = base64.urlsafe_b64encode(key.seed).decode().rstrip("=")
        cls.ida.write_secret(f".config/djdns/keys/k{name}.key", f"djdns-key 1\npublic {moderated.did(key)}\nsecret {secret}\n")
        return key

    def run(self, result):
        """Each step needs the steps before it."""
        return super().run(result) if result.wasSuccessful() else result

    def requests(self):
        """Ida uses djdns as usual, which sends the requests that are due."""
        self.ida.run("status", check=False)
        return self.tom.json("requests", PARENT)["petitions"]

    def test_the_host_keeps_all_500_subpages(self):
        def count_stored():
            return sum(row["stored"] == "whole" and not row["demonstration"] for row in self.tom.json("page", "list", "--tree")["pages"])

        lab.wait_for(lambda: count_stored() == LINKS + 1, "the subpages", 5 * lab.PATIENCE, pause=3)
        self.assertNotIn("no space", self.tom.run("status", check=False))

    def test_three_members_do_not_ask(self):
        self.assertEqual(self.requests(), [])
        self.assertNotIn("newer known seal", self.ida.run("status", check=False))

    def test_four_members_ask_and_are_approved_at_once(self):
        for page in self.grown:
            page.decide(page.admit(page.members[0], Key.named("fourth")), *page.members)
            self.ida.carry(page.bundle())

        def are_proved():
            return [request["mark"] for request in self.requests()] == ["proved-seal"] * GROWN

        lab.wait_for(are_proved, "the requests", 3 * lab.PATIENCE, pause=2)
        outcome = self.tom.json("requests", PARENT, "--approve", "--yes")
        self.assertEqual((len(outcome["decided"]), outcome["skipped"]), (GROWN, []))
        lab.wait_for(lambda: "newer known seal" not in self.ida.run("status", check=False), "the new links", pause=2)

    def test_subpages_without_space_are_reported(self):
        links = {f"n{n}": histories.link(histories.digest(b"%d" % n)) for n in range(LINKS)}
        mayor = Key.named("tom")
        second = History.found("second", {mayor: 1}, links, created=int(time.time()) - 3600)
        second.seal(second.presence(mayor))
        self.tom.carry(second.bundle())
        self.tom.run("page", "join", "second", second.id.hex())

        def status():
            return " ".join(self.tom.run("status", check=False).split())

        lab.wait_for(lambda: "`djdns page follow second --tree`" in status(), "the report", pause=1)
        for page in PARENT, "second":
            self.tom.run("page", "follow", page, "--tree")
        lab.wait_for(lambda: "no space to keep" not in status(), "the end of the report", pause=1)


lab.main()
