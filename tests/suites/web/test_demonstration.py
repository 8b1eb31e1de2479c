"""The site of the demonstration: on a first start without peers, beside a real club, and with a root that 0.4 has stored."""

import html
import pathlib
import re
import shlex
import shutil

import lab
from site_helpers import wait_for_copy

HERE = pathlib.Path(__file__).resolve().parent
FILES = {path.name: path.read_bytes() for path in (HERE / "../../../pages/hello").iterdir()}
HELLO = "http://hello.localhost:8055/"
INTRODUCTION = "http://djdns.localhost:8055/"
OFFLINE = ("--listen", "off", "--dht", "off")
DATA = ".local/share/djdns"
# earlier-root.log is the log of this page, as version 0.4 wrote it.
EARLIER_ROOT = "6597787c7d31d0b25da811441571b71e440017e74185115f5054cbe42fe046b8"


def sites(home):
    return [(site["name"], site["copy"]) for site in home.json("site", "list")["sites"]]


def roots(home):
    return [page["page_id"] for page in home.json("page", "list") if page["name"] == "."]


def files_in(folder):
    return {path.name: path.read_bytes() for path in folder.iterdir()}


class FirstStart(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home = lab.Home("max", serve=OFFLINE)

    def test_the_greeting_leads_to_the_site(self):
        start = re.search(r"open: (\S+)", self.home.log.read_text())[1]
        browser = self.home.chromium
        browser.open(start)
        self.assertEqual(browser.js("return document.links[0].href"), HELLO)
        self.assertEqual(browser.open(HELLO).title, "Hello from djdns")
        self.assertEqual(browser.js('return getComputedStyle(document.querySelector(".facts")).display'), "grid")

    def test_commands_know_the_site(self):
        self.assertEqual(self.home.run("open", "hello", "--print"), HELLO)
        self.assertEqual(sites(self.home), [("hello.", "complete")])
        self.assertIn("all is well", self.home.run("status"))
        self.home.run("repair")

    def test_a_restore_still_replaces_the_directory(self):
        self.home.stop()
        self.home.run("backup", "max.backup")
        self.home.run("restore", "max.backup")
        self.home.run("site", "get", "hello", "without-daemon")
        self.assertEqual(files_in(self.home.folder / "without-daemon"), FILES)

        self.home.start()
        self.assertEqual(self.home.curl(HELLO).body, FILES["index.html"])

    def test_the_steps_on_the_site_change_it(self):
        explain, get, publish, vote, _ = (
            shlex.split(html.unescape(line)) for line in re.findall(r"<pre>djdns (.*)</pre>", FILES["index.html"].decode())
        )
        self.assertIn("is a site with 2 files", self.home.execute("djdns", *explain).stderr)
        self.home.run(*get)
        self.assertEqual(files_in(self.home.folder / "mysite"), FILES)

        (self.home.folder / "mysite/index.html").write_text("mine")
        proposal = self.home.run(*publish).split()[0]
        self.assertEqual(self.home.curl(HELLO).body, FILES["index.html"])
        self.home.run(*(proposal if word == "ID" else word for word in vote))
        self.assertEqual(self.home.curl(HELLO).body, b"mine")


class BesideAClub(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben = lab.Home("ann"), lab.Home("ben")
        cls.club = lab.Club("ourclub", cls.ann, cls.ben)
        cls.ann.run("demo")

    def test_the_site_has_stopped_with_the_demonstration(self):
        self.assertNotEqual(self.ben.curl(HELLO).status, 200)

    def test_the_site_opens_but_is_not_listed(self):
        self.assertEqual(sites(self.ann), [])
        self.assertNotIn(HELLO, self.ann.curl(INTRODUCTION).text)
        self.assertEqual(self.ann.curl(HELLO).body, FILES["index.html"])

    def test_hosts_store_a_published_copy(self):
        self.ann.run("site", "get", "hello", "copy")
        published = self.ann.json("site", "publish", "copy", "www.ourclub")
        wait_for_copy(self.ben, published)
        for home in (self.ann, self.ben):
            lab.wait_for(lambda home=home: len(list((home.folder / DATA).glob("sites/*/*"))) == 3, "the manifest, the index and the data")


class StoredEarlier(lab.Test):
    def test_the_root_of_an_earlier_version_stays(self):
        home = lab.Home("eve", serve=None)
        log = home.folder / DATA / "pages" / EARLIER_ROOT / "log"
        log.parent.mkdir(parents=True)
        shutil.copy(HERE / "earlier-root.log", log)

        # The first start finds an interrupted installation, and the second start a whole demonstration.
        for _ in range(2):
            home.start(*OFFLINE)
            self.assertEqual((roots(home), sites(home)), ([EARLIER_ROOT], []))
            self.assertIn("192.0.2.42", home.run("resolve", "brickwindows.ff.ct"))
            self.assertNotIn(HELLO, home.curl(INTRODUCTION).text)
            home.stop()
        self.assertEqual(log.read_bytes(), (HERE / "earlier-root.log").read_bytes())

        # Only a page of the demonstration gives way without --replace.
        page = home.run("page", "create", "hello", "--participant", "demo:alice").split()[0]
        home.run("page", "join", "hello", page)


lab.main()
