"""The gateway has no key, and still serves and carries the club's sites while the laptops are off, and relays between homes."""

import lab
from gateway import App, Gateway, url
from site_helpers import FILM, publish, wait_for_copy


class Mailbox(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann", "filter")
        cls.club = lab.Club("ourclub", cls.ann)
        cls.gateway = Gateway(cls.club)
        cls.gateway.open()
        cls.ben = lab.Home("ben", "symmetric")
        cls.ben.run("join", cls.gateway.home.run("page", "invite", "ourclub"), "--only-follow")

    def test_two_homes_meet_through_the_gateway(self):
        App(self.ann, 8096)
        self.ann.run("share", 8096, "--at", "wiki.ourclub", "--public")
        lab.wait_for(lambda: self.ben.curl("http://wiki.ourclub.localhost:8055/").status == 200, "the service at ben's")
        routes = {route["key"]: route["relay"] for route in self.ben.peers()["routes"]}
        self.assertEqual(routes[self.ann.peers()["node"]], self.gateway.home.peers()["node"])

    def test_a_site_outlasts_its_publishers_laptop(self):
        self.ben.stop()
        published = publish(self.ann, {"index.html": b"<title>Our club</title>", "film.mp4": FILM})
        wait_for_copy(self.gateway.home, published)
        self.ann.stop()
        self.assertEqual(self.gateway.phone("phone").curl(url("www", "/film.mp4")).body, FILM)
        self.ben.start()
        lab.wait_for(lambda: self.ben.curl("http://www.ourclub.localhost:8055/film.mp4").body == FILM, "the site at ben's")


lab.main()
