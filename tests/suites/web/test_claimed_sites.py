"""The copies of sites at claimed names, which the hosts of the page above keep (W1, U1)."""

import os

import lab
from site_helpers import publish, wait_for_copy


class ClaimedSites(lab.Test):
    def test_hosts_copy_the_sites_that_fit(self):
        ann, cleo = lab.Home("ann", serve=None), lab.Home("cleo")
        (ann.folder / ".config/djdns").mkdir(parents=True)
        (ann.folder / ".config/djdns/djdns.toml").write_text('[content]\nsites-host-size = "1M"\n')
        ann.start()
        club = lab.Club("ourclub", ann, cleo)
        club.approve(cleo.json("name", "claim", "cleo.ourclub")["proposal"], cleo)

        small = publish(cleo, {"index.html": b"by cleo"}, "cleo.ourclub")
        large = publish(cleo, {"index.html": b"films", "film.mp4": os.urandom(2_000_000)}, "films.cleo.ourclub")
        wait_for_copy(ann, small)
        wait_for_copy(ann, large, "too large")

        cleo.stop()
        ann.stop()
        ann.start()
        self.assertEqual(ann.curl("http://cleo.ourclub.localhost:8055/").text, "by cleo")


lab.main()
