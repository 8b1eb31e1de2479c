"""Readers find linked pages whose hosts are behind routers and move, and keep a tree of pages."""

import re

import lab
from people import Person

LARGE = "".join(f'n{n} TXT "name number {n}, which its community has described at some length"\n' for n in range(4000))
ABSENT = "ab" * 32


def found(home, page, zone=""):
    return home.json("found", page, "--alone", "--name", home.name, "--zone", "-", input="www A 192.0.2.1\n" + zone)


def code(home, name):
    return re.search(r"status: (\w+)", home.execute("dig", "@127.0.0.1", "+tries=1", name).stdout)[1]


def says(home, *words):
    done = home.execute("djdns", *words, check=False)
    return " ".join((done.stdout + done.stderr).split())


def stored(home):
    return {row["name"] for row in home.json("page", "list", "--tree")["pages"] if row["stored"] == "whole" and not row["demonstration"]}


class Links(lab.Test):
    """Ann hosts `ourtown`. Its links have no beacons, and its subpages are too large for her to keep."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo = lab.Home("ann", "open"), lab.Home("ben", "filter"), lab.Home("cleo", "filter")
        shops, farms = found(cls.ben, "shops.ourtown", LARGE), found(cls.cleo, "farms.ourtown", LARGE)
        links = {"shops": shops["page_id"], "farms": farms["page_id"], "absent": ABSENT}
        cls.town = found(cls.ann, "ourtown", "".join(f"{label} PAGE {page}\n" for label, page in links.items()))["invitation"]
        # Cleo never hears of the page above.
        cls.ben.run("join", cls.town, "--only-follow")

    def reader(self, name):
        home = lab.Home(name, "filter")
        home.run("join", self.town, "--only-follow")
        lab.wait_for(lambda: code(home, "www.ourtown") == "NOERROR", "the top page")
        return home

    def test_the_first_query_reaches_a_host_behind_a_router(self):
        lab.wait_for(lambda: self.ann.way_to(self.ben), "Ben at Ann's")
        dan = self.reader("dan")
        self.assertEqual(code(dan, "www.shops.ourtown"), "NOERROR")
        dan.stop()

    def test_a_command_fetches_the_page_after_its_host_has_moved(self):
        self.ben.stop()
        lab.world().assign(self.ben.namespaces[0], 4)
        self.ben.start()
        lab.wait_for(lambda: self.ann.way_to(self.ben), "Ben at Ann's")

        eve = self.reader("eve")
        eve.run("key", "new", "eve")
        eve.run("request", "shops.ourtown", "set", "bakery", "A", "192.0.2.7")
        lab.wait_for(lambda: "bakery" in says(self.ben, "requests", "shops.ourtown"), "the request")
        eve.stop()

    def test_publishing_and_sharing_fetch_the_page(self):
        gus = self.reader("gus")
        for command in (("site", "get", "www.shops.ourtown", "copy"), ("share", "8080", "--at", "app.shops.ourtown")):
            says(gus, *command)
            self.assertIn("shops.ourtown.", stored(gus), command)
            gus.run("page", "forget", "shops.ourtown", "--yes")
        gus.stop()

    def test_the_parent_finds_a_host_that_does_not_follow_it(self):
        for home in (self.ann, self.cleo):
            home.stop()
        lab.world().assign(self.cleo.namespaces[0], 4)
        (self.cleo.folder / ".local/share/djdns/peers").unlink(missing_ok=True)
        for home in (self.ann, self.cleo):
            home.start()

        type(self).zoe = self.reader("zoe")
        lab.wait_for(lambda: code(self.zoe, "www.farms.ourtown") == "NOERROR", "the page that Ann has lost")

    def test_a_name_without_a_seal_is_not_denied(self):
        # Ben's second key has no node, so this page is never sealed.
        self.ben.run("key", "new", "second")
        page = self.ben.run("page", "create", "inn.shops.ourtown", "--participant", "ben", "--participant", "second", "-q")
        change = self.ben.run("set", "--page", page, "www", "A", "192.0.2.1", "--as", "ben", "-q")
        self.ben.run("vote", page, change, "--as", "second")
        self.ben.run("propose", "shops.ourtown", "link", "inn", page, "--as", "ben")

        first = lab.wait_for(lambda: {code(self.zoe, "www.inn.shops.ourtown")} - {"SERVFAIL"}, "an answer")
        self.assertEqual(first, {"NOERROR"})

    def test_a_dead_link_is_explained(self):
        self.assertEqual(code(self.zoe, "www.absent.ourtown"), "SERVFAIL")
        self.assertIn("they are off, or the page does not exist", says(self.zoe, "explain", "www.absent.ourtown"))
        self.assertIn("the linked page absent.ourtown (abababab) is not here", says(self.zoe, "page", "show", "absent.ourtown"))
        self.assertEqual(code(self.zoe, "www.ourtown"), "NOERROR")

    def test_a_tree_stays_within_its_size(self):
        fay = type(self).fay = self.reader("fay")
        fay.run("page", "follow", "ourtown", "--tree", "--max-size", "20K")
        lab.wait_for(lambda: "2 do not fit" in says(fay, "status"), "the warning")
        self.assertEqual(stored(fay), {"ourtown."})

        fay.run("page", "follow", "ourtown", "--tree", "--max-size", "20M")
        lab.wait_for(lambda: len(stored(fay)) == 4, "all pages")

    def test_a_tree_gets_a_later_page(self):
        self.cleo.run("propose", "farms.ourtown", "link", "hill", found(self.cleo, "hill.farms.ourtown")["page_id"])
        lab.wait_for(lambda: "hill.farms.ourtown." in stored(self.fay), "the later page")

        fay = Person(self.fay)
        fay.click("Clubs")
        fay.sees("Linked pages", "5 pages stored", "hill.farms.ourtown", "stored: not yet", "fresh, changed")
        titles = fay.js("return [...document.querySelectorAll('.row-title')].map(title => title.innerText)")
        self.assertEqual(sorted(titles), sorted(set(titles)), "each page is listed once")

    def test_a_restored_tree_serves_other_readers_without_any_host(self):
        self.fay.run("backup", "--no-keys", "tree.backup")
        for home in (self.ann, self.ben, self.cleo, self.zoe, self.fay):
            home.stop()

        mirror = lab.Home("mirror", serve=None)
        mirror.run("restore", self.fay.folder / "tree.backup")
        mirror.start()
        self.assertEqual([tree["stored"] for tree in mirror.json("page", "list", "--tree")["trees"]], [5])

        late = lab.Home("late", "filter")
        late.run("connect", mirror.ipv4)
        late.run("join", self.town, "--only-follow")
        self.assertEqual(code(late, "www.hill.farms.ourtown"), "NOERROR")


lab.main()
