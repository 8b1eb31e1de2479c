"""A requester withdraws her request in the console.

With DJDNS_0_2=PROGRAM, a released node that knows no withdrawals hosts the page in one more test.
"""

import os
import pathlib
import unittest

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

    @unittest.skipUnless(os.environ.get("DJDNS_0_2"), "DJDNS_0_2 names no program")
    def test_a_released_host_keeps_the_request(self):
        old = lab.Home("old", serve=None)
        (old.folder / "djdns").symlink_to(pathlib.Path(os.environ["DJDNS_0_2"]).resolve())
        old.environment["PATH"] = f"{old.folder}:{old.environment['PATH']}"
        old.start()
        lab.Club("oldclub", old).follow(self.zoe)
        request = self.zoe.run("request", "oldclub", "set", "shop", "A", "192.0.2.7", "-q")
        lab.wait_for(lambda: self.zoe.json("request", "status", request)["state"] == "waiting", "the delivery")

        self.assertIn("can still be approved", self.zoe.run("request", "withdraw", request))
        old.run("propose", "oldclub", "--from-request", request)
        lab.wait_for(lambda: self.zoe.json("request", "status", request)["state"] == "taken up", "the grant")


lab.main()
