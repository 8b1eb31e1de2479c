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
        proposal = hosts[0].run("propose", LINKED, "set", "www", "A", address, "-q")

        def is_sealed():
            for voter in hosts[1:]:
                voter.run("vote", LINKED, proposal, check=False)
            return hosts[0].resolve(f"www.{LINKED}") == (address, True)

        lab.wait_for(is_sealed, "the seal", 120)

    def hosts_of(self, reader):
        peers = {peer["key"] for peer in reader.peers()["peers"]}
        return [host for host in self.hosts if host.peers()["node"] in peers]

    def check_leaves(self, name, is_light, address):
        # The reader meets the only host that is on.
        stuck, *others = self.hosts
        for host in others:
            host.stop()
        reader = self.node(name, "filter")
        self.addCleanup(reader.stop)
        self.crowd.fetch(reader)
        if is_light:
            reader.run("page", "follow", self.club.id, "--light")
        lab.wait_for(lambda: reader.resolve(f"www.{LINKED}")[1], "the linked page")
        self.assertEqual("light copy" in reader.run("page", "list"), is_light)

        # Her calls to the other hosts have to end before these return.
        time.sleep(40)
        for host in others:
            host.start()
        # The parent's host keeps small subpages, and would pass the change on.
        for source in [stuck, self.crowd.members[0]]:
            source.run("page", "follow", LINKED, "--paused")
            self.addCleanup(source.run, "page", "follow", LINKED, "--live")
        self.set_address(address, others)
        self.assertLessEqual(set(self.hosts_of(reader)), {stuck})
        self.assertNotEqual(reader.resolve(f"www.{LINKED}")[0], address)

        # The hourly check follows the monotonic clock. But a stale page is checked at once.
        self.clock.write_text(str(int(self.clock.read_text()) + 25 * HOUR))
        lab.wait_for(lambda: reader.resolve(f"www.{LINKED}") == (address, True), "the new address", 300)

        # She keeps a host that goes on.
        time.sleep(20)
        self.set_address("192.0.2.7", others)
        lab.wait_for(lambda: reader.resolve(f"www.{LINKED}") == ("192.0.2.7", True), "the next change", 90)

    def test_a_whole_copy_leaves(self):
        self.check_leaves("wanda", False, "192.0.2.8")

    def test_a_light_copy_leaves(self):
        self.check_leaves("lisa", True, "192.0.2.9")


if __name__ == "__main__":
    lab.main()
