"""Three hosts have twelve places for 48 readers, of whom 40 share one address."""

import time

import lab
from popular import PAGE, Crowd, Node, each

PLACES = 4
LINKED = ["alpha", "beta"]


class FullHosts(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.hosts = [Node(name, settings=f"[peers]\nmax-inbound = {PLACES}\n") for name in ["ann", "ben", "cat"]]
        cls.crowd = Crowd(*cls.hosts)

        # Only the hosts keep these pages, because their own machine goes off.
        eve = Node("eve")
        cls.crowd.fetch(eve)
        for name in LINKED:
            page = eve.json("found", f"{name}.{PAGE}", "--alone", "--name", "eve", "--zone", "-", input="www A 192.0.2.7")["page_id"]
            cls.crowd.change("set", name, "PAGE", page)
            for host in cls.hosts:
                lab.wait_for(lambda host=host, name=name: host.resolve(f"www.{name}.{PAGE}")[0], "the linked page")
        eve.stop()

        first, *_ = cls.crowd.add_readers(["filter", "server", "symmetric", "server", "filter", "server", "server", "filter", "server"])
        cls.crowd.add_readers([first] * 39)

    def readers_at(self, host):
        return sum(not peer["outbound"] for peer in host.peers()["peers"])

    def test_the_readers_move_on_to_other_readers(self):
        lab.wait_for(lambda: all(self.readers_at(host) <= PLACES for host in self.hosts), "the end of the visits", 120)

    def test_members_seal_and_every_reader_gets_the_change(self):
        self.assertLess(max(self.crowd.seal("192.0.2.2")), 5)

    def resolve_everywhere(self, name, at_once):
        def resolve(reader):
            started = time.monotonic()
            # A stub resolver repeats a failed query.
            while not (address := reader.resolve(f"www.{name}.{PAGE}")[0]) and time.monotonic() < started + 20:
                time.sleep(0.2)
            self.assertEqual(address, "192.0.2.7", reader.name)
            return time.monotonic() - started

        # The readers without a place come first, so that no other reader has the page.
        slowest = max(each(resolve, reversed(self.crowd.readers), at_once))
        print(f"{at_once} at once, the slowest reader took {slowest:.1f} s")
        self.assertLess(slowest, 5)

    def test_each_reader_resolves_a_cold_linked_name(self):
        self.resolve_everywhere("alpha", at_once=1)

    def test_many_readers_do_so_at_once(self):
        self.test_the_readers_move_on_to_other_readers()
        self.resolve_everywhere("beta", at_once=24)


if __name__ == "__main__":
    lab.main()
