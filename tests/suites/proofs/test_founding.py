"""A club is linked while its founder still decides alone."""

import lab
import machines

TOWN, CLUB = "ourtown", "club.ourtown"


class Founding(machines.Test):
    @staticmethod
    def requests_of(machine):
        return [request["id"] for request in machine.json("request", "status")]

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
