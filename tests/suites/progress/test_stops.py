"""A pace or a fast clock stops no club, and `status` is right about a hung disk and about what a mailbox has or brings.

The daemons measure stalls by the monotonic clock, which the lab does not move. So those clubs start first, and wait side by side.
"""

import concurrent.futures
import secrets
import time
import unittest

import lab
from laptops import CLUB
from members import LAGGING, RELEASED, Machine, Members

THREE, FOUR = ("ann", "ben", "cleo"), ("ann", "ben", "cleo", "dan")
CLAIMED = "a peer claims newer changes"
LAG_SECONDS = 120
# A periodic update of a page that is in sync has ended by then.
UPDATE_SECONDS = 10
FAST_SECONDS = 9 * 60
# Through the DHT a machine would find one of another club, and a relay cuts large packets.
WITHOUT_DHT = {"DJDNS_PEERS_DHT": "off"}


def large_record():
    """Compression does not fit it into a small packet."""
    return "TXT", *(f'"{secrets.token_hex(120)}"' for _ in range(12))


class ClubWithMailbox:
    """Dan's network can lose large packets. Then his connections bring only small news, and no new connection succeeds."""

    def __init__(self):
        self.club = Members(FOUR, environment=WITHOUT_DHT)
        self.ann, self.dan = self.club["ann"], self.club["dan"]
        self.mailbox = Machine("mailbox", self.club.transcript)
        self.mailbox.environment.update(WITHOUT_DHT)
        self.mailbox.switch_on()
        self.mailbox.must("join", self.ann.must("page", "invite", CLUB), "--only-follow")
        self.club.wait_for(self.mailbox.page, "the page at the mailbox")

    def connect_dan(self):
        self.dan.must("connect", self.mailbox.must("beacon", "--long", "-q"))

    def wait_for_peers_of_dan(self, count):
        self.club.wait_for(lambda: self.dan.peers_of_page() == count, f"{count} peers of dan")

    def lose_large_packets(self):
        # Probes are lost too. They would show the cause, and end the connection.
        rule = 'iifname != "lo" meta length > 900 drop; meta l4proto udp @th,64,48 0x00646a646e73 drop'
        self.dan.execute("nft", f"table inet narrow {{ chain arriving {{ type filter hook input priority filter; {rule}; }}; }}")

    def pass_large_packets(self):
        self.dan.execute("nft", "delete table inet narrow")

    def wait_for_warning(self, words):
        self.club.wait_for(lambda: words in self.dan.status(), "the warning", LAG_SECONDS + lab.PATIENCE)

    def switch_off(self):
        self.club.only()
        self.mailbox.switch_off()


def miss_a_seal_of_the_mailbox(story):
    """The seal reaches the mailbox by file, so its height is the first news that Dan's machine gets."""
    story.mailbox.switch_off()
    story.club.only(*THREE)
    story.club.propose("ann", "ben", "large", *large_record())
    story.club.wait_until_final("large")
    stick = story.club.folder / "stick"
    story.ann.must("page", "export", CLUB, "--since", "1", "-o", stick)

    story.club.only("dan")
    story.mailbox.switch_on()
    story.connect_dan()
    story.wait_for_peers_of_dan(1)
    story.lose_large_packets()
    story.mailbox.must("page", "carry", stick)
    return story


def miss_a_proposal_of_the_mailbox(story):
    """Dan's machine hears of the proposal. The news of its seal is stuck behind the response."""
    story.club.only("dan")
    story.connect_dan()
    story.wait_for_peers_of_dan(1)
    story.lose_large_packets()

    story.club.only(*FOUR)
    story.club.propose("ann", "ben", "large", *large_record())
    story.club.wait_for(lambda: story.mailbox.is_final("large"), "the seal at the mailbox")
    story.club.only("dan")
    return story


def miss_a_proposal_of_ann(story):
    story.mailbox.switch_off()
    story.club.only("ann", "dan")
    story.wait_for_peers_of_dan(1)
    story.lose_large_packets()

    story.proposal = story.ann.must("set", "--page", CLUB, "large", *large_record(), "-q")
    return story


def setUpModule():
    global missed_seal, missed_news, missed_proposal
    # The first club makes the lab, so it is not made by a thread.
    first = ClubWithMailbox()
    threads = concurrent.futures.ThreadPoolExecutor(3)
    missed_seal = threads.submit(miss_a_seal_of_the_mailbox, first)
    missed_news = threads.submit(lambda: miss_a_proposal_of_the_mailbox(ClubWithMailbox()))
    missed_proposal = threads.submit(lambda: miss_a_proposal_of_ann(ClubWithMailbox()))


