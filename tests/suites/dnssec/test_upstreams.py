"""Upstreams in an order, their extended errors and their host names, and what `explain` says about them. All upstreams are mocks."""

import socketserver
import ssl
import threading
import time

import dns.edns
import dns.message
import dns.query
import dns.rcode
import dns.rdatatype
import dns.rrset

import lab

PIHOLE, SPARE, PROVIDER, IMPOSTOR = "127.0.0.21", "127.0.0.22", "127.0.0.23", "127.0.0.24"
ROUTER, NEXT_ROUTER = "192.168.7.1", "192.168.8.1"
LISTED = 'upstream-order = "listed"\n'


def reply(query, address=None, rcode=0, error=None):
    response, question = dns.message.make_response(query, recursion_available=True), query.question[0]
    if address and question.rdtype == dns.rdatatype.A:
        response.answer.append(dns.rrset.from_text(question.name, 300, "IN", "A", address))
    response.use_edns(options=[dns.edns.EDEOption(*error)] if error else [])
    response.set_rcode(rcode)
    return response


class Server:
    """A resolver with one address for all names. `special(query, name)` may give another response, or False for silence."""

    def __init__(self, address, gives, port=53, special=lambda query, name: None, delay=0):
        self.gives, self.special, self.delay, self.asked, self.is_off = gives, special, delay, [], False
        self.listen(address, port)

    def respond(self, wire):
        query = dns.message.from_wire(wire)
        name = query.question[0].name.to_text(True).lower()
        if not name.endswith("djdns-loop.example"):
            self.asked.append(name)
        time.sleep(self.delay)
        response = False if self.is_off else self.special(query, name)
        return response is not False and (response or reply(query, self.gives)).to_wire()

    def listen(self, address, port):
        def handle(request, client, _):
            if wire := self.respond(request[0]):
                request[1].sendto(wire, client)

        self.serve(socketserver.ThreadingUDPServer, address, port, handle)

    def serve(self, kind, address, port, handle):
        with home.network():
            server = kind((address, port), handle)
        server.daemon_threads, server.handle_error = True, lambda *_: None
        threading.Thread(target=server.serve_forever, daemon=True).start()


class Encrypted(Server):
    """DNS over TLS and HTTPS, with a certificate for `host`."""

    def __init__(self, address, gives, host):
        key, certificate = home.folder / f"{host}.key", home.folder / f"{host}.pem"
        request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -addext basicConstraints=CA:FALSE".split()
        home.execute(*request, "-subj", f"/CN={host}", "-addext", f"subjectAltName=DNS:{host}", "-keyout", key, "-out", certificate)
        with open(home.environment["SSL_CERT_FILE"], "a") as roots:
            roots.write(certificate.read_text())
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(certificate, key)
        super().__init__(address, gives)

    def listen(self, address, _):
        self.serve(socketserver.ThreadingTCPServer, address, 853, self.tls)
        self.serve(socketserver.ThreadingTCPServer, address, 443, self.https)

    def tls(self, request, *_):
        with self.context.wrap_socket(request, server_side=True) as stream, stream.makefile("rb") as reader:
            while size := reader.read(2):
                wire = self.respond(reader.read(int.from_bytes(size, "big")))
                stream.sendall(len(wire).to_bytes(2, "big") + wire)

    def https(self, request, *_):
        with self.context.wrap_socket(request, server_side=True) as stream, stream.makefile("rb") as reader:
            while reader.readline():
                headers = dict(line.lower().split(b": ", 1) for line in iter(reader.readline, b"\r\n"))
                wire = self.respond(reader.read(int(headers[b"content-length"])))
                stream.sendall(b"HTTP/1.1 200 OK\r\ncontent-type: application/dns-message\r\ncontent-length: %d\r\n\r\n%s" % (len(wire), wire))


def filtering(query, name):
    if name.startswith("ads."):
        return reply(query, "0.0.0.0", error=(17, "gravity"))
    if name.startswith("refused."):
        return reply(query, rcode=dns.rcode.REFUSED, error=(15, ""))
    if name.startswith("broken."):
        return reply(query, rcode=dns.rcode.SERVFAIL)
    if name.startswith("alias."):
        response = reply(query)
        response.answer.append(dns.rrset.from_text(query.question[0].name, 300, "IN", "CNAME", "www.corp.example."))
        return response
    if name == "lost.example.org" and pihole.asked.count(name) == 1:
        return False
    return False if name.endswith("dead.example") else None


def setUpModule():
    global home, pihole, spare
    home = lab.Home("ann", serve=None)
    home.environment.update(SSL_CERT_FILE=str(home.folder / "roots.pem"), DJDNS_LOG="info")
    pihole = Server(PIHOLE, "192.0.2.1", special=filtering, delay=0.02)
    spare = Server(SPARE, "192.0.2.2", port=5335)


