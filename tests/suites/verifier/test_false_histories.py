"""Histories that each break one rule. Their hashes and other signatures are correct, so only that rule can refuse them."""

import hashlib
import time
from dataclasses import replace

import histories
import lab
from comparison import MEMBERS, NEW, OTHER_PAGE, Comparison, ann, ben, cleo, club, dan, founded, stranger
from histories import ADD, BALLOT, BATCH, DAY, ENTRIES, REJECT, WITHDRAW, ZERO, Key, link, pack, wire

# The neutral point of Ed25519, and the order of its base point.
NEUTRAL = (1).to_bytes(32, "little")
ORDER = 2**252 + 27742317777372353535851937790883648493


class FalseHistory(Comparison):
    def setUp(self):
        self.page = club()
        self.change = self.page.set_entry(ann, "www", NEW)

    def refuse_seal(self, statements, rule, words, **options):
        """Seals these statements on a copy of the page."""
        page = self.page.copy()
        page.seal(*statements, **options)
        self.both_refuse(page, rule, words)

    def refuse_approved(self, operations, rule, words):
        self.refuse_seal([*operations, *self.approvals(*operations)], rule, words)

    def refuse_unsealed(self, statement, rule, words):
        page = self.page.copy()
        page.add(statement)
        self.both_refuse(page, rule, words)

    def approvals(self, *targets, voters=MEMBERS):
        return [self.page.ballot(key, *targets) for key in voters]


class Bytes(FalseHistory):
    def test_framing(self):
        bundle = self.page.bundle()
        self.both_refuse(b"www A 192.0.2.1\n", "N8", "not a bundle")
        self.both_refuse(bundle[:-40], "N8", "cut off")
        self.both_refuse(bundle[:-32] + ZERO, "N8", "damaged")
        self.both_refuse(bundle + b"\0", "N8", "other data follows")

    def test_records(self):
        records = histories.read_bundle(self.page.bundle())
        ballot = self.page.ballot(ann, self.change)
        self.both_refuse(histories.write_bundle([*records, (0x40, b"")]), "N8", "unknown kind")
        self.both_refuse(histories.write_bundle([*records, records[0]]), "N8", "one genesis")
        self.both_refuse(histories.write_bundle([*records, (BATCH, ballot.envelope)]), "P1", "found kind 3")

    def test_encoding(self):
        rows = [[self.change.id, 1]]
        correct = pack([ann.public, 1, rows, ""])
        for body, words in [
            (correct[:-1] + b"\xd9\0", "shortest encoding"),
            (correct + b"\0", "other bytes follow"),
            (pack([ann.public, 1, rows, None]), "expected str"),
            (pack([ann.public, True, rows, ""]), "expected int"),
            (pack([ann.public, -1, rows, ""]), "negative"),
            (pack([ann.public, 1, dict.fromkeys([self.change.id], 1), ""]), "expected an array"),
            (pack([ann.public, 1, rows, "", 0]), "needs 4 fields"),
            (pack([ann.public, 1, [[self.change.id, 1, 1]], ""]), "expected 2 fields"),
            (pack([ann.public, 1, [[b"short", 1]], ""]), "wrong size"),
        ]:
            self.refuse_unsealed(self.page.sign(BALLOT, ann, body), "P1", words)
        self.refuse_unsealed(self.page.operation(ann, [4, []]), "P1", "unknown tag")

    def test_signed_by_another_key(self):
        page, change = self.page, self.change
        self.refuse_approved([page.set_entry(stranger, "www", NEW, author=ann.public)], "P3", "operation is wrong")
        self.refuse_seal([change, page.ballot(ann, change), page.ballot(ann, change, voter=ben.public)], "P3", "ballot is wrong")
        self.refuse_seal([page.presence(ann, participant=ben.public)], "P3", "presence is wrong", enclosed=[])
        self.refuse_unsealed(page.batch(ben, change, author=ann.public), "P3", "batch is wrong")
        self.refuse_approved([page.set_roster(ann, ADD, [stranger.public, 1, page.acceptance(ann)])], "P3", "acceptance is wrong")

    def test_signed_for_another_page(self):
        ballot = founded(salt=OTHER_PAGE).ballot(ann, self.change)
        self.refuse_unsealed(ballot, "P3", "another page")
        self.refuse_unsealed(replace(ballot, page=self.page.id), "P3", "ballot is wrong")

    def test_weak_keys(self):
        weak = Key.named("weak")
        weak.public = bytes.fromhex("26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05")  # Its order is 8.
        self.both_refuse(founded({ann: 1, weak: 1}), "P3", "participant's key is weak")
        self.refuse_unsealed(self.page.presence(ann, node=[ZERO]), "P3", "node key is weak")
        self.refuse_approved([self.page.set_roster(ann, ADD, [NEUTRAL, 1, NEUTRAL + ZERO])], "P3", "acceptance is weak or invalid")

    def test_a_signature_with_the_nonce_zero(self):
        ballot = self.page.ballot(ann, self.change)
        message = b"djdns/1/sig/ballot\0" + self.page.id + histories.digest(ballot.body)
        secret = int.from_bytes(hashlib.sha512(ann.seed).digest()[:32], "little") & (2**254 - 8) | 2**254
        challenge = int.from_bytes(hashlib.sha512(NEUTRAL + ann.public + message).digest(), "little")

        signature = NEUTRAL + (challenge * secret % ORDER).to_bytes(32, "little")
        self.refuse_unsealed(replace(ballot, signature=signature), "P3", "signature of the ballot")


