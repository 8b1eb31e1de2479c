"""Valid histories that the stories do not reach, random votes, and the verifier's command line."""

import random

import histories
import lab
from comparison import MEMBERS, NEW, OTHER_PAGE, SEED, Comparison, ann, ben, carry, cleo, club, dan, founded, run_script, saved, stranger, verifier
from histories import APPROVE, DAY, REJECT, WITHDRAW, History, Key


class Edges(Comparison):
    def test_a_page_without_seals(self):
        self.both_accept(founded())
        self.both_accept(founded().snapshot())

    def test_exactly_enough_power(self):
        page = club({ann: 3000, ben: 1, cleo: 3999, dan: 3000})
        page.decide(page.set_entry(ann, "www", NEW), ann, ben, signers=[ann, ben, cleo])
        page.decide(page.set_link(ann, "sub", OTHER_PAGE), ann, ben, cleo)
        self.both_accept(page)

    def test_the_last_second_of_a_loan_and_a_base(self):
        page = club()
        removal = page.remove(ann, dan)
        end = page.time + 30 * DAY
        page.seal(page.presence(cleo, {ann: 10000}, until=end), time=end - 1)
        page.decide(removal, ann, ben)
        self.both_accept(page)

    def test_eight_hops_lose_no_power(self):
        lenders = [Key.named(f"lender {number}") for number in range(8)]
        page = club(dict.fromkeys([ann, ben, *lenders], 1), track2_bp=10000)
        loans = [page.presence(key, {to: 6667, ben: 3333}) for key, to in zip(lenders, [*lenders[1:], ann], strict=True)]

        change = page.set_link(ann, "sub", None)
        page.seal(*loans, change, page.ballot(ann, change), page.ballot(ben, change))
        self.both_accept(page)

    def test_a_loan_to_a_weak_key(self):
        weak = Key.named("weak")
        weak.public = histories.ZERO

        page = club()
        page.seal(page.presence(ann, {weak: 10000}))
        self.both_accept(page)

    def test_covered_operations_and_a_short_certificate(self):
        page = club()
        changes = [page.set_entry(ann, owner, NEW) for owner in ("z", "aa", "", "*")]
        changes.append(page.set_entry(ann, "z", [], parent=changes[0].id))
        batch = page.batch(ann, *changes)
        page.seal(*(change.covered() for change in changes), batch, page.ballot(ann, batch), page.ballot(ben, batch))

        _, _, (_, commits, _) = page.seals[-1]
        for _, seats, _ in commits:
            seats.clear()
        self.both_accept(page)

    def test_a_ratified_change_is_not_printed(self):
        page = club()
        change = page.set_entry(ann, "soft", NEW)
        page.add(change, page.ballot(ann, change), page.ballot(ben, change))
        self.both_accept(page)

    def test_record_data_cannot_add_a_line(self):
        page = club()
        uri = b'\0\1\0\1x"\nbank 300 IN TXT "forged'
        page.decide(page.set_entry(ann, "odd", [[256, 300, [uri]]]), ann, ben)
        self.both_accept(page)

    def test_random_votes_get_the_same_verdict(self):
        chance = random.Random(SEED)
        accepted = []
        for number in range(30):
            bundle = random_vote(chance).bundle()
            _, carried = carry(bundle)
            try:
                verifier.verify(bundle)
                accepted.append(True)
            except verifier.Refusal as refusal:
                self.assertIn("(G8)", str(refusal))
                accepted.append(False)
            self.assertEqual(carried.returncode, 0 if accepted[-1] else 1, f"vote {number}: {carried.stderr}")
        self.assertEqual(set(accepted), {True, False})


def random_vote(chance):
    """Seals a change whatever its votes are, with random powers, loans, and ballots on the change and on its batch."""
    people = [*MEMBERS, stranger]
    page = founded({key: chance.randint(1, 5) for key in people}, parameters={"min_voters": chance.randint(1, 2)})
    change = chance.choice([page.set_entry(ann, "www", NEW), page.remove(ann, dan)])
    batch = page.batch(ann, change)

    statements = [change, batch]
    for key in people:
        first, second = chance.sample([other for other in people if other is not key], 2)
        share = chance.randint(1, 9999)
        statements.append(page.presence(key, chance.choice([{}, {first: share}, {first: share, second: 10000 - share}])))

        for targets in chance.choice([[], [[change]], [[batch]], [[change, batch]], [[change], [batch]]]):
            rows = sorted([target.id, chance.choice([APPROVE, APPROVE, REJECT, WITHDRAW])] for target in targets)
            statements.append(page.ballot(key, rows=rows, sequence=chance.randint(1, 2)))
    page.seal(*statements)
    return page


class CommandLine(Comparison):
    def assert_fails(self, arguments, code, words):
        done = run_script(*arguments)
        self.assertEqual((done.returncode, done.stdout), (code, ""), done.stderr)
        self.assertIn(words, done.stderr)

    def test_a_refusal_names_the_seal_and_the_rule(self):
        page = club()
        page.seal(signers=[ann])
        self.assert_fails([saved(page.bundle())], 1, "refused: after seal 1: the signers hold only 1 of 4 power (S3)\n")

    def test_the_expected_page(self):
        file = saved(club().bundle())
        self.assertIn("--page", run_script(file).stderr)
        self.assert_fails([file, "--page", OTHER_PAGE.hex()], 1, "another page")
        self.assert_fails([file, "--page", "ourclub"], 2, "64 hexadecimal digits")

    def test_a_missing_file(self):
        self.assert_fails(["missing.bundle"], 2, "cannot read missing.bundle")

    def test_a_snapshot_is_refused(self):
        page = club()
        page.decide(page.remove(ann, dan), *MEMBERS)
        page.decide(page.set_entry(ann, "www", NEW), ann, ben)
        machine, carried = carry(page.snapshot())
        self.assertEqual(carried.returncode, 0, carried.stderr)

        file = machine.folder / "exported"
        machine.run("page", "export", page.id.hex(), "--format", "bundle", "-o", file)
        self.assert_fails([file], 1, "skips to seal 3 by a snapshot")

    def test_damaged_records_cause_no_crash(self):
        page = club()
        page.decide(page.admit(ann, stranger), *MEMBERS)
        page.decide(page.set_entry(ann, "www", NEW), ann, ben)

        chance = random.Random(SEED)
        for _ in range(300):
            records = [(kind, bytearray(data)) for kind, data in histories.read_bundle(page.bundle())]
            _, data = chance.choice(records)
            data[chance.randrange(len(data))] ^= chance.randint(1, 255)
            with self.assertRaises(verifier.Refusal):
                verifier.verify(histories.write_bundle(records))


class Writer(Comparison):
    def test_a_history_continues_from_an_earlier_seal(self):
        page = club()
        page.decide(page.remove(ben, ann), *MEMBERS)

        rival = History.read(page.bundle(), height=1)
        rival.seal(*(rival.presence(key) for key in MEMBERS))
        rival.decide(rival.set_entry(ann, "www", NEW), ann, ben)
        self.both_accept(rival)


lab.main()
