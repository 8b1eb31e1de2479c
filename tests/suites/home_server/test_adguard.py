"""The household's DNS server is AdGuard Home, which drops the query for its version. adguard.py stands in for it."""

import pathlib
import re

import household
from household import NAS, PUBLIC, ROUTER, SERVER, laptop_finds

UPSTREAMS = "/srv/upstreams"


class AdGuardHome(household.Test):
    @classmethod
    def setUpClass(cls):
        cls.server = server = household.Server(nameserver="127.0.0.1")
        server.write("/srv/adguard.py", pathlib.Path("adguard.py").read_text())
        server.write(UPSTREAMS, f"{ROUTER}:53\n")
        server.write("/etc/systemd/system/filter.service", f"[Service]\nExecStart=python3 /srv/adguard.py {UPSTREAMS}\n")
        server.prepare("systemctl add-wants multi-user.target filter.service")

        server.boot().install_program()
        household.wait_for(lambda: laptop_finds("*.example.com"), "the household's server")
        server.run("serve", "--background")
        server.found()

    def test_it_is_named_and_keeps_its_port(self):
        self.assertIn("AdGuard Home has port 53", self.server.type("djdns system enable"))

        status = self.server.run("status")
        self.assertIn("AdGuard Home has port 53", status)
        self.assertIn("A container reaches that address only", status)
        self.assertNotIn("127.0.0.1:53`", status)

    def test_the_printed_line_works(self):
        line = re.search(r"\[/\S+", self.server.run("status"))[0]
        self.server.write(UPSTREAMS, f"{line}\n{ROUTER}:53\n")

        self.assertEqual([laptop_finds("nas.ourclub"), laptop_finds("*.example.com")], [NAS, PUBLIC])
        self.assertIn("all is well", self.server.run("status"))

    def test_https_leaves_the_households_addresses(self):
        self.server.sh("mkdir site && echo 'our club' > site/index.html")
        self.server.sh("djdns site publish site www.ourclub && djdns site publish site films.ourclub")
        self.server.run("set", "films.ourclub", SERVER)

        self.assertIn("They keep that address", self.server.type("djdns system https ourclub"))
        self.assertEqual(laptop_finds("films.ourclub"), SERVER)
        self.assertEqual(self.server.curl("https://www.ourclub/").text.strip(), "our club")
        self.assertIn("all is well", self.server.run("status"))

    def test_many_domains_and_a_refused_one(self):
        for name in ["chess_club", *(f"village{number}" for number in range(25))]:
            page = self.server.run("page", "create", name, "--participant", "demo:alice", "-q")
            self.server.run("page", "join", name, page)

        # The service lists a new page up to a second later.
        household.wait_for(lambda: "/village24/" in self.server.run("status"), "the last page in the line")
        status = self.server.run("status")
        self.assertIn("The line leaves out chess_club", status)
        line = re.findall(r"\[/\S+", status)[0]
        self.assertNotIn("_", line)

        self.server.write(UPSTREAMS, f"{line}\n{ROUTER}:53\n")
        self.assertNotIn("does not find", self.server.run("status"))

    def test_a_stopped_server_is_reported(self):
        self.server.sh("sudo systemctl stop filter")
        self.assertIn("the DNS server that had port 53 does not answer", self.server.run("status"))


household.main()