class Founding(FalseHistory):
    def test_genesis(self):
        descending = sorted(([key.public, 1] for key in MEMBERS), reverse=True)
        self.both_refuse(founded(format=2), "P6", "unknown format")
        self.both_refuse(founded(demonstration=True), "P6", "demonstration")
        self.both_refuse(founded(roster=descending), "P6", "not sorted")
        self.both_refuse(founded(state_root=ZERO), "P6", "do not match")

    def test_initial_entries(self):
        self.both_refuse(histories.History.found("ourclub", {ann: 1}, {"www": []}), "P6", "is empty")

        self.page.records.insert(1, (ENTRIES, pack([pack([wire("www"), ZERO, NEW])])))
        self.both_refuse(self.page, "P6", "appears twice")


class Names(FalseHistory):
    def test_invalid_entries(self):
        alias = [5, 300, [b"\1a\0"]]
        for owner, sets, rule, words in [
            ("WWW", NEW, "P7", "capitals"),
            ("a" * 64, NEW, "P8", "too long"),
            ("a.*", NEW, "P8", "wildcard"),
            ("", [alias], "P8", "not allowed"),
            ("*", link(OTHER_PAGE), "P8", "not allowed"),
            ("www", [*NEW, alias], "P8", "not alone"),
            ("www", [*NEW, *NEW], "P8", "not sorted"),
            ("www", [[1, 300, []]], "P8", "missing"),
            ("www", [[5, 300, [b"\1a\0", b"\1b\0"]]], "P8", "several records"),
            ("www", [[1, 300, [b"abc"]]], "P8", "malformed"),
            ("www", link(b"short"), "P8", "malformed"),
            ("www", histories.address("192.0.2.2", 7 * DAY + 1), "P8", "TTL"),
            ("www", [[65300, 300, [bytes(65450)]]], "P5", "too large"),
            ("a.b", link(OTHER_PAGE), "G3", "one label"),
        ]:
            self.refuse_approved([self.page.set_entry(ann, owner, sets)], rule, words)

    def test_links(self):
        self.refuse_approved([self.page.set_entry(ann, "sub", link(OTHER_PAGE))], "G3", "replaces or removes a link")
        self.refuse_approved([self.page.set_entry(ann, "sub", [])], "G3", "replaces or removes a link")
        self.refuse_approved([self.page.set_link(ann, "www", OTHER_PAGE)], "G4", "without a link")

    def test_both_of_two_rivals(self):
        self.refuse_approved([self.change, self.page.set_entry(ben, "www", [])], "S4", "current version")

    def test_an_old_change_after_a_deletion(self):
        self.page.decide(self.change, ann, ben)
        self.page.decide(self.page.set_entry(ann, "www", []), ann, ben)
        self.refuse_approved([self.change], "S4", "current version")

    def test_a_chain_of_65_changes(self):
        chain = [self.change]
        while len(chain) < 65:
            chain.append(self.page.set_entry(ann, "www", NEW, parent=chain[-1].id))
        self.refuse_approved(chain, "S4", "more than 64")

    def test_slots(self):
        self.refuse_approved([self.page.set_entry(ann, owner, NEW, slot=0) for owner in "ab"], "P5", "same slot")
        self.refuse_approved([self.page.set_entry(ann, "www", NEW, slot=256)], "P5", "out of range")

        early = self.page.set_entry(ann, "www", NEW, slot=256)
        self.page.decide(self.page.set_parameters(ann, open_operations_max=512), *MEMBERS)
        self.refuse_approved([early], "P5", "out of range")

    def test_bases(self):
        self.refuse_approved([self.page.set_entry(ann, "www", NEW, base=ZERO)], "G10", "not an earlier seal")

        self.page.seal(time=self.page.time + 30 * DAY)
        self.refuse_approved([self.change], "G10", "expired")

        early = self.page.set_entry(stranger, "www", NEW)
        self.page.decide(self.page.admit(ann, stranger), *MEMBERS)
        self.refuse_approved([early], "G10", "before its author joined")


