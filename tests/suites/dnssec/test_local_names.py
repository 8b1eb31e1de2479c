"""Local names, as `--local` edits them and a running daemon answers them, and names that follow an interface."""

import time
import tomllib

import dns.flags
import dns.message
import dns.query

import lab

PAGE_ADDRESSES = ["192.0.2.42", "198.51.100.42"]
PIHOLE_SETTINGS = """[dns]
hosts = ["192.168.1.20 nas.lan nas", "0.0.0.0 ads.example"]
cnameRecords = ["films.lan,nas.lan,300", "*.apps.lan,nas.lan"]
[dhcp]
hosts = ["11:22:33:44:55:66,192.168.1.50,phone"]
[misc]
dnsmasq_lines = ["address=/track.example/", "address=/apps.example/192.168.1.2", "host-record=db.apps.example,192.168.1.3"]
"""


class LocalTest(lab.Test):
    serve = ()

    @classmethod
    def setUpClass(cls):
        cls.home = lab.Home(cls.__name__.lower(), serve=cls.serve)
        cls.file = cls.home.folder / ".config/djdns/djdns.toml"

    def says(self, *words, code=0, **options):
        done = self.home.execute("djdns", *words, check=False, **options)
        self.assertEqual(done.returncode, code, done)
        return " ".join((done.stdout + done.stderr).split())

    def write(self, text):
        self.file.parent.mkdir(parents=True, exist_ok=True)
        self.file.write_text(text)

    def stored(self):
        return tomllib.loads(self.file.read_text())["overrides"]

    def ask(self, name, rtype="A"):
        query = dns.message.make_query(name, rtype, flags=dns.flags.RD | dns.flags.AD)
        with self.home.network():
            return dns.query.udp(query, "127.0.0.1", timeout=10)

    def answers(self, name, rtype="A"):
        return [data.to_text() for rrset in self.ask(name, rtype).answer for data in sorted(rrset)]

    def listed(self, *words):
        return {row["name"]: row for row in self.home.json("names", "--local", *words)["names"]}


