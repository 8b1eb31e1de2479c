"""Doubts end, and false alarms stay away: after a restore, with a slow disk, after weeks away, and without the demonstration."""

import time

import lab
from laptops import CLUB
from members import DISK, Machine, Members, Transcript

THREE = "ann", "ben", "cleo"
# In a club of three, each machine has to sign. A seal takes three tours (S9), and the last tour brings it to all.
TOURS = ("ben", "cleo", "ann") * 5
# Seconds for which the machines stay together, to show that something does not happen. Seals take about one second.
WATCH_SECONDS = 10


class Story(lab.Test):
    def setUp(self):
        self.club = Members(THREE)
        self.addCleanup(self.club.only)
        self.club.propose("ann", "ben", "www")
        self.club.wait_until_final("www")

    def is_final_by_stick(self, label):
        self.club.only()
        # The interval between two seals.
        time.sleep(2)
        self.club["ann"].must("set", f"{label}.{CLUB}", "192.0.2.20")
        self.club.carry("ann", TOURS)
        return all(self.club[name].is_final(label) for name in THREE)

    def assert_final_by_stick(self, label):
        if not self.is_final_by_stick(label):
            self.fail(f"{label} is not final\n{self.club.story()}")


class Restore(Story):
    def setUp(self):
        super().setUp()
        backup = self.club.back_up("cleo")
        self.club.only()
        self.club.replace_machine("cleo").must("restore", backup, "--same-node")

    def meet(self, *names):
        self.assertTrue(self.club.meet(*names))
        # No command of a quiet page shows when the machines have asked each other for their votes.
        time.sleep(3)

    def test_one_meeting_of_all_is_enough(self):
        self.meet(*THREE)
        self.assert_final_by_stick("nas")

    def test_meetings_in_pairs_are_enough(self):
        self.meet("cleo", "ann")
        self.meet("cleo", "ben")
        self.assert_final_by_stick("nas")

    def test_less_than_a_quorum_is_not_enough(self):
        self.meet("cleo", "ann")
        self.assertFalse(self.is_final_by_stick("nas"))

        self.club.only(*THREE)
        self.club.wait_until_final("nas")


class SlowDisk(Story):
    def test_a_slow_journal_is_no_copy(self):
        cleo = self.club["cleo"]
        self.club.only()
        journals = [cleo.folder / DISK / "djdns/votes" / name for name in cleo.execute("ls", f"{DISK}/djdns/votes").stdout.split()]
        paths = [f"--trace-path={journal}{ending}" for journal in journals for ending in ("", ".new")]
        delay = "--trace=fsync,fdatasync", "--inject=fsync,fdatasync:delay_exit=2100000"
        strace = "strace", "--follow-forks", "--seccomp-bpf", "--output-append-mode", "--output=calls", *paths, *delay

        def spawn_slowly(*command, **options):
            return Machine.spawn(cleo, *strace, *command, env=cleo.clock, **options)

        cleo.spawn = spawn_slowly
        self.assert_final_by_stick("nas")
        del cleo.spawn
        self.assertIn("DELAYED", (cleo.folder / "calls").read_text())

        self.assert_final_by_stick("wiki")
        self.assertNotRegex(cleo.status(), "copy|copied")

    def test_a_real_copy_does_not_sign(self):
        self.club.only()
        files = self.club["cleo"].files()
        self.club.replace_machine("cleo").execute("tar", "-x", input=files, text=False)

        self.assertFalse(self.is_final_by_stick("nas"))
        self.assertIn("is a copy", self.club["cleo"].status())


class WeeksAway(Story):
    def setUp(self):
        super().setUp()
        self.club.pass_days(41)
        self.proposal = self.club["ann"].must("set", f"nas.{CLUB}", "192.0.2.20", "-q")

    def assert_stays_open(self):
        self.assertTrue(self.club.meet(*THREE))
        time.sleep(WATCH_SECONDS)
        self.assertEqual([self.club[name].state_of(self.proposal) for name in THREE], ["open"] * 3, self.club.transcript)
        self.assertNotIn("expired", self.club["ann"].status())

    def assert_passes(self):
        self.club["ben"].must("vote", CLUB, self.proposal)
        self.club.wait_until_final("nas")

    def test_a_fresh_proposal_stays_open(self):
        self.assert_stays_open()
        self.assert_passes()

    def test_it_stays_open_after_restarts(self):
        for _ in range(2):
            self.club["ann"].restart()
        self.assert_stays_open()
        self.club.pass_days(1)
        self.assert_stays_open()
        self.assert_passes()

    def test_it_passes_by_stick(self):
        self.club.carry("ann", TOURS)
        self.assertTrue(all(self.club[name].is_final("nas") for name in THREE), self.club.transcript)

    def test_an_old_proposal_ends(self):
        self.assert_stays_open()
        # Restarts must not make it young again.
        self.club.pass_days(16)
        self.assert_stays_open()
        self.club.pass_days(16)
        self.club.only(*THREE)

        self.club.wait_for(lambda: all(self.club[name].state_of(self.proposal) != "open" for name in THREE), "the proposal's end")
        self.club.wait_for(lambda: "has expired" in self.club["ann"].status(), "the news for its author")


class Demonstration(lab.Test):
    def test_all_is_well_without_it(self):
        ann = Machine("ann", Transcript())
        ann.switch_on()
        self.addCleanup(ann.switch_off)
        ann.must("found", CLUB, "--alone", "--name", "ann", "--zone", "-", input="nas A 192.0.2.20\n")
        ann.must("page", "forget", ".", "--untrust")

        for _ in range(2):
            self.assertIn("192.0.2.20", ann.run("resolve", f"nas.{CLUB}"))
            self.assertRegex(ann.status(), "^all is well")
            self.assertEqual(ann.curl("http://127.0.0.1:8053/health").status, 200)
            ann.restart()


lab.main()
