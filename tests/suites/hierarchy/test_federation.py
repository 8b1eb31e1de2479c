"""A federation of 75 communities in one root page, beside Unbound. And a page below an ordinary parent zone."""

import ipaddress
import subprocess

import dns.message
import dns.query
import lab

SOA = "$TTL 60\n@ SOA ns.example. mail.example. 1 60 60 60 60\n"
ROOT_SERVER, COMMUNITY_SERVER, PUBLIC_SERVER = "10.250.0.1", "10.250.0.2", "10.250.0.3"


def reverse(address, labels_cut=0):
    return ipaddress.ip_address(address).reverse_pointer.split(".", labels_cut)[-1] + "."


def federation():
    """The root's records, the communities' zones, and a query for each zone."""
    root, zones, queries = "", {}, []
    for n in range(1, 76):
        domain, v4, v6 = f"town{n}.", f"10.{n}.0.7", f"fd00:{n:x}::7"
        own = {
            domain: f"ns A {COMMUNITY_SERVER}\nroof A {v4}\n",
            reverse(v4, 2): f"{reverse(v4)} PTR roof.{domain}\n",
            reverse(v6, 20): f"{reverse(v6)} PTR roof.{domain}\n",
        }
        queries += [(f"roof.{domain}", "A"), (reverse(v4), "PTR"), (reverse(v6), "PTR")]
        if n % 5 == 0:
            name, classless = reverse(f"172.22.{n}.7"), f"0{'/-'[n % 2]}25.{n}.22.172.in-addr.arpa."
            own[classless] = f"7 PTR attic.{domain}\n"
            root += f"{name} CNAME 7.{classless}\n"
            queries.append((name, "PTR"))
        root += f"ns.{domain} A {COMMUNITY_SERVER}\n" + "".join(f"{zone} NS ns.{domain}\n" for zone in own)
        zones |= {zone: f"@ NS ns.{domain}\n{records}" for zone, records in own.items()}
    return root, zones, queries


