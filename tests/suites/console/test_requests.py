"""Approving a request changes only what was requested, and a moderator decides many requests at once."""

import lab
from people import Person


class Requests(lab.Test):
    def test_a_second_request_includes_the_first(self):
        home = lab.Home("ann")
        lab.Club("ourclub", home)
        keys = {"DJDNS_KEYS": str(home.folder / "other-keys")}
        home.run("key", "new", "zoe", env=keys)
        home.run("request", "ourclub", "set", "shop", "A", "192.0.2.7", env=keys)
        home.run("request", "ourclub", "set", "shop", "TXT", "hello", "--words", "For my shop", env=keys)
        ann = Person(home)
        ann.click("Votes")
        ann.sees("For my shop", "192.0.2.7")
        for words in ("edit:", "remove"):
            self.assertNotIn(words, ann.text)
        ann.click("Propose it", near="For my shop")
        lab.wait_for(lambda: "hello" in home.run("page", "export", "ourclub"), "the text")
        self.assertIn("192.0.2.7", home.run("page", "export", "ourclub"))
        self.assertNotIn("waiting", home.run("requests", "ourclub"))

    def test_a_person_without_a_vote_corrects_her_request(self):
        home, second = lab.Home("eva"), lab.Home("zoe")
        club = lab.Club("choir", home)
        club.follow(second)
        second.run("key", "new", "zoe")
        zoe = Person(second)
        zoe.go("page?id=choir&show=add")
        zoe.type("Name", "shop")
        zoe.type("IP address", "192.0.2.66")
        zoe.click("Request the name")
        zoe.sees("You asked")
        zoe.go("inbox")
        zoe.click("Correct this request")
        zoe.type("IP address", "192.0.2.7")
        zoe.click("Add a record")
        zoe.type("IP address", "2001:db8::7", near="Such as 192.168")
        zoe.click("Request the change")
        zoe.sees("You asked")
        zoe.go("inbox")
        zoe.sees("replaced by your later change")

        is_last = lambda rows: len(rows) == 1 and "2001:db8::7" in "".join(rows[0]["diff"])
        lab.wait_for(lambda: is_last(home.json("requests", "choir")["petitions"]), "the last request")
        home.run("requests", "choir", "--approve", "--yes")
        zoe.sees("Granted")
        addresses = [line.split()[-1] for line in home.run("page", "export", "choir").splitlines() if line.startswith("shop\t")]
        self.assertEqual(addresses, ["192.0.2.7", "2001:db8::7"])

    def test_one_click_decides_many_requests(self):
        home, second = lab.Home("cleo"), lab.Home("dan")
        club = lab.Club("registry", home, second)
        for name, words in (("shop", "For my bakery"), ("blog", "<b>Poems</b>"), ("poker", "Best casino")):
            keys = {"DJDNS_KEYS": str(home.folder / name)}
            home.run("key", "new", name, env=keys)
            below = ("--and", f"set www.{name} CNAME {name}")
            home.run("request", "registry", "set", name, "A", "192.0.2.7", *below, "--words", words, env=keys)
        cleo = Person(home, width=390)
        cleo.click("Votes")
        cleo.click("Decide 3 requests together")
        cleo.sees("new name: 3", "<b>Poems</b>")
        self.assertEqual(cleo.faults(), [])
        cleo.screenshot("requests")
        cleo.type("Name, address or words", "casino")
        cleo.click("Filter")
        cleo.no_longer_sees("For my bakery")
        cleo.click("Refuse the selected")
        cleo.sees("Enter a reason")
        cleo.type("Reason", "No gambling")
        cleo.click("Refuse the selected")
        cleo.sees("You refused 1 request", "For my bakery")
        cleo.click("Approve the selected")
        cleo.sees("You approved 2 requests", "No request waits")

        (batch,) = home.json("proposals", "registry")["batches"]
        lab.wait_for(lambda: "For my bakery" in second.run("inbox") and "Poems" in second.run("proposals", "registry"), "the batch")
        dan = Person(second)
        dan.click("Votes")
        dan.sees("for shop.registry and www.shop.registry", "For my bakery", "as the owner of shop.registry")
        club.approve(batch["id"])
        lab.wait_for(lambda: not home.json("proposals", "registry")["batches"], "the seal")
        cleo.go(f"page?id={club.id}&show=history")
        cleo.sees("signature checked", "For my bakery", "and dan agreed")

        home.run("request", "registry", "set", "shop", "A", "192.0.2.66", env=keys)
        cleo.go("inbox")
        cleo.sees("This request is not from the owner")
        cleo.go(f"page?id={club.id}&show=name&name=shop")
        cleo.click("Also remove 1 name below it: www.shop")
        cleo.click("Propose the removal")
        cleo.sees("You proposed")
        lab.wait_for(lambda: "remove www.shop.registry" in second.run("inbox"), "the removal")


lab.main()
