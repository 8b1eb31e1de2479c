"""Validation with a cold cache on slow links: the number of round trips, and what happens after a client's timeout."""

import socket
import threading
import time

import dns.message
import dns.rdatatype

import lab
import travel
from hierarchy import UPSTREAM, forge

# Two aliases through three signed zones below three top-level domains.
NAME = "cdn.bind.org"
ADDRESS = "www.knot.com. 192.0.2.1"


def setUpModule():
    global internet, router, laptop
    internet, router, laptop = travel.start()


class SlowRelay:
    """A mock upstream that answers after `delay` seconds.

    `rounds` has the round trip of each question: one more than that of the latest question that was answered before it came.
    """

    def __init__(self, address, delay, change=lambda response: None):
        self.address, self.delay, self.change = address, delay, change
        self.rounds, self.answered = {}, 0
        with internet.home.network():
            self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((address, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            wire, client = self.socket.recvfrom(4096)
            question = dns.message.from_wire(wire).question[0]
            key = (question.name.to_text().lower(), dns.rdatatype.to_text(question.rdtype))
            # A query for localhost only shows that the link works, and no lookup waits for it.
            if key[0] != "localhost.":
                self.rounds.setdefault(key, self.answered + 1)
            threading.Thread(target=self.respond, args=(wire, client, key, time.monotonic() + self.delay), daemon=True).start()

    def respond(self, wire, client, key, due):
        with internet.home.network():
            out = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        with out:
            out.sendto(wire, (UPSTREAM, 53))
            response = dns.message.from_wire(out.recv(4096))
        self.change(response)

        time.sleep(max(0, due - time.monotonic()))
        self.answered = max(self.answered, self.rounds.get(key, 0))
        self.socket.sendto(response.to_wire(max_size=4096), client)

    def use(self):
        """Starts djdns with this upstream, and empties its cache once its probes have ended."""
        delay, self.delay = self.delay, 0
        internet.configure(self.address)
        lab.wait_for(lambda: (".", "DNSKEY") in self.rounds, "the probe")
        assert internet.ask(".", "SOA").verdict == "secure"
        internet.home.run("cache", "flush")
        self.rounds, self.answered, self.delay = {}, 0, delay
        return self

    def wait_for_keys(self):
        """Until these responses arrive, the slow upstream counts as silent, and a new query fails early."""
        lab.wait_for(lambda: self.answered >= 2, "the second round trip")


class RoundTrips(lab.Test):
    def test_two_aliases_take_two_round_trips(self):
        relay = SlowRelay("127.0.0.20", 0.6).use()
        response = internet.ask(NAME)

        self.assertEqual(response.verdict, "secure")
        self.assertIn(ADDRESS, response.records)
        self.assertIn((".", "DNSKEY"), relay.rounds, "the cache was not cold")
        self.assertEqual((max(relay.rounds.values()), len(relay.rounds)), (2, 14), relay.rounds)

    def test_unsigned_domain_costs_one_more_question(self):
        relay = SlowRelay("127.0.0.21", 0.3).use()
        internet.ask("www.bind.org")
        relay.rounds.clear()

        self.assertEqual(internet.ask("a.b.wild.unsigned.org").verdict, "insecure")
        self.assertEqual(set(relay.rounds), {("a.b.wild.unsigned.org.", "A"), ("unsigned.org.", "DS")})

    def test_timeout_of_the_client_is_not_cached(self):
        relay = SlowRelay("127.0.0.22", 5.2).use()
        self.assertEqual(internet.ask(NAME).rcode, "SERVFAIL")
        relay.wait_for_keys()

        response = internet.ask(NAME)
        self.assertEqual((response.verdict, response.errors), ("secure", []))
        self.assertEqual(max(relay.rounds.values()), 2)

    def test_forgery_is_refused_in_the_background_too(self):
        relay = SlowRelay("127.0.0.23", 5.2, forge).use()
        self.assertEqual(internet.ask(NAME).rcode, "SERVFAIL")
        relay.wait_for_keys()

        self.assertEqual([code for code, _ in internet.ask(NAME).errors], [6])

    def test_first_query_over_tls_with_600_ms(self):
        laptop.join("10.6.0.", round_trip=0.6)
        laptop.configure(laptop.encrypted[:1])

        # There is neither a connection nor a key yet.
        response = laptop.ask(NAME)
        self.assertEqual((response.verdict, response.errors), ("secure", []))
        self.assertIn(ADDRESS, response.records)
        self.assertEqual([code for code, _ in laptop.ask("www.forged.org").errors], [6])


lab.main()
