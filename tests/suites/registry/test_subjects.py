"""Cards name the person whose wish a change is, keep one id, and say who or what they wait for. A change needs two of four moderators."""

import re

import lab
from nodes import wait_for

PAGE = "registry"


def read(home, *words):
    """Both outputs of a command, on one line."""
    done = home.execute("djdns", *words, check=False)
    return " ".join((done.stdout + done.stderr).split())


def wait_to_read(home, text, *words):
    wait_for(lambda: text in read(home, *words), f"{text!r} in {words} at {home.name}'s")
    return read(home, *words)


class Subjects(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo, cls.dan = moderators = [lab.Home(name) for name in ("ann", "ben", "cleo", "dan")]
        cls.club = lab.Club(PAGE, *moderators)
        cls.zoe, cls.reader = lab.Home("zoe"), lab.Home("reader")
        cls.club.follow(cls.zoe)
        cls.club.follow(cls.reader)
        cls.zoe.run("key", "new", "zoe")

    def ask(self, name):
        """Zoe's request, once Ann and Ben have it: its short id, and her key as cards begin it."""
        request = self.zoe.run("request", PAGE, "set", name, "A", "192.0.2.7", "-q")[:8]
        for home in (self.ann, self.ben):
            wait_to_read(home, request, "inbox")
        return request, self.zoe.json("request", "status", request)["author"].removeprefix("did:key:")[:8]

    def test_a_request_keeps_its_person_and_its_id(self):
        request, zoe = self.ask("shop")
        approved = self.ann.execute("djdns", "vote", request).stderr
        card = wait_to_read(self.ben, "ann agreed", "inbox")
        for text in (approved, card, read(self.ben, "proposals", PAGE), read(self.ben, "status")):
            self.assertRegex(" ".join(text.split()), rf"{zoe}\S* wants shop\.{PAGE} to point")
            self.assertEqual(set(re.findall(r"\b[0-9a-f]{8}\b", text)), {request}, text)

        batch = self.ben.json("proposals", PAGE)["batches"][0]
        self.assertTrue(batch["request"].startswith(request) and zoe in batch["requester"], batch)
        self.assertIn(request, read(self.ben, "inbox", batch["id"]))

        self.ben.run("vote", request)
        for words in (("inbox", request), ("explain", f"shop.{PAGE}")):
            self.assertRegex(wait_to_read(self.ben, f"{request} is final", *words), rf"{zoe}\S* made shop")
        self.assertRegex(read(self.ben, "page", "history", PAGE), rf"{zoe}\S* made shop")

        # A machine that never had the request has only Ann's word for it.
        card = wait_to_read(self.reader, f"{request} is final", "inbox", request)
        self.assertRegex(card, rf"According to ann, {zoe}\S* made shop")

    def test_a_batch_names_its_requesters(self):
        self.zoe.run("key", "new", "max")
        requests = [self.zoe.run("request", PAGE, "set", who, "A", "192.0.2.8", "--as", who, "-q")[:8] for who in ("zoe", "max")]
        for request in requests:
            for home in (self.ann, self.ben):
                wait_to_read(home, request, "inbox")

        batch = self.ann.run("requests", PAGE, *requests, "--approve", "--yes", "-q").split()[0]
        card = wait_to_read(self.ben, "ann agreed", "inbox")
        self.assertRegex(card, rf"z6Mk\S+ and z6Mk\S+ want to make 4 changes.* {batch[:8]} is open")
        self.club.approve(batch)

    def test_a_lender_is_not_asked_for_her_vote(self):
        self.dan.run("delegate", PAGE, "--to", "cleo", "--yes")
        wait_to_read(self.ann, "cleo", "people", PAGE)
        proposal = self.ann.run("set", f"wiki.{PAGE}", "192.0.2.9", "-q")

        def list_awaited():
            awaited = re.search(r"is needed, from ([^.]*)\.", read(self.ann, "inbox", proposal))
            return set(awaited[1].split(" or ")) if awaited else None

        wait_for(lambda: list_awaited() == {"ben", "cleo"}, "only the members who vote themselves")
        self.club.approve(proposal)
        wait_to_read(self.ann, "is final", "inbox", proposal)

    def test_a_waiting_change_says_what_it_waits_for(self):
        self.cleo.stop()
        self.dan.stop()
        first = self.club.approve(self.ann.run("set", f"nas.{PAGE}", "192.0.2.1", "-q"))

        def list_machines():
            awaited = re.search(r"They wait for (\w+'s(?:(?:,| or) \w+'s)*) machine", read(self.ann, "proposals", PAGE))
            return set(re.findall(r"(\w+)'s", awaited[1])) if awaited else set()

        wait_for(list_machines, "the machines that are missing")
        self.assertLessEqual(list_machines(), {"cleo", "dan"})

        second = self.club.approve(self.ann.run("set", f"nas.{PAGE}", "192.0.2.2", "-q"))
        self.ben.run("vote", first, "--withdraw")
        card = read(self.ben, "inbox", second)
        self.assertIn(f"It waits for ann's proposal to make nas.{PAGE} point to 192.0.2.1 ({first[:8]}), which still needs votes.", card)
        self.assertIn(f"{second[:8]} waits for an earlier change", card)

    def test_status_reads_the_settings_once(self):
        settings = self.ann.folder / "settings.toml"
        settings.write_text("")
        trace = self.ann.execute("strace", "-f", "-e", "trace=openat", "djdns", "--config", settings, "status", check=False).stderr
        self.assertEqual(trace.count(f'"{settings}"'), 1)


lab.main()
