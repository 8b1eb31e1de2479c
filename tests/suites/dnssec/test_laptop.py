"""A laptop with validation and an encrypted upstream travels: a home, a hotel, only IPv6, a slow link, and a VPN.

Unbound, with the same upstream, and dnsmasq, with the network's resolver, validate beside djdns. It has to resolve what either does.
"""

import concurrent.futures

import lab
import travel
from hierarchy import DJDNS, UPSTREAM
from travel import DNSMASQ, UNBOUND, Link, Server, shell

# Relative to each zone.
QUESTIONS = "cdn A; www A; www TXT; both AAAA; @ MX; x.wild A; alias A; to-unsigned A; www.tree A; absent A; www SRV"
ZONES = ("bind.org", "ldns.net", "knot.com", "unsigned.org")
CONSENT = "network-resolver = true\n"
NAT64 = "2001:db8:64::"


def setUpModule():
    global internet, router, laptop
    internet, router, laptop = travel.start()


def start_others(unbound="", dnsmasq=()):
    """Starts Unbound and dnsmasq on the laptop, with empty caches."""
    upstreams = "".join(f"forward-addr: {address}@853#dns.example\n" for address in internet.addresses)
    forwarding = f'forward-zone:\nname: "."\nforward-tls-upstream: yes\n{upstreams}'
    trust = f'trust-anchor-file: "{internet.anchor}"\ntls-cert-bundle: "{internet.ca}"\n'
    anchor = ",".join(internet.tool("dnssec-dsfromkey", "-2", internet.anchor).split()[3:])
    return [
        Server.unbound(laptop, UNBOUND, f"{trust}{unbound}{forwarding}"),
        Server.dnsmasq(laptop, DNSMASQ, f"--server={router.address}", "--dnssec", f"--trust-anchor=.,{anchor}", *dnsmasq),
    ]


def resolve(question, server):
    """Tries twice for five seconds, as the C library does. Returns None if the name does not resolve."""
    for _ in range(2):
        response = laptop.ask(*question, server)
        if response and response.rcode in ("NOERROR", "NXDOMAIN"):
            return response
    return None


