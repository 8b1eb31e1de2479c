"""The manual's recipe for a signing secondary, with a validating Unbound."""

import re
import time

import dns.flags
import lab
from servers import DOMAIN, Knot, Primary, Unbound, ask, nsupdate, recipe

HOME = f"home.{DOMAIN}"
DS = "12345 13 2 " + "ab" * 32
KEY = "256 3 15 " + "A" * 32 + " " + "A" * 11 + "="


class Signing(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.knot, cls.unbound = Knot("knot"), Unbound("unbound")
        cls.ann = Primary("ann", cls.knot)
        page = cls.ann.found(f"www 60 A 192.0.2.1\nchild 60 NS ns.example.net.\nchild 60 DS {DS}\n")
        cls.ann.run("page", "join", DOMAIN, page, "--replace")
        cls.knot.follow(cls.ann, "A signing secondary")
        cls.knot.expect("www", "192.0.2.1")
        command = recipe("secondaries.md", "A signing secondary", 1).replace("keymgr", f"keymgr -c {cls.knot.folder}/server.conf")
        anchor = re.search(r"(?m)^.* DS \d+ 13 2 .*$", cls.knot.home.execute("sh", "-c", command).stdout)[0]
        cls.unbound.resolve(cls.knot, anchor=anchor)

    def expect_secure(self, name, answer, rtype="A"):
        self.unbound.expect(name, answer, rtype)
        self.assertTrue(ask(self.unbound.home, f"{name}.{DOMAIN}", rtype, want_dnssec=True).flags & dns.flags.AD, name)

    def test_answers_and_denials_are_secure(self):
        self.expect_secure("www", "192.0.2.1")
        self.expect_secure("absent", "NXDOMAIN")
        self.expect_secure("child", DS, "DS")

    def test_a_claimed_name_is_secure(self):
        self.ann.run("name", "claim", HOME)
        secret = self.ann.json("name", "secret", HOME)
        records = f"nas.{HOME} 60 A 192.0.2.2", f"_dsboot.{HOME} 60 CDS {DS}", f"_dsboot.{HOME} 60 DNSKEY {KEY}"
        self.assertEqual(nsupdate(self.ann, secret, f"zone {HOME}", *(f"update add {record}" for record in records)), "")
        self.expect_secure("nas.home", "192.0.2.2")
        self.assertRegex(self.ann.transfer(DOMAIN), r"(?s)_dsboot\S+\s+60\s+IN\s+DNSKEY.*_dsboot\S+\s+60\s+IN\s+CDS")

    def test_its_own_serials_are_no_problem(self):
        self.ann.stop()
        self.ann.start()
        self.ann.propose("set", "www", "A", "192.0.2.3")
        self.expect_secure("www", "192.0.2.3")
        time.sleep(2)
        self.knot.home.execute("knotc", "-c", self.knot.folder / "server.conf", "-b", "zone-sign", DOMAIN)
        serial = self.ann.serial()
        self.assertGreater(self.knot.serial(), serial)
        self.ann.run("config", "reload")
        # A secondary is reported after 16 s.
        time.sleep(20)
        self.assertEqual(self.ann.serial(), serial)
        self.assertNotIn("the secondary", self.ann.status())


lab.main()
