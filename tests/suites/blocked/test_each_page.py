"""Each of three clubs has one server, which only https reaches."""

import os
import re
import signal

import campus
import homes
import lab

CLUBS = ["ourchoir", "ourband", "ourteam"]
ONLY_WEB = "th dport { 53, 443 }"


class EachPage(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.servers = [campus.nginx_node(f"{name}.example") for name in CLUBS]
        cls.clubs = [lab.Club(name, server) for name, server in zip(CLUBS, cls.servers, strict=True)]
        cls.invitations = [club.members[0].run("page", "invite", club.name) for club in cls.clubs]
        for server in cls.servers:
            rule = "table inet web { chain in { type filter hook input priority 0; udp dport 31415 drop; }; }"
            homes.shell(f"nft '{rule}'", server.namespaces[-1])
        cls.dan = campus.Laptop("dan", cls.servers, ONLY_WEB, loss=0)

    def follow_all(self, home, address):
        for club in self.clubs:
            club.change("set", "www", "A", address)
        for name in CLUBS:
            lab.wait_for(lambda name=name: home.resolves(f"www.{name}") == address, f"the change of {name}", 20)

    def test_all_clubs_sync_from_a_closed_network(self):
        self.dan.start()
        for invitation in self.invitations:
            self.dan.run("join", invitation, "--only-follow")
        self.follow_all(self.dan, "192.0.2.1")
        self.assertNotIn(":4 ", self.dan.says("peers"))

        self.dan.stop()
        self.dan.start()
        self.follow_all(self.dan, "192.0.2.2")

    def test_a_peer_by_udp_hides_no_club(self):
        friend, home = lab.Home("friend"), campus.Machine("home", self.servers, "filter")
        home.start()
        home.run("connect", friend.ipv4)
        for invitation in self.invitations:
            home.run("join", invitation, "--only-follow")
        self.follow_all(home, "192.0.2.3")
        home.stop()
        friend.stop()

    def test_a_copy_and_a_file_need_no_udp_at_all(self):
        server, club = self.servers[0], self.clubs[0]
        server.run("page", "export", club.name, "--format", "bundle", "-o", "copy.page")
        song = os.urandom(2_000_000)
        (server.folder / "site").mkdir()
        (server.folder / "site/index.html").write_text("our choir")
        (server.folder / "site/song.bin").write_bytes(song)
        server.run("site", "publish", "site", f"site.{club.name}")

        home = campus.Machine("quiet", self.servers)
        rule = "table inet count { chain out { type filter hook output priority 0; oifname eth0 udp dport != 53 counter; }; }"
        homes.shell(f"nft '{rule}'", home.namespaces[-1])
        home.run("config", "set", "peers.udp", "false")
        home.start()
        home.run("page", "carry", server.folder / "copy.page")
        home.run("page", "join", club.name, club.id)

        lab.wait_for(lambda: home.curl(f"http://site.{club.name}.localhost:8055/song.bin").body == song, "the file", 30)
        self.assertIn("packets 0 ", homes.shell("nft list table inet count", home.namespaces[-1]))
        home.stop()

    def test_an_address_from_connect_outlasts_a_reload(self):
        server = self.servers[1]
        home = campus.Laptop("visitor", self.servers, ONLY_WEB, loss=0)
        home.start()
        home.run("connect", f"https://{server.domain}/djdns")

        home.run("config", "set", "peers.contact", f'["https://{self.servers[0].domain}/djdns"]')
        home.daemon.send_signal(signal.SIGHUP)
        lab.wait_for(lambda: home.way_to(self.servers[0]), "the new contact")

        server.stop()
        server.start()
        lab.wait_for(lambda: home.way_to(server), "the address from `connect`")
        home.stop()

    def test_an_invitation_has_the_gateway_on_the_founders_lan(self):
        founder = lab.Home("founder", "filter")
        club = lab.Club("ourhouse", founder)
        router = founder.namespaces[0]

        gateway = campus.Machine("gateway", kind=founder)
        homes.shell("nft delete table ip campus", router)
        gateway.configure('[gateway]\ndomain = "ourhouse.example"\npages = ["ourhouse"]\n')
        gateway.start()

        # The gateway's name leads to the router that both machines share.
        public = re.search(r"inet ([\d.]+)", homes.shell("ip -4 address show eth0", router))[1]
        founder.path("/etc/hosts").write_text(f"{public} ourhouse.example\n")
        club.follow(gateway)
        lab.wait_for(lambda: "WEB:ourhouse.example" in founder.run("page", "invite", club.name), "the gateway in the invitation")
        gateway.stop()
        founder.stop()

    def test_status_names_the_page_that_is_cut_off(self):
        self.assertNotIn("cut off", self.dan.says("status"))
        self.dan.allow(f"ip daddr != {self.servers[2].ipv4} {ONLY_WEB}")
        self.servers[2].stop()

        lab.wait_for(lambda: "https://ourteam.example" in self.dan.says("status").partition("ourteam is cut off")[2], "the verdict")
        self.assertNotIn("ourband is cut off", self.dan.says("status"))


if __name__ == "__main__":
    lab.main()
