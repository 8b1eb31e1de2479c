"""A requester withdraws her request in the console."""

import lab
from people import Person


class Withdrawal(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.zoe = lab.Home("ann"), lab.Home("zoe")
        lab.Club("ourclub", cls.ann).follow(cls.zoe)
        cls.zoe.run("key", "new", "zoe")

    def waiting(self):
        return self.ann.json("requests", "ourclub")["petitions"]

    def test_the_console_withdraws(self):
        self.zoe.run("request", "ourclub", "set", "tpyo", "A", "192.0.2.7")
        lab.wait_for(self.waiting, "the request")

        zoe = Person(self.zoe, width=390)
        zoe.go("inbox")
        self.assertEqual(zoe.faults(), [])
        zoe.click("Withdraw the request")
        zoe.sees("You withdrew your request", "Withdrawn")
        lab.wait_for(lambda: not self.waiting(), "the withdrawal")


lab.main()
