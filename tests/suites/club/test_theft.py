"""Cleo's laptop is stolen. One command on her new machine ends or moves all that it held, and keeps her desktop."""

import subprocess

import lab


def says(home, *words, **options):
    done = home.execute("djdns", *words, check=False, **options)
    return " ".join((done.stdout + done.stderr).split())


class Theft(lab.Test):
    @classmethod
    def setUpClass(cls):
        homes = [lab.Home(name) for name in ("ann", "cleo", "desktop", "new")]
        cls.ann, cls.laptop, cls.desktop, cls.new = homes
        cls.club, cls.choir = lab.Club("ourclub", cls.ann, cls.laptop), lab.Club("choir", cls.ann, cls.laptop)
        cls.registry = lab.Club("registry", cls.ann)
        cls.registry.follow(cls.laptop)
        cls.old = cls.laptop.json("key", "show")["key"]
        code, line = cls.laptop.run("key", "code"), cls.ann.run("page", "invite", "ourclub")

        cls.laptop.run("machines", "add", "ourclub", "--name", "laptop")
        for home in (cls.desktop, cls.new):
            home.run("join", line, "--recover", input=code)
            home.run("machines", "add", "--name", home.name)
            lab.wait_for(lambda home=home: home.name in cls.laptop.run("machines"), f"{home.name} on the laptop")

        cls.laptop.run("share", 8096, "--at", "films.ourclub")
        cls.laptop.run("name", "claim", "cleo.ourclub")
        cls.desktop.run("share", 8097, "--at", "photos.ourclub")
        cls.laptop.run("request", "registry", "set", "shop", "A", "192.0.2.1")
        cls.grant()
        cls.decide(lambda: all(name in cls.records("ourclub") for name in ("films", "cleo ", "photos")), "her names")
        cls.decide(lambda: not cls.ann.json("page", "show", "ourclub")["open_operations"], "the seal")
        cls.desktop.run("host", "ourclub")
        cls.seals_on(cls.desktop)

    @classmethod
    def records(cls, page):
        lines = cls.ann.run("page", "export", page).splitlines()
        return " ".join(" ".join(line for line in lines if not line.startswith(";")).split())

    @classmethod
    def seat(cls, page):
        return next(seat for seat in cls.ann.json("page", "show", page)["roster"] if seat["name"] != "ann")

    @classmethod
    def seals_on(cls, home):
        node = home.peers()["node"]
        lab.wait_for(lambda: cls.seat("ourclub")["voting_node"] == node, f"the sealing on {home.name}")

    @classmethod
    def grant(cls):
        requests = lab.wait_for(lambda: cls.ann.json("requests", "registry")["petitions"], "the request")
        cls.ann.run("requests", "registry", requests[0]["id"], "--approve", "--yes")

    @classmethod
    def decide(cls, condition, what):
        """Ann approves everything until the condition holds."""

        def vote():
            for page in ("ourclub", "choir"):
                for row in cls.ann.json("proposals", page)["operations"]:
                    if row["state"] == "open":
                        cls.ann.run("vote", page, row["id"], check=False)
            return condition()

        lab.wait_for(vote, what)

    def status(self):
        return says(self.new, "status")

    def test_a_wrong_name_changes_nothing(self):
        said = says(self.new, "key", "replace", "--stolen", "tablet")
        self.assertIn("none of your other machines or names is called `tablet`", said)
        self.assertEqual(len(self.new.json("key", "list")), 1)

    def test_one_command_covers_the_club(self):
        said = says(self.new, "key", "replace", "--stolen", "laptop", "--keep", "desktop")
        for words in ("keeps your other machines: desktop", "only the pages on this machine", "cleo.ourclub", "films.ourclub"):
            self.assertIn(words, said)
        self.assertNotIn("photos", said)
        for words in ("your old key can still vote in ourclub", "can still publish at cleo.ourclub", "no backup has your new key"):
            self.assertIn(words, self.status())

        self.decide(lambda: "can still" not in self.status(), "the end of the old key's grants")
        self.assertNotIn("films", self.records("ourclub"))
        self.assertNotIn("cleo ", self.records("ourclub"))
        self.assertIn("photos", self.records("ourclub"))

    def test_her_other_machines_stay(self):
        self.seals_on(self.desktop)
        (listed,) = self.new.json("machines")
        self.assertEqual({machine["name"] for machine in listed["machines"]}, {"desktop", "new"})

    def test_a_club_that_is_added_later(self):
        said = says(self.new, "join", self.ann.run("page", "invite", "choir"))
        self.assertIn("you proposed to replace your key in choir", said)
        self.decide(lambda: "can still" not in self.status(), "the new key in the choir")
        self.assertEqual(self.seat("choir")["key"], self.new.json("key", "show")["key"])

    def test_a_registry_that_is_added_later(self):
        log = self.ann.folder / "watch.log"
        with open(log, "w") as errors:
            self.ann.spawn("djdns", "watch", "--no-desktop", "--approve-owners", "registry", stdout=subprocess.DEVNULL, stderr=errors)
        self.registry.follow(self.new)
        lab.wait_for(lambda: "You asked the moderators" in self.status(), "the request")
        lab.wait_for(lambda: "it hands a name over" in log.read_text(), "the request at the moderator's")
        (handover,) = self.ann.json("requests", "registry")["petitions"]

        self.laptop.run("request", "registry", "set", "shop", "A", "192.0.2.66")
        lab.wait_for(lambda: "a thief may have that key" in log.read_text(), "the end of automatic approval")
        self.assertNotIn("192.0.2.66", self.records("registry"))

        self.ann.run("requests", "registry", handover["id"], "--approve", "--yes")
        lab.wait_for(lambda: "can still" not in self.status(), "the handover")
        self.assertNotIn(self.old, self.records("registry"))

    def test_only_a_backup_with_keys_is_enough(self):
        self.new.run("backup", "--no-keys", "plain.backup")
        self.assertIn("no backup has your new key", self.status())
        self.new.run("backup", "--keys", "djdns-new.backup")
        self.assertNotIn("new key", self.status())

    def test_the_backup_has_the_replaced_key(self):
        def replaced(home):
            return [path.name for path in home.folder.glob(".config/djdns/keys/*.replaced")]

        spare = lab.Home("spare", serve=None)
        spare.run("restore", self.new.folder / "djdns-new.backup")
        self.assertEqual(len(replaced(self.new)), 1)
        self.assertEqual(replaced(spare), replaced(self.new))
        self.assertNotIn(self.old, spare.run("key", "list", "--json"))


lab.main()
