"""A member's machine counts every vote, also after a snapshot."""

import lab
import machines
from histories import History, Key, address

CLUB = "ourclub"
ANN, BEN = Key.named("ann"), Key.named("ben")


class WholeHistory(machines.Test):
    def setUp(self):
        self.history = History.found(CLUB, {ANN: 1, BEN: 1}, {"www": address("192.0.2.1")}, salt=Key.named(self.id()).public)
        self.history.seal(self.history.presence(ANN), self.history.presence(BEN))

    def change(self, times):
        for _ in range(times):
            self.history.decide(self.history.set_entry(ANN, "www", address("192.0.2.2", 100 + self.history.height)), ANN, BEN)

    def holder(self, name, file):
        machine = self.machine(name)
        machine.carry(file)
        machine.run("page", "join", CLUB, self.history.id.hex())
        return machine

    def skipped(self, machine):
        return machine.json("page", "verify", CLUB)["skipped"]

    def wait_until_whole(self, machine):
        lab.wait_for(lambda: self.skipped(machine) == [], f"the whole history at {machine.name}'s")
        verified = machine.json("page", "verify", CLUB, "--full")
        self.assertEqual(verified["seals"], verified["height"])

    def test_a_late_member_fetches_the_history_by_itself(self):
        ann, ben = self.machine("ann"), self.machine("ben")
        lab.Club(CLUB, ann).change("set", "www", "A", "192.0.2.1")
        lab.wait_for(lambda: ann.json("page", "show", CLUB)["height"] and not ann.json("proposals", CLUB)["operations"], "the seal")

        ben.run("join", ann.json("invite", CLUB)["invitation"], "--name", "ben")
        lab.wait_for(lambda: ann.execute("djdns", "admit", CLUB, "ben", check=False).returncode == 0, "ben's request")
        self.wait_until_whole(ben)

    def test_a_reader_fetches_the_history_when_told(self):
        self.change(80)
        zoe = self.machine("zoe", self.holder("ann", self.history.bundle()))
        zoe.run("page", "join", CLUB, self.history.id.hex())
        zoe.wait_for_text("not checked: the proposals and votes at heights 1 to 81", "page", "verify", CLUB, "--full")

        zoe.run("page", "follow", CLUB, "--history", "whole")
        self.wait_until_whole(zoe)

    def test_a_hole_fails_the_full_check_until_a_bundle_fills_it(self):
        zoe = self.holder("zoe", self.history.bundle())
        zoe.run("page", "follow", CLUB, "--history", "whole")
        self.change(5)
        zoe.carry(self.history.snapshot())

        checked = zoe.execute("djdns", "page", "verify", CLUB, "--full", check=False)
        self.assertEqual(checked.returncode, 1)
        self.assertIn("heights 2 to 6", checked.stderr)

        zoe.carry(self.history.bundle())
        self.wait_until_whole(zoe)

    def test_an_audit_file_outlasts_the_filling_of_a_hole(self):
        zoe = self.holder("zoe", self.history.bundle())
        self.change(5)
        zoe.carry(self.history.snapshot())
        self.change(2)
        zoe.carry(self.history.snapshot())
        exports = {form: zoe.run("audit", CLUB, "--format", form).splitlines(keepends=True) for form in ("json", "csv")}

        zoe.run("page", "follow", CLUB, "--history", "whole")
        zoe.carry(self.history.bundle())
        self.wait_until_whole(zoe)

        def check(lines):
            (zoe.folder / "filed").write_text("".join(lines))
            return zoe.execute("djdns", "audit", CLUB, "--check", "filed", check=False).returncode

        for lines in exports.values():
            self.assertEqual(check(lines), 0)
            self.assertEqual(check(lines[:-2] + lines[-1:]), 1)
            self.assertEqual(check(lines[:-2] + [lines[-1], lines[-2]]), 1)
            self.assertEqual(check(lines[:-1] + [lines[-1].replace("height", "hight")]), 1)

    def test_a_seal_without_votes_raises_an_alarm(self):
        zoe = self.holder("zoe", self.history.bundle())
        zoe.run("page", "follow", CLUB, "--history", "whole")
        unvoted = self.history.set_entry(ANN, "www", address("192.0.2.66"))
        proposed = self.history.copy()
        proposed.add(unvoted)
        zoe.carry(proposed.bundle())

        self.history.seal(unvoted)
        zoe.carry(self.history.snapshot())
        zoe.wait_for_text("at height 2 does not follow from its votes", "status")
        zoe.restart()
        self.assertIn("The seal was signed for", zoe.says("status"))
        self.assertEqual(zoe.execute("djdns", "page", "verify", CLUB, check=False).returncode, 1)


if __name__ == "__main__":
    lab.main()
