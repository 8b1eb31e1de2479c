"""Knot and NSD copy a domain, and Unbound asks them, through a claim, a missing subpage, a renewal and a restore."""

import pathlib
import shutil
import time

import lab
from servers import DOMAIN, Knot, Nsd, Primary, Unbound, nsupdate, recipe

HOME, BENS = f"home.{DOMAIN}", f"ben.{DOMAIN}"


class Life(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.knot, cls.nsd, cls.unbound = Knot("knot"), Nsd("nsd"), Unbound("unbound")
        cls.ann, cls.ben = Primary("ann", cls.knot, cls.nsd), lab.Home("ben")
        cls.ann.run("key", "new", "dan")
        zone = "www 60 A 192.0.2.1\nhome 60 A 192.0.2.2\n* 60 A 192.0.2.3\n"
        cls.page = cls.ann.found(zone, "--participant", "dan=9", "--param", "min_voters=1")
        cls.ann.run("page", "join", DOMAIN, cls.page, "--replace")
        cls.ann.run("host", DOMAIN, "--as", "dan")
        cls.knot.follow(cls.ann)
        cls.nsd.follow(cls.ann)
        cls.unbound.resolve(cls.knot, cls.nsd)
        cls.serials = [0]

    def expect(self, name, answer, rtype="A"):
        for server in self.knot, self.nsd, self.unbound:
            server.expect(name, answer, rtype)

    def expect_higher_serial(self):
        serial = self.ann.serial()
        self.assertGreater(serial, self.serials[-1])
        self.serials.append(serial)
        lab.wait_for(lambda: min(self.knot.serial(), self.nsd.serial()) >= serial, "the serial at the secondaries")

    def test_the_domain_resolves(self):
        self.expect("www", "192.0.2.1")
        self.expect("@", "ns1.example.net. ns2.example.net.", "NS")
        self.expect_higher_serial()

    def test_a_claimed_name_stays_and_follows_its_updates(self):
        self.ann.run("name", "claim", HOME, "--as", "ann")
        type(self).secret = self.ann.json("name", "secret", HOME)
        lab.wait_for(lambda: not nsupdate(self.ann, self.secret, f"zone {HOME}", f"update add nas.{HOME} 3600 A 192.0.2.4"), "the grant")
        self.expect("nas.home", "192.0.2.4")
        self.expect("home", "192.0.2.2")
        self.expect_higher_serial()
        height = self.ann.json("page", "show", DOMAIN)["height"]
        self.assertEqual(nsupdate(self.ann, self.secret, f"zone {DOMAIN}", f"update delete {HOME} A", f"update add {HOME} 60 A 192.0.2.5"), "")
        self.expect("home", "192.0.2.5")
        self.expect_higher_serial()
        self.assertEqual(self.ann.json("page", "show", DOMAIN)["height"], height)
        self.assertIn("(IXFR, 6 records", self.ann.run("logs"))
        self.expect("other.home", "NXDOMAIN")
        self.assertNotIn("localhost", self.ann.transfer(DOMAIN))

    def test_the_key_copies_no_other_page(self):
        self.ann.run("demo")
        self.assertIn("Transfer failed", self.ann.transfer("ff.ct"))
        self.assertIn("Transfer failed", self.ann.transfer(HOME))
        self.assertNotIn("ff.ct", self.knot.log() + self.nsd.log())
        self.ann.reconfigure(f'pages = ["{DOMAIN}"]', f'pages = ["{DOMAIN}", "{HOME}"]')
        lab.wait_for(lambda: "ns1.example.net" in self.ann.transfer(HOME), "the subpage as a zone")
        self.assertNotIn("localhost", self.ann.transfer(HOME))

    def test_a_missing_subpage_keeps_its_names(self):
        self.ben.run("join", self.ann.run("page", "invite", DOMAIN), "--only-follow", "--replace")
        lab.wait_for(lambda: self.ben.run("page", "show", self.page, check=False), "the page at ben's")
        self.ben.run("key", "new", "ben")
        self.ben.run("name", "claim", BENS)
        subpage = next(name["page_id"] for name in self.ben.json("name", "list"))
        self.ann.propose("link", "ben", subpage)
        secret = self.ben.json("name", "secret", BENS)
        # The subpage starts with the address that the wildcard has given the name.
        update = f"zone {BENS}", f"update delete {BENS} A", f"update add {BENS} 60 A 192.0.2.6"
        lab.wait_for(lambda: not nsupdate(self.ben, secret, *update), "the grant")
        self.expect("ben", "192.0.2.6")
        self.ben.stop()
        data = pathlib.Path(self.ann.json("status")["data_dir"])
        self.ann.stop()
        shutil.rmtree(data / "pages" / subpage)
        self.ann.start()
        self.ann.expect_status(f"secondaries get no changes of the subpage {BENS}, and keep its last names")
        self.ann.propose("set", "www", "A", "192.0.2.7")
        self.expect("www", "192.0.2.7")
        self.expect("ben", "192.0.2.6")
        self.ben.start()
        self.ann.expect_status("secondaries get no changes", False)
        self.expect_higher_serial()

    def test_a_subpage_that_hosts_do_not_keep_is_fetched(self):
        (self.ben.folder / "zone").write_text("".join(f"n{number} 60 TXT {'x' * 200}\n" for number in range(2000)))
        page = self.ben.run("page", "create", f"big.{DOMAIN}", "--zone", "zone", "--participant", "ben", "--param", "seal_interval=1", "-q")
        self.ben.run("host", page, "--as", "ben")
        self.ann.propose("link", "big", page)
        self.expect("n1999.big", f'"{"x" * 200}"', "TXT")
        self.ben.run("set", "--page", page, "later", "A", "192.0.2.9", "--as", "ben")
        self.expect("later.big", "192.0.2.9")

    def test_the_soa_can_be_set(self):
        self.ann.reconfigure(recipe("secondaries.md", "A public domain"), recipe("secondaries.md", "The SOA").replace("ns2", "ns3"))
        self.expect("@", "ns1.example.net. ns3.example.net.", "NS")
        self.expect("@", f"ns1.example.net. dns.example.net. {self.ann.serial()} 7200 900 1209600 300", "SOA")
        self.expect_higher_serial()

    def test_the_secondaries_follow_a_renewal(self):
        self.ann.run("page", "renew", DOMAIN, "--without", "dan", "--as", "ann")
        self.ann.run("host", DOMAIN, "--as", "ann")
        self.ann.propose("set", "www", "A", "192.0.2.8")
        self.expect("www", "192.0.2.8")
        self.expect("nas.home", "192.0.2.4")
        self.expect_higher_serial()

    def test_the_secondaries_follow_a_restore(self):
        self.ben.stop()
        self.ann.run("backup", "--keys", "old.backup")
        for number in range(10, 13):
            self.ann.propose("set", "www", "A", f"192.0.2.{number}")
            self.expect("www", f"192.0.2.{number}")
        self.expect_higher_serial()
        # Quick changes put the serial seconds ahead of the clock. A restore in the very second of that serial would repeat it.
        lab.wait_for(lambda: time.time() >= self.serials[-1] + 1, "the clock to pass the serial")
        data = self.ann.json("status")["data_dir"]
        self.ann.stop()
        shutil.rmtree(data)
        self.ann.run("restore", "old.backup", "--same-node")
        self.ann.start()
        # A peer may have later seals, so the old names are not published yet.
        self.ann.expect_status(f"secondaries get no changes of the public domain {DOMAIN}.")
        self.expect("www", "192.0.2.12")
        for page in HOME, DOMAIN:
            self.ann.run("page", "confirm", page)
        self.expect("www", "192.0.2.8")
        self.expect_higher_serial()
        self.ann.propose("set", "www", "A", "192.0.2.13")
        self.expect("www", "192.0.2.13")
        self.expect("nas.home", "192.0.2.4")
        self.expect("ben", "192.0.2.6")

    def test_status_names_a_secondary_that_is_behind(self):
        self.ann.expect_status("the secondary", False)
        self.ann.execute("nft", f"table ip wall {{ chain in {{ type filter hook input priority 0; ip saddr {self.nsd.ipv4} tcp dport 53 reject; }}; }}")
        self.ann.propose("set", "www", "A", "192.0.2.14")
        self.ann.expect_status(f"the secondary {self.nsd.ipv4}:53 is behind on {DOMAIN}")
        self.assertIn(f"it has serial {self.nsd.serial()}, and this machine has serial {self.ann.serial()}", self.ann.status())
        self.assertNotIn(f"the secondary {self.knot.ipv4}", self.ann.status())
        self.ann.execute("nft", "delete table ip wall")
        self.ann.propose("set", "www", "A", "192.0.2.15")
        self.expect("www", "192.0.2.15")
        self.ann.expect_status("the secondary", False)


lab.main()
