"""Approving a request changes only what was requested."""

import lab
from people import Person


class Requests(lab.Test):
    def test_a_second_request_keeps_the_first(self):
        home = lab.Home("ann")
        lab.Club("ourclub", home)
        keys = {"DJDNS_KEYS": str(home.folder / "other-keys")}
        home.run("key", "new", "zoe", env=keys)
        home.run("request", "ourclub", "set", "shop", "A", "192.0.2.7", env=keys)
        home.run("request", "ourclub", "set", "shop", "TXT", "hello", "--words", "For my shop", env=keys)
        ann = Person(home)
        ann.click("Votes")
        ann.click("Propose it", near="192.0.2.7")
        lab.wait_for(lambda: "192.0.2.7" in home.run("page", "export", "ourclub"), "the address")
        ann.click("Votes")
        ann.sees("For my shop")
        for words in ("edit:", "remove"):
            self.assertNotIn(words, ann.text)
        ann.click("Propose it", near="For my shop")
        lab.wait_for(lambda: "hello" in home.run("page", "export", "ourclub"), "the text")
        self.assertIn("192.0.2.7", home.run("page", "export", "ourclub"))
        self.assertNotIn("waiting", home.run("requests", "ourclub"))


lab.main()
