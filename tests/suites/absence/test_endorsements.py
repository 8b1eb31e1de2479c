"""Endorsements of a successor beside a member's other machines, her loan, and a released version.

With DJDNS_RELEASED=PROGRAM, a released version renews a club in one more test.
"""

import os
import pathlib
import shutil
import unittest

import lab

KEYS = ".config/djdns/keys"
RELEASED = os.environ.get("DJDNS_RELEASED")


def released_home(name):
    home = lab.Home(name, serve=None)
    (home.folder / "djdns").symlink_to(pathlib.Path(RELEASED).resolve())
    home.environment["PATH"] = f"{home.folder}:{home.environment['PATH']}"
    home.start()
    return home


def endorsed_power(home, page):
    return sum(successor["power"] for successor in home.json("page", "successors", page)["successors"])


def seats(home, page):
    return {seat["name"]: seat for seat in home.json("page", "show", page)["roster"]}


def wait_for_names(home, club):
    lab.wait_for(lambda: None not in seats(home, club.id), f"all names at {home.name}'s")


class Endorsements(lab.Test):
    def test_a_lost_endorsement_is_signed_again(self):
        ann, ben = lab.Home("ann"), lab.Home("ben")
        second = released_home("second") if RELEASED else lab.Home("second")
        club = lab.Club("ourclub", ann, ben)
        club.follow(second)
        (second.folder / KEYS).mkdir(mode=0o700, parents=True, exist_ok=True)
        shutil.copy(ann.folder / KEYS / "ann.key", second.folder / KEYS)
        wait_for_names(second, club)
        wait_for_names(ann, club)
        ben.stop()
        second.stop()

        ann.run("page", "renew", "ourclub", "--without", "ben")
        second.run("machines", "add", "--name", "kitchen")
        second.start()
        lab.wait_for(lambda: endorsed_power(ann, club.id) == 0, "the second machine's presence")

        self.assertNotIn("do not see that you have switched", ann.run("status", check=False))
        self.assertEqual(endorsed_power(ann, club.id), 1)
        self.assertIn("kitchen", ann.run("machines", club.id))

    def test_a_renewal_with_a_lender_is_warned_of(self):
        cleo, dan, eve = lab.Home("cleo"), lab.Home("dan"), lab.Home("eve")
        club = lab.Club("lenders", cleo, dan, eve)
        wait_for_names(dan, club)
        dan.run("delegate", "lenders", "--to", "cleo")
        dan.run("unhost", "lenders")
        wait_for_names(cleo, club)
        lab.wait_for(lambda: not seats(cleo, "lenders")["dan"]["node"], "dan's presence")

        renewed = cleo.execute("djdns", "page", "renew", "lenders", "--without", "eve")
        self.assertIn("too few of its members can sign", renewed.stderr)

    @unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program, so no renewal by a released version is checked")
    def test_a_released_version_renews_a_club(self):
        fay, gus, hal = released_home("fay"), lab.Home("gus"), lab.Home("hal")
        club = lab.Club("mixed", fay, gus, hal)
        wait_for_names(fay, club)
        hal.stop()

        new, invitation = fay.run("page", "renew", "mixed", "--without", seats(fay, "mixed")["hal"]["key"]).splitlines()
        fay.run("host", "mixed")
        gus.run("join", invitation, "--replace")
        gus.run("host", "mixed")

        lab.wait_for(lambda: gus.json("page", "show", "mixed")["height"] > 0, "the first seal")
        self.assertEqual(gus.json("page", "show", "mixed")["page_id"], new)
        self.assertEqual(gus.run("page", "list").count("mixed"), 1)


lab.main()