class WithDaemon(LocalTest):
    def test_each_change_is_answered_when_the_command_ends(self):
        for last in range(1, 4):
            self.assertTrue(self.home.json("set", "nas.lan", f"192.168.1.{last}", "--local")["in_force"])
            self.assertEqual(self.answers("nas.lan"), [f"192.168.1.{last}"])
        self.assertEqual(self.answers("3.1.168.192.in-addr.arpa", "PTR"), ["nas.lan."])

        self.says("add", "nas.lan", "192.168.1.4", "fd00::4", "--local", "--ttl", "5m")
        self.says("delete", "nas.lan", "192.168.1.3", "--local")
        self.assertEqual((self.answers("nas.lan"), self.answers("nas.lan", "AAAA")), (["192.168.1.4"], ["fd00::4"]))
        self.assertEqual(self.ask("nas.lan").answer[0].ttl, 300)

    def test_a_name_has_any_type(self):
        for rtype, data, expected in [
            ("TXT", ['say "a, b"; c'], r'"say \"a, b\"; c"'),
            ("MX", ["10", "mail.example.org"], "10 mail.example.org."),
            ("SRV", ["0", "5", "445", "nas.lan"], "0 5 445 nas.lan."),
            ("HTTPS", ["1", ".", "alpn=h2"], '1 . alpn="h2"'),
            ("CAA", ["0", "issue", "ca.example"], '0 issue "ca.example"'),
            ("TYPE4711", [r"\#", "2", "0a0b"], r"\# 2 0a0b"),
        ]:
            self.says("add", "nas.lan", rtype, *data, "--local")
            self.assertEqual(self.answers("nas.lan", rtype), [expected])

    def test_aliases_and_wildcards_lead_to_local_names_and_to_pages(self):
        self.says("set", "*.apps.lan", "nas.lan", "--local")
        self.assertEqual(self.answers("a.b.apps.lan"), ["nas.lan.", "192.168.1.4"])
        self.says("set", "shop.lan", "brickwindows.ff.ct", "--local")
        self.assertEqual(self.answers("shop.lan"), ["brickwindows.ff.ct.", *PAGE_ADDRESSES])
        self.says("set", "old.lan", "DNAME", "apps.lan", "--local")
        self.assertEqual(self.answers("x.old.lan")[-1], "192.168.1.4")

    def test_only_an_exact_name_with_records_wins_over_a_page(self):
        name = "brickwindows.ff.ct"
        self.says("config", "set", f"overrides.{name}", "192.168.1.20")
        self.assertEqual(self.answers(name), PAGE_ADDRESSES)
        self.assertIn("not used: the page ff.ct answers", self.says("names", "--local"))

        self.assertIn("hides that name of the page ff.ct", self.says("set", name, "192.168.1.20", "--local"))
        self.assertEqual(self.answers(name), ["192.168.1.20"])
        self.assertFalse(self.ask(name).flags & dns.flags.AD)
        self.assertEqual(self.listed()[f"{name}."]["hides_page"], "ff.ct.")
        both = self.says("names", "ff.ct")
        self.assertIn(f"{name} address 192.0.2.42", both)
        self.assertIn(f"{name} local address 192.168.1.20", both)

        self.assertIn("has no effect", self.says("set", "*.ff.ct", "192.168.1.21", "--local"))
        self.says("delete", "ff.ct", "--below", "--local")
        self.assertEqual(self.answers(name), PAGE_ADDRESSES)
        self.assertFalse([row for row in self.listed().values() if row["hides_page"] or row["hidden_by_page"]])

    def test_the_names_of_a_pihole_move_with_their_endings(self):
        self.write("")
        self.says("names", "import", "-", "--local", "--exit-code", input="192.168.1.20 nas.lan\n", code=5)
        self.assertEqual(self.file.read_text(), "")

        said = self.says("names", "import", "-", "--local", input=PIHOLE_SETTINGS, code=1)
        self.assertIn("left out line 5", said)
        self.assertIn("`djdns block add ads.example. track.example.`", said)
        self.assertIn("`djdns set '*.apps.lan' nas.lan --local`", said)
        self.assertEqual(set(self.stored()), {"nas", "nas.lan", "films.lan", "apps.example", "*.apps.example", "db.apps.example"})
        self.assertEqual(self.answers("films.lan"), ["nas.lan.", "192.168.1.20"])
        self.assertEqual(self.answers("db.apps.example"), ["192.168.1.3"])
        self.assertEqual(self.answers("x.db.apps.example"), ["192.168.1.2"])
        self.assertIn("no new names", self.says("names", "--local", "import", "-", input="192.168.1.20 nas.lan\n"))

    def test_a_rule_for_a_prefix_takes_one_row(self):
        self.says("config", "set", "rules.100.64.0.0/10", "127.0.0.21")
        for command in [["config", "show"], ["config", "get", "rules"], ["status", "--details"]]:
            said = self.says(*command)
            self.assertIn("100.64.0.0/10", said)
            self.assertNotIn("64.100.in-addr.arpa", said)
        self.assertEqual(len(self.home.json("config", "get", "rules")), 64)

    def test_a_claimed_name_follows_an_interface_and_shows_its_address(self):
        self.says("found", "mylab", "--alone", "--name", "ann")
        self.says("name", "claim", "laptop.mylab")
        self.says("set", "other.mylab", "100.64.0.21")
        self.assertIn("wg0 is absent", self.says("name", "follow", "laptop.mylab", "--interface", "wg0"))

        for address in ["100.64.0.7", "100.64.0.2"]:
            link = f"ip link add wg0 type veth peer name far0 && ip address add {address}/32 dev wg0"
            self.home.execute("sh", "-c", f"{link} && ip link set far0 up && ip link set wg0 up")
            lab.wait_for(lambda address=address: self.answers("laptop.mylab") == [address], "the interface's address")
            self.home.execute("ip", "link", "delete", "wg0")
            lab.wait_for(lambda: self.home.json("name", "list")[0]["followed"][0]["trouble"], "the absence")
            self.assertEqual(self.answers("laptop.mylab"), [address])

        self.home.stop()
        self.assertEqual(self.home.json("name", "list")[0]["followed"][0]["interface"], "wg0")
        found = self.says("names", "mylab", "--find", "100.64.0.2")
        self.assertIn("laptop.mylab address 100.64.0.2", found)
        self.assertNotIn("other.mylab", found)


