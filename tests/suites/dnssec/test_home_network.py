"""The network's own resolver beside the chosen upstreams: the home's names from dnsmasq, and the DNS64 prefix from Unbound."""

import itertools

import dns.flags
import dns.message
import dns.query
import dns.reversename

import lab
import travel
from hierarchy import DJDNS, FORGED, Response
from travel import ANNOUNCED, Server, shell

CONSENT = "network-resolver = true\n"
TV = "192.168.1.9"
HOSTS = ("--local=/lan/", "--local=/home.arpa/", "--local=//", f"--host-record=tv.lan,tv.home.arpa,tv.fritz.box,tv.speedport.ip,telly,{TV}")


def setUpModule():
    global internet, router, laptop, plain
    internet, router, laptop = travel.start()
    plain = list(internet.addresses)
    laptop.environment["DJDNS_LOG"] = "warn,djdns_daemon=info"


def logged(words):
    return laptop.log.read_text().count(words)


def look_up(name):
    """The first address that the C library finds, in a list."""
    return laptop.execute("getent", "ahostsv4", name, check=False).stdout.split()[:1]


def configure(upstreams, more=""):
    """Starts djdns, or waits until it has reloaded these settings."""
    expected = logged("configuration reloaded") + 1 if laptop.daemon else 0
    laptop.configure(upstreams, more)
    lab.wait_for(lambda: not expected or logged("configuration reloaded") >= expected, "the reload")


def explain(name):
    return " ".join(laptop.run("explain", name, check=False).split())


def addresses(name, rtype="A"):
    return [record.split()[1] for record in laptop.ask(name, rtype).records]


def announce(*resolvers):
    """Announces several resolvers, and waits until djdns has noticed it."""
    before = logged("upstream resolvers reloaded")
    laptop.path(ANNOUNCED).write_text("".join(f"nameserver {resolver}\n" for resolver in resolvers))
    lab.wait_for(lambda: logged("upstream resolvers reloaded") > before, "djdns to notice the network")


