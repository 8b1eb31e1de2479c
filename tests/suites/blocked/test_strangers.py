"""A stranger meets a member, a newcomer and a light copy in each way, and records all that she receives. No page id is in it (N21).

With DJDNS_TARGET=PROGRAM, the three run that program.
"""

import contextlib
import hashlib
import os
import re
import time

import campus
import homes
import lab

MESSAGE = re.compile(r'received peer=(\S+) kind="(\w+)" bytes=(\w*)')
PAGE = "<h1>only for members</h1>"
ONLY_DHT = "[peers]\nlan = false\n"
ALONE = '[peers]\nlan = false\ndht = "off"\n'


class Recorder(campus.Machine):
    """A machine whose daemon logs each message that it receives."""

    def __init__(self, name, servers=(), kind="server", settings=ALONE):
        super().__init__(name, servers, kind)
        self.configure(settings)
        self.environment["DJDNS_LOG"] = "wire=trace"

    def connect_when_found(self, code):
        lab.wait_for(lambda: self.execute("djdns", "connect", code, check=False).returncode == 0, f"{code} in the DHT")

    def received(self, sender):
        return [bytes.fromhex(message) for peer, _, message in MESSAGE.findall(self.log.read_text()) if peer == sender.key]


def block(first, second):
    for one, other in (first, second), (second, first):
        rules = f"ip saddr {other.ipv4} drop; ip6 saddr {other.ipv6} drop;"
        homes.shell(f"nft 'table inet apart {{ chain in {{ type filter hook input priority 0; {rules} }}; }}'", one.namespaces[-1])


class Strangers(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.member = campus.nginx_node("ann.example")
        cls.club = lab.Club("ourclub", cls.member)
        cls.club.change("set", "nas", "A", "192.168.1.20")
        (cls.member.folder / "site").mkdir()
        (cls.member.folder / "site/index.html").write_text(PAGE)
        cls.member.run("site", "publish", "site", "www.ourclub")

        cls.light = campus.nginx_node("lisa.example")
        cls.club.fetch(cls.light)
        cls.light.run("page", "follow", cls.club.id, "--light")

        # No machine has her page, so she keeps asking for it.
        cls.newcomer = campus.nginx_node("nina.example")
        cls.awaited = hashlib.sha256(b"a page whose members are all away").hexdigest()
        cls.newcomer.run("page", "join", "ourchoir", cls.awaited, "--wait", "0", check=False)
        # A node enters the DHT only after such a step.
        cls.newcomer.run("connect", cls.light.ipv4)

        cls.targets = [cls.member, cls.light, cls.newcomer]
        for target in cls.targets:
            target.key = target.peers()["node"]
            if other := os.environ.get("DJDNS_TARGET"):
                target.stop()
                target.daemon = target.spawn(other, "serve", **campus.QUIET)
                lab.wait_for(lambda target=target: target.resolves("localhost"), "the other daemon")
            target.program = other or "djdns"

    def ask(self, target, *words):
        return target.execute(target.program, *words).stdout.strip()

    def check(self, stranger, targets):
        """Lets each target act while the stranger is connected, and searches all that she has received."""
        for target in targets:
            lab.wait_for(lambda target=target: len(stranger.received(target)) > 1, f"messages of {target.domain}")

        self.ask(self.member, "set", f"{stranger.name}.ourclub", "192.168.1.21")
        self.light.resolves(f"{stranger.name}.ourclub")
        self.ask(self.light, "page", "follow", self.club.id, "--light")
        # The requests for silent nodes and for endorsements come a few seconds after the greeting.
        time.sleep(7)

        for target in targets:
            for page in self.club.id, self.awaited:
                leaks = [message.hex() for message in stranger.received(target) if bytes.fromhex(page) in message]
                self.assertEqual(leaks, [], f"{target.domain} has named a page")

    @contextlib.contextmanager
    def running(self, stranger):
        stranger.start()
        try:
            yield stranger
        finally:
            stranger.stop()

    def test_the_record_of_a_reader_has_the_id(self):
        with self.running(Recorder("rita")) as reader:
            reader.run("join", self.ask(self.member, "page", "invite", "ourclub"), "--only-follow")
            lab.wait_for(lambda: reader.resolves("nas.ourclub") == "192.168.1.20", "the page")
            self.assertTrue(any(bytes.fromhex(self.club.id) in message for message in reader.received(self.member)))

    def test_by_a_beacon(self):
        with self.running(Recorder("beacon")) as stranger:
            for target in self.targets:
                stranger.run("connect", self.ask(target, "beacon", "--long", "-q"))
            self.check(stranger, self.targets)

    def test_by_the_dht(self):
        for number, target in enumerate(self.targets):
            with self.running(Recorder(f"dht{number}", settings=ONLY_DHT)) as stranger:
                stranger.connect_when_found(self.ask(target, "beacon", "-q"))
                self.check(stranger, [target])

    def test_through_a_relay(self):
        with self.running(Recorder("relay")) as relay, self.running(Recorder("relayed")) as stranger:
            for target in self.targets:
                block(stranger, target)
                relay.run("connect", target.ipv4)
            stranger.run("connect", relay.ipv4)
            for target in self.targets:
                stranger.run("connect", self.ask(target, "beacon", "--long", "-q"))

            relayed = {route["key"] for route in stranger.peers()["routes"] if route["relay"]}
            self.assertEqual(relayed, {target.key for target in self.targets})
            self.check(stranger, self.targets)
            self.check(relay, self.targets)

    def test_by_https(self):
        with self.running(Recorder("https", self.targets, settings=ALONE + "udp = false\n")) as stranger:
            for target in self.targets:
                stranger.run("connect", f"https://{target.domain}/djdns")
            self.check(stranger, self.targets)

    def test_in_the_same_wifi(self):
        stranger = Recorder("wifi", settings='[peers]\ndht = "off"\n')
        homes.shell("ip link add wifi up type bridge")
        for number, machine in enumerate([stranger, *self.targets], 1):
            inside = machine.namespaces[-1]
            homes.shell(f"""ip link add wifi{number} master wifi up type veth peer name wlan0 netns {inside}
                            ip -n {inside} address add 192.168.7.{number}/24 broadcast + dev wlan0
                            ip -n {inside} link set wlan0 up""")
        with self.running(stranger):
            self.check(stranger, self.targets)

    def test_a_public_key_is_offered_no_page(self):
        with self.running(Recorder("curious")) as stranger:
            stranger.run("connect", self.member.ipv4)
            stranger.run("key", "new", "zoe")
            member = next(word for word in self.ask(self.member, "key", "show").split() if word.startswith("did:key:"))
            self.assertNotIn(self.club.id, stranger.says("inbox", "--as", member, "--json"))
            self.check(stranger, [self.member])

    def test_a_visit_of_a_site_asks_no_stranger(self):
        with self.running(Recorder("bystander")) as stranger, self.running(Recorder("visitor")) as visitor:
            visitor.key = visitor.peers()["node"]
            stranger.run("connect", visitor.ipv4)
            visitor.run("join", self.ask(self.member, "page", "invite", "ourclub"), "--only-follow")
            lab.wait_for(lambda: visitor.curl("http://www.ourclub.localhost:8055/").text == PAGE, "the site")

            # The requests 14 and 15 have the root by which any holder sends a file.
            self.assertEqual([message for message in stranger.received(visitor) if message[:2] in (b"\x92\x0e", b"\x92\x0f")], [])


lab.main()