class Votes(FalseHistory):
    def test_too_little_power(self):
        self.refuse_seal([self.change], "G8", "too little power")
        for change in (self.page.remove(ann, dan), self.page.set_link(ann, "sub", OTHER_PAGE)):
            self.refuse_seal([change, *self.approvals(change, voters=[ann, ben])], "G8", "too little power")

    def test_one_basis_point_too_little(self):
        page = club({ann: 2999, ben: 1, cleo: 7000})
        page.decide(page.set_entry(ann, "www", NEW), ann, ben)
        self.both_refuse(page, "G8", "too little power")

    def test_a_tie(self):
        against = [self.page.ballot(key, self.change, choice=REJECT) for key in (cleo, dan)]
        self.refuse_seal([self.change, *self.approvals(self.change, voters=[ann, ben]), *against], "G8", "rejects")

    def test_one_voter_twice(self):
        self.refuse_seal([self.change, *self.approvals(self.change, voters=[ann, ann])], "G8", "too little power")

    def test_a_withdrawn_approval(self):
        batch = self.page.batch(ann, self.change)
        ballots = [*self.approvals(self.change, voters=[ann, ben]), self.page.ballot(ben, batch, choice=WITHDRAW)]
        self.refuse_seal([self.change, batch, *ballots], "G8", "too little power")

    def test_keys_without_a_seat(self):
        self.refuse_approved([self.page.set_entry(stranger, "www", NEW)], "S4", "not from a participant")
        self.refuse_unsealed(self.page.ballot(stranger, self.change), "N8", "not from a participant")

        self.page.decide(self.page.replace(ann, ben, stranger), *MEMBERS)
        self.refuse_seal([self.change, *self.approvals(self.change, voters=[ann, ben])], "S4", "not from a participant")

    def test_malformed_ballots(self):
        self.refuse_unsealed(self.page.ballot(ann, self.change, self.change), "G5", "sorted rows")
        self.refuse_unsealed(self.page.ballot(ann, self.change, choice=4), "G5", "unknown choice")
        self.refuse_unsealed(self.page.ballot(ann, self.change, reason="é" * 501), "G5", "too long")

    def test_batches(self):
        for batch, rule, words in [
            (self.page.batch(ben, self.change), "G8", "too little power"),
            (self.page.batch(ann, self.change, slot=64), "G5b", "out of range"),
            (self.page.batch(ann, self.change, self.change), "G5b", "sorted ids"),
        ]:
            self.refuse_seal([self.change, batch, *self.approvals(batch)], rule, words)

    def test_a_batch_that_has_lost_its_slot(self):
        older = self.page.batch(ann, self.change, slot=0, base=self.page.id)
        newer = self.page.batch(ann, self.change, slot=0)
        self.refuse_seal([self.change, older, newer, *self.approvals(older)], "G8", "too little power")

    def test_unsigned_operations(self):
        self.refuse_unsealed(self.change.covered(), "S1", "no seal follows")
        for change, batcher in [(self.change, ben), (self.page.remove(ann, dan), ann)]:
            self.refuse_seal([change.covered(), self.page.batch(batcher, change), *self.approvals(change)], "S1", "no batch proves")

        self.page.add(self.change.covered())
        self.refuse_seal([], "S1", "leaves out")
        self.refuse_seal([self.change.covered(), self.page.batch(ann, self.change), *self.approvals(self.change)], "S1", "twice")


