"""A club, and a router that forgets soon, add little to the traffic of a reader. benches/readers.py measures whole days."""

import time

import lab
from popular import Crowd, Node


def peers(node):
    return {peer["key"] for peer in node.peers()["peers"]}


class Costs(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.crowd = Crowd(Node("ann"))
        cls.crowd.add_readers(["server"] * 9)
        cls.member, cls.mobile = cls.crowd.add_readers(["filter", "symmetric"])
        cls.mobile.forget_mappings_after(20)
        cls.friend = Node("ben", "filter")
        cls.club = lab.Club("ourclub", cls.member, cls.friend)

    def test_a_member_keeps_her_club_and_the_peers_of_a_reader(self):
        friend = self.friend.peers()["node"]
        lab.wait_for(lambda: friend in (keys := peers(self.member)) and len(keys) <= 6, "few peers", 240)
        self.club.change("set", "www", "A", "192.0.2.2")

    def test_she_calls_her_friend_again(self):
        self.friend.stop()
        self.member.stop()
        self.member.start()
        time.sleep(20)
        self.friend.start()
        lab.wait_for(lambda: self.friend.peers()["node"] in peers(self.member), "the friend", 30)

    def test_keep_alives_keep_the_mappings_of_a_forgetful_router(self):
        def is_quiet():
            before = self.mobile.interface_bytes()
            time.sleep(40)
            # The migrations of four connections take over 30 kB in this time.
            return self.mobile.interface_bytes() - before < 8000 and len(peers(self.mobile)) >= 4

        lab.wait_for(is_quiet, "keep-alives without migrations", 300)


if __name__ == "__main__":
    lab.main()