def write(*upstreams, more=""):
    file = home.folder / ".config/djdns/djdns.toml"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f'dns = ["127.0.0.1:53"]\nupstreams = {list(upstreams)}\n{more}\n[peers]\nlisten = "off"\ndht = "off"\n')


def configure(*upstreams, more=""):
    write(*upstreams, more=more)
    if home.daemon:
        home.stop()
    home.start()


class Response:
    def __init__(self, name, rtype="A"):
        with home.network():
            message = dns.query.udp(dns.message.make_query(name, rtype, use_edns=0), "127.0.0.1", 10)
        self.rcode, self.ttl = dns.rcode.to_text(message.rcode()), min((records.ttl for records in message.answer), default=None)
        self.address = next((str(records[0]) for records in message.answer if records.rdtype == dns.rdatatype.A), None)
        self.errors = [(int(option.code), option.text) for option in message.options if option.otype == 15]


def new_name():
    return f"www.n{time.monotonic_ns()}.example"


def says(*words):
    return " ".join(home.execute("djdns", *words, check=False).stdout.split())


class Order(lab.Test):
    def test_a_reload_sets_the_order(self):
        configure(PIHOLE, f"{SPARE}#5335", more='upstream-order = "fastest"')
        self.assertIn("192.0.2.2", [Response(new_name()).address for _ in range(10)])
        rules = f'[rules]\n"corp.example" = ["{SPARE}#5335", "{PIHOLE}"]\n"lab.example" = ["{PIHOLE}", "{SPARE}#5335"]'
        write(PIHOLE, f"{SPARE}#5335", more=rules)
        home.run("config", "reload")
        lab.wait_for(lambda: "upstream-order" in home.log.read_text(), "the reload")
        self.assertRegex(says("config", "show", "--details"), r"upstream-order \S* ?listed")

    def test_the_slower_first_upstream_gets_all_queries(self):
        spare.asked.clear()
        self.assertEqual([Response(new_name()).address for _ in range(200)], ["192.0.2.1"] * 200)
        self.assertEqual(Response("lost.example.org").address, "192.0.2.1")
        self.assertEqual(spare.asked, [])

    def test_each_rule_has_its_order(self):
        self.assertEqual({Response(f"n{n}.lab.example").address for n in range(10)}, {"192.0.2.1"})
        self.assertEqual({Response(f"n{n}.corp.example").address for n in range(10)}, {"192.0.2.2"})

    def test_blocks_count_and_keep_their_error(self):
        spare.asked.clear()
        # From the upstream, the cache, and the cache of written responses.
        for _ in range(4):
            blocked = Response("ads.example.org")
            self.assertEqual((blocked.address, blocked.errors), ("0.0.0.0", [(17, f"filtered by {PIHOLE}: gravity")]))
        self.assertEqual(pihole.asked.count("ads.example.org"), 1)
        refused = Response("refused.example.org")
        self.assertEqual((refused.rcode, refused.errors), ("REFUSED", [(15, f"blocked by {PIHOLE}")]))
        self.assertEqual(spare.asked, [])

    def test_one_failing_domain_goes_to_the_spare_alone(self):
        for name in ("broken.example.org", "a.dead.example", "b.dead.example", "c.dead.example", "d.dead.example"):
            self.assertEqual(Response(name).address, "192.0.2.2")
        self.assertEqual(Response(new_name()).address, "192.0.2.1")

    def test_the_spare_takes_over_and_gives_back(self):
        pihole.is_off = True
        for _ in range(3):
            response = Response(new_name())
            self.assertEqual((response.address, response.ttl), ("192.0.2.2", 60))
        self.assertIn(f"{PIHOLE} has not responded", says("status"))

        names, started = [new_name() for _ in range(30)], time.monotonic()
        self.assertEqual({Response(name).address for name in names}, {"192.0.2.2"})
        self.assertLessEqual(len(set(names) & set(pihole.asked)), min(15, 1 + time.monotonic() - started))

        pihole.is_off = False
        lab.wait_for(lambda: Response(new_name()).address == "192.0.2.1", "the first upstream", seconds=10)
        self.assertEqual({(it.address, it.ttl) for it in (Response(new_name()) for _ in range(20))}, {("192.0.2.1", 300)})

    def test_validation_does_not_undo_a_block(self):
        # No mock has signatures, so the block cannot be valid.
        configure(PIHOLE, f"{SPARE}#5335", more=f"{LISTED}dnssec = true")
        for _ in range(2):
            blocked = Response("ads.example.net")
            self.assertEqual((blocked.rcode, blocked.errors), ("SERVFAIL", [(17, f"filtered by {PIHOLE}: gravity")]))
        self.assertNotIn("ads.example.net", spare.asked)


