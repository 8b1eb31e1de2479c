"""Four communities and a reader follow the guide's page about a hierarchy. Then all hosts vanish for 60 days."""

import collections
import os
import pathlib

import dns.flags
import dns.message
import dns.query
import homes
import lab
from communities import HOSTS, large_zone, wait_for_proposal
from reader import HIERARCHY, Reader

NSD = """server:
  ip-address: 10.53.0.2
  username: ""
  zonesdir: "{folder}"
remote-control:
  control-enable: no
zone:
  name: n0.mesh
  zonefile: n0.zone
"""


def mesh_zone():
    if path := os.environ.get("MESH_ZONE"):
        return pathlib.Path(path).read_text()
    return "".join(f"n{n}.mesh. 900 NS ns.n{n}.mesh.\nns.n{n}.mesh. 900 A 10.53.{n // 200}.{n % 200 + 2}\n" for n in range(1000))


ZONES = {
    ("cleo", "ct.zone"): "www.ct. 900 A 192.0.2.1\n" + large_zone("ct"),
    ("eve", "ff.zone"): "brickwindows.ff.ct. 900 A 192.0.2.42\n" + large_zone("ff.ct"),
    ("max", "mesh.zone"): mesh_zone(),
}


def start_delegated_server():
    server = lab.Home("n0", serve=None)
    server.execute("ip", "address", "add", "10.53.0.2/32", "dev", "lo")
    homes.shell(f"ip route add 10.53.0.2 via {server.ipv4}")

    (server.folder / "n0.zone").write_text("$TTL 60\n@ SOA ns a 1 60 60 60 60\n@ NS ns\nns A 10.53.0.2\nwww A 192.0.2.80\n")
    (server.folder / "nsd.conf").write_text(NSD.format(folder=server.folder))
    server.spawn("nsd", "-d", "-c", "nsd.conf", "-P", "pid")


class Guide(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.reader = Reader()
        cls.friends = cls.reader.friends
        for name in (*HOSTS, "zoe"):
            cls.friends.install(name)
        for (name, file), zone in ZONES.items():
            (cls.friends.homes[name].folder / file).write_text(zone)

        cls.zoe = cls.friends.homes["zoe"]
        start_delegated_server()

    def getent(self, name):
        return self.zoe.execute("getent", "hosts", name, check=False).stdout.partition(" ")[0]

    def listed(self, field):
        return {row["name"]: row[field] for row in self.zoe.json("page", "list", "--tree")["pages"]}

    def test_the_page_works_with_at_most_four_commands_a_person(self):
        self.reader.follow(HIERARCHY)

        counts = collections.Counter(one.home.name for one in self.friends.all_terminals if one.command.startswith("djdns "))
        self.assertLessEqual(max(counts.values()), 4, counts)

    def test_programs_find_names_at_all_levels(self):
        self.friends.run("ann", "djdns set www.commons A 192.0.2.9 --page .")
        wait_for_proposal(self.friends, "ben", ".")
        self.friends.approve("ben")
        lab.wait_for(lambda: self.getent("www.commons") == "192.0.2.9", "the root's name")

        self.assertEqual(self.getent("www.ct"), "192.0.2.1")
        self.assertEqual(self.getent("www.n0.mesh"), "192.0.2.80")
        self.assertEqual(self.listed("stored"), dict.fromkeys([".", "ct.", "ff.ct.", "mesh."], "whole"))

    def test_every_name_resolves_after_60_days_without_any_host(self):
        for name in HOSTS:
            homes.shell(f"ip link set to-{self.friends.homes[name].namespaces[0]} down")
        self.friends.clock.write_text(str(self.friends.ahead + 60 * 86400))
        self.friends.restart("zoe")

        self.assertEqual([self.getent(name) for name in ("www.commons", "www.ct", "brickwindows.ff.ct")], ["192.0.2.9", "192.0.2.1", "192.0.2.42"])
        self.assertEqual(set(self.listed("fresh").values()), {False})

        records = [line.split(None, 3) for zone in ZONES.values() for line in zone.splitlines()]
        with self.zoe.network():
            for name, _, kind, data in records:
                # Without recursion, a delegation is answered from the page too.
                query = dns.message.make_query(name, kind, use_edns=0, flags=0 if name.endswith(".mesh.") else dns.flags.RD)
                response = dns.query.udp(query, "127.0.0.1", timeout=5)
                self.assertIn("rcode NOERROR", response.to_text())
                is_glue = name.endswith(".mesh.") and kind in ("A", "AAAA") and not response.flags & dns.flags.AA
                self.assertIn(" NS " if is_glue else data, response.to_text())


lab.main()
