"""Three members run the commands for a USB stick in docs/guide/no-network.md, and make a name final."""

import re
import subprocess

import lab
from reader import NO_NETWORK, passages
from stick import DAY, Advice, Club

BLOCKS = {passage.comment: passage for passage in passages(NO_NETWORK)}


def anonymous(text):
    """The lines of an output, without the names of members. Their order on the way differs from run to run."""
    return re.sub(r"\b(ann|ben|cleo)\b", "NAME", text).splitlines()


class Guide(lab.Test):
    def follow(self, name, comment, replacements=None):
        script = BLOCKS[comment].block
        for shown, real in (replacements or {}).items():
            script = script.replace(shown, real)

        done = subprocess.run(["bash", "-ec", script], env=self.club.machines[name].environment, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, f"{name}: {script}\n{done.stderr}")
        return Advice(done.stdout + done.stderr)

    def test_a_name_becomes_final(self):
        subprocess.run("mount -t tmpfs none /media && mkdir /media/stick", shell=True, check=True)
        club = self.club = Club(["ann", "ben", "cleo"])
        club.wait(DAY)

        advice = self.follow("ann", "the author")
        printed = ""
        for _ in range(15):
            if not advice.stops:
                break
            name = advice.stops[0]
            club.wait(DAY)

            advice = self.follow(name, "each visit")
            if "waits for your vote" in advice.text:
                proposal = re.search(r"\b[0-9a-f]{8}\b", club.machines[name].run("proposals", "ourclub"))[0]
                self.follow(name, "a voter", {"1f2e3d4c": proposal})
            printed += advice.text
            advice = self.follow(name, "the next file", {"--since 1": f"--since {advice.command[4]}"})

        for name in club.machines:
            self.assertRegex(club.final_names(name), r"(?m)^nas\s.*192\.0\.2\.20")
        for line in anonymous(BLOCKS["each visit"].output + BLOCKS["the end"].block):
            self.assertIn(line, anonymous(printed))

    def test_a_new_machine_gets_the_whole_page(self):
        club = self.club = Club(["ann", "ben"])
        club.machines["cleo"] = club.new_machine("cleo")
        self.follow("ann", "a member")
        self.follow("cleo", "a new machine", {"PAGE-ID": club.id})
        self.assertEqual(club.height("cleo"), 1)


lab.main()
