"""Ann is at home. Ben's office has only an HTTP proxy, Cleo's only a SOCKS5 server, and Dan's campus passes only https."""

import contextlib
import os
import socket
import subprocess
import time

import campus
import lab

CLUB = "ourclub"
UPGRADE = (
    "GET /.well-known/djdns HTTP/1.1\r\nHost: club.example\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
    "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n"
)


class Blocked(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.servers = cls.caddy, cls.nginx = campus.caddy_gateway("club.example", CLUB), campus.nginx_node("node.example")
        proxy = campus.proxies(cls.servers).ipv4
        cls.ann = campus.Machine("ann", kind="filter")
        if released := os.environ.get("DJDNS_RELEASED"):
            (cls.ann.folder / "djdns").symlink_to(released)
            cls.ann.environment["PATH"] = f"{cls.ann.folder}:{cls.ann.environment['PATH']}"
        cls.ben = campus.Laptop("ben", cls.servers, f"ip daddr {proxy} tcp dport 3128")
        cls.cleo = campus.Laptop("cleo", cls.servers, f"ip daddr {proxy} tcp dport 1080")
        cls.dan = campus.Laptop("dan", cls.servers, "th dport { 53, 443 }")
        cls.ben.environment |= {"HTTPS_PROXY": f"http://user:{campus.PASSWORD}@{proxy}:3128", "DJDNS_LOG": "debug"}
        cls.cleo.configure(f'[peers]\nproxy = "socks5://user:{campus.PASSWORD}@{proxy}"\n')
        for home in [cls.ann, cls.ben, cls.cleo, cls.dan]:
            home.start()
        for home in [cls.ben, cls.cleo]:
            home.path("/etc/hosts").write_text("")

        shop = cls.ann.json("found", f"shop.{CLUB}", "--alone", "--name", "ann", "--zone", "-", input="www A 192.0.2.7")["page_id"]
        people = ["ann", *(home.json("key", "new", home.name)["key"] for home in [cls.ben, cls.cleo])]
        zone = f'www A 192.0.2.80\nshop PAGE {shop}\n@ BEACON "https://node.example/djdns"\n'
        founders = [f"--participant={key}" for key in people]
        page = cls.ann.run("page", "create", CLUB, *founders, "--param=seal_interval=1", "--zone=-", input=zone).split()[0]
        cls.ann.run("page", "join", CLUB, page)
        cls.ann.run("host", CLUB)
        for server in cls.servers:
            cls.ann.run("connect", server.ipv4)
            server.run("join", cls.ann.run("page", "invite", CLUB), "--only-follow")
        cls.invitation = cls.caddy.run("page", "invite", CLUB)

    def seal(self, name):
        """Three members with equal votes: a seal needs all their machines."""
        change = self.ben.run("set", "--page", CLUB, name, "A", "192.0.2.81").split()[0]
        lab.wait_for(lambda: not self.cleo.execute("djdns", "vote", CLUB, change, check=False).returncode, "the proposal", 15)
        lab.wait_for(lambda: ": final" in self.ann.says("explain", f"{name}.{CLUB}"), "the seal")

    def test_all_join_without_an_option(self):
        for home in [self.ben, self.cleo, self.dan]:
            start = time.monotonic()
            home.run("join", self.invitation, "--only-follow")
            self.assertEqual(home.resolves(f"www.{CLUB}"), "192.0.2.80")
            self.assertLess(time.monotonic() - start, 15)
            self.assertIn("over https://club.example", home.says("peers"))

    def test_a_change_is_sealed(self):
        for home in [self.ben, self.cleo]:
            home.run("host", CLUB, "--name", home.name)
        self.seal("first")

    def test_a_linked_page_a_site_and_a_service_arrive(self):
        lab.wait_for(lambda: self.dan.resolves(f"www.shop.{CLUB}") == "192.0.2.7", "the linked page", 15)
        (self.ann.folder / "site").mkdir()
        (self.ann.folder / "site/index.html").write_text("our shop")
        self.ann.run("site", "publish", "site", f"site.shop.{CLUB}")
        self.ann.spawn("python3", "-m", "http.server", "9000", "-d", "site", stderr=subprocess.DEVNULL)
        self.ann.run("share", "9000", "--at", f"app.shop.{CLUB}", "--public")
        for name in ["site", "app"]:
            lab.wait_for(lambda name=name: self.dan.curl(f"http://{name}.shop.{CLUB}.localhost:8055/").text == "our shop", name, 15)

    def test_bad_streams_are_bounded(self):
        def open_stream(visitor, more=""):
            with self.caddy.network():
                stream = socket.create_connection(("127.0.0.1", 8056), 15)
            self.addCleanup(stream.close)
            stream.sendall(f"{UPGRADE}X-Forwarded-For: 192.0.2.{visitor}\r\n{more}\r\n".encode())
            return stream if b" 101 " in stream.recv(4096) else None

        self.assertIsNone(open_stream(1, "Origin: https://evil.example\r\n"))
        streams = list(filter(None, (open_stream(1) for _ in range(30))))
        self.assertEqual(len(streams), 16)
        # An oversized message, a message that never ends, and a flood of junk.
        for stream, data in zip(streams, [b"\x82\xfe\xff\xff\0\0\0\0", b"\x82\xf0\0", b"\x82\x81\0\0\0\0x" * 5000], strict=False):
            stream.sendall(data)
        streams += filter(None, (open_stream(2 + n % 12) for n in range(200)))

        self.assertEqual(self.dan.curl("https://club.example/").status, 200)
        self.assertEqual(self.caddy.resolves(f"www.{CLUB}"), "192.0.2.80")
        self.assertIn("over https://club.example", self.dan.says("peers"))
        # A stream that stays open fails the test with a timeout.
        for stream in streams:
            with contextlib.suppress(ConnectionResetError):
                while stream.recv(4096):
                    pass

    def test_they_go_on_without_one_gateway(self):
        self.caddy.daemon.kill()
        for home in [self.ben, self.cleo]:
            lab.wait_for(lambda home=home: "over https://node.example/djdns" in home.says("peers"), "the second address", 15)
        self.seal("second")

    def test_a_node_returns_to_udp(self):
        self.dan.allow("")
        lab.wait_for(lambda: "direct" in (said := self.dan.says("peers")) and "over https" not in said, "UDP", 70)

    def test_a_member_who_is_cut_off_is_told(self):
        self.cleo.allow("tcp dport 1")
        self.assertIn("no other machine has this yet", self.cleo.says("set", "--page", CLUB, "third", "A", "192.0.2.83"))
        lab.wait_for(lambda: "so changes stay on this machine" in self.cleo.says("status"), "the verdict")
        self.assertIn("works only on this network", self.cleo.says("invite", CLUB))

    def test_no_password_is_shown(self):
        for home in [self.ben, self.cleo]:
            shown = [home.says(*command.split()) for command in ["status", "peers", "logs", "config show", "config show --json"]]
            self.assertNotIn(campus.PASSWORD, " ".join(shown) + home.log.read_text())
        for mistake in ["proxy = http://u:{}@a", 'proxy = "ftp://u:{}@a"', 'prxy = "http://u:{}@a"', 'proxy = ["http://u:{}@a"]']:
            self.cleo.configure("[peers]\n" + mistake.format(campus.PASSWORD))
            self.assertNotIn(campus.PASSWORD, self.cleo.says("config", "check"))


if __name__ == "__main__":
    lab.main()