class HomeNames(lab.Test):
    @classmethod
    def setUpClass(cls):
        laptop.join("192.168.1.")
        laptop.announce("lan")
        configure(plain)
        lab.Club("ourclub", laptop).change("set", "nas", "A", "192.168.1.20")

    def setUp(self):
        router.forward_dns(*HOSTS)
        configure(plain)
        laptop.run("cache", "flush")

    def check_home_names(self):
        for name in ("tv.lan", "tv.home.arpa", "telly"):
            response = laptop.ask(name)
            self.assertEqual((response.verdict, response.records), ("insecure", [f"{name}. {TV}"]))
        self.assertEqual(addresses("9.1.168.192.in-addr.arpa", "PTR"), ["tv.lan."])
        self.assertEqual(laptop.ask("absent.lan").rcode, "NXDOMAIN")

    def test_only_the_homes_names_go_to_the_router(self):
        self.check_home_names()
        for question in (("www.bind.org", "A"), ("com", "SOA"), ("lan", "DS"), ("home.arpa", "DS"), ("8.8.8.8.in-addr.arpa", "PTR")):
            self.assertEqual(laptop.ask(*question).verdict, "secure", question)
        self.assertEqual(router.resolver.names(), {"tv.lan", "tv.home.arpa", "telly", "9.1.168.192.in-addr.arpa", "absent.lan"})
        self.assertRegex(explain("tv.lan"), rf"this network's resolver: 192\.168\.1\.1 .* {TV}")

    def test_no_search_domain_captures_public_names(self):
        router.forward_dns(*HOSTS, f"--address=/#/{FORGED}")
        laptop.announce("unsigned.org org . arpa onion fritz.box speedport.ip")
        self.assertEqual(addresses("www.unsigned.org"), ["192.0.2.1"])
        for name in ("ourclub.org", "hidden.onion", "printer.local"):
            self.assertEqual(laptop.ask(name).rcode, "NXDOMAIN", name)
        for name in ("tv.fritz.box", "tv.speedport.ip"):
            self.assertEqual(addresses(name), [TV], name)
        self.assertEqual(router.resolver.names(), {"tv.fritz.box", "tv.speedport.ip"})

        # The next network does not have these domains.
        laptop.announce("lan")
        self.assertEqual(laptop.ask("tv.fritz.box").rcode, "NXDOMAIN")

    def test_no_page_name_reaches_the_router(self):
        router.serve_dns(Server.dnsmasq, f"--address=/#/{FORGED}")
        domains = "lan guest.lan home.arpa ourclub hotel 10.in-addr.arpa unsigned.org"
        laptop.announce(domains)
        laptop.path("/etc/resolv.conf").write_text(f"nameserver {DJDNS}\nsearch {domains}\noptions ndots:5\n")
        self.addCleanup(laptop.path("/etc/resolv.conf").write_text, f"nameserver {DJDNS}\n")

        self.assertEqual(look_up("nas.ourclub"), ["192.168.1.20"])
        self.assertEqual(look_up("absent.ourclub"), [])
        self.assertEqual(look_up("printer"), [FORGED])
        self.assertEqual(router.resolver.names(), {"printer.lan"})
        self.assertIn("a page's name with a search domain appended", explain("nas.ourclub.lan"))

    def test_an_alias_of_the_router_forges_no_public_name(self):
        router.forward_dns(f"--host-record=www.unsigned.org,{FORGED}", "--cname=bank.lan,www.unsigned.org")
        self.assertEqual(laptop.ask("bank.lan").records, ["bank.lan. www.unsigned.org.", "www.unsigned.org. 192.0.2.1"])

    def test_encrypted_upstreams_need_consent(self):
        configure(laptop.encrypted)
        for name in ("tv.lan", "tv.home.arpa", "telly"):
            self.assertEqual(laptop.ask(name).rcode, "NXDOMAIN", name)
            self.assertIn("set `network-resolver = true`", explain(name))
        for name in ("www.bind.org", "nas.ourclub", "localhost"):
            self.assertNotIn("network-resolver", explain(name))
        self.assertNotIn("network-resolver", laptop.status())
        self.assertEqual(router.resolver.names(), set())

        configure(laptop.encrypted, CONSENT)
        self.check_home_names()

    def test_the_setting_turns_the_router_off(self):
        configure(plain, "network-resolver = false\n")
        self.assertEqual(laptop.ask("tv.lan").rcode, "NXDOMAIN")
        self.assertEqual(router.resolver.names(), set())
        self.assertRegex(laptop.run("config", "show", "--details"), r"network-resolver\W+false")

    def test_a_chosen_pi_hole_comes_before_the_router(self):
        shell(router, "ip address add 192.168.1.3/24 dev wlan0")
        pi_hole = Server.dnsmasq(router, "192.168.1.3", f"--server={router.public_resolver}", "--local=/lan/", "--host-record=pi.lan,192.168.1.3")
        self.addCleanup(pi_hole.stop)
        configure(["192.168.1.3", *plain])

        self.assertEqual(addresses("pi.lan"), ["192.168.1.3"])
        self.assertEqual(addresses("tv.lan"), [TV])
        self.assertEqual(router.resolver.names(), {"tv.lan"})

    def test_status_names_a_silent_router(self):
        router.resolver.stop()
        numbers = itertools.count()

        def is_reported():
            self.assertIn("192.168.1.1", laptop.ask(f"n{next(numbers)}.lan").errors[0][1])
            return "this network's resolver does not respond" in laptop.status()

        # The count of failures starts again when the daemon notices the settings file that setUp has written.
        lab.wait_for(is_reported, "the notice")
        self.assertEqual(laptop.ask("www.bind.org").verdict, "secure")

        router.forward_dns(*HOSTS)
        self.assertEqual(addresses("tv.lan"), [TV])
        self.assertNotIn("does not respond", laptop.status())

    def test_a_router_with_a_global_address(self):
        shell(router, "ip address add 2001:db8:bb::1/64 dev wlan0 nodad")
        router.forward_dns(*HOSTS, "--listen-address=2001:db8:bb::1")
        configure(None)
        announce("2001:db8:bb::1", "192.168.1.1")
        self.check_home_names()

        # After a public server, the router gets no name without djdns either.
        announce(internet.home.ipv4, "192.168.1.1")
        self.assertEqual(addresses("tv.lan") + addresses("tv.home.arpa"), [])

        # The laptop gets its address after the router has announced itself.
        announce("2001:db8:bb::1")
        shell(laptop, "ip address add 2001:db8:bb::2/64 dev wlan0 nodad")
        lab.wait_for(lambda: addresses("tv.home.arpa") == [TV], "the new subnet")
        configure(plain)
        self.check_home_names()

    def test_djdns_as_the_machines_nameserver(self):
        laptop.path(ANNOUNCED).unlink()
        laptop.path(ANNOUNCED).parent.rmdir()
        self.addCleanup(laptop.path(ANNOUNCED).parent.mkdir)
        laptop.path("/etc/resolv.conf").write_text("nameserver 192.168.1.1\nsearch lan\n")
        laptop.run("system", "enable")
        self.addCleanup(laptop.run, "system", "disable")
        self.assertNotIn("nameserver 192.168.1.1", laptop.path("/etc/resolv.conf").read_text().splitlines())

        configure(plain)
        for name, address in (("tv", TV), ("www.bind.org", "192.0.2.1"), ("nas.ourclub", "192.168.1.20")):
            self.assertEqual(look_up(name), [address])
        self.assertNotIn("www.bind.org", router.resolver.names())


