"""Five machines that never share a network decide with one stick, with a day between the visits. Prints the numbers of visits."""

import sys

import lab
from stick import DAY, Club


def report(what, visits):
    first_final = next(number for number, (_, text) in enumerate(visits, 1) if "final at height" in text)
    print(f"\n{what}: final at visit {first_final}, on all present machines after {len(visits)} visits", file=sys.stderr)


class WithoutDaemons(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = Club()

    def assert_final(self, label, names):
        for name in names:
            self.assertRegex(self.club.final_names(name), rf"(?m)^{label}\s.*192\.0\.2\.20", name)

    def test_a_name_becomes_final(self):
        visits = self.club.travel("ann", self.club.propose_name("ann"))
        report(f"{type(self).__name__}, a name", visits)
        self.assertLessEqual(len(visits), 15, visits)
        self.assert_final("nas", self.club.machines)

    def test_the_seal_ends_without_its_proposer(self):
        absent = self.club.proposer()
        present = self.club.others(absent)
        visits = self.club.travel(present[0], self.club.propose_name(present[0], "printer"), absent=[absent])
        report(f"{type(self).__name__}, a name without the proposer", visits)
        self.assertTrue(any("can take over after" in text for _, text in visits), visits)
        self.assert_final("printer", present)

        self.club.read(absent)
        self.assert_final("printer", [absent])

    def test_a_name_becomes_final_after_a_quiet_season(self):
        # The newest seal is older than a proposal may become, and each machine's clock has leapt.
        self.club.wait(100 * DAY)
        visits = self.club.travel("cleo", self.club.propose_name("cleo", "shed"))
        report(f"{type(self).__name__}, a name after 100 days", visits)
        self.assertLessEqual(len(visits), 15, visits)
        self.assert_final("shed", self.club.machines)

    def test_a_member_is_removed(self):
        # The member who has to go neither votes nor lends her machine.
        leaving = self.club.others(self.club.proposer())[0]
        staying = self.club.others(leaving)
        proposal = self.club.machines[staying[0]].run("propose", "ourclub", "participant", "remove", self.club.keys[leaving], "-q")

        visits = self.club.travel(staying[0], proposal, absent=[leaving])
        report(f"{type(self).__name__}, a removal", visits)
        self.assertLessEqual(len(visits), 15, visits)
        for name in staying:
            self.assertEqual(self.club.machines[name].json("page", "show", "ourclub")["participants"], 4)


class WithDaemons(WithoutDaemons):
    """Three daemons look for peers in vain, one has peers turned off, and one machine has only commands."""

    @classmethod
    def setUpClass(cls):
        cls.club = Club()
        for name in ("ann", "ben", "cleo"):
            cls.club.start_alone(name)
        cls.club.start_alone("dan", "--listen", "off", "--dht", "off")


lab.main()
