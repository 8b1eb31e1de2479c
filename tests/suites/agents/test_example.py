"""examples/league, with the commands of its README: two agents on two machines make a site for their club."""

import re
import shutil

import lab
from machine import Machine

EXAMPLE = lab.homes.ROOT / "examples/league"
# A comment says who approves the open proposals first, and who runs the block. A block of text has lines of the output.
STEP = re.compile(r"(?s)<!-- test: (?:(\w+) approves; )?(\w+) -->\n```sh\n(.*?)```(?:\n\n```text\n(.*?)```)?")
SITE = "http://league.ourclub.localhost:8055/"


def shell(home, commands, **options):
    return home.execute("sh", "-ec", f"cd league\n{commands}", **options)


def open_proposals(home):
    return {row["id"] for row in home.json("proposals", "ourclub")["operations"] if row["state"] == "open"}


def names(home):
    return [line for line in home.run("page", "export", "ourclub").splitlines() if "SOA" not in line and line[:1] != ";"]


def approve_all(voter):
    """Approves every open proposal, also if only its author's machine has it yet."""
    for proposal in set().union(*map(open_proposals, homes.values())):
        lab.wait_for(lambda id=proposal: id in open_proposals(voter), f"{proposal} at {voter.name}'s")
        voter.run("vote", "ourclub", proposal)
    lab.wait_for(lambda: not any(map(open_proposals, homes.values())), "the votes at every home")
    lab.wait_for(lambda: all(names(home) == names(voter) for home in homes.values()), "the same names at every home")


class League(lab.Test):
    @classmethod
    def setUpClass(cls):
        global homes
        homes = {name: Machine(name) for name in ("ann", "ben", "cleo")}
        lab.Club("ourclub", *homes.values())
        for home in homes.values():
            shutil.copytree(EXAMPLE, home.folder / "league")

    def test_the_readme_as_it_is_written(self):
        readme = (EXAMPLE / "README.md").read_text()
        steps = STEP.findall(readme)
        self.assertEqual(len(steps), readme.count("```sh"))
        for voter, person, commands, shown in steps:
            if voter:
                approve_all(homes[voter])
            output = shell(homes[person], commands).stdout.splitlines()
            self.assertEqual([line for line in output if line in shown.splitlines()], shown.splitlines())

    def test_each_machine_has_done_one_part(self):
        for name, capability in ("ann", "league.score"), ("ben", "league.render"):
            self.assertEqual([task["capability"] for task in homes[name].json("agent", "tasks")], [capability])

    def test_a_wrong_line_proposes_nothing(self):
        cleo = homes["cleo"]
        cleo.write("wrong.csv", "Ann,Ben,1-0\nAnn beat Dan\n")
        done = shell(cleo, "./publish.sh ../wrong.csv league.ourclub", check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("line 2 is not white,black,result", done.stderr)
        self.assertEqual(open_proposals(cleo), set())

    def test_a_player_is_one_player_however_the_file_is_saved(self):
        games = "\ufeffAnn Lee,Ben,1-0\r\n Ben , Ann Lee, 0-1 \r\n"
        scores = homes["cleo"].execute("league/agents/score.sh", input=games).stdout
        self.assertEqual(scores, "Ann Lee,2,2\nBen,2,0\n")

    def test_a_second_run_keeps_names_as_text(self):
        homes["cleo"].write("next.csv", "<b>Eve</b>,Ann,1-0\n")
        shell(homes["cleo"], "./publish.sh ../next.csv league.ourclub")
        approve_all(homes["ann"])
        self.assertIn("<td>&lt;b&gt;Eve&lt;/b&gt;</td><td>1</td><td>1</td>", homes["ben"].curl(SITE).text)


lab.main()
