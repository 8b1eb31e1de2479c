"""Three machines make a name final through minimodem and WAV files, with the pipes of the guide. Prints the sizes."""

import subprocess
import sys
import wave

import lab
from reader import NO_NETWORK, passages
from stick import DAY, Advice, Club


def block(comment):
    return next(passage.block for passage in passages(NO_NETWORK) if passage.comment == comment)


class Modem(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = Club(["ann", "ben", "cleo"])

    def shell(self, name, script):
        options = {"cwd": self.club.folder, "env": self.club.machines[name].environment, "capture_output": True, "text": True}
        done = subprocess.run(["bash", "-e", "-o", "pipefail", "-c", script], **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return Advice(done.stdout + done.stderr)

    def test_a_name_becomes_final_by_sound(self):
        proposal = self.club.propose_name("ann")
        advice = self.shell("ann", block("the sender"))

        seconds = []
        while advice.stops:
            self.assertLess(len(seconds), 15)
            with wave.open(str(self.club.folder / "news.wav")) as sound:
                seconds.append(sound.getnframes() / sound.getframerate())
            name = advice.stops[0]
            self.club.wait(DAY)

            advice = self.shell(name, block("the receiver"))
            if "waits for your vote" in advice.text:
                self.club.machines[name].run("vote", "ourclub", proposal)
            self.shell(name, block("the sender").replace("page export ourclub --since 1", " ".join(advice.command)))

        print(f"\n{len(seconds)} transmissions of {min(seconds):.0f} to {max(seconds):.0f} s", file=sys.stderr)
        for name in self.club.machines:
            self.assertRegex(self.club.final_names(name), r"(?m)^nas\s.*192\.0\.2\.20")

    def test_the_files_are_small(self):
        # The proposer reads nothing, so the first files have votes and no signatures of a seal.
        proposer = self.club.proposer()
        author, voter = self.club.others(proposer)
        self.club.wait(2 * DAY)
        proposal = self.club.propose_name(author, "printer")
        self.club.write(author)
        self.club.read(voter)
        self.club.machines[voter].run("vote", "ourclub", proposal)
        self.club.machines[voter].run("vote", "ourclub", proposal, "--as", self.lend_key(proposer, voter))
        self.club.write(voter)
        with_votes = self.club.sizes[-1]

        self.club.travel(voter)
        print(f"\na proposal with three votes: {with_votes} bytes. The files with its seal: {self.club.sizes[1:]}", file=sys.stderr)
        self.assertLessEqual(with_votes, 2000)
        self.assertLessEqual(max(self.club.sizes), 4000)
        self.assertIn("printer", self.club.final_names(author))

    def lend_key(self, owner, borrower):
        keys = ".config/djdns/keys"
        subprocess.run(["cp", "-p", self.club.folder / owner / keys / f"{owner}.key", self.club.folder / borrower / keys], check=True)
        return owner


lab.main()
