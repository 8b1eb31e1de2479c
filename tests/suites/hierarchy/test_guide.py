"""Four communities and a reader follow the guide's page about a hierarchy. Then all hosts vanish for 60 days."""

import collections
import os
import pathlib
import sys

import dns.flags
import dns.message
import dns.query
import homes
import lab

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "guide"))
from friends import PERSON, event
from reader import HIERARCHY, Reader

MEMBERS = {".": ("ann", "ben"), "ct": ("cleo", "dan"), "ff.ct": ("eve", "fay"), "mesh": ("max",)}
HOSTS = [name for names in MEMBERS.values() for name in names]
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


def large_zone(page):
    """A zone that is too large for the parent's hosts to keep."""
    return "".join(f'n{n}.{page}. 900 TXT "name number {n}, which its community has described at some length"\n' for n in range(4000))


def mesh_zone():
    if path := os.environ.get("MESH_ZONE"):
        return pathlib.Path(path).read_text()
    return "".join(f"n{n}.mesh. 900 NS ns.n{n}.mesh.\nns.n{n}.mesh. 900 A 10.53.{n // 200}.{n % 200 + 2}\n" for n in range(1000))


ZONES = {
    ("cleo", "ct.zone"): "www.ct. 900 A 192.0.2.1\n" + large_zone("ct"),
    ("eve", "ff.zone"): "brickwindows.ff.ct. 900 A 192.0.2.42\n" + large_zone("ff.ct"),
    ("max", "mesh.zone"): mesh_zone(),
}


@event(r'the founding of "(\S+)" ends')
def end_founding(friends, page):
    founder = friends.terminals[MEMBERS[page][0]]
    assert founder.wait() == 0, str(founder)

    def has_equal_votes(name):
        roster = friends.homes[name].json("page", "show", page)["roster"]
        return [(seat["power"], bool(seat["node"])) for seat in roster] == [(1, True)] * 2

    friends.wait_for_seal(lambda: all(map(has_equal_votes, MEMBERS[page])), f"equal votes in {page}")


@event(rf'({PERSON}) has (\d) requests? for "(\S+)"')
def wait_for_requests(friends, name, count, page):
    lab.wait_for(lambda: len(friends.homes[name].json("requests", page)["petitions"]) == int(count), f"the requests at {name}'s")


@event(rf'({PERSON}) has a proposal for "(\S+)"')
def wait_for_proposal(friends, name, page):
    lab.wait_for(lambda: f"djdns vote {page} " in friends.homes[name].run("inbox"), f"the proposal at {name}'s")


@event(f"({PERSON}) makes djdns the nameserver")
def enable_nameserver(friends, name):
    friends.run(name, 'sudo setcap cap_net_bind_service=+ep "$(command -v djdns)"')
    friends.restart(name)
    friends.run(name, 'sudo "$(command -v djdns)" system enable')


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
        self.friends.run("ann", "djdns propose . set www.commons A 192.0.2.9")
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
