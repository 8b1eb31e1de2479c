"""False known seals, files, backups, and the ways out of a wrong history. ben has the true history, and eve the founder's."""

import lab
import machines
from histories import MAGIC, History, Key, address, link

CLUB, WWW = "club.ourtown", "www.club.ourtown"
TRUE, FALSE = "192.0.2.1", "192.0.2.66"


class KnownSeals(machines.Test):
    def setUp(self):
        ann, ben = Key.named("ann"), Key.named("ben")
        self.true = true = History.found(CLUB, {ann: 1}, salt=Key.named(self.id()).public)
        true.seal(true.presence(ann))
        self.false = false = true.copy()

        true.decide(true.admit(ann, ben), ann)
        true.seal(true.presence(ben))
        true.decide(true.remove(ben, ann), ann, ben)
        self.page, self.known = true.id.hex(), f"{true.height}:{true.head.hex()}"
        for ttl in range(100, 110):
            true.decide(true.set_entry(ben, "www", address(TRUE, ttl)), ben)
        for ttl in range(100, 130):
            false.decide(false.set_entry(ann, "www", address(FALSE, ttl)), ann)

    def holder(self, name, *histories):
        """A machine that has these histories, and trusts the first."""
        machine = self.machine(name)
        for history in reversed(histories):
            machine.carry(history.bundle())
        machine.run("page", "join", CLUB if histories[0].id == self.true.id else "ourtown", histories[0].id.hex())
        return machine

    def town(self, *texts):
        tom = Key.named("tom")
        town = History.found("ourtown", {tom: 1}, {"club": link(self.true.id, *texts)})
        town.seal(town.presence(tom))
        return town

    def wait_for_address(self, machine, expected):
        lab.wait_for(lambda: machine.resolves(WWW) == expected, f"{expected} at {machine.name}'s")

    def test_a_false_seal_serves_nothing_and_harms_nothing(self):
        line = self.holder("ben", self.true).run("page", "invite", CLUB)
        false_line = line.replace(self.known.upper(), f"4:{'AB' * 32}")
        zoe = self.machine("zoe")

        # The command waits a minute for a peer with the proof.
        joined = zoe.execute("djdns", "join", false_line, "--only-follow", check=False, timeout=120)
        self.assertIn("no peer proves the known seal 4:abab", joined.stderr)
        zoe.wait_for_text("no peer proves the known seal 4:abab", "status")
        self.assertIsNone(zoe.resolves(WWW))

        zoe.run("join", line, "--only-follow")
        self.wait_for_address(zoe, TRUE)
        self.assertIn("proves the known seal 4:abab", zoe.says("join", false_line, "--only-follow", "--replace"))
        zoe.restart()
        self.assertEqual(zoe.resolves(WWW), TRUE)

    def test_an_old_line_still_works(self):
        line = self.holder("ben", self.true).run("page", "invite", CLUB)
        zoe = self.machine("zoe")
        zoe.run("join", line.partition(" SEAL:")[0], "--only-follow")
        self.wait_for_address(zoe, TRUE)

    def test_choose_leaves_the_wrong_history(self):
        ben, zoe = self.holder("ben", self.true), self.holder("zoe", self.false)
        zoe.meet(ben)
        ben.wait_for_text("has another history", "status")

        self.assertIn("add --yes", zoe.execute("djdns", "page", "choose", CLUB, self.known, check=False).stderr)
        self.assertTrue(zoe.json("page", "choose", CLUB, self.known, "--yes")["replaced"])
        self.wait_for_address(zoe, TRUE)
        self.assertFalse(ben.json("page", "choose", CLUB, self.known)["replaced"])
        self.assertNotIn("another history", ben.says("status"))

    def test_an_invitation_replaces_a_history_only_with_consent(self):
        line = self.holder("ben", self.true).run("page", "invite", CLUB)
        zoe = self.holder("zoe", self.false)
        self.assertIn("Nothing was changed", zoe.says("join", line, "--only-follow"))
        self.assertEqual(zoe.json("page", "show", CLUB)["seal"], self.false.head.hex())

        zoe.run("join", line, "--only-follow", "--replace")
        self.wait_for_address(zoe, TRUE)

    def test_forget_starts_again_from_a_seal_that_no_peer_proves(self):
        zoe = self.holder("zoe", self.false)
        zoe.meet(self.holder("eve", self.false))
        zoe.run("page", "join", CLUB, self.page, self.known)
        self.assertIn("djdns page forget", zoe.says("status"))

        zoe.run("page", "forget", CLUB)
        zoe.wait_for_text("no peer proves the known seal", "status")
        self.assertIsNone(zoe.resolves(WWW))

    def test_a_chosen_copy_reports_that_it_contradicts_its_link(self):
        zoe = self.holder("zoe", self.town(f"SEAL:{self.known}"), self.false)
        self.assertIn("contradicts the known seal of its link", zoe.says("status"))

    def test_a_newer_link_corrects_a_copy_that_a_query_fetched(self):
        town, tom = self.town(), Key.named("tom")
        zoe = self.holder("zoe", town)
        zoe.meet(self.holder("eve", self.false))
        self.wait_for_address(zoe, FALSE)

        town.decide(town.set_entry(tom, "club", link(self.true.id, f"SEAL:{self.known}")), tom)
        zoe.carry(town.bundle())
        zoe.meet(self.holder("ben", self.true))
        self.wait_for_address(zoe, TRUE)

    def test_a_tree_file_is_proved_from_its_links(self):
        ben = self.holder("ben", self.town(f"SEAL:{self.known}"), self.true)
        town = ben.json("page", "show", "ourtown")["page_id"]
        tree = ben.export("ourtown", "--tree", "--format", "snapshot")
        ben.stop()
        parts = tree.split(MAGIC)
        parts[2] = self.false.bundle().removeprefix(MAGIC)

        zoe = self.machine("zoe")
        self.assertIn("does not prove the known seal", zoe.carry(MAGIC.join(parts)))
        zoe.run("page", "join", "ourtown", town)
        self.assertIsNone(zoe.resolves(WWW))
        zoe.carry(tree)
        self.wait_for_address(zoe, TRUE)

    def test_a_subpage_from_a_tree_follows_its_link(self):
        town, tom = self.town(), Key.named("tom")
        eve = self.holder("eve", town, self.false)
        tree = eve.export("ourtown", "--tree")
        town.decide(town.set_entry(tom, "club", link(self.true.id, f"SEAL:{self.known}")), tom)
        eve.carry(town.bundle())
        self.assertIn(f"readers will refuse 1 page of this file, and the pages below: {CLUB}",
                      eve.says("page", "export", "ourtown", "--tree", "-o", "tree"))
        eve.stop()

        # kim has also imported the subpage by itself.
        zoe, kim = self.machine("zoe"), self.machine("kim")
        kim.carry(self.false.bundle())
        ben = self.holder("ben", town, self.true)
        self.assertNotIn("refuse", ben.says("page", "export", "ourtown", "--tree", "-o", "tree"))
        for reader in zoe, kim:
            reader.carry(tree)
            reader.run("page", "join", "ourtown", town.id.hex())
            reader.restart()
            reader.meet(ben)

        self.wait_for_address(zoe, TRUE)
        self.assertIn(self.false.head, (zoe.folder / f".local/share/djdns/{self.page}.contradicted").read_bytes())
        kim.wait_for_text("contradicts the known seal of its link", "status")
        self.assertEqual(kim.resolves(WWW), FALSE)

    def test_a_seal_guards_a_file_without_a_daemon(self):
        zoe = self.machine("zoe")
        zoe.stop()
        zoe.run("page", "join", CLUB, self.page, self.known)
        self.assertIn("does not prove the known seal", zoe.carry(self.false.bundle()))

        zoe.carry(self.true.bundle())
        zoe.start()
        self.assertEqual(zoe.resolves(WWW), TRUE)

    def test_a_repaired_seal_is_compared_with_the_stored_page(self):
        zoe = self.machine("zoe")
        zoe.stop()
        zoe.run("page", "join", CLUB, self.page, self.known)
        zoe.run("backup", "--no-keys", "saved")
        (zoe.folder / ".local/share/djdns/known-seals").write_bytes(b"damaged")
        zoe.carry(self.false.bundle())

        zoe.run("repair", "--from", "saved")
        zoe.start()
        zoe.wait_for_text("contradicts the known seal that you gave", "status")

    def test_padding_is_neither_stored_nor_passed_on(self):
        history = self.false
        holder = self.holder("eve", history)
        strangers = [history.copy().presence(Key.named(f"stranger {n}")) for n in range(50)]
        history.seal(enclosed=strangers)

        readers = [holder, self.machine("zoe"), self.machine("max")]
        for reader, file in zip(readers, [history.bundle(), history.bundle(), history.snapshot()], strict=True):
            self.assertIn(strangers[0].author, file)
            reader.carry(file)
            self.assertEqual(reader.json("page", "show", self.page)["seal"], history.head.hex())
            for form in ("bundle", "snapshot"):
                self.assertNotIn(strangers[0].author, reader.export(self.page, "--format", form), reader.name)
            reader.run("page", "verify", self.page, "--full")

    def test_the_seal_survives_a_backup_and_a_repair(self):
        ben = self.holder("ben", self.true)
        zoe = self.machine("zoe", ben)
        zoe.run("page", "join", CLUB, self.page, self.known)
        self.wait_for_address(zoe, TRUE)
        zoe.run("backup", "--no-keys", "saved")
        ben.stop()
        zoe.stop()

        new = self.machine("new")
        new.stop()
        new.execute("rm", "-r", ".local/share/djdns")
        new.run("restore", zoe.folder / "saved", "--yes")
        log = new.folder / f".local/share/djdns/pages/{self.page}/log"
        stored = log.read_bytes()
        log.write_bytes(stored[:1000] + bytes(100) + stored[1100:])

        new.start()
        new.meet(self.holder("eve", self.false))
        new.wait_for_text("no peer proves the known seal", "status")
        self.assertIsNone(new.resolves(WWW))
        ben.start()
        new.meet(ben)
        self.wait_for_address(new, TRUE)


if __name__ == "__main__":
    lab.main()
