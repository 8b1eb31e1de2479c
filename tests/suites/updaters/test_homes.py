"""A name is claimed in a club of homes behind routers, follows a new address, and resolves while its owner is off."""

import time

import lab


def public_address(home):
    return lab.homes.shell("ip -4 -brief address show eth0", home.namespaces[0]).split()[2].split("/")[0]


def answer(home, name):
    """The TTL and the data of each A record that the home's daemon answers."""
    port = home.json("status")["dns"][0].rsplit(":", 1)[1]
    lines = home.execute("dig", "+noall", "+answer", "-p", port, "@127.0.0.1", name, "A").stdout.splitlines()
    return [(int(line.split()[1]), line.split()[4]) for line in lines]


def stored(home):
    return {page["name"] for page in home.json("page", "list")}


class Story(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo = lab.Home("ann", "open"), lab.Home("ben", "filter"), lab.Home("cleo", "filter")
        cls.club = lab.Club("ourclub", cls.ann, cls.ben)
        cls.club.follow(cls.cleo)

    def assert_explains_grant(self, text, label):
        self.assertIn(f"controls {label}.ourclub and all names below it, without a vote", text)
        self.assertIn(f"djdns propose ourclub unlink {label}", text)

    def test_a_participant_claims_a_name(self):
        proposal = self.ben.run("name", "claim", "home.ourclub")
        self.assertEqual(self.ben.json("name", "list")[0]["state"], "waiting")
        lab.wait_for(lambda: proposal[:8] in self.ann.run("inbox"), "the proposal in Ann's inbox")
        self.assert_explains_grant(self.ann.run("inbox", "--details"), "home")
        self.assert_explains_grant(self.ann.run("proposals", "ourclub", "--details"), "home")
        console = self.ann.json("status")["http"]
        view = self.ann.curl(f"http://{console}/page?id={self.club.id}").text
        self.assertIn("home.ourclub</bdi> and all names below it, without a vote", view)
        lab.wait_for(lambda: "home.ourclub." in stored(self.ann), "the proposed subpage at Ann's")
        self.club.approve(proposal, self.ben)
        self.assertEqual(self.ben.json("name", "list")[0]["state"], "granted")

    def test_a_follower_claims_a_name_by_petition(self):
        petition = self.cleo.run("name", "claim", "cleo.ourclub")
        self.assertEqual(self.cleo.run("name", "claim", "cleo.ourclub"), petition)
        lab.wait_for(lambda: petition[:8] in self.ann.run("inbox"), "the petition in Ann's inbox")
        self.assert_explains_grant(self.ann.run("inbox", "--details"), "cleo")
        self.club.change("--from-request", petition)
        self.cleo.run("name", "follow", "cleo.ourclub", "--lan")
        lab.wait_for(lambda: answer(self.ann, "cleo.ourclub") == [(60, "192.168.1.1")], "Cleo's LAN address")

    def test_the_name_follows_a_new_public_address(self):
        old = public_address(self.ben)
        self.club.change("set", "voted", "A", old)
        self.ben.run("name", "follow", "home.ourclub")
        lab.wait_for(lambda: answer(self.ann, "home.ourclub") == [(60, old)], "the first address")
        new, begun = lab.world().assign(self.ben.namespaces[0], 4), time.monotonic()
        lab.wait_for(lambda: answer(self.ann, "home.ourclub") == [(60, new)], "the new address", seconds=60)
        print(f"({time.monotonic() - begun:.0f} s) ", end="", flush=True)
        notices = "\n".join(self.ben.json("status")["notices"])
        self.assertIn(f"voted.ourclub still has the address {old}", notices)
        self.assertIn(f"djdns set voted A {new} --page ourclub", notices)

    def test_the_owner_seals_alone(self):
        lab.wait_for(lambda: self.ann.json("page", "show", "home.ourclub")["open_operations"] == 0, "the seal")
        self.assertGreater(self.ann.json("page", "show", "home.ourclub")["height"], 0)

    def test_hosts_do_not_list_name_keys_as_participants(self):
        self.assertNotIn(self.ben.json("name", "list")[0]["key"], self.ann.run("peers", "--json"))

    def test_the_name_resolves_while_its_owner_is_off(self):
        self.ben.stop()
        self.ann.stop()
        self.ann.start()
        dan = lab.Home("dan", "filter")
        self.club.fetch(dan)
        self.assertNotIn("home.ourclub.", stored(dan))
        self.assertEqual(answer(dan, "home.ourclub"), [(60, public_address(self.ben))])

    def test_a_released_name_has_no_records(self):
        self.cleo.run("name", "release", "cleo.ourclub", "--yes")
        lab.wait_for(lambda: answer(self.ann, "cleo.ourclub") == [], "the empty page")
        self.assertEqual(self.cleo.json("name", "list"), [])


lab.main()
