"""A page with two histories: a reader chooses one by its seal, or by the invitation of a member whom she trusts."""

import lab
from histories import History, Key, address
from people import Person, look_at

FIRST, SECOND = "192.0.2.1", "192.0.2.2"


class Forks(lab.Test):
    @classmethod
    def setUpClass(cls):
        ann = Key.named("ann")
        cls.first = History.found("ourclub", {ann: 1})
        cls.first.seal(cls.first.presence(ann))
        cls.common, cls.second = cls.first.copy(), cls.first.copy()
        cls.first.decide(cls.first.set_entry(ann, "www", address(FIRST)), ann)
        cls.second.decide(cls.second.set_entry(ann, "www", address(SECOND)), ann)

    def reader(self, name, *histories):
        """A home that uses the first history, and has seen the others."""
        home = lab.Home(name)
        self.addCleanup(home.stop)
        for number, history in enumerate(histories):
            (home.folder / "carried").write_bytes(history.bundle())
            home.run("page", "carry", "carried", check=number == 0)
            if number == 0:
                home.run("page", "join", "ourclub", history.id.hex())
        return home

    def open_fork(self, home):
        person = Person(home)
        self.addCleanup(person.leave)
        person.click("Choose a history")
        person.sees("ourclub has two histories", "The history on this machine", "The other history")
        return person

    def wait_for_address(self, person, expected):
        lab.wait_for(lambda: expected in person.home.run("page", "export", "ourclub", check=False), f"{expected} at {person.name}'s")

    def test_the_history_on_this_machine_is_kept(self):
        zoe = self.open_fork(self.reader("zoe", self.first, self.second))
        look_at(zoe, "fork")
        zoe.click("Keep", near="The history on this machine")
        zoe.sees("ourclub continues with the history")
        self.assertNotIn("Choose a history", zoe.text)
        self.assertIn(FIRST, zoe.home.run("page", "export", "ourclub"))

    def test_the_other_history_is_fetched(self):
        kim = self.open_fork(self.reader("kim", self.first, self.second))
        kim.type("Invitation", self.reader("eve", self.common).run("page", "invite", "ourclub"))
        kim.click("Use that member's history")
        kim.sees("fits both histories")
        kim.click("Keep", near="The other history")
        kim.click("Yes, go on")
        kim.sees("waits for a machine that has the history", "Take it from a file")
        kim.home.run("connect", f"{self.reader('ben', self.second).ipv4}:31415")
        self.wait_for_address(kim, SECOND)
        kim.no_longer_sees("Take it from a file")

    def test_the_history_of_a_member_replaces_that_of_a_removed_founder(self):
        ann, ben = Key.named("ann"), Key.named("ben")
        true = History.found("ourclub", {ann: 1}, salt=ben.public)
        true.seal(true.presence(ann))
        false = true.copy()
        true.decide(true.admit(ann, ben), ann)
        true.seal(true.presence(ben))
        true.decide(true.remove(ben, ann), ann, ben)
        for ttl in range(100, 110):
            true.decide(true.set_entry(ben, "www", address(SECOND, ttl)), ben)
        for ttl in range(100, 130):
            false.decide(false.set_entry(ann, "www", address(FIRST, ttl)), ann)
        member, lea = self.reader("max", true), Person(self.reader("lea", false))
        self.addCleanup(lea.leave)
        lea.home.run("connect", f"{member.ipv4}:31415")

        lea.click("Choose a history")
        look_at(lea, "other-history")
        lea.type("Invitation", "hello")
        lea.click("Use that member's history")
        lea.until("the error", "return document.querySelector('[name=line][aria-invalid=true]')?.value === 'hello'")
        lea.type("Invitation", member.run("page", "invite", "ourclub"))
        lea.click("Use that member's history")
        lea.click("Yes, go on")
        self.wait_for_address(lea, SECOND)


lab.main()
