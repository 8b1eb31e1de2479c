"""Members with the released version and with this version admit each other, vote, seal, and serve readers and sites. Then one is updated.

Needs DJDNS_RELEASED=PROGRAM.
"""

import json
import os
import pathlib
import unittest

import lab

RELEASED = os.environ.get("DJDNS_RELEASED")
CLUB = "ourclub"


class Computer(lab.Home):
    def __init__(self, name, is_released, host=None):
        """A machine with a host can reach only that host. No machine is a relay."""
        super().__init__(name, serve=None)
        self.host = host
        self.environment.update(PATH=f"{self.folder}:{self.environment['PATH']}", DJDNS_PEERS_RELAY="false")
        if is_released:
            (self.folder / "djdns").symlink_to(pathlib.Path(RELEASED).resolve())
        if host:
            rules = f'iifname "lo" accept; ip saddr {host.ipv4} accept; drop'
            self.execute("nft", f"table inet narrow {{ chain arriving {{ type filter hook input priority filter; {rules}; }}; }}")
        self.start()
        self.key = self.json("key", "new", name)["key"]

    def works(self, *words):
        return self.execute("djdns", *words, check=False).returncode == 0

    def report(self, *words):
        return json.loads(self.run(*words, "--json", check=False) or "{}")

    def wait_for(self, condition, what):
        lab.wait_for(condition, f"{what} at {self.name}'s", pause=0.5)

    def approve(self, proposal):
        self.wait_for(lambda: self.works("vote", CLUB, proposal), "the vote")

    def signs_with(self, count):
        """Whether the club has that many members, all of which have a signing machine."""
        page = self.report("page", "show", CLUB)
        return [bool(seat.get("voting_node")) for seat in page.get("roster", [])] == [True] * count and not page["open_operations"]

    def has_final(self, name, address):
        addresses = [answer["data"] for answer in self.report("resolve", name).get("answers", [])]
        return addresses == [address] and self.json("explain", name)["status"] == "sealed"

    def wait_for_site(self, name):
        self.wait_for(lambda: self.curl(f"http://{name}.localhost:8055/", "-m", "10").text == f"<h1>{name}</h1>", f"the site {name}")


@unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program")
class MixedClub(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.cleo = Computer("ann", is_released=True), Computer("cleo", is_released=True)
        cls.ben, cls.dan = Computer("ben", is_released=False), Computer("dan", is_released=False)
        cls.members = [cls.ann]
        cls.readers = [Computer("rita", is_released=True, host=cls.ben), Computer("rob", is_released=False, host=cls.ann)]

        # A seal needs 90 % of the power, so every final change has the signatures of all machines.
        rules = "--param", "seal_interval=1", "--param", "track2_bp=9000"
        cls.ann.run("page", "join", CLUB, cls.ann.json("page", "create", CLUB, "--participant", cls.ann.key, *rules)["page_id"])
        cls.ann.run("host", CLUB)

    def admit(self, host, newcomer):
        newcomer.run("join", host.json("invite", CLUB)["invitation"], "--name", newcomer.name)
        host.wait_for(lambda: newcomer.key in host.run("admit", CLUB, "--json"), f"{newcomer.name}'s request")
        proposal = host.json("admit", CLUB, newcomer.name)["admitted"][0]["operation"]
        for member in self.members:
            if member is not host:
                member.approve(proposal)

        self.members.append(newcomer)
        newcomer.wait_for(lambda: newcomer.works("host", CLUB), "the admission")
        for member in self.members:
            member.wait_for(lambda member=member: member.signs_with(len(self.members)), f"the seal of {newcomer.name}'s admission")

    def set_name(self, author, voter, name, address):
        voter.approve(author.json("set", name, address)["id"])
        for machine in self.members + self.readers:
            machine.wait_for(lambda machine=machine: machine.has_final(name, address), f"the final name {name}")

    def publish(self, author, voter):
        name = f"{author.name}.{CLUB}"
        (author.folder / "site").mkdir()
        (author.folder / "site/index.html").write_text(f"<h1>{name}</h1>")
        voter.approve(author.json("site", "publish", "site", name)["operation"]["id"])
        for machine in self.members + self.readers:
            machine.wait_for_site(name)

    def test_each_version_admits_the_other(self):
        self.admit(self.ann, self.ben)
        self.admit(self.ben, self.cleo)
        self.admit(self.cleo, self.dan)

    def test_names_become_final_for_members_and_readers(self):
        for reader in self.readers:
            reader.run("join", reader.host.json("invite", CLUB)["invitation"], "--only-follow")

        self.set_name(self.ann, self.dan, f"nas.{CLUB}", "192.0.2.101")
        self.set_name(self.ben, self.cleo, f"tv.{CLUB}", "192.0.2.102")

    def test_each_version_opens_the_sites_of_the_other(self):
        self.publish(self.cleo, self.ben)
        self.publish(self.dan, self.ann)

    def test_each_reader_has_had_only_the_other_version(self):
        for reader in self.readers:
            self.assertEqual({peer["key"] for peer in reader.peers()["peers"]}, {reader.host.peers()["node"]})

    def test_a_restart_updates_a_machine(self):
        cleo = self.cleo
        node = cleo.peers()["node"]
        (cleo.folder / "djdns").unlink()
        cleo.run("serve", "--restart")

        cleo.wait_for(lambda: cleo.works("status") and os.path.samefile(f"/proc/{cleo.json('status')['daemon']}/exe", lab.DJDNS), "the new program")
        self.assertEqual(cleo.peers()["node"], node)
        for name in f"cleo.{CLUB}", f"dan.{CLUB}":
            cleo.wait_for_site(name)
        self.set_name(cleo, self.ann, f"printer.{CLUB}", "192.0.2.103")

    def test_every_machine_has_the_whole_history(self):
        for machine in self.members + self.readers:
            machine.run("page", "verify", CLUB, "--full")


lab.main()