class Lending(FalseHistory):
    def test_lent_power_is_no_second_voter(self):
        self.page.seal(self.page.presence(ben, {ann: 10000}))
        self.refuse_seal([self.change, self.page.ballot(ann, self.change)], "G8", "too few voters")

    def test_a_lender_has_voted_herself(self):
        self.page.seal(self.page.presence(cleo, {ann: 10000}))
        removal = self.page.remove(ann, dan)
        ballots = [*self.approvals(removal, voters=[ann, ben]), self.page.ballot(cleo, removal, choice=REJECT)]
        self.refuse_seal([removal, *ballots], "G8", "too little power")

    def test_a_loan_has_ended(self):
        end = self.page.time + DAY
        self.page.seal(self.page.presence(cleo, {ann: 10000}, until=end), time=end)
        self.page.decide(self.page.remove(ann, dan), ann, ben)
        self.both_refuse(self.page, "G8", "too little power")

    def test_nine_hops(self):
        lenders = [Key.named(f"lender {number}") for number in range(9)]
        page = club({**dict.fromkeys([ann, ben, *lenders], 1), lenders[0]: 100})
        page.seal(*(page.presence(key, {to: 10000}) for key, to in zip(lenders, [*lenders[1:], ann], strict=True)))
        page.decide(page.set_entry(ann, "www", NEW), ann, ben)
        self.both_refuse(page, "G8", "too little power")

    def test_invalid_presences(self):
        for fields, words in [
            (dict(away={ben: 5000, cleo: 5001}), "more than its power"),
            (dict(away={ann: 10000}), "to itself"),
            (dict(away={ben: 1, Key(ben.seed): 1}), "not sorted"),
            (dict(away={stranger: 10000}), "not a participant"),
            (dict(until=1), "no delegate"),
            (dict(beacons=["text"] * 9), "too many"),
            (dict(sequence=1), "not newer"),
        ]:
            self.refuse_seal([self.page.presence(ann, **fields)], "G6", words, enclosed=[])


class Roster(FalseHistory):
    def test_impossible_changes(self):
        self.refuse_approved([self.page.admit(ann, ben)], "G4", "already a participant")
        self.refuse_approved([self.page.remove(ann, stranger)], "G4", "not a participant")
        self.refuse_approved([self.page.set_power(ann, ben, 0)], "P6", "no power")
        self.refuse_approved([self.page.set_power(ann, ben, 2**31 - 3)], "P6", "total power")
        self.refuse_approved([self.page.remove(ann, dan, parent=ZERO)], "S4", "current version")

    def test_invalid_parameters(self):
        self.refuse_approved([self.page.set_parameters(ann, track1_bp=3000)], "G1", "overlap")
        for name, value in dict(track2_bp=6665, min_voters=0, seal_interval=DAY + 1, soft_ttl_max=8 * DAY, open_operations_max=0).items():
            self.refuse_approved([self.page.set_parameters(ann, track1_bp=4000, **{name: value})], "G1", name)

    def test_two_changes_in_one_seal(self):
        first = self.page.set_power(ann, ann, 2)
        self.refuse_approved([first, self.page.set_power(ann, ben, 2, parent=first.id)], "S4", "follows a change of the roster")

    def test_a_presence_from_before_a_return(self):
        old = self.page.presence(dan)
        self.page.decide(self.page.remove(ann, dan), *MEMBERS)
        self.page.decide(self.page.admit(ann, dan), ann, ben, cleo)
        self.refuse_seal([old], "G6", "before its participant joined", signers=[ann, ben, cleo])
        self.refuse_seal([], "G6", "before its participant joined", enclosed=[old])


