"""Readers keep few peers, and still get every change while hosts and other readers come and go."""

import statistics

import lab
from popular import PAGE, Crowd, Node


class ComingAndGoing(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.hosts = [Node(name) for name in ["ann", "ben", "cat"]]
        cls.crowd = Crowd(*cls.hosts)
        cls.reachable = cls.crowd.add_readers(["server"] * 4)
        cls.at_home = cls.crowd.add_readers(["filter", "symmetric", "filter"] * 4)

    def peer_keys(self, node):
        return {peer["key"] for peer in node.peers()["peers"]}

    def test_readers_keep_four_peers_and_spread_over_the_hosts(self):
        def median():
            return statistics.median(len(self.peer_keys(reader)) for reader in self.at_home)

        lab.wait_for(lambda: median() <= 4, "four peers", 180)

        readers = {reader.peers()["node"] for reader in self.crowd.readers}
        shares = [len(readers & self.peer_keys(host)) for host in self.hosts]
        self.assertLess(max(shares), len(readers), shares)
        self.assertLess(max(self.crowd.seal("192.0.2.2")), 5)

    def test_vanished_sources_are_replaced(self):
        gone = {reader.peers()["node"] for reader in self.reachable[:2]}
        for reader in self.reachable[:2]:
            reader.daemon.kill()
            self.crowd.readers.remove(reader)

        for reader in self.at_home:
            lab.wait_for(lambda reader=reader: len(keys := self.peer_keys(reader)) >= 4 and not keys & gone, "new sources", 120)
        self.assertLess(max(self.crowd.seal("192.0.2.4")), 5)

    def test_readers_find_the_hosts_after_an_outage(self):
        for host in self.hosts:
            host.stop()
        self.assertEqual(self.at_home[0].resolve(f"www.{PAGE}")[0], "192.0.2.4")

        for host in self.hosts:
            host.start()
        self.assertLess(max(self.crowd.seal("192.0.2.5")), 30)


if __name__ == "__main__":
    lab.main()
