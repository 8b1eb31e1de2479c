"""A club is linked while its founder still decides alone."""

import pathlib

import lab
import machines

TOWN, CLUB = "ourtown", "club.ourtown"
TERMINAL = pathlib.Path(lab.__file__).with_name("terminal.py")


class Founding(machines.Test):
    @staticmethod
    def requests_of(machine):
        return [request["id"] for request in machine.json("request", "status")]

    @staticmethod
    def hand_over(ann, ben, line):
        """Ann admits Ben, and waits until her `status` reports the link."""
        ben.run("join", line, "--name", "ben")
        ann.wait_for_text("ben is admitted", "admit", CLUB, "ben")

        def is_advised():
            # ben's commands finish the founding, and each seal takes a minute.
            ben.says("status")
            machines.calendar().pass_time(20)
            return f"djdns page ask-parent {CLUB}" in ann.says("status")

        lab.wait_for(is_advised, "the advice", seconds=120, pause=1)

    def test_a_member_of_the_parent_is_asked_before_she_votes(self):
        ann, ben = map(self.machine, ["ann", "ben"])
        ann.run("found", TOWN, "--alone", "--name", "ann")
        line = ann.run("found", CLUB, "--friends", "1", "-q")
        ann.run("propose", TOWN, "link", "club", line)
        self.hand_over(ann, ben, line)

        # She decides alone there, so a proposal would have changed the link.
        self.assertIn("ask-parent", ann.says("status"))

        shown = ann.execute("python3", TERMINAL, "", "y", "env", "PAGER=cat", "djdns", "status", check=False).stdout
        self.assertIn("with your vote?", shown)
        lab.wait_for(lambda: "ask-parent" not in ann.says("status"), "the newer link")

    def test_the_link_gets_a_known_seal_once_the_votes_are_equal(self):
        tom, ann, ben = map(self.machine, ["tom", "ann", "ben"])
        tom.run("found", TOWN, "--alone", "--name", "tom")
        ann.run("join", tom.run("page", "invite", TOWN), "--only-follow")
        line = ann.run("found", CLUB, "--friends", "1", "--name", "ann", "-q")
        tom.run("propose", TOWN, "link", "club", line)

        self.hand_over(ann, ben, line)

        # That command has sent the request. After a refusal, only the command for it sends another.
        [request] = lab.wait_for(lambda: self.requests_of(ann), "ann's request")
        tom.wait_for_text("known seal", "requests", TOWN, request)
        tom.run("requests", TOWN, request, "--refuse", "--reason", "not now")
        ann.wait_for_text("not now", "request", "status", request)
        ann.restart()
        ann.says("status")
        self.assertEqual(self.requests_of(ann), [request])

        again = ann.run("page", "ask-parent", CLUB, "-q")
        tom.wait_for_text("known seal", "requests", TOWN, again)
        tom.run("requests", TOWN, "--approve", "--yes")
        lab.wait_for(lambda: "ask-parent" not in ann.says("status"), "the newer link")


if __name__ == "__main__":
    lab.main()
