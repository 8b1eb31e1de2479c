"""`djdns connect` calls an address at once, also while the daemon calls the same node by itself."""

import time

import lab


class Connect(lab.Test):
    def test_a_node_that_is_connected_by_ipv6_is_found_at_its_ipv4_address(self):
        ann, ben, zoe = lab.Home("ann"), lab.Home("ben"), lab.Home("zoe")
        lab.Club("ourclub", ann, ben).follow(zoe)
        zoe.stop()

        # The two calls race, so one start proves little. The pauses keep Ben within Ann's limit for handshakes.
        for start in range(36):
            ben.stop()
            ben.start()
            self.assertIn(ann.peers()["node"], ben.run("connect", ann.ipv4))
            time.sleep(4 if start % 3 == 2 else 0)


lab.main()