class Story(lab.Test):
    def others(self, **settings):
        for server in start_others(**settings):
            self.addCleanup(server.stop)

    def compare(self, place):
        """djdns resolves each honest name that Unbound or dnsmasq resolves, with the true records, and refuses a forgery."""
        questions = [(f"{owner}.{zone}".removeprefix("@."), rtype) for owner, rtype in map(str.split, QUESTIONS.split(";")) for zone in ZONES]
        results = {}
        for server in (DJDNS, UNBOUND, DNSMASQ):
            with concurrent.futures.ThreadPoolExecutor(4) as pool:
                results[server] = list(pool.map(resolve, questions, [server] * len(questions)))
        counts = [sum(map(bool, responses)) for responses in results.values()]
        print(f"\n{place}: of {len(questions)} names djdns resolves {counts[0]}, Unbound {counts[1]}, dnsmasq {counts[2]}", flush=True)
        self.assertGreater(max(counts[1:]), len(questions) // 2, "the network itself does not work")

        for question, ours, unbound, dnsmasq in zip(questions, *results.values(), strict=True):
            if unbound or dnsmasq:
                truth = internet.ask(*question, UPSTREAM)
                self.assertIsNotNone(ours, question)
                self.assertEqual((ours.rcode, ours.records), (truth.rcode, truth.records), question)
            if unbound:
                self.assertEqual(ours.verdict, unbound.verdict, question)

        self.assertEqual(laptop.ask("www.forged.org").rcode, "SERVFAIL")
        self.assertEqual(laptop.ask("nas.ourclub").records, ["nas.ourclub. 192.168.1.20"])
        self.assertTrue(laptop.json("status")["forwarding"]["works"], laptop.status())

    def check_privacy(self, *allowed):
        """The network's resolver has seen no page name, and no public name but these."""
        seen = {name for name in router.resolver.names() if "ourclub" in name or name.endswith(ZONES)}
        self.assertEqual(seen - set(allowed), set())

    def test_at_home(self):
        laptop.join("192.168.1.")
        router.forward_dns("--local=/lan/", "--host-record=tv.lan,192.168.1.9")
        laptop.announce("lan")
        laptop.configure(laptop.encrypted, CONSENT)
        lab.Club("ourclub", laptop).change("set", "nas", "A", "192.168.1.20")

        self.assertEqual(laptop.ask("tv.lan").records, ["tv.lan. 192.168.1.9"])
        self.assertEqual(laptop.ask("9.1.168.192.in-addr.arpa", "PTR").records, ["9.1.168.192.in-addr.arpa. tv.lan."])
        self.assertEqual(laptop.ask("www.bind.org").verdict, "secure")
        self.assertEqual(laptop.ask("absent.ourclub").rcode, "NXDOMAIN")
        self.check_privacy()

        self.others()
        self.compare("home")
        self.assertNotIn("portal", laptop.status("--details"))

    def test_in_a_hotel(self):
        laptop.join("10.5.0.")
        router.close_gate()
        laptop.announce("bind.org")
        self.assertIn("Could not resolve host", laptop.browse("http://news.wild.bind.org/").error)
        status = laptop.wait_for_status("page names resolve, but other names do not: this network may have a login page")
        self.assertIn("run `djdns portal`", status)
        self.assertFalse(laptop.json("status")["forwarding"]["works"])
        self.check_privacy()

        self.assertIn("portal mode is on for 5 minutes: public names go to 10.5.0.1", laptop.run("portal"))
        self.assertEqual(laptop.browse("http://news.wild.bind.org/").text, "Accept the terms")
        self.assertEqual(laptop.ask("nas.ourclub").records, ["nas.ourclub. 192.168.1.20"])
        # The C library tries a missing name again with the search domain.
        self.assertIn("Could not resolve host", laptop.browse("http://absent.ourclub/").error)
        self.assertIn("names resolve; portal mode is on", laptop.status())
        self.check_privacy("news.wild.bind.org")

        self.assertEqual(laptop.browse("http://login.hotel.net/", "--data", "room=7").status, 204)
        self.assertIn("portal mode is off", laptop.run("portal", "--off"))
        response = laptop.ask("news.wild.bind.org")
        self.assertEqual((response.verdict, response.records), ("secure", ["news.wild.bind.org. 192.0.2.4"]))

        router.forward_dns()
        self.others()
        self.compare("hotel")
        self.assertNotIn("portal", laptop.status("--details"))

    def test_with_only_ipv6(self):
        laptop.join("2001:db8:aa::")
        dns64 = f'access-control: ::/0 allow\nmodule-config: "dns64 iterator"\ndns64-prefix: {NAT64}/96\n'
        router.serve_dns(Server.unbound, f'{dns64}forward-zone:\nname: "."\nforward-addr: {router.public_resolver}')
        laptop.announce()

        for zone in ZONES:
            self.assertEqual(resolve((f"www.{zone}", "AAAA"), DJDNS).records, [f"www.{zone}. {NAT64}c000:201"])
        self.check_privacy()

        self.others()
        self.compare("only IPv6")

    def test_on_a_link_with_600_ms(self):
        laptop.join("10.6.0.", round_trip=0.6)
        router.forward_dns()
        # Expired answers would hide a failure.
        laptop.run("cache", "flush")
        laptop.announce()

        # Two aliases through three signed zones, at the first try.
        response = laptop.ask("cdn.bind.org")
        self.assertEqual((response.verdict, response.errors), ("secure", []))
        self.others()
        self.compare("600 ms")
        self.assertNotIn("portal", laptop.status("--details"))

    def test_with_a_vpn(self):
        laptop.join("10.7.0.")
        router.forward_dns()
        laptop.announce()
        office = lab.Home("office", serve=None)
        Link("tun0", (laptop, office))
        shell(office, "ip address add 10.8.0.1/24 dev tun0")
        shell(laptop, "ip address add 10.8.0.2/24 dev tun0")
        server = Server.dnsmasq(office, "10.8.0.1", "--local=/corp.bind.org/", "--host-record=wiki.corp.bind.org,10.8.0.80")

        # The public zone proves that the name does not exist.
        self.assertEqual(laptop.ask("wiki.corp.bind.org").rcode, "NXDOMAIN")
        laptop.configure(laptop.encrypted, f'{CONSENT}[rules]\n"corp.bind.org" = ["10.8.0.1"]\n')
        self.others(
            unbound='domain-insecure: "corp.bind.org"\nforward-zone:\nname: "corp.bind.org"\nforward-addr: 10.8.0.1\n',
            dnsmasq=["--server=/corp.bind.org/10.8.0.1"],
        )
        for resolver in (DJDNS, UNBOUND, DNSMASQ):
            response = laptop.ask("wiki.corp.bind.org", server=resolver)
            self.assertEqual((response.verdict, response.records), ("insecure", ["wiki.corp.bind.org. 10.8.0.80"]), resolver)

        self.compare("VPN")
        self.assertEqual({name for name in server.names() if name.endswith(ZONES) and not name.endswith("corp.bind.org")}, set())


lab.main()