class OnlyIpv6(lab.Test):
    @classmethod
    def setUpClass(cls):
        laptop.path("/etc/resolv.conf").write_text(f"nameserver {DJDNS}\n")

    def join(self, subnet, prefix):
        laptop.join(subnet)
        dns64 = f'access-control: ::/0 allow\nmodule-config: "dns64 iterator"\ndns64-prefix: {prefix}\n'
        router.serve_dns(Server.unbound, f'{dns64}forward-zone:\nname: "."\nforward-addr: {router.public_resolver}')
        laptop.announce()

    def of_unbound(self, name):
        return laptop.ask(name, "AAAA", router.address).records

    def test_addresses_are_made_after_validation(self):
        self.join("2001:db8:aa::", "64:ff9b::/96")
        configure(plain)
        names = ("www.bind.org", "www.unsigned.org", "cdn.bind.org", "x.wild.ldns.net", "www.tree.knot.com", "ipv4only.arpa")
        # The second answer comes from the cache.
        made = [[laptop.ask(name, "AAAA") for name in names] for _ in range(2)]

        self.assertEqual(laptop.ask("www.forged.org", "AAAA").rcode, "SERVFAIL")
        self.assertEqual(laptop.ask("absent.bind.org", "AAAA").rcode, "NXDOMAIN")
        for name, records in (("both.bind.org", ["both.bind.org. 2001:db8:cafe::2"]), ("bind.org", [])):
            response = laptop.ask(name, "AAAA")
            self.assertEqual((response.verdict, response.records), ("secure", records))
        self.assertEqual(router.resolver.names(), {"ipv4only.arpa"})

        self.assertEqual(made[0][0].records, ["www.bind.org. 64:ff9b::c000:201"])
        for responses in made:
            for name, response in zip(names, responses, strict=True):
                self.assertEqual((response.verdict, response.records), ("insecure", self.of_unbound(name)))

    def test_a_validating_client_gets_the_true_records(self):
        query = dns.message.make_query("www.bind.org", "AAAA", want_dnssec=True)
        query.flags |= dns.flags.CD
        with laptop.network():
            response = Response(dns.query.udp_with_fallback(query, DJDNS, 5)[0])
        self.assertEqual((response.records, response.types), ([], {"SOA", "NSEC3", "RRSIG"}))

    def test_reverse_names_lead_to_ipv4(self):
        name = dns.reversename.from_address("64:ff9b::8.8.4.4").to_text()
        self.assertEqual(addresses(name, "PTR"), ["4.4.8.8.in-addr.arpa."])

    def test_explain_names_dns64(self):
        self.assertRegex(explain("www.bind.org"), r"DNS64 .* 64:ff9b::/96 \(from 2001:db8:aa::1\)")
        self.assertNotIn("DNS64", explain("both.bind.org"))

    def test_an_ipv4_route_ends_dns64(self):
        shell(laptop, "ip address add 192.0.0.2/29 dev wlan0; ip route add default dev wlan0")
        lab.wait_for(lambda: addresses("www.bind.org", "AAAA") == [], "the route")
        self.assertEqual(laptop.ask("www.bind.org", "AAAA").verdict, "secure")

        shell(laptop, "ip route delete default dev wlan0")
        lab.wait_for(lambda: addresses("www.bind.org", "AAAA") == ["64:ff9b::c000:201"], "the loss of the route")

    def test_the_next_network_has_another_prefix(self):
        self.join("2001:db8:ab::", "2001:db8:122::/48")
        # The reload is logged before it takes effect.
        lab.wait_for(lambda: addresses("www.bind.org", "AAAA") == ["2001:db8:122:c000:2:100::"], "the new prefix")
        self.assertEqual(laptop.ask("www.bind.org", "AAAA").records, self.of_unbound("www.bind.org"))

    def test_encrypted_upstreams_need_consent(self):
        configure(laptop.encrypted)
        self.join("2001:db8:ac::", "64:ff9b::/96")
        self.assertEqual(addresses("www.bind.org", "AAAA"), [])
        for text in (laptop.status(), explain("www.bind.org")):
            self.assertRegex(text, r"DNS64.* set `network-resolver = true`")
        self.assertEqual(router.resolver.names(), set())

        configure(laptop.encrypted, CONSENT)
        self.assertEqual(addresses("www.bind.org", "AAAA"), ["64:ff9b::c000:201"])
        self.assertEqual(router.resolver.names(), {"ipv4only.arpa"})
        self.assertNotIn("DNS64", laptop.status())

    def test_the_networks_resolver_as_upstream(self):
        configure(None)
        self.assertEqual(addresses("www.bind.org", "AAAA"), ["64:ff9b::c000:201"])
        self.assertEqual(laptop.ask("www.forged.org", "AAAA").rcode, "SERVFAIL")


lab.main()
