"""A club is linked while its founder still decides alone."""

import lab
import machines

TOWN, CLUB = "ourtown", "club.ourtown"


class Founding(machines.Test):
    def test_the_link_gets_a_known_seal_once_the_votes_are_equal(self):
        tom, ann, ben = map(self.machine, ["tom", "ann", "ben"])
        tom.run("found", TOWN, "--alone", "--name", "tom")
        ann.run("join", tom.run("page", "invite", TOWN), "--only-follow")
        line = ann.run("found", CLUB, "--friends", "1", "--name", "ann", "-q")
        tom.run("propose", TOWN, "link", "club", line)

        ben.run("join", line, "--name", "ben")
        ann.wait_for_text("ben is admitted", "admit", CLUB, "ben")

        def is_advised():
            # ben's commands finish the founding, and each seal takes a minute.
            ben.says("status")
            machines.calendar().pass_time(20)
            return f"djdns page ask-parent {CLUB}" in ann.says("status")

        lab.wait_for(is_advised, "the advice", seconds=120, pause=1)
        request = ann.run("page", "ask-parent", CLUB, "-q")
        tom.wait_for_text("known seal", "requests", TOWN, request)
        tom.run("propose", TOWN, "--from-request", request)
        lab.wait_for(lambda: "ask-parent" not in ann.says("status"), "the newer link")


if __name__ == "__main__":
    lab.main()