class Sources(lab.Test):
    @classmethod
    def setUpClass(cls):
        home.path("/etc/hosts").write_text("127.0.0.1 localhost\n0.0.0.0 tracker.example.org\n192.0.2.8\u00a0tv.example.org\n", "utf-8")
        configure(PIHOLE, more=f'[rules]\n"corp.example" = ["{SPARE}#5335"]\n[overrides]\n"*.home.example" = ["192.0.2.9"]')

    def test_explain_names_the_source(self):
        for name, words in [
            ("www.example.org", f"NOERROR: 192.0.2.1 answered by {PIHOLE}"),
            ("www.example.org", f"from the cache: answered by {PIHOLE}"),
            ("ads.example.org", f"filtered by {PIHOLE}: gravity"),
            ("a.corp.example", f"{SPARE}:5335 (from the rule for corp.example.)"),
            ("tracker.example.org", "blocked by the hosts file"),
            ("tv.example.org", "comes from the hosts file: 192.0.2.8"),
            ("nas.home.example", "the wildcard `*.home.example` of [overrides] in the configuration: 192.0.2.9"),
        ]:
            with self.subTest(name):
                explained = " ".join(home.run("explain", name).split())
                self.assertIn(words, explained)
                self.assertIn(": outside the pages", explained)
        self.assertNotIn("tracker.example.org", pihole.asked)

    def test_a_good_answer_behind_an_alias_has_no_error(self):
        for _ in range(2):
            response = Response("alias.example.org")
            self.assertEqual((response.address, response.errors), ("192.0.2.2", []))

    def test_a_dead_domain_is_no_outage(self):
        visit = [threading.Thread(target=Response, args=("www.dead.example", rtype)) for rtype in ("A", "AAAA", "HTTPS")]
        for step in (threading.Thread.start, threading.Thread.join):
            for thread in visit:
                step(thread)
        self.assertNotIn("do not resolve", says("status"))
        pihole.delay = 0.7
        self.assertEqual(Response(new_name()).address, "192.0.2.1")


class HostNames(lab.Test):
    @classmethod
    def setUpClass(cls):
        for address in (ROUTER, NEXT_ROUTER):
            home.execute("ip", "address", "add", address, "dev", "lo")
        cls.provider, cls.impostor = Encrypted(PROVIDER, "192.0.2.3", "dns.example"), Encrypted(IMPOSTOR, "192.0.2.66", "other.example")
        cls.router, cls.next_router = Server(ROUTER, PROVIDER), Server(NEXT_ROUTER, IMPOSTOR)

    def join(self, resolver):
        """Changes the network, and waits until a running daemon has noticed."""
        before = len(home.log.read_text())
        home.path("/etc/resolv.conf").write_text(f"nameserver {resolver}\n")
        lab.wait_for(lambda: "upstream resolvers reloaded" in home.log.read_text()[before:], "the new network")

    def resolves(self):
        lab.wait_for(lambda: Response(new_name()).address == "192.0.2.3", "an answer of the provider", seconds=15)

    def test_a_start_without_a_network(self):
        home.path("/etc/resolv.conf").write_text("nameserver 127.0.0.1\n")
        configure("tls://dns.example")
        self.assertRegex(Response(new_name()).errors[0][1], "tls://dns.example: its address is unknown: this machine knows no resolver")
        self.join(ROUTER)
        self.resolves()

    def test_a_new_network_needs_no_lookup(self):
        self.join(NEXT_ROUTER)
        self.resolves()

    def test_a_false_address_gets_no_query(self):
        configure("https://dns.example/dns-query")
        self.assertRegex(Response(new_name()).errors[0][1], "its certificate is for other.example, not dns.example")
        self.assertEqual(self.impostor.asked, [])

    def test_the_end_of_a_portal_is_noticed(self):
        self.next_router.gives = PROVIDER
        self.resolves()

    def test_one_honest_resolver_is_enough(self):
        self.next_router.gives = IMPOSTOR
        self.router.delay = 0.2
        home.path("/etc/resolv.conf").write_text(f"nameserver {NEXT_ROUTER}\nnameserver {ROUTER}\n")
        configure("https://dns.example/dns-query{?dns}")
        self.resolves()

    def test_the_network_has_seen_only_the_host_name(self):
        self.assertEqual(set(self.router.asked + self.next_router.asked), {"dns.example"})

    def test_an_override_replaces_the_lookup(self):
        home.stop()
        self.router.asked.clear()
        write("tls://dns.example", more=f'[overrides]\n"dns.example" = ["{PROVIDER}"]')
        home.start()
        self.resolves()
        self.assertEqual(self.router.asked, [])


lab.main()
