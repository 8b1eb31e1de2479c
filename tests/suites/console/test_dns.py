"""The view DNS: a person without a terminal chooses upstreams, blocks, reads the query log and names her devices."""

import http.server
import os
import pwd
import subprocess
import threading
import urllib.parse

import lab
from people import CUT, Person
from upstream import serve_upstream

UPSTREAM, OTHER_UPSTREAM = "127.0.0.1:5300", "127.0.0.1:5301"
PUBLIC, OTHER_PUBLIC, BLOCKED = ["198.51.100.1"], ["198.51.100.2"], ["0.0.0.0"]
LIST_URL = "http://127.0.0.1:8080/hosts.txt"
HOSTS = b"# ads\n0.0.0.0 ads.example.org\n0.0.0.0 tracker.example.org\nexample.org##.banner\n"
MARKUP = "<img/src=x>\"'.example.org"
COUNTS = "return Object.fromEntries([...document.querySelectorAll('.stat')].map(e => [e.lastChild.textContent, Number(e.firstChild.textContent)]))"
ROWS = "return [...document.querySelectorAll('.queries tbody tr')].map(row => [0, 1, 3].map(n => row.cells[n].textContent))"
POST = "const to = await (await fetch('do', {method: 'POST', body: args[0], headers: {'x-djdns': 'form'}})).text(); await djdns.visit(to)"


class ListServer(http.server.BaseHTTPRequestHandler):
    """Serves `body` as /hosts.txt, once `is_open` is set."""

    body, is_open = HOSTS, threading.Event()

    def do_GET(self):
        self.is_open.wait()
        if self.path != "/hosts.txt":
            return self.send_error(404)
        self.send_response(200)
        self.send_header("Content-Length", str(len(self.body)))
        self.end_headers()
        self.wfile.write(self.body)

    def log_message(self, *_):
        pass


def look_at(person, name):
    """Checks the view wide and narrow, in both themes, and takes screenshots."""
    for width, theme in ((390, "light"), (1280, "dark"), (1280, "light")):
        person.look(width, theme)
        person.screenshot(f"dns-{name}")
        faults = person.faults() + person.js(CUT)
        assert not faults, f"{name} at {width} px: {faults}"
    assert not person.js("return document.querySelector('main .cli')?.outerHTML"), f"{name} shows a command"


