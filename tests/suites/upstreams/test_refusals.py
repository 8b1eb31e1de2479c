"""Upstreams that are full, that have banned the machine, or that reject a part of the protocol."""

import http.client
import math
import socketserver
import ssl
import time

import dns.message
import dns.rcode

import lab
import origin
import resolvers
from clients import DJDNS, HOST, look_up_all
from origin import new_name
from stories import COMPANY, ORIGIN, PUBLIC, UPSTREAM, Story, failures, tally

LOOKUPS = 40


def steady_lookups():
    """Ten lookups a second, each in another domain. Refusals for only one domain would not show a ban."""
    return look_up_all([(DJDNS, new_name(domain=f"site{n}.example"), "A", True) for n in range(LOOKUPS)], 0.1)


class FullDnsmasq(Story):
    """dnsmasq refuses queries while 150 are open."""

    @classmethod
    def prepare(cls):
        cls.mock(ORIGIN)
        cls.start_resolvers(resolvers.Dnsmasq)
        cls.start_djdns(cls.upstream.address)

    def test_the_refused_part_of_a_burst_resolves_later(self):
        self.warm_up()
        with self.bystander("udp", 0.25) as others:
            pairs = self.pairs([new_name("slow1500") for _ in range(250)], 0.001)
        (through, direct), (beside, alone) = zip(*pairs, strict=True), zip(*others, strict=True)
        self.notes += [f"{tally(through)}, directly {tally(direct)}", f"a bystander got {tally(beside)}, and without djdns {tally(alone)}"]
        self.assertIn("REFUSED", [result.status for result in direct], "dnsmasq was never full")
        self.assertEqual({result.records for result in through}, {(origin.ADDRESS,)}, tally(through))
        # Both copies are full for a while, and one query more or less may fall into each end of that time.
        self.assertLessEqual(failures(beside), failures(alone) + 2, "the bystander has suffered")

    def test_the_next_lookups_resolve(self):
        self.all_resolve(*self.pairs([new_name() for _ in range(10)]))


class OldServer(Story):
    """dnsmasq sends one domain to a server that does not know EDNS, and passes its FORMERR on."""

    @classmethod
    def prepare(cls):
        cls.origin, cls.old = cls.mock(ORIGIN), cls.mock(COMPANY, cls.answer_without_edns)
        cls.start_resolvers(resolvers.Dnsmasq, more=f"--server=/old.example/{COMPANY}")
        cls.start_djdns(cls.upstream.address)

    @staticmethod
    def answer_without_edns(query):
        response = origin.empty(query, dns.rcode.FORMERR) if query.edns >= 0 else origin.answer(query)
        response.use_edns(False)
        return response

    def test_only_its_domain_goes_without_edns(self):
        self.warm_up()
        for _ in range(3):
            old, others = new_name(domain="old.example"), [new_name() for _ in range(5)]
            self.all_resolve(*map(self.pair, [old, *others]))
            self.assertTrue(self.old.arrivals, "the old server was not asked")
            self.assertEqual([name for name in others if not self.origin.arrivals_of(name)[0].has_edns], [], "these went without EDNS")


class Ban(Story):
    """A Pi-hole refuses all queries of a client that has sent too many. Refused queries count too, so resends prolong the ban."""

    lookups_before = 20

    @classmethod
    def prepare(cls):
        cls.upstream = cls.mock(UPSTREAM, origin.answer if cls.lookups_before else cls.refuse)
        cls.start_djdns(UPSTREAM)

    @staticmethod
    def refuse(query):
        return origin.empty(query, dns.rcode.REFUSED)

    def test_a_lookup_costs_about_one_query(self):
        self.warm_up(self.lookups_before)
        self.upstream.answer, before = self.refuse, len(self.upstream.arrivals)
        results = steady_lookups()
        # Late resends count too.
        time.sleep(2)
        names = [arrival.name for arrival in self.upstream.arrivals[before:]]
        probes = names.count("localhost")
        self.notes.append(f"{len(names) - probes} queries and {probes} for localhost; the lookups got {tally(results)}")
        self.assertLessEqual({result.status for result in results}, {"REFUSED", "SERVFAIL"})
        self.assertLessEqual(len(names) - probes, LOOKUPS * 1.25)
        self.assertLessEqual(probes, LOOKUPS * 0.25)

    def test_the_first_lookup_after_the_ban_resolves(self):
        self.upstream.answer = origin.answer
        self.warm_up()


class BanFromTheStart(Ban):
    lookups_before = 0


class TooManyRequests(Story):
    """A mock of DNS over HTTPS, which responds with an error and Retry-After until the time `busy_until`."""

    status, seconds = 429, 8

    @classmethod
    def prepare(cls):
        cls.busy_until, cls.rejected = 0, []
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(cls.certificate, cls.key)

        def serve(plain, *_):
            with context.wrap_socket(plain, server_side=True) as stream, stream.makefile("rb") as reader:
                while reader.readline():
                    size = int(http.client.parse_headers(reader)["content-length"])
                    stream.sendall(cls.respond(dns.message.from_wire(reader.read(size))))

        cls.add_address(PUBLIC)
        server = socketserver.ThreadingTCPServer((PUBLIC, 443), serve)
        server.daemon_threads, server.handle_error = True, lambda *_: None
        origin.in_background(server.serve_forever)
        cls.start_djdns(f"https://{HOST}/dns-query#{PUBLIC}")

    @classmethod
    def respond(cls, query):
        if (left := cls.busy_until - time.monotonic()) > 0:
            cls.rejected.append(query)
            head, body = f"{cls.status} {http.HTTPStatus(cls.status).phrase}\r\nretry-after: {math.ceil(left)}", b""
        else:
            head, body = "200 OK\r\ncontent-type: application/dns-message", origin.answer(query).to_wire()
        return f"HTTP/1.1 {head}\r\ncontent-length: {len(body)}\r\n\r\n".encode() + body

    def become_busy(self, seconds):
        self.warm_up()
        self.rejected.clear()
        type(self).busy_until = time.monotonic() + seconds

    def test_only_probes_are_sent_until_the_stated_time(self):
        self.become_busy(self.seconds)
        results = steady_lookups()
        # Retry-After is rounded up to whole seconds.
        time.sleep(max(0, self.busy_until + 1.5 - time.monotonic()))
        self.notes.append(f"{len(self.rejected)} requests in {self.seconds} s; the lookups got {tally(results)}")
        # The first request, and at most one probe a second with a margin.
        self.assertIn(len(self.rejected), range(1, self.seconds + 4))

    def test_names_resolve_after_the_stated_time(self):
        self.warm_up()

    def test_the_messages_name_the_status(self):
        # No lookup can wait for the end of this pause.
        self.become_busy(60)
        results = steady_lookups()
        self.notes.append(f"{len(self.rejected)} requests; the lookups got {tally(results)}")
        errors = " ".join({error for result in results for error in result.errors})
        for told in (errors, " ".join(self.home.execute("djdns", "status", check=False).stdout.split())):
            self.assertIn(str(self.status), told)
            self.assertNotRegex(told, r"\b(path|certificate|URL)\b")


class ServiceUnavailable(TooManyRequests):
    status = 503


lab.main()
