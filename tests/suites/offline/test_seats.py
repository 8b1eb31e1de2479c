"""A club without a network admits a member, and lets one machine sign for two members."""

import re

import lab
from stick import DAY, Club


class Seats(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = Club(["ann", "ben", "cleo"])

    def assert_one_seal(self, height):
        self.assertEqual(set(self.club.heights().values()), {height})

    def test_a_member_is_admitted(self):
        club = self.club
        dan = club.new_machine("dan")
        dan.run("key", "new", "dan")
        club.ann.run("page", "export", "ourclub", "--format", "bundle", "-o", club.stick)
        dan.run("page", "carry", club.stick, "--id", club.id)
        dan.run("page", "join", "ourclub", club.id)

        accepted = dan.execute("page", "accept", "ourclub")
        line = re.search(r"djdns (propose .*)", accepted.stdout + accepted.stderr)[1]
        club.wait(DAY)
        club.travel("ann", club.ann.run(*line.split(), "-q"))
        self.assert_one_seal(2)

        club.machines["dan"] = dan
        club.write("ann", since=1)
        club.read("dan")
        dan.run("host", "ourclub")
        club.travel("dan")
        self.assert_one_seal(3)

    def test_a_member_votes_while_another_machine_signs_for_her(self):
        club = self.club
        seats = club.ann.json("page", "show", "ourclub")["roster"]
        club.ben.run("host", "ourclub", "--node", next(seat["node"] for seat in seats if seat["key"] == club.keys["ann"]))
        club.travel("ben")
        self.assert_one_seal(4)

        club.travel("ben", club.propose_name("ben"))
        self.assert_one_seal(5)
        self.assertIn("nas", club.final_names("ben"))


lab.main()