class WithoutNode(LocalTest):
    serve = None

    def test_set_suggests_a_local_name_which_needs_no_node(self):
        self.assertIn("add --local", self.says("set", "nas.lan", "192.168.1.20", code=3))
        self.assertIn("+ nas.lan. A 192.168.1.20", self.says("set", "nas.lan", "192.168.1.20", "--local", "--dry-run"))
        self.assertFalse(self.file.parent.exists())

        self.assertIn("when djdns starts", self.says("set", "nas.lan", "192.168.1.20", "--local"))
        self.assertEqual(list(self.listed("--find", "192.168.1.20")), ["nas.lan."])
        self.assertEqual(self.listed("--find", "192.168.1.2"), {})
        self.assertFalse((self.home.folder / ".local/share/djdns").exists())

    def test_an_edit_loses_nothing(self):
        self.write('[overrides]\n# the box\n"NAS.Lan." = ["10.0.0.1", "fd00::1", "only"] # cellar\n"/a.lan/b.lan/" = ["10.0.0.2"]\n')
        self.says("add", "nas.lan", "TXT", "hello", "--local")
        self.says("add", "a.lan", "10.0.0.3", "--local")
        self.says("delete", "*.b.lan", "--local")
        self.says("set", "dns", "10.0.0.4", "--local")
        self.assertEqual(
            self.stored(),
            {
                "NAS.Lan.": ["A 10.0.0.1", 'TXT "hello"', "AAAA fd00::1", "only"],
                "*.a.lan, b.lan": ["10.0.0.2"],
                "a.lan": ["A 10.0.0.2", "A 10.0.0.3"],
                "dns": ["A 10.0.0.4"],
            },
        )
        self.assertRegex(self.file.read_text(), r"# the box\n.* # cellar\n")
        self.says("config", "check")

    def test_what_makes_no_sense_is_refused_with_a_reason(self):
        before = self.file.read_text()
        for words, reason in [
            ("set x.lan NS ns.lan", "give it a rule"),
            ("set x.lan SITE x", "only a page"),
            ("set x.lan DS 1 8 2 00", "not signed"),
            ("set a.localhost 10.0.0.1", "always has the addresses"),
            ("set . 10.0.0.1", "cannot be a local name"),
            ("set * 10.0.0.1", "cannot be a local name"),
            ("set a,b 10.0.0.1", "cannot be a local name"),
            ("set x.lan x.lan", "point to itself"),
            ("set x.lan 10.0.0.300", "not an IP address"),
            ("set x.lan 10.0.0.1 --ttl 2w", "longer than"),
            ("set nas.lan a.lan", "the only record"),
            ("set x.lan 10.0.0.1 --as ann", "no key and no vote"),
            ("set x.lan 10.0.0.1 --page ff.ct", "cannot be used with"),
            ("delete . --below", "the root"),
            ("names ff.ct", "takes no PAGE"),
            ("names rename a.lan b.lan", "only the names of a page"),
            ("names import - --prune", "no --prune"),
        ]:
            self.assertIn(reason, self.says(*words.split(), "--local", code=2), words)
        self.assertIn("takes one name", self.says("delete", "nas.lan", "a.lan", "--local", code=3))
        self.assertEqual(self.file.read_text(), before)

    def test_only_a_short_hosts_file_is_listed(self):
        hosts = self.home.path("/etc/hosts")
        hosts.write_text("127.0.0.1 localhost\n192.168.1.9 printer.lan\n10.9.9.9 nas.lan\n")
        sources = {name: row["source"] for name, row in self.listed().items()}
        self.assertEqual((sources["printer.lan."], sources["nas.lan."]), ("hosts_file", "settings"))

        hosts.write_text("".join(f"0.0.0.0 ads{n}.example\n" for n in range(10_000)))
        said = self.says("names", "--local")
        self.assertIn("too long to be listed", said)
        self.assertNotIn("ads1.example", said)
        hosts.write_text("127.0.0.1 localhost\n")

    def test_edits_take_linear_time(self):
        def measure(count):
            self.write("[overrides]\n" + "".join(f'"*.host{n}.lan" = ["10.0.0.1"]\n' for n in range(count)))
            start = time.monotonic()
            self.says("set", "nas.lan", "10.0.0.2", "--local")
            self.says("config", "set", "overrides.tv.lan", "10.0.0.3")
            self.says("config", "check", env={"DJDNS_HOSTS": "false"})
            return time.monotonic() - start

        # In quadratic time, ten times the names would take a hundred times as long.
        short = measure(2_000)
        self.assertLess(measure(20_000), 30 * short)
        self.assertIn("overrides = 20002 names", self.says("config", "show"))


lab.main()
