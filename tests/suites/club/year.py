"""A year of a club of five, with default settings and never more than two laptops on (laptops.py).

The story says what happens and what has to come of it. A *face* does each person's steps, by commands or in the console, and returns
the text that the person has read.
"""

import functools
import http.server
import threading

import lab
from laptops import CLUB, MINUTE, WEEK, Laptops

PAGE = b"<h1>Our club</h1>"
FILMS = "http://films.ourclub.localhost:8055/"
# Keys, hashes outside the address of a preview, record syntax, raw power, and the dot after a name.
JARGON = r"z6Mk|\b[0-9a-f]{16,}\b(?!\.preview)|\b(SITE|SERVICE|TRACK|IN A)\b|\bpower\b|ourclub\.(?= [a-z]|,|:)"


def story(face):
    class Year(lab.Test):
        @classmethod
        def setUpClass(cls):
            cls.laptops, cls.codes = Laptops(), {}
            # The laptop on which each member but ann signs seals.
            cls.friends = {name: name for name in ("ben", "cleo", "dan", "eve")}

        def run(self, result):
            """Each step needs the steps before it."""
            if not result.wasSuccessful():
                return result
            return super().run(result)

        def at(self, name):
            """A laptop that has just met ann's, and is still on."""
            self.laptops.meet("ben" if name == "ann" else name)
            return self.laptops[name]

        def plain(self, text, *parts):
            self.assertNotRegex(text, JARGON)
            for part in parts:
                self.assertIn(part, " ".join(text.split()))

        def roster(self, name="ann"):
            return {seat["name"]: seat for seat in self.laptops.page(name)["roster"]}

        def settle(self, what, condition=lambda roster: True):
            """The friends meet ann until no change is open, and the members meet the condition."""

            def holds(page):
                is_final = all(seat["node"] == seat["voting_node"] for seat in page["roster"]) and not page["open_operations"]
                return is_final and condition({seat["name"]: seat for seat in page["roster"]})

            self.laptops.meet_until(list(self.friends.values()), holds, what)

        def test_five_friends_found_the_club(self):
            laptops = self.laptops
            laptops.switch_on("ann")
            line = laptops["ann"].run("found", CLUB, "--friends", 4, "--name", "ann")
            for count, name in enumerate(self.friends, 2):
                laptops.switch_on("ann", name)
                laptops[name].run("join", line, "--name", name)
                lab.wait_for(lambda: laptops["ann"].json("admit", CLUB)["waiting"], f"{name}'s request")
                laptops["ann"].run("admit", CLUB, name)
                laptops.pass_time(2 * MINUTE)
                lab.wait_for(lambda: len(laptops.page("ann")["roster"]) == count, f"{name}'s admission")
                self.at(name).run("host", CLUB)
                laptops.meet(name)
            self.settle("equal votes", lambda roster: all(seat["power"] == 1 and seat["node"] for seat in roster.values()))
            for name in ("ben", "cleo"):
                self.codes[name] = face.recovery_code(self.at(name))

        def test_a_vote_waits_and_reads_as_a_sentence(self):
            self.laptops.pass_weeks(2)
            eve = self.at("eve")
            (eve.folder / "site").mkdir()
            (eve.folder / "site/index.html").write_bytes(PAGE)
            face.publish(eve, eve.folder / "site")
            self.laptops.meet("eve")
            lab.wait_for(lambda: self.laptops["ann"].json("site", "versions", "www.ourclub")[0]["complete"], "the files at ann's")
            self.laptops.pass_weeks(1)
            ben = self.at("ben")
            self.plain(face.what_waits(ben), "www.ourclub")
            self.plain(face.approve(ben, "www.ourclub"), "eve wants to publish a site at www.ourclub")
            self.laptops.meet("ben")
            self.settle("the site")

        def test_a_working_site_is_explained(self):
            self.laptops.pass_weeks(6)
            cleo = self.at("cleo")
            lab.wait_for(lambda: cleo.curl("http://www.ourclub.localhost:8055/").body == PAGE, "the site at cleo's")
            self.plain(face.why(cleo, "www.ourclub"), "www.ourclub is a site")
            overview = face.overview(cleo)
            self.plain(overview, "ourclub")
            self.assertNotIn("0 entries", overview)

        def test_a_typo_is_undone(self):
            self.laptops.pass_weeks(3)
            dan = self.at("dan")
            face.propose_name(dan, "nsa", "192.168.1.20")
            self.plain(face.undo(dan), "nsa.ourclub")
            self.laptops.meet("dan")
            self.assertNotIn("nsa", face.what_waits(self.at("ben")))
            # The proposal's expiry takes a seal.
            self.laptops.pass_weeks(5)
            height = self.laptops.page("ann")["height"]
            self.laptops.meet_until(list(self.friends), lambda page: page["height"] > height, "the expiry")

        def test_eve_leaves_while_a_sixth_friend_is_admitted(self):
            laptops = self.laptops
            laptops.pass_weeks(5)
            line = face.invite(self.at("ann"))
            laptops.switch_on("ann", "fay")
            face.join(laptops["fay"], line, "fay")
            lab.wait_for(lambda: laptops["ann"].json("people")["requests"], "fay's request")
            face.admit(laptops["ann"], "fay")
            laptops.pass_weeks(1)
            # Eve has not heard of fay.
            laptops.switch_on("eve")
            face.leave(laptops["eve"])
            for name in ("ben", "cleo", "dan"):
                self.assertRegex(face.approve(self.at(name), "fay"), r"ann wants .*\bfay\b")
                laptops.meet(name)
            self.settle("fay's admission", lambda roster: len(roster) == 6)
            eve = self.at("eve")
            self.plain(face.overview(eve), "Your proposal to leave ourclub was dropped", "fay")
            face.propose_again(eve)
            laptops.meet("eve")
            face.finish_joining(self.at("fay"))
            self.friends["fay"] = "fay"
            laptops.pass_weeks(1)
            for name in ("ann", "ben", "cleo", "dan"):
                self.plain(face.approve(self.at(name), "leave"), "eve wants to leave ourclub")
                laptops.meet("ben" if name == "ann" else name)
            self.settle("eve's leaving", lambda roster: "eve" not in roster and "fay" in roster)
            del self.friends["eve"]

        def test_eve_uninstalls_and_her_site_is_saved(self):
            self.laptops.pass_weeks(4)
            eve = self.at("eve")
            face.uninstall(eve)
            eve.daemon.wait(lab.PATIENCE)
            self.assertEqual(list(eve.folder.glob(".local/share/djdns/pages/*")), [])
            self.assertTrue((eve.folder / ".config/djdns/keys/eve.key").exists())
            self.assertEqual(face.get_site(self.at("dan"), "www.ourclub"), {"index.html": PAGE})
            self.plain(face.history(self.laptops["dan"]), "eve published a site at www.ourclub", "eve left ourclub")

        def test_cleo_loses_her_laptop_and_has_her_code(self):
            laptops = self.laptops
            laptops.pass_weeks(8)
            line, key = face.invite(self.at("ann")), self.roster()["cleo"]["key"]
            laptops.switch_on("ann", "cleo2")
            face.recover(laptops["cleo2"], line, "cleo", self.codes["cleo"], is_old_gone=True)
            self.friends["cleo"], node = "cleo2", laptops["cleo2"].peers()["node"]
            laptops.meet("cleo2")
            self.settle("cleo's new laptop", lambda roster: roster["cleo"]["voting_node"] == node)
            self.assertEqual((len(self.roster()), self.roster()["cleo"]["key"]), (5, key))

        def test_dan_loses_his_laptop_and_has_no_code(self):
            laptops = self.laptops
            laptops.pass_weeks(6)
            line, key = face.invite(self.at("ann")), self.roster()["dan"]["key"]
            laptops.switch_on("ann", "dan2")
            del self.friends["dan"]
            face.ask_for_new_key(laptops["dan2"], line, "dan")
            lab.wait_for(lambda: laptops["ann"].json("people")["requests"], "dan's request")
            self.assertIn("Check in person", face.replace_key(laptops["ann"], "dan"))
            for name in self.friends.values():
                self.assertIn("Check in person", face.approve(self.at(name), "replace"))
                laptops.meet(name)
            self.settle("dan's new key", lambda roster: key not in (seat["key"] for seat in roster.values()))
            face.finish_joining(self.at("dan2"))
            self.friends["dan"] = "dan2"
            laptops.meet("dan2")
            self.settle("dan's new laptop", lambda roster: "dan" in roster and roster["dan"]["voting_node"])
            self.assertEqual((len(self.roster()), laptops["ann"].json("people")["requests"]), (5, []))

        def test_a_second_laptop_opens_a_service(self):
            laptops = self.laptops
            laptops.pass_weeks(7)
            ann = self.at("ann")
            (ann.folder / "films").mkdir()
            with ann.network():
                films = functools.partial(Quiet, directory=ann.folder / "films")
                threading.Thread(target=http.server.ThreadingHTTPServer(("127.0.0.1", 8096), films).serve_forever, daemon=True).start()
            face.share(ann, 8096, "films")
            self.plain(face.approve(self.at("ben"), "films.ourclub"), "ann's machine")
            laptops.meet("ben")
            line, node = face.invite(ann), self.roster()["ben"]["node"]
            laptops.switch_on("ann", "ben2")
            face.recover(laptops["ben2"], line, "ben", self.codes["ben"], is_old_gone=False)
            lab.wait_for(lambda: laptops["ben2"].curl(FILMS).status == 200, "the service on ben's second laptop")
            self.assertEqual(self.roster()["ben"]["node"], node)

        def test_an_always_on_machine_takes_nothing_from_the_laptop(self):
            laptops = self.laptops
            laptops.pass_weeks(7)
            ben, box = self.at("ben"), laptops["box"]
            box.start()
            box.run("join", face.invite(laptops["ann"]), "--only-follow")
            node = box.peers()["node"]
            face.seal_on(ben, node)
            self.settle("the always-on machine", lambda roster: roster["ben"]["voting_node"] == node)
            ben = self.at("ben")
            lab.wait_for(lambda: ben.curl(FILMS).status == 200, "the service on ben's first laptop")

        def test_all_is_well_after_a_year(self):
            self.assertGreaterEqual(self.laptops.ahead, 52 * WEEK)
            for name in ("ann", *self.friends.values()):
                laptop = self.at(name)
                self.plain(face.overview(laptop))
                self.assertEqual(sorted(self.roster(name)), ["ann", "ben", "cleo", "dan", "fay"])
                self.assertEqual([seat["contradiction"] for seat in self.roster(name).values()], [None] * 5)
                laptop.run("page", "verify", CLUB, "--full")

    return Year


class Quiet(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass
