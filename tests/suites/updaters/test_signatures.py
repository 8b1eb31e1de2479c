"""Signed DNS messages on real sockets: replays, retransmissions, encrypted transports, and transfers with a secret."""

import socket
import ssl
import time
from unittest import mock

import dns.query
import dns.rcode
import lab
from updaters import LOCALHOST, Secret, records

BADTIME = 18


class Signatures(lab.Test):
    @classmethod
    def setUpClass(cls):
        global ann, secret
        ann = lab.Home("ann", serve=("--dot", f"{LOCALHOST}:853", "--doh", f"{LOCALHOST}:8443"))
        ann.run("name", "claim", "--page", "shop", "--replace")
        secret = Secret(ann, "shop")

    def signed(self, label, address, ahead=0, by=None):
        """An update in wire form, signed by a clock that is `ahead` seconds fast."""
        update = (by or secret).message()
        update.replace(label, 60, "A", address)
        with mock.patch("time.time", return_value=time.time() + ahead):
            return update.to_wire()

    def connect(self, kind=socket.SOCK_DGRAM, port=53):
        with ann.network():
            client = self.enterContext(socket.socket(type=kind))
        client.settimeout(lab.PATIENCE)
        client.connect((LOCALHOST, port))
        return client

    def codes(self, response):
        """The response code and the TSIG error, which is the last field but one of the message."""
        return dns.rcode.to_text(response[3] & 15), response[-9] if response[-8:-6] == b"\0\6" else response[-3]

    def over_udp(self, wire, client=None):
        client = client or self.connect()
        client.send(wire)
        return self.codes(client.recv(2000))

    def dig(self, *words, by=None):
        by = by or secret
        text = ann.execute("dig", "-y", f"hmac-sha256:{by.id}:{by.password}", f"@{LOCALHOST}", *words).stdout
        self.assertIn("TSIG\thmac-sha256", text)
        self.assertNotRegex(text, "Couldn't verify|could not be validated")
        return text

    def test_a_retransmission_gets_the_first_response(self):
        update = secret.message()
        update.absent("lock")
        update.add("lock", 60, "A", "192.0.2.1")
        wire, client = update.to_wire(), self.connect()
        self.assertEqual(self.over_udp(wire, client), ("NOERROR", 0))
        self.assertEqual(self.over_udp(self.signed("lock", "192.0.2.2")), ("NOERROR", 0))
        self.assertEqual(self.over_udp(wire, client), ("NOERROR", 0))
        self.assertEqual(self.over_udp(wire), ("NOTAUTH", BADTIME))
        self.assertEqual(records(ann, "lock.shop", "A"), ["192.0.2.2"])

    def test_a_replay_after_a_crash(self):
        fast = Secret(ann, "shop")
        old = [self.signed("a", "192.0.2.1"), self.signed("b", "192.0.2.1", ahead=200, by=fast)]
        new = [self.signed("a", "192.0.2.2"), self.signed("b", "192.0.2.2", ahead=200, by=fast)]
        self.assertEqual([self.over_udp(wire) for wire in old + new], [("NOERROR", 0)] * 4)
        ann.daemon.kill()
        ann.daemon.wait()
        ann.start()
        self.assertEqual([self.over_udp(wire) for wire in old], [("NOTAUTH", BADTIME)] * 2)
        self.assertEqual(records(ann, "a.shop", "A") + records(ann, "b.shop", "A"), ["192.0.2.2"] * 2)
        self.assertEqual(self.over_udp(self.signed("a", "192.0.2.3")), ("NOERROR", 0))

    def test_a_wrong_clock_is_logged_once(self):
        for _ in range(20):
            self.assertEqual(self.over_udp(self.signed("late", "192.0.2.1", ahead=-400)), ("NOTAUTH", BADTIME))
        self.assertEqual(ann.run("logs").count("behind the server's clock"), 1)

    def test_pipelined_updates_keep_their_order(self):
        wires = [self.signed("order", f"192.0.2.{n}") for n in range(100)]
        client = self.connect(socket.SOCK_STREAM)
        client.sendall(b"".join(len(wire).to_bytes(2) + wire for wire in wires))
        stream = client.makefile("rb")
        responses = [stream.read(int.from_bytes(stream.read(2))) for _ in wires]
        self.assertEqual({self.codes(response) for response in responses}, {("NOERROR", 0)})
        self.assertEqual(records(ann, "order.shop", "A"), ["192.0.2.99"])

    def test_updates_over_tls_and_https(self):
        tls = ssl.create_default_context()
        tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        update = secret.message()
        update.add("tls", 60, "A", "192.0.2.4")
        with ann.network():
            self.assertTrue(dns.query.tls(update, LOCALHOST, timeout=lab.PATIENCE, ssl_context=tls).had_tsig)
        (ann.folder / "update").write_bytes(self.signed("https", "192.0.2.5"))
        post = ["-k", "-H", "content-type: application/dns-message", "--data-binary", "@update"]
        self.assertEqual(self.codes(ann.curl(f"https://{LOCALHOST}:8443/dns-query", *post).body), ("NOERROR", 0))
        self.assertEqual(records(ann, "tls.shop", "A") + records(ann, "https.shop", "A"), ["192.0.2.4", "192.0.2.5"])

    def test_dig_verifies_every_response(self):
        update = secret.message()
        update.add("long", 60, "TXT", " ".join(["x" * 200] * 8))
        self.assertEqual(secret.send(update), "NOERROR")
        self.assertIn("status: NOERROR", self.dig("shop", "SOA"))
        self.assertIn("status: NXDOMAIN", self.dig("absent.shop", "SOA"))
        self.assertRegex(self.dig("long.shop", "TXT", "+ignore"), "flags:.* tc")
        self.assertIn("x" * 200, self.dig("long.shop", "TXT"))
        self.assertIn("flags: qr rd ra;", self.dig("example.org", "A"), "the query is forwarded")
        self.assertIn("status: NOERROR", self.dig("shop", "SOA", "+tls"))
        self.assertIn("status: NOERROR", self.dig("shop", "SOA", "+https", "-p", "8443"))

    def test_a_transfer_has_the_newest_granted_records(self):
        update = secret.message()
        for n in range(500):
            update.add(f"host-{n}", 60, "A", "192.0.2.7")
        update.add("note", 60, "TXT", "private")
        self.assertEqual(secret.send(update), "NOERROR")
        # In serial arithmetic this serial is older than the page's. dig stops reading if it has the current serial.
        for request in "AXFR", "IXFR=4000000000":
            text = self.dig("shop", request)
            self.assertEqual((text.count("192.0.2.7\n"), text.count('"private"')), (500, 1))
        text = self.dig("shop", "AXFR", "+tls", by=Secret(ann, "shop", "--types", "A"))
        self.assertEqual((text.count("192.0.2.7\n"), text.count('"private"')), (500, 0))
        self.assertIn("Transfer failed", self.dig("shop", "AXFR", by=Secret(ann, "note.shop")))


lab.main()
