"""Which page and which serial the secondaries get: after another primary, beside a namesake, and after a fork."""

import pathlib
import re
import shutil
import time

import lab
from servers import DOMAIN, Knot, Nsd, Primary

DATED = 2100010101
EARLIER = f"@ 60 SOA ns1.example.net. dns.example.net. {DATED} 3600 600 604800 60\n@ 60 NS ns1.example.net.\nwww 60 A 192.0.2.66\n"


class Choices(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.knot, cls.nsd = Knot("knot"), Nsd("nsd")
        cls.ann, cls.eve = Primary("ann", cls.knot, cls.nsd), Primary("eve")
        for server in cls.knot, cls.nsd:
            (server.folder / f"{DOMAIN}.zone").write_text(EARLIER)
            server.follow(cls.ann)

    def expect(self, name, answer):
        for server in self.knot, self.nsd:
            server.expect(name, answer)

    def test_the_serial_passes_that_of_an_earlier_primary(self):
        self.expect("www", "192.0.2.66")
        type(self).page = self.ann.found("www 60 A 192.0.2.1\n")
        self.expect("www", "192.0.2.1")
        self.assertGreater(self.ann.serial(), DATED)

    def test_a_namesake_changes_nothing(self):
        page = self.eve.found("www 60 A 192.0.2.66\n")
        bundle = self.eve.folder / "page.bundle"
        self.eve.run("page", "export", page, "--format", "bundle", "-o", bundle)
        self.ann.run("page", "carry", bundle)
        self.assertEqual(self.ann.json("page", "show", page)["name"], f"{DOMAIN}.")
        self.ann.stop()
        self.ann.start()
        self.ann.run("set", "--page", self.page, "later", "A", "192.0.2.2")
        self.expect("later", "192.0.2.2")
        self.expect("www", "192.0.2.1")
        self.ann.run("page", "join", DOMAIN, self.page, "--replace")

    def test_the_secondaries_follow_the_chosen_history(self):
        data, copy = pathlib.Path(self.ann.json("status")["data_dir"]), self.ann.folder / "copy"
        height = lambda: self.ann.json("page", "show", DOMAIN)["height"]
        lab.wait_for(lambda: "later" in self.ann.run("page", "export", DOMAIN, "--height", height()), "the seal of the last change")
        next_height = height() + 1
        self.ann.stop()
        shutil.copytree(data, copy)
        other = lambda *words, **options: self.ann.run("--data-dir", copy, *words, **options)
        other("page", "confirm", DOMAIN)
        # The copy has no daemon. Only `set` can make its seal, and only once the seal interval of 1 s has passed.
        time.sleep(2)
        other("set", "--page", DOMAIN, "www", "A", "192.0.2.20")
        self.assertIn("192.0.2.20", other("page", "export", DOMAIN, "--height", next_height))
        other("page", "export", DOMAIN, "--format", "bundle", "-o", "other.bundle")
        self.ann.start()
        for number in range(10, 13):
            self.ann.propose("set", "www", "A", f"192.0.2.{number}")
            self.expect("www", f"192.0.2.{number}")
        serial = self.ann.serial()
        self.ann.run("page", "carry", "other.bundle", check=False)
        received = next(line for line in self.ann.run("page", "history", DOMAIN, "--details").splitlines() if "(received)" in line)
        self.ann.run("page", "choose", DOMAIN, re.search(r"[0-9a-f]{12}", received)[0], "--yes")
        self.ann.run("page", "carry", "other.bundle")
        self.expect("www", "192.0.2.20")
        self.assertGreater(self.ann.serial(), serial)

    def test_no_namesake_stands_in_for_a_missing_page(self):
        data = pathlib.Path(self.ann.json("status")["data_dir"])
        self.ann.stop()
        shutil.rmtree(data / "pages" / self.page)
        self.ann.start()
        self.ann.expect_status(f"secondaries get no changes of the public domain {DOMAIN}.")
        self.assertIn("Transfer failed", self.ann.transfer(DOMAIN))
        self.expect("later", "192.0.2.2")

    def test_an_open_resolver_is_a_problem(self):
        self.eve.run("config", "check")
        self.eve.reconfigure(f'allow = ["{self.eve.ipv4}"]', 'allow = ["0.0.0.0/0"]')
        problem = f"`allow` has 0.0.0.0/0, so {self.eve.ipv4}:53 is an open resolver"
        self.assertIn(problem, self.eve.status())
        check = self.eve.execute("djdns", "config", "check", check=False)
        self.assertEqual(check.returncode, 1)
        self.assertIn(problem, check.stderr)


lab.main()