class Dns(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home = lab.Home("ann", serve=None)
        serve_upstream(cls.home, 5300, PUBLIC[0])
        serve_upstream(cls.home, 5301, OTHER_PUBLIC[0])
        cls.home.path("/etc/resolv.conf").write_text("nameserver 127.0.0.9\n")
        with cls.home.network():
            lists = http.server.ThreadingHTTPServer(("127.0.0.1", 8080), ListServer)
        threading.Thread(target=lists.serve_forever, daemon=True).start()
        cls.ann = Person(cls.home)

    def ask(self, name, rtype="A", client="127.0.0.1"):
        return self.home.execute("dig", "+short", "+noidnin", "+noidnout", "-b", client, "@127.0.0.1", name, rtype).stdout.splitlines()

    def open_tab(self, title):
        self.ann.click("DNS", selector="#sections a")
        self.ann.click(title, selector=".tabs a")

    def is_checked(self, value):
        return self.ann.js("return document.querySelector(`[type=radio][value=${args[0]}]`).checked", value)

    def choose_others(self, text):
        self.ann.click("Others")
        self.ann.type("Addresses of the resolvers", text)
        self.ann.click("Use these upstreams")

    def test_home_opens_with_dns_and_the_view_says_that_djdns_is_stopped(self):
        ann = self.ann
        self.assertEqual(ann.js("return document.querySelector('main h2').textContent"), "DNS")
        ann.screenshot("dns-home-stopped")
        ann.click("Choose upstreams")
        ann.sees("djdns is not running")
        self.assertTrue(self.is_checked("system"))

        # Nothing is contacted, because no daemon runs.
        ann.click("Quad9")
        ann.click("Use these upstreams")
        ann.sees("It takes effect when djdns starts")
        ann.go("dns?show=upstreams")
        self.assertTrue(self.is_checked("Quad9"))
        look_at(ann, "stopped")
        self.choose_others(UPSTREAM)
        self.assertNotIn("quad9", self.home.run("config", "show"))

        for title in ("Overview", "Queries", "Blocking", "Local names"):
            self.open_tab(title)
            ann.sees("djdns is not running")
        self.home.start()
        ann.no_longer_sees("djdns is not running")

    def test_upstreams_are_chosen_and_given_up(self):
        ann = self.ann
        self.assertEqual(self.ask("www.example.org"), PUBLIC)
        self.open_tab("Upstreams")
        ann.sees(UPSTREAM, "Answers in")
        self.assertEqual(ann.value("Addresses of the resolvers"), UPSTREAM)

        self.choose_others(f"{OTHER_UPSTREAM}\nftp://<b>")
        ann.sees("the scheme must be")
        self.assertEqual(ann.value("Addresses of the resolvers"), f"{OTHER_UPSTREAM}\nftp://<b>")
        self.choose_others(OTHER_UPSTREAM)
        ann.sees(f"djdns asks {OTHER_UPSTREAM}")
        self.assertEqual(self.ask("other.example.org"), OTHER_PUBLIC)
        look_at(ann, "upstreams")

        ann.click("The system's")
        ann.click("Use these upstreams")
        ann.sees("djdns asks 127.0.0.9", "They come from /etc/resolv.conf")
        self.choose_others(UPSTREAM)
        self.assertEqual(self.ask("again.example.org"), PUBLIC)

    def test_a_list_is_added_with_progress(self):
        ann = self.ann
        ann.go("dns")
        ann.sees("Nothing is blocked", "The query log is off")
        ann.click("Block ads and trackers")
        look_at(ann, "blocking-empty")
        self.assertNotIn("Downloading", ann.text)

        ann.type("Address of a list", LIST_URL)
        ann.press("Enter")
        ann.sees("Downloading")
        ann.screenshot("dns-downloading")
        ListServer.is_open.set()
        ann.sees("You added", "2 names, 1 line that DNS cannot apply", "Updated")
        ann.no_longer_sees("Downloading")
        self.assertEqual(self.ask("ads.example.org"), BLOCKED)

        ann.type("Address of a list", "http://127.0.0.1:8080/missing.txt")
        ann.click("Add the list")
        ann.sees("404")
        self.assertEqual(ann.value("Address of a list"), "http://127.0.0.1:8080/missing.txt")

        path = self.home.folder / "my list.txt"
        path.write_text("||file.example.org^\n")
        ann.type("Address of a list", str(path))
        ann.click("Add the list")
        self.assertEqual(self.ask("file.example.org"), BLOCKED)
        ann.click("Remove", near="my list.txt")
        ann.sees("You removed")
        self.assertEqual(self.ask("file.example.org"), PUBLIC)

    def test_a_failed_update_keeps_the_list(self):
        ann = self.ann
        ListServer.body = b"<!DOCTYPE html><html>Log in</html>"
        ann.click("Update now")
        ann.sees("1 list could not be updated", "it is a web page", "The earlier version stays in use")
        self.assertEqual(self.ask("ads.example.org"), BLOCKED)
        look_at(ann, "list-failed")
        self.assertNotIn("hosts.txt", self.home.curl("http://127.0.0.1:8053/").text)

        ann.go()
        ann.click("Show what is blocked")
        ListServer.body = HOSTS + b"0.0.0.0 new.example.org\n"
        ann.click("Update now")
        ann.sees("The lists are up to date", "3 names")
        self.assertEqual(self.ask("new.example.org"), BLOCKED)

    def test_names_are_blocked_and_allowed(self):
        ann = self.ann
        ann.type("Name to block", "two words")
        ann.press("Enter")
        ann.sees("it contains a space")
        self.assertEqual((ann.value("Name to block"), ann.value("Name to allow")), ("two words", ""))

        for field, name in (("block", "küche.example.org"), ("block", "games.example.org"), ("allow", "tracker.example.org")):
            ann.type(f"Name to {field}", name)
            ann.press("Enter")
            ann.sees(f"You {field}ed {name}")
        self.assertEqual((self.ask("www.games.example.org"), self.ask("tracker.example.org")), (BLOCKED, PUBLIC))
        look_at(ann, "blocking")

        ann.click("Remove games.example.org")
        ann.click("Remove tracker.example.org")
        self.assertEqual((self.ask("www.games.example.org"), self.ask("tracker.example.org")), (PUBLIC, BLOCKED))

    def test_a_pause_begins_and_ends(self):
        ann = self.ann
        self.open_tab("Overview")
        ann.choose("Length of the pause", "30 minutes")
        ann.click("Pause")
        ann.sees("Blocking is paused", "It resumes by itself in")
        self.assertEqual(self.ask("ads.example.org"), PUBLIC)
        look_at(ann, "paused")
        ann.click("Resume now")
        ann.no_longer_sees("Blocking is paused")
        self.assertEqual(self.ask("ads.example.org"), BLOCKED)

    def test_a_local_name_is_added_changed_and_deleted(self):
        ann = self.ann
        self.open_tab("Local names")
        ann.click("Add a local name")
        ann.type("Name", "nas.lan")
        ann.type("IP address", "192.168.1.500")
        ann.click("Save the name")
        ann.sees("not an IP address")
        self.assertEqual((ann.value("Name"), ann.value("IP address")), ("nas.lan", "192.168.1.500"))
        look_at(ann, "name-new")
        ann.type("IP address", "192.168.1.5")
        ann.click("Save the name")
        ann.sees("You saved nas.lan")
        self.assertEqual(self.ask("nas.lan"), ["192.168.1.5"])

        ann.click("Edit nas.lan")
        self.assertEqual((ann.value("Name"), ann.value("IP address")), ("nas.lan", "192.168.1.5"))
        ann.type("Name", "box.lan")
        ann.type("IP address", "192.168.1.6")
        ann.click("Add a record")
        ann.click("Text", selector="[type=radio]")
        ann.type("Text", "<b>in the \"cellar\"</b>")
        look_at(ann, "name-edit")
        ann.click("Save the name")
        ann.sees("You saved box.lan", "<b>in the \"cellar\"</b>")
        self.assertEqual((self.ask("box.lan"), self.ask("box.lan", "TXT")), (["192.168.1.6"], ['"<b>in the \\"cellar\\"</b>"']))
        self.assertNotIn("nas.lan", self.home.run("names", "--local"))

        # The form does not undo what a command has changed meanwhile.
        ann.click("Edit box.lan")
        self.home.run("add", "box.lan", "fd00::6", "--local")
        ann.click("Save the name")
        ann.sees("changed in the meantime")
        self.assertEqual(self.ask("box.lan", "AAAA"), ["fd00::6"])

        ann.click("Delete box.lan")
        ann.click("Yes, go on")
        ann.sees("You deleted box.lan", "No local names yet")

    def test_local_names_have_every_type(self):
        ann = self.ann
        for name, kind, fields, asked, expect in (
            ("*.nas.lan", "Address", {"IP address": "192.168.1.5"}, ("films.nas.lan", "A"), "192.168.1.5"),
            ("tv.lan", "Alias", {"Points to": "films.nas.lan"}, ("tv.lan", "A"), "192.168.1.5"),
            ("home.lan", "Mail", {"Mail server": "mail.nas.lan"}, ("home.lan", "MX"), "10 mail.nas.lan."),
            ("home.lan", "Server", {"Service": "xmpp", "Runs on": "chat.nas.lan", "Port": "5222"}, ("_xmpp._tcp.home.lan", "SRV"),
             "0 0 5222 chat.nas.lan."),
            ("ca.lan", "Other", {"Type": "CAA", "Data": '0 issue "example.org"'}, ("ca.lan", "CAA"), '0 issue "example.org"'),
        ):
            ann.click("Add a local name")
            ann.type("Name", name)
            ann.click(kind, selector="[type=radio]")
            for label, text in fields.items():
                ann.type(label, text)
            ann.click("Save the name")
            ann.sees("You saved")
            self.assertIn(expect, self.ask(*asked))
        look_at(ann, "names")
        ann.type("Name or address", "tv")
        ann.click("Search")
        self.assertEqual(ann.js("return [...document.querySelectorAll('tbody th')].map(cell => cell.textContent)"), ["tv.lan"])
        ann.click("tv.lan", selector="tbody th a")
        ann.sees("Why?", "192.168.1.5")

    def test_the_query_log_blocks_and_allows(self):
        ann = self.ann
        self.open_tab("Queries")
        ann.sees("The query log is off", "The log records the time, the device's address")
        look_at(ann, "log-off")
        ann.click("Turn on the query log")
        ann.sees("The query log is on", "No queries")

        for name, client in ((MARKUP, 1), ("tv.lan", 1), ("ads.example.org", 2), ("shop.example.org", 2), ("shop.example.org", 2)):
            self.ask(name, client=f"127.0.0.{client}")
        ann.click("Show the latest")
        rows = ann.js(ROWS)
        self.assertEqual(rows[:4], [["shop.example.org", "Cache", "127.0.0.2"], ["shop.example.org", "Internet", "127.0.0.2"],
                                    ["ads.example.org", "Blocked", "127.0.0.2"], ["tv.lan", "Local name", "127.0.0.1"]])
        self.assertIn("<img/src=x>", rows[4][0])
        self.assertFalse(ann.js("return document.querySelector('main img') !== null"))
        ann.sees("Most asked shop.example.org 2 queries", "Most blocked ads.example.org 1 query", "127.0.0.2 3 queries, 1 blocked")
        look_at(ann, "queries")

        ann.click("Allow ads.example.org")
        ann.click("Block shop.example.org")
        ann.sees("You blocked shop.example.org")
        buttons = ann.js("return [...document.querySelectorAll('main button')].map(button => button.textContent).join()")
        self.assertNotRegex(buttons, "tv.lan|<img", "names that cannot be blocked")

        ann.type("Device", "the tv")
        ann.click("Show the latest")
        ann.sees("Enter an IP address")
        ann.type("Device", "127.0.0.2")
        ann.type("Name contains", "SHOP")
        ann.choose("Outcome", "Internet")
        ann.click("Show the latest")
        self.assertEqual(ann.js(ROWS), [["shop.example.org", "Internet", "127.0.0.2"]])
        self.assertEqual([ann.value(label) for label in ("Name contains", "Device", "Outcome")], ["SHOP", "127.0.0.2", "forwarded"])
        self.assertEqual([self.ask(name) for name in ("ads.example.org", "shop.example.org")], [PUBLIC, BLOCKED])

        ann.click("shop.example.org", selector="tbody th a")
        ann.sees("Blocked on this machine")
        self.assertEqual(ann.text.count("your block of shop.example.org"), 1)
        ann.screenshot("dns-why")

    def test_the_counts_are_the_daemons(self):
        ann = self.ann
        self.open_tab("Overview")
        counts, sources = ann.js(COUNTS), self.home.json("stats")["day_sources"]
        for label, source in (("Blocked", "blocked"), ("Local names", "override"), ("Cache", "cache"), ("Internet", "forwarded")):
            self.assertEqual(counts[label], sources[source], label)
            self.assertGreater(counts[label], 0, label)
        ann.sees("djdns blocks 3 names from 1 list and 2 names of your own", "The query log is on")
        look_at(ann, "overview")

        # A page that she keeps alone is no club.
        self.home.run("found", "ourhome", "--alone")
        ann.go()
        self.assertEqual(ann.js("return document.querySelector('main h2').textContent"), "DNS")
        ann.sees(f"{counts['Blocked']} of them blocked")
        ann.screenshot("dns-home")

    def test_other_readers_see_only_counts_and_upstreams(self):
        data = self.home.json("status")["data_dir"]
        self.home.execute("chmod", "o+x", os.path.dirname(os.path.dirname(data)), os.path.dirname(data), data)
        self.home.execute("chgrp", pwd.getpwnam("nobody").pw_gid, f"{data}/control.sock")
        member = self.home.spawn("djdns", "open", "--print", "--data-dir", data, user="nobody", env={"HOME": "/nonexistent"},
                                 stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.addCleanup(member.terminate)
        browser = self.ann.browser
        of_group = browser.open(member.stdout.readline().strip()).url

        for console in ("http://127.0.0.1:8053/", of_group):
            self.assertIn("Blocked", browser.open(f"{console}dns").text)
            for tab in ("", "upstreams", "queries", "blocking", "names", "names&edit=tv.lan"):
                text = browser.open(f"{console}dns?show={tab}").text
                self.assertEqual("This part is private" in text, tab not in ("", "upstreams"), (console, tab))
                self.assertNotRegex(text, r"example\.org|\.lan|hosts\.txt")
                self.assertEqual(browser.js("return document.querySelectorAll('main form').length"), 0)

        pause = urllib.parse.urlencode({"act": "pause-blocking", "seconds": 300})
        browser.js(POST, pause)
        self.ann.sees("Only the account that runs djdns and the administrator can change this")
        self.assertGreaterEqual(self.home.curl("http://127.0.0.1:8053/do", "--data", pause).status, 400)
        self.assertEqual(self.ask("shop.example.org"), BLOCKED)

    def test_it_works_by_keyboard_and_without_scripts(self):
        ann = self.ann
        ann.keyboard = True
        ann.go()
        self.open_tab("Queries")
        ann.click("Allow shop.example.org")
        self.assertEqual(self.ask("shop.example.org"), PUBLIC)

        ann.keyboard = False
        ann.browser.command("Emulation.setScriptExecutionDisabled", value=True)
        ann.go("dns?show=queries")
        ann.click("Turn off and erase")
        ann.sees("The query log is off and erased")
        self.assertFalse(self.home.json("status", check=False)["query_log"])
        ann.go("dns?show=upstreams")
        self.choose_others("nonsense")
        ann.sees("an IP address is expected")
        self.assertEqual(ann.value("Addresses of the resolvers"), "nonsense")
        ann.go("dns?show=blocking")
        ann.click("Remove", near="hosts.txt")
        ann.sees("You removed")
        self.assertEqual(self.ask("tracker.example.org"), PUBLIC)


lab.main()
