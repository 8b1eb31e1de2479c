"""The communities follow the guide's page about a hierarchy. Then ff.ct removes its founder, and ct is renewed without its founder.

The root's hosts do not keep the large page ct, and the hosts of ct keep the small page ff.ct. The tests build on each other.
"""

import base64
import re

import lab
from communities import HOSTS, MEMBERS, large_zone, wait_for_proposal
from histories import DAY, History, Key, address
from reader import HIERARCHY, Reader

NAME, TRUE, FALSE = "brickwindows.ff.ct", "192.0.2.42", "192.0.2.66"
ZONES = {
    ("cleo", "ct.zone"): "www.ct. 900 A 192.0.2.1\n" + large_zone("ct"),
    ("eve", "ff.zone"): f"{NAME}. 900 A {TRUE}\n",
    ("max", "mesh.zone"): "www.mesh. 900 A 192.0.2.3\n",
}


class FormerFounder(lab.Test):
    @classmethod
    def setUpClass(cls):
        reader = Reader()
        cls.friends, cls.homes = reader.friends, reader.friends.homes
        for name in (*HOSTS, "zoe"):
            cls.friends.install(name)
        for (name, file), zone in ZONES.items():
            (cls.homes[name].folder / file).write_text(zone)

        reader.follow(HIERARCHY)
        for name in ("max", "zoe"):
            cls.homes[name].run("serve", "--stop")

    def show(self, name, page):
        return self.homes[name].json("page", "show", page)

    def link(self, parent, label):
        """The page and the known seal in a link."""
        records = self.homes[MEMBERS[parent][1]].json("page", "export", parent)["records"]
        [data] = [record["data"].lower() for record in records if record["type"] == "PAGE" and record["name"].startswith(f"{label}.")]
        seal = re.search(r"seal:(\d+:\w{64})", data)
        return data[:64], seal and seal[1]

    def marks(self, parent):
        return [request["mark"] for request in self.homes[MEMBERS[parent][0]].json("requests", parent)["petitions"]]

    def wait_until_final(self, parent):
        def is_final():
            return not any(self.homes[name].json("proposals", parent)["operations"] for name in MEMBERS[parent])

        self.friends.wait_for_seal(is_final, f"a seal of {parent}")

    def approve_as_usual(self, parent, *marks):
        """The guide's two commands, once a request with one of these marks waits."""
        first, second = MEMBERS[parent]
        lab.wait_for(lambda: set(marks) & set(self.marks(parent)), f"a request to {parent} with a mark of {marks}", pause=1)

        self.friends.run(first, f"djdns requests {parent} --approve")
        wait_for_proposal(self.friends, second, parent)
        self.friends.approve(second)
        self.wait_until_final(parent)

    def expect_no_approval(self, parent, *marks):
        lab.wait_for(lambda: sorted(self.marks(parent)) == sorted(marks), f"requests with the marks {marks}", pause=1)
        outcome = self.homes[MEMBERS[parent][0]].json("requests", parent, "--approve", "--yes")
        self.assertEqual((outcome["decided"], len(outcome["skipped"])), ([], len(marks)))

    def resolves(self, name):
        found = re.search(r"192\.0\.2\.\d+", self.homes[name].execute("djdns", "resolve", NAME, check=False).stdout)
        return found and found[0]

    def test_the_links_get_their_seals_after_the_foundings(self):
        self.expect_first_seal("ct", "ff", "ff.ct")
        self.expect_first_seal(".", "ct", "ct")

    def expect_first_seal(self, parent, label, page):
        known = self.show(MEMBERS[page][0], page)["known_seal"]

        def all_have_asked():
            return all("known seal" in self.homes[name].run("request", "status", "--json") for name in MEMBERS[page])

        # The guide's last `inbox` may have approved the request already.
        lab.wait_for(lambda: self.link(parent, label)[1] == known or all_have_asked(), f"the requests of {page}", pause=1)
        if self.link(parent, label)[1] != known:
            self.approve_as_usual(parent, "from-owner")
        self.assertEqual(self.link(parent, label)[1], known)

        # The grant settles the equal request of the other member too.
        lab.wait_for(lambda: not self.marks(parent), f"an empty inbox of {parent}")

    def test_the_link_gets_the_seal_of_the_removal(self):
        self.remove("eve", by="fay")

        # Eve alone has too few votes under the link's seal. Together with fay she has enough.
        self.admit_max()
        self.remove("fay", by="max")
        self.homes["fay"].run("serve", "--stop")

        self.approve_as_usual("ct", "proved-seal")
        self.assertEqual(self.link("ct", "ff")[1], self.show("max", "ff.ct")["known_seal"])

    def remove(self, name, by):
        key = re.search(r"did:key:\S+", self.homes[name].run("key", "show", name))[0]
        self.homes[by].run("propose", "ff.ct", "participant", "remove", key)
        wait_for_proposal(self.friends, name, "ff.ct")
        self.friends.approve(name)
        self.friends.wait_for_seal(lambda: len(self.show(by, "ff.ct")["roster"]) == 1, f"the removal of {name}")

    def admit_max(self):
        fay, heir = self.homes["fay"], self.homes["max"]
        self.friends.start_daemon("max")
        heir.run("join", fay.run("page", "invite", "ff.ct"), "--name", "max")
        lab.wait_for(lambda: fay.json("admit", "ff.ct")["waiting"], "max's request")
        fay.run("admit", "ff.ct", "max")

        def has_two_seats():
            heir.execute("djdns", "status", check=False)
            return [bool(seat["voting_node"]) for seat in self.show("fay", "ff.ct")["roster"]] == [True, True]

        self.friends.wait_for_seal(has_two_seats, "max's seat")

    def test_the_founder_cannot_move_the_link(self):
        eve = self.homes["eve"]
        before = self.link("ct", "ff")
        history = self.forge()
        # A rival of a recent seal would stop the page.
        self.friends.ahead += 8 * DAY
        self.friends.clock.write_text(str(self.friends.ahead))

        eve.run("serve", "--stop")
        eve.run("page", "forget", "ff.ct", "--untrust", "--yes")
        eve.run("page", "join", "ff.ct", history.id.hex(), f"{history.height}:{history.head.hex()}")
        (eve.folder / "forged").write_bytes(history.bundle())
        eve.run("page", "carry", "forged")
        self.friends.start_daemon("eve")
        self.assertEqual(self.resolves("eve"), FALSE)

        eve.run("page", "ask-parent", "ff.ct")
        self.expect_no_approval("ct", "unproved-seal")
        eve.run("request", "ct", "unlink", "ff")
        self.expect_no_approval("ct", "unproved-seal", "not-from-owner")
        self.assertEqual(self.link("ct", "ff"), before)

    def forge(self):
        """A longer history from the founding, whose newest seal moves eve's seat, so that it is her known seal."""
        eve = self.homes["eve"]
        secret = re.search(r"(?m)^secret (\S+)", (eve.folder / ".config/djdns/keys/eve.key").read_text())[1]
        key = Key(base64.urlsafe_b64decode(secret + "="))

        history = History.read(eve.execute("djdns", "page", "export", "ff.ct", "--format", "bundle", text=False).stdout, height=0)
        history.seal(history.presence(key))
        for ttl in range(100, 130):
            history.decide(history.set_entry(key, "brickwindows", address(FALSE, ttl)), key)
        key.node = Key.named("eve's other machine")
        history.seal(history.presence(key))
        return history

    def test_new_readers_get_the_true_address_or_none(self):
        page, _ = self.link("ct", "ff")
        root = self.homes["ann"].run("page", "invite", ".")
        holders = ("max", "cleo", "dan")

        for name in ("laptop", "server"):
            self.friends.install(name)
            self.friends.run(name, f"djdns join {root} --only-follow")
            lab.wait_for(lambda name=name: "192.0.2.1" in self.homes[name].run("resolve", "www.ct", check=False), "the parent")
        self.homes["server"].run("page", "follow", page, "--light")

        # Only the founder's history is on offer.
        for name in holders:
            self.homes[name].run("serve", "--stop")
        for name in ("laptop", "server"):
            self.expect_refusal(name)

        for name in holders:
            self.friends.start_daemon(name)
        for name, stored in ("laptop", "whole"), ("server", "light"):
            self.homes["max"].run("connect", self.homes[name].json("beacon")["long"])
            self.assertEqual(lab.wait_for(lambda name=name: self.resolves(name), f"an address at {name}"), TRUE)
            pages = self.homes[name].json("page", "list", "--tree")["pages"]
            self.assertEqual([row["stored"] for row in pages if row["name"] == "ff.ct."], [stored])

        for name in ("laptop", "server", "eve", "max"):
            self.homes[name].run("serve", "--stop")

    def expect_refusal(self, name):
        reader = self.homes[name]
        self.homes["eve"].run("connect", reader.json("beacon")["long"])

        def has_refused():
            self.assertIsNone(self.resolves(name))
            return "no peer proves the known seal" in reader.run("status", check=False)

        lab.wait_for(has_refused, f"the refusal at {name}")
        self.assertIsNone(self.resolves(name))

    def test_a_renewed_page_gets_a_seal_and_keeps_its_link(self):
        cleo, dan = self.homes["cleo"], self.homes["dan"]
        old, _ = self.link(".", "ct")
        cleo.run("serve", "--stop")
        renewed = dan.json("page", "renew", "ct", "--without", "cleo")

        # A person decides about the move of a link.
        self.expect_no_approval(".", "not-from-owner")
        self.homes["ann"].run("requests", ".", renewed["link_request"], "--approve")
        wait_for_proposal(self.friends, "ben", ".")
        self.friends.approve("ben")
        self.wait_until_final(".")
        self.assertEqual(self.link(".", "ct"), (renewed["page_id"], None))

        lab.wait_for(lambda: "needs a newer known seal" in dan.run("status", check=False), "the weak link")
        lab.wait_for(lambda: self.marks("."), "dan's request", pause=1)
        [request] = self.homes["ann"].json("requests", ".")["petitions"]
        self.assertEqual(dan.run("page", "ask-parent", "ct", "-q"), request["id"])
        self.approve_as_usual(".", "proved-seal")
        self.assertEqual(self.link(".", "ct"), (renewed["page_id"], self.show("dan", "ct")["known_seal"]))

        self.friends.start_daemon("cleo")
        lab.wait_for(lambda: renewed["page_id"] in cleo.run("page", "export", "."), "the new link at cleo's")
        cleo.run("request", ".", "relink", "ct", old)
        self.expect_no_approval(".", "not-from-owner")


lab.main()
