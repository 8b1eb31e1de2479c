"""A reader of a linked page leaves a host that has stopped following it, without the DHT."""

import pathlib
import subprocess
import time

import lab
import nodes
from popular import PAGE, Crowd, Node

WITHOUT_DHT = '[peers]\ndht = "off"\n'
LINKED = f"club.{PAGE}"
HOUR = 3600


class StuckHost(lab.Test):
    @classmethod
    def node(cls, name, kind="server"):
        return Node(name, kind, WITHOUT_DHT, environment=cls.environment)

    @classmethod
    def setUpClass(cls):
        scratch = pathlib.Path(lab.world().scratch)
        cls.clock = scratch / "clock"
        cls.clock.write_text("0")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", scratch / "clock.so", nodes.ROOT / "tests/support/clock.c"], check=True)
        cls.environment = {"DJDNS_TEST_CLOCK": str(cls.clock), "LD_PRELOAD": str(scratch / "clock.so")}

        # The parent gives a reader all the peers that she needs, so she keeps only one host of the linked page.
        cls.crowd = Crowd(cls.node("top"))
        cls.crowd.add_readers(["server"] * 4, settings=WITHOUT_DHT, environment=cls.environment)

        cls.hosts = [cls.node(name, "filter") for name in ["ann", "ben", "cat", "dan"]]
        for host in cls.hosts:
            cls.crowd.fetch(host)
        cls.club = lab.Club(LINKED, *cls.hosts)
        cls.crowd.change("set", "club", "PAGE", cls.club.id)
        cls.set_address("192.0.2.7", cls.hosts)

    @classmethod
    def set_address(cls, address, hosts):
        proposal = hosts[0].run("set", "--page", LINKED, "www", "A", address, "-q")

        def is_sealed():
            for voter in hosts[1:]:
                voter.run("vote", LINKED, proposal, check=False)
            return hosts[0].resolve(f"www.{LINKED}") == (address, True)

        lab.wait_for(is_sealed, "the seal", 120)

    def hosts_of(self, reader):
        peers = {peer["key"] for peer in reader.peers()["peers"]}
        return [host for host in self.hosts if host.peers()["node"] in peers]

    def wait_for(self, readers, address, what, seconds):
        for reader in readers:
            lab.wait_for(lambda reader=reader: reader.resolve(f"www.{LINKED}") == (address, True), f"{what} at {reader.name}", seconds)

    def test_a_whole_and_a_light_copy_leave(self):
        # The readers meet the only host that is on. Each has to find another host by herself.
        stuck, *others = self.hosts
        for host in others:
            host.stop()
        whole, light = readers = [self.node(name, "filter") for name in ["wanda", "lisa"]]
        whole.block(light)
        light.block(whole)
        for reader in readers:
            self.crowd.fetch(reader)
        light.run("page", "follow", self.club.id, "--light")
        self.wait_for(readers, "192.0.2.7", "the linked page", 60)
        self.assertEqual(["light copy" in reader.run("page", "list") for reader in readers], [False, True])

        # Their calls to the other hosts have to end before these return.
        time.sleep(40)
        for host in others:
            host.start()
        # A host ignores --paused. At this rate it fetches nothing before the test ends.
        stuck.run("page", "follow", LINKED, "--max-rate", "1")
        # The parent's host keeps small subpages, and would pass the change on.
        self.crowd.members[0].run("page", "follow", LINKED, "--paused")
        self.set_address("192.0.2.8", others)
        for reader in readers:
            self.assertLessEqual(set(self.hosts_of(reader)), {stuck})
            self.assertEqual(reader.resolve(f"www.{LINKED}")[0], "192.0.2.7")

        # The hourly check follows the monotonic clock. But a stale page is checked at once.
        self.clock.write_text(str(25 * HOUR))
        for reader in readers:
            reader.resolve(f"www.{LINKED}")
        self.wait_for(readers, "192.0.2.8", "the new address", 300)

        # Each reader stays connected to a host that still gets new seals.
        time.sleep(20)
        self.set_address("192.0.2.9", others)
        self.wait_for(readers, "192.0.2.9", "the next change", 90)
        for reader in readers:
            self.assertTrue(set(self.hosts_of(reader)) & set(others), reader.name)


if __name__ == "__main__":
    lab.main()