class ClubOfThree(lab.Test):
    """Each seal needs all three machines."""

    def found_club(self, **options):
        self.club = Members(THREE, **options)
        self.addCleanup(self.club.only)

    def assert_final(self, label):
        self.club.propose("ann", "ben", label)
        self.club.wait_until_final(label)


class ChosenPace(ClubOfThree):
    def test_a_signing_machine_ignores_it(self):
        self.found_club()
        cleo = self.club["cleo"]
        said = cleo.must("page", "follow", CLUB, "--every", "6h")
        time.sleep(UPDATE_SECONDS)
        self.assert_final("nas")
        self.assertIn("every 6h (ignored", said)

        paused = cleo.attempt("page", "follow", CLUB, "--paused", "--json")
        cleo.restart()
        self.assert_final("wiki")
        self.assertIn("ignored", paused.stderr)

    def test_a_machine_that_gets_its_seat_later_ignores_it(self):
        self.found_club()
        backup = self.club.back_up("cleo")
        cleo = self.club.replace_machine("cleo")
        cleo.must("restore", backup)
        cleo.switch_on()
        self.assertTrue(self.club.meet(*THREE))
        self.assertNotIn("ignored", cleo.must("page", "follow", CLUB, "--paused"))

        cleo.must("host", CLUB, "--old-node-lost")
        self.assert_final("nas")
        self.assertIn("paused (ignored", cleo.says("page", "show", CLUB, "--details"))


class FastClock(ClubOfThree):
    def seal_by_a_fast_clock(self):
        """The next proposer's clock is fast, until one seal has its date."""
        name = self.club.proposer(self.club["ann"].page())
        offset = self.club.folder / "offset"
        offset.write_text(str(FAST_SECONDS))
        self.club[name].clock["DJDNS_TEST_CLOCK"] = str(offset)
        self.club[name].restart()
        self.assertTrue(self.club.meet(*THREE))

        self.assert_final("early")
        self.assertGreater(self.club["ann"].page()["sealed"], time.time() + 3 * lab.PATIENCE)
        offset.write_text("0")

    def test_it_does_not_delay_the_next_seal(self):
        self.found_club()
        self.seal_by_a_fast_clock()
        self.assert_final("nas")

    @unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program")
    def test_a_released_node_signs_the_next_seals(self):
        self.found_club(released=("ben", "cleo"))
        self.seal_by_a_fast_clock()
        for label in "nas", "wiki", "mail":
            self.assert_final(label)


class HungDisk(ClubOfThree):
    def test_status_ends_and_names_the_disk(self):
        self.found_club()
        cleo = self.club["cleo"]
        cleo.hang_disk()
        try:
            self.club.propose("ann", "ben", "nas")
            self.club.wait_for(lambda: "disk has not responded" in cleo.status(), "the report")
            self.assertNotEqual(cleo.attempt("status").returncode, 0)
        finally:
            cleo.release_disk()

        self.club.wait_until_final("nas")
        self.assertNotIn("disk", cleo.status())


class MissedNews(lab.Test):
    def test_status_reports_the_claim_of_the_mailbox(self):
        story = missed_news.result()
        self.addCleanup(story.switch_off)
        story.wait_for_warning(CLAIMED)


class MissedProposal(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.story = missed_proposal.result()
        cls.addClassCleanup(cls.story.switch_off)

    def test_the_warning_names_the_member(self):
        self.story.wait_for_warning(LAGGING)
        self.assertIn("The machine of ann ", self.story.dan.status())

    def test_it_ends_when_the_mailbox_brings_the_proposal(self):
        story, club = self.story, self.story.club
        story.mailbox.switch_on()
        club.wait_for(lambda: story.mailbox.state_of(story.proposal), "the proposal at the mailbox")
        club.only("dan")
        story.wait_for_peers_of_dan(0)
        self.assertIn(LAGGING, story.dan.status())

        story.pass_large_packets()
        story.connect_dan()
        club.wait_for(lambda: story.dan.state_of(story.proposal), "the proposal at dan's")
        club.wait_for(lambda: LAGGING not in story.dan.status(), "the warning's end")


class MissedSeal(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.story = missed_seal.result()
        cls.addClassCleanup(cls.story.switch_off)

    def test_status_reports_the_claim_of_the_mailbox(self):
        self.story.wait_for_warning(CLAIMED)
        self.assertNotRegex(self.story.dan.status(), "all is well|renew")

    def test_it_ends_when_the_seal_arrives(self):
        story = self.story
        story.pass_large_packets()
        story.connect_dan()
        story.club.wait_until_final("large", "dan", seconds=2 * lab.PATIENCE)
        story.club.wait_for(lambda: CLAIMED not in story.dan.status(), "the warning's end")


lab.main()
