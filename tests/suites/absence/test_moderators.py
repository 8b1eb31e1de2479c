"""300 moderators on twelve daemons: 15 vote, 240 lend and switch off, and 45 vanish. The page seals for a year.

MODERATORS=27 is a short form, with 8 voters on four daemons and three dates.
"""

import os

import lab
from laptops import MINUTE, WEEK
from seats import CLUB, Calendar, Member, found

# Voters, their daemons, lenders of each voter, members who vanish, and dates in the year.
SIZES = {"300": (15, 10, 16, 45, 12), "27": (8, 4, 2, 3, 3)}
VOTERS, DAEMONS, LENDERS_EACH, VANISHING, DATES = SIZES[os.environ.get("MODERATORS", "300")]


class Year(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.calendar = Calendar()
        homes = [cls.calendar.home(f"server{n}") for n in range(DAEMONS)]
        cls.lenders_home, cls.vanishing_home = cls.calendar.home("lenders"), cls.calendar.home("vanishing")

        # The last voter leaves during the year, and has a daemon to herself.
        cls.voters = [Member(f"voter{n}", homes[n % (DAEMONS - 1)]) for n in range(VOTERS - 1)] + [Member("leaver", homes[-1])]
        cls.lenders = [Member(f"lender{n}", cls.lenders_home) for n in range(VOTERS * LENDERS_EACH)]
        cls.vanishing = [Member(f"gone{n}", cls.vanishing_home) for n in range(VANISHING)]
        found(cls.voters + cls.lenders + cls.vanishing)

    def run(self, result):
        """Each step needs the steps before it."""
        return super().run(result) if result.wasSuccessful() else result

    def seal(self, what, condition, reader=None):
        """Lets the page's interval pass, and waits until the condition holds for the page."""
        reader = reader or self.voters[0]
        self.calendar.pass_time(2 * MINUTE)
        lab.wait_for(lambda: condition(reader.json("page", "show", CLUB)), what, pause=1)

    def have_arrived(self, members, reader):
        def have_nodes():
            roster = reader.roster()
            return all(roster[member.key]["node"] for member in members)

        lab.wait_for(have_nodes, f"the presences at {reader.name}'s", pause=1)

    def decide(self, proposal):
        for voter in self.voters[1:]:
            voter.vote(proposal)

    def pass_date(self, date):
        """Some weeks later, a name is set and a vanished member is removed. Both become final."""
        self.calendar.pass_offline(52 * WEEK // DATES)
        first, gone = self.voters[0], self.vanishing.pop()
        before = first.json("page", "show", CLUB)

        lab.wait_for(lambda: first.works("set", "--page", CLUB, f"date{date}", "A", f"192.0.2.{date + 1}"), "the proposal", pause=1)
        first.run("propose", CLUB, "participant", "remove", gone.key, "--yes")
        proposals = [row["id"] for row in first.json("proposals", CLUB)["operations"]]
        for proposal in proposals:
            self.decide(proposal)

        expected = before["entries"] + 1, before["participants"] - 1, 0
        self.seal(f"date {date}", lambda page: (page["entries"], page["participants"], page["open_operations"]) == expected)

    def test_the_lenders_lend_and_switch_off(self):
        # Some lenders move a seat that their own machine has had. The other lenders have never had a node.
        moving = self.lenders[::8]
        for member in self.voters + self.vanishing + moving:
            member.run("host", CLUB)
        self.have_arrived(self.voters, self.lenders[0])

        def lend(lenders):
            for lender in lenders:
                delegate = self.voters[self.lenders.index(lender) % VOTERS]
                lender.run("delegate", CLUB, "--to", delegate.key, "--seat", "--allow-concentration")

        def are_settled(page):
            return all(seat["node"] == seat["voting_node"] for seat in page["roster"])

        lend([lender for lender in self.lenders if lender not in moving])
        self.seal("the first seal", lambda page: page["height"] > 0, self.lenders[0])
        lend(moving)
        self.seal("the moves", are_settled, self.lenders[0])

        self.calendar.pass_time(2 * MINUTE)
        self.lenders[-1].sees("this machine may go off")
        self.lenders_home.stop()
        self.vanishing_home.stop()

    def test_names_and_people_are_sealed(self):
        for date in range(DATES // 2):
            self.pass_date(date)

    def test_a_delegate_leaves(self):
        leaver = self.voters[-1]
        before = self.voters[0].json("page", "show", CLUB)["participants"]
        done = leaver.execute("people", CLUB, "leave", "--yes")
        self.assertIn(f"{LENDERS_EACH} votes and {LENDERS_EACH} seats are lent to leaver", done.stderr)
        self.assertNotIn("would be locked", done.stderr)

        [proposal] = [row["id"] for row in leaver.json("proposals", CLUB)["operations"]]
        for voter in self.voters[:-1]:
            voter.vote(proposal)
        self.seal("her departure", lambda page: page["participants"] == before - 1)

        self.voters.pop().home.stop()
        self.voters[0].sees(f"a machine that no member has any more signs for {LENDERS_EACH} lent seats")

    def test_the_page_seals_without_her(self):
        for date in range(DATES // 2, DATES):
            self.pass_date(date)

    def test_all_daemons_agree(self):
        homes = {voter.home for voter in self.voters}
        lab.wait_for(lambda: len({home.json("page", "show", CLUB)["state_root"] for home in homes}) == 1, "one state", pause=1)
        self.voters[0].run("page", "verify", CLUB, "--full")


lab.main()