def server(home, name, settings, *command):
    (home.folder / name).write_text(settings)
    home.spawn(*command, "-c", home.folder / name, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def nsd(home, address, zones):
    home.execute("ip", "address", "add", f"{address}/32", "dev", "lo")
    settings = f'remote-control:\n control-enable: no\nserver:\n ip-address: {address}\n rrl-ratelimit: 0\n zonesdir: "{home.folder}"\n'
    settings += "".join(f' {name}: ""\n' for name in ["username", "pidfile", "database", "xfrdfile", "zonelistfile"])
    for number, (zone, records) in enumerate(zones.items()):
        (home.folder / f"{address}-{number}").write_text(SOA + records)
        settings += f'zone:\n name: "{zone}"\n zonefile: "{address}-{number}"\n'
    server(home, address, settings, "nsd", "-d")
    lab.wait_for(lambda: ask(home, next(iter(zones)), "SOA", address=address), "NSD")


def unbound(home, root):
    nsd(home, ROOT_SERVER, {".": f"@ NS ns.\nns. A {ROOT_SERVER}\n{root}"})
    (home.folder / "hints").write_text(f". 60 NS ns.\nns. 60 A {ROOT_SERVER}\n")
    settings = 'server:\n interface: 127.0.0.1@5301\n username: ""\n chroot: ""\n pidfile: ""\n module-config: "iterator"\n'
    server(home, "unbound", settings + f' unblock-lan-zones: yes\n root-hints: "{home.folder}/hints"\n', "unbound", "-d")
    lab.wait_for(lambda: ask(home, "ns.", "A", 5301), "Unbound")


def ask(home, name, rtype="PTR", port=53, address="127.0.0.1"):
    with home.network():
        try:
            response = dns.query.tcp(dns.message.make_query(name, rtype), address, 10, port)
        except ConnectionRefusedError:
            return None
    return [str(record) for records in response.answer for record in records]


def configure(home, settings):
    home.stop()
    (home.folder / "settings.toml").write_text(settings)
    home.start("--config", str(home.folder / "settings.toml"))


class Federation(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.root, cls.zones, cls.queries = federation()
        cls.ann, cls.zoe = lab.Home("ann"), lab.Home("zoe")
        grabbed = "".join(f"{reverse(address)} PTR grabbed.\n" for address in ["1.2.3.4", "127.0.0.1"]) + "town.example.de. A 10.1.0.9\n"
        cls.founded = cls.ann.execute("djdns", "found", ".", "--alone", "--name", "ann", "--zone", "-", input=cls.root + grabbed)
        nsd(cls.zoe, COMMUNITY_SERVER, cls.zones)
        nsd(cls.zoe, PUBLIC_SERVER, {".": f"@ NS ns.\n{reverse('1.2.3.4')} PTR public.\n*.de. A 192.0.2.9\n"})
        configure(cls.zoe, f'upstreams = ["{PUBLIC_SERVER}"]\n')

    def test_the_founder_is_warned_of_public_entries(self):
        self.assertRegex(" ".join(self.founded.stderr.split()), r"readers will not get .*town\.example\.de")

    def test_nothing_changes_until_the_user_answers(self):
        self.assertEqual(ask(self.ann, reverse("172.22.5.7"), "CNAME"), [])
        self.assertIn("--reverse-names", self.ann.run("status"))
        self.ann.run("page", "follow", ".", "--no-reverse-names")
        self.assertNotIn("--reverse-names", self.ann.run("status"))
        self.ann.run("page", "follow", ".", "--reverse-names")
        self.assertTrue(ask(self.ann, reverse("172.22.5.7"), "CNAME"))

    def test_one_join_resolves_all_that_unbound_resolves(self):
        unbound(self.zoe, self.root)
        self.zoe.run("join", self.founded.stdout.strip(), "--only-follow", "--replace")
        for query in self.queries:
            expected = ask(self.zoe, *query, port=5301)
            self.assertTrue(expected, query)
            self.assertEqual(ask(self.zoe, *query), expected, query)

    def test_public_names_and_loopback_stay(self):
        self.assertEqual(ask(self.zoe, reverse("1.2.3.4")), ["public."])
        self.assertEqual(ask(self.zoe, reverse("127.0.0.1")), ["localhost."])
        self.assertEqual(ask(self.zoe, "town.example.de", "A"), ["192.0.2.9"])

    def test_the_own_network_and_a_public_domain_have_to_be_named(self):
        self.zoe.execute("ip", "address", "add", "10.7.0.9/16", "dev", "lo")
        lab.wait_for(lambda: not ask(self.zoe, reverse("10.7.0.7")), "the change of network")
        self.assertIn('["7.10.in-addr.arpa"]', self.zoe.run("status"))

        configure(self.zoe, f'upstreams = ["{PUBLIC_SERVER}"]\nallow-tld = ["7.10.in-addr.arpa", "town.example.de"]\n')
        for town in [7, 8]:
            self.assertEqual(ask(self.zoe, reverse(f"10.{town}.0.7")), [f"roof.town{town}."])
        self.assertEqual(ask(self.zoe, "town.example.de", "A"), ["10.1.0.9"])
        self.assertEqual(ask(self.zoe, "other.example.de", "A"), ["192.0.2.9"])


class BelowAnOrdinaryParent(lab.Test):
    def test_an_ns_query_takes_the_page_from_no_resolver(self):
        ben = lab.Home("ben")
        ben.execute("ip", "address", "add", f"{COMMUNITY_SERVER}/32", "dev", "lo")
        names = f"ns A {COMMUNITY_SERVER}\n* A 192.0.2.80\n"
        for page in ["plain", "listed"]:
            ben.run("found", page, "--alone", "--name", "ben", "--zone", "-", input=names)
        configure(ben, f'dns = ["{COMMUNITY_SERVER}:53"]\nallow = ["10.250.0.0/24"]\n[public]\nlisted = ["ns.listed"]\n')

        unbound(ben, "".join(f"{page} NS ns.{page}\nns.{page} A {COMMUNITY_SERVER}\n" for page in ["plain", "listed"]))
        options = 'directory "/run"; listen-on port 5302 { 127.0.0.1; }; listen-on-v6 { none; }; dnssec-validation no; pid-file none;'
        server(ben, "named", f'options {{ {options} }}; zone "." {{ type hint; file "{ben.folder}/hints"; }};', "named", "-g")
        lab.wait_for(lambda: ask(ben, "ns.", "A", 5302), "BIND")

        for port in [5301, 5302]:
            for page, servers in [("plain", []), ("listed", ["ns.listed."])]:
                self.assertEqual(ask(ben, f"a.{page}", "A", port), ["192.0.2.80"])
                self.assertEqual(ask(ben, page, "NS", port), servers)
                self.assertEqual(ask(ben, f"b.{page}", "A", port), ["192.0.2.80"])


if __name__ == "__main__":
    lab.main()