class Seals(FalseHistory):
    def test_fields(self):
        self.refuse_seal([], "S4", "another page", page=OTHER_PAGE)
        self.refuse_seal([], "S4", "does not follow", height=3)
        self.refuse_seal([], "S4", "does not follow", previous=self.page.id)
        self.refuse_seal([], "S4", "not later", time=self.page.time)
        self.refuse_seal([], "T7", "dated ahead", time=int(time.time()) + DAY)
        self.refuse_seal([], "S1", "contents do not match", contents_root=ZERO)

    def test_a_change_without_an_operation(self):
        self.page.state.apply(self.change)
        self.refuse_seal([], "P9", "state root")

    def test_lists(self):
        changes = [self.page.set_entry(ann, owner, NEW) for owner in ("z", "aa")]
        ballots = sorted(self.approvals(*changes), key=lambda ballot: ballot.id)
        self.refuse_seal(changes + ballots, "S4", "order of their owners", lists=[[], changes[::-1], [], ballots])
        self.refuse_seal(changes + ballots, "S1", "not sorted", lists=[[], changes, [], ballots[::-1]])
        self.refuse_seal(changes + ballots[1:], "S1", "is missing", lists=[[], changes, [], ballots])

    def test_too_few_signers(self):
        self.refuse_seal([], "S3", "only 2 of 4", signers=[ann, ben])

        change = self.page.set_power(ann, ann, 100)
        self.refuse_seal([change, *self.approvals(change)], "S3", "only 1 of 4", signers=[ann])

    def test_a_removed_signer(self):
        self.page.decide(self.page.remove(ann, dan), *MEMBERS)
        self.refuse_seal([], "S2", "does not name it", signers=[ann, ben, dan])

    def test_a_node_that_the_seat_does_not_name(self):
        old = self.page.presence(ann, node=[stranger.public], sequence=1)
        forged = self.page.presence(stranger, participant=ann.public, node=[stranger.public])
        self.page.nodes[ann.public] = stranger
        self.refuse_seal([], "S2", "does not name it")
        self.refuse_seal([], "G6", "not newer", enclosed=[old])
        self.refuse_seal([], "P3", "presence is wrong", enclosed=[forged])

    def test_commits(self):
        self.page.seal(enclosed=[self.page.presence(ann, node=[stranger.public]), self.page.presence(ben)])
        seal, _, (_, commits, enclosed) = self.page.seals[-1]
        prevotes = self.page.commits(seal, self.page.state.seats, step=1)
        vote = pack([self.page.height, 0, 2, self.page.head])
        second_node = [stranger.public, [ann.public], stranger.sign("vote", self.page.id, vote)]
        seatless = [dan.public, [], dan.sign("vote", self.page.id, vote)]

        for certificate, rule, words in [
            ([1, commits, enclosed], "P3", "vote is wrong"),
            ([0, prevotes, enclosed], "P3", "vote is wrong"),
            ([0, commits[::-1], enclosed], "S1", "commits are not sorted"),
            ([0, commits, enclosed[::-1]], "S1", "presences are not sorted"),
            ([0, sorted([*commits, second_node]), enclosed], "S1", "signed twice"),
            ([0, sorted([*commits, seatless]), enclosed], "S1", "are missing"),
        ]:
            self.page.seals[-1][2] = certificate
            self.both_refuse(self.page, rule, words)


class SmuggledStatements(FalseHistory):
    def test_an_operation_among_the_presences(self):
        for change in (self.change, self.page.set_power(ann, ann, 100)):
            with self.subTest():
                self.refuse_seal([change], "S4", "list of another kind", lists=[[change], [], [], []])

    def test_a_presence_among_the_batches(self):
        loan = self.page.presence(cleo, {ann: 10000})
        self.page.add(loan)

        removal = self.page.remove(ann, dan)
        ballots = sorted(self.approvals(removal, voters=[ann, ben]), key=lambda ballot: ballot.id)
        self.refuse_seal([removal, *ballots], "S4", "list of another kind", lists=[[], [removal], [loan], ballots])

    def test_a_rival_of_the_sealed_presence(self):
        self.page.seal(self.page.presence(ann, sequence=2**50))
        self.refuse_seal([self.page.presence(ann, sequence=2**50, node=[])], "G6", "not newer", enclosed=[])


lab.main()
