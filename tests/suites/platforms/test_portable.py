"""The portable variant, which macOS runs too, together with x86-64 Linux."""

import lab
from pair import Pair


class Story(Pair, lab.Test):
    platform = "portable"

    def test_an_agent_gets_no_program(self):
        self.assert_refused("only on Linux", "agent", "new", "helper", "--capability", "echo", "--run", "/bin/cat")
        self.assertNotIn("helper", self.other.run("agent", "list"))


lab.main()
