"""Ben votes with the released version, on what Ann corrects, withdraws and retries with the program under test (G5).

Needs DJDNS_RELEASED=PROGRAM.
"""

import json
import unittest

import lab
from laptops import CLUB
from members import RELEASED, Members


@unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program")
class ReleasedVoter(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = Members(("ann", "ben", "cleo"), released=["ben"])
        cls.ann, cls.ben, cls.cleo = (cls.club[name] for name in ("ann", "ben", "cleo"))

    def import_zone(self, *labels):
        """Ann proposes that the page has only these names. Returns the id of her batch."""
        zone = "".join(f"{label} A 192.0.2.{10 + len(label)}\n" for label in labels)
        return json.loads(self.ann.must("names", CLUB, "import", "-", "--json", "--yes", input=zone))["batches"][0]

    def wait_for_ben(self, label):
        """Ben has all of Ann's statements once her next change is final."""
        self.club.propose("ann", "ben", label)
        self.club.wait_until_final(label)

    def offered_batches(self, voter="ben"):
        return [batch["id"] for page in self.club[voter].report("inbox")["pages"] for batch in page.get("batches", [])]

    def is_served(self, label):
        return self.ben.execute("djdns", "resolve", f"{label}.{CLUB}", check=False).returncode == 0

    def test_an_import_passes_by_its_id_without_a_dropped_name(self):
        self.wait_for_ben("old")
        batch = self.import_zone("nas", "tv", "printer")
        self.ann.must("delete", f"tv.{CLUB}")
        self.wait_for_ben("first")

        self.assertEqual(self.offered_batches(), [batch])
        self.ben.must("vote", CLUB, batch)
        self.club.wait_until_final("nas")
        self.assertEqual([self.is_served(label) for label in ("printer", "tv", "old")], [True, False, False])

    def test_a_withdrawn_import_does_not_pass(self):
        corrections = {"dropped": ["delete", f"radio.{CLUB}"], "corrected": ["set", f"radio.{CLUB}", "192.0.2.99"]}
        for label, correction in corrections.items():
            batch = self.import_zone(label, "radio")
            self.ann.must(*correction)
            self.ann.must("vote", CLUB, batch, "--withdraw")
            self.wait_for_ben(f"after-{label}")

            self.assertEqual(self.offered_batches(), [])
            self.ben.attempt("vote", CLUB, batch)
            self.assertFalse(self.is_served(label))

    def test_his_withdrawal_covers_his_correction(self):
        zone = "lamp A 192.0.2.30\nfan A 192.0.2.31\n"
        batch = json.loads(self.ben.must("names", CLUB, "import", "-", "--json", "--yes", input=zone))["batches"][0]
        self.ben.must("set", f"fan.{CLUB}", "192.0.2.99")
        self.club.wait_for(lambda: self.offered_batches("ann") not in ([], [batch]), "the correction at ann's")

        self.ben.must("vote", CLUB, batch, "--withdraw")
        self.club.propose("ben", "ann", "after-withdrawal")
        self.club.wait_until_final("after-withdrawal")
        self.assertEqual(self.offered_batches("ann"), [])

    def test_his_vote_on_a_corrected_import_covers_only_the_rest(self):
        # The file removes no name, so that the rest of the corrected batch can stand alone.
        served = self.ann.must("page", "export", CLUB)
        zone = f"{served}\nclock A 192.0.2.40\nbell A 192.0.2.41\n"
        batch = json.loads(self.ann.must("names", CLUB, "import", "-", "--json", "--yes", input=zone))["batches"][0]
        self.ann.must("set", f"bell.{CLUB}", "192.0.2.99")
        self.wait_for_ben("after-correction")

        approval = self.ben.attempt("vote", CLUB, batch)
        self.club.wait_until_final("clock")
        self.ann.must("delete", f"bell.{CLUB}")
        self.assertEqual(approval.returncode, 1)
        self.assertIn("for only a part", approval.stderr)

    def test_a_retried_addition_keeps_the_other_record(self):
        name = f"mail.{CLUB}"
        lost = self.ann.must("add", name, "TXT", "of-ann", "-q")
        self.club.propose("cleo", "ben", "mail", "TXT", "of-cleo")
        self.club.wait_until_final("mail")

        retried = self.ann.must("retry", lost, "-q")
        self.club.wait_for(lambda: self.ben.state_of(retried), "the retry at ben's")
        self.ben.must("vote", CLUB, retried)
        self.club.wait_for(lambda: "of-ann" in self.ben.says("resolve", name, "TXT"), "ann's record")
        self.assertIn("of-cleo", self.ben.says("resolve", name, "TXT"))


lab.main()
