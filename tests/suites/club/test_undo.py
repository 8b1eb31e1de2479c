"""Getting a site back, undoing, "Why?" for sites and services, and uninstalling, by commands and in the console."""

import os
import shutil
import time
import zipfile

import lab
from people import Person

LONG = "x" * 240 + ".txt"
FILES = {"index.html": b"first", "css/site.css": b"body {}", "empty": b"", "film.bin": os.urandom(1_500_000), "Über uns.txt": b"us",
         "C:/nul.txt": b"drive", LONG: b"long"}


def write(folder, files):
    for path, content in files.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_bytes(content)
    return folder


def read(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


class Undo(lab.Test):
    """The tests run in order. ann publishes a site and shares a service, and then her machine is off."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo, cls.dan = (lab.Home(name) for name in ("ann", "ben", "cleo", "dan"))
        cls.club = lab.Club("ourclub", cls.ann, cls.ben, cls.cleo)
        cls.club.follow(cls.dan)
        cls.person = Person(cls.ben, width=390)

    def look(self):
        self.person.screenshot(self._testMethodName)
        self.assertEqual(self.person.faults(), [])

    def versions(self, home):
        return home.json("site", "versions", "www.ourclub")

    def publish(self, files):
        self.club.approve(self.ann.run("site", "publish", write(self.ann.folder / "site", files), "www.ourclub"))
        lab.wait_for(lambda: self.versions(self.ben)[0]["complete"], "the site at ben's")

    def test_a_site_is_reverted_as_a_whole(self):
        self.publish(FILES)
        self.publish({"index.html": b"second"})
        done = self.ann.execute("djdns", "undo", "--yes")
        self.assertIn("It has passed", done.stderr)
        self.assertNotRegex(done.stderr, "z6Mk|SITE|[0-9a-f]{8}")
        self.club.approve(done.stdout.strip())
        lab.wait_for(lambda: self.ben.curl("http://www.ourclub.localhost:8055/").text == "first", "the first version")

    def test_the_console_takes_a_proposal_back(self):
        proposal = self.ben.run("set", "--page", "ourclub", "wwww", "A", "192.0.2.1")
        ben = self.person
        ben.click("Votes")
        ben.click("Undo my latest proposal")
        ben.sees("wwww.ourclub", "It is still open")
        self.look()
        ben.click("Take it back")
        ben.sees("You took the proposal back.")
        states = {row["id"]: row["state"] for row in self.ben.json("proposals", "ourclub", "--all")["operations"]}
        self.assertEqual(states[proposal], "withdrawn")

    def test_the_console_proposes_to_revert(self):
        self.club.approve(self.ben.run("set", "--page", "ourclub", "nas", "A", "192.0.2.2"), self.ben)
        self.person.click("Undo my latest proposal")
        self.person.click("Propose to undo it")
        self.person.sees("You proposed to remove nas.ourclub", "1 more vote is needed")

    def test_a_follower_fetches_an_earlier_version(self):
        dan = self.dan
        self.assertEqual([version["complete"] for version in self.versions(dan)], [False, False])
        dan.run("site", "get", "www.ourclub", "now")
        self.assertEqual(read(dan.folder / "now"), FILES)
        dan.run("site", "get", "www.ourclub", "before", "--version", self.versions(self.ben)[1]["version"][:8])
        self.assertEqual(read(dan.folder / "before"), {**FILES, "index.html": b"second"})
        dan.stop()

    def test_a_service_that_is_off_names_its_member(self):
        self.club.approve(self.ann.run("share", 7000, "--at", "films.ourclub"))
        self.assertIn("on ann's machine", self.ben.curl("http://films.ourclub.localhost:8055/").text)
        self.ann.stop()
        lab.wait_for(lambda: "off or offline" in self.ben.execute("djdns", "explain", "films.ourclub").stderr, "the end of ann's connection")
        for ask in (lambda: self.ben.curl("http://films.ourclub.localhost:8055/").text,
                    lambda: self.ben.execute("djdns", "pipe", "films.ourclub", check=False).stderr,
                    lambda: self.ben.execute("djdns", "open", "films.ourclub", "--print").stderr):
            begin = time.monotonic()
            self.assertRegex(ask(), "(?s)ann's machine.*off or offline")
            self.assertLess(time.monotonic() - begin, 3)

    def test_why_knows_sites_and_services(self):
        ben = self.person
        ben.go("why?name=films.ourclub")
        ben.sees("films.ourclub is a service on ann's machine", "off or offline")
        ben.go("why?name=www.ourclub")
        ben.sees("www.ourclub is a site with 7 files", "All its files are on this machine")
        self.assertNotIn("has no record", ben.text)
        self.look()

    def test_the_download_is_a_zip_archive(self):
        ben, downloads = self.person, self.ben.folder / "downloads"
        ben.browser.command("Page.setDownloadBehavior", behavior="allow", downloadPath=str(downloads))
        ben.click("Versions")
        ben.sees("The current version by ann", "An earlier version by ann")
        self.look()
        ben.click("Download", near="An earlier version")
        lab.wait_for(lambda: list(downloads.glob("*.zip")), "the download")
        path = next(downloads.glob("*.zip"))
        with zipfile.ZipFile(path) as archive:
            files = {name.removeprefix(f"{path.stem}/"): archive.read(name) for name in archive.namelist()}
        self.assertIn(b"C:/nul.txt is now C_/_nul.txt", files.pop("READ ME FIRST.txt"))
        renamed = {"C:/nul.txt": "C_/_nul.txt"}
        self.assertEqual(files, {renamed.get(name, name): content for name, content in {**FILES, "index.html": b"second"}.items()})

    def test_the_console_uninstalls(self):
        # Only the copy in ben's home is deleted.
        ben, home = self.person, self.ben.folder
        program = write(home / "bin", {"other": b""}) / "djdns"
        shutil.copy(lab.DJDNS, program)
        ben.close_console()
        self.ben.environment["PATH"] = f"{program.parent}:{self.ben.environment['PATH']}"
        self.ben.run("autostart")
        self.assertEqual(len(list(home.glob(".config/autostart/*"))), 2)
        write(home / ".local/share/djdns", {"sites/blog/index.html": b"mine"})
        ben.open_console()
        ben.click("Remove djdns")
        ben.sees("You are still a member", "The start at login", str(program))
        self.look()
        ben.click("Also delete my data", selector="label")
        ben.click("Yes, remove djdns", selector="label")
        ben.click("Remove djdns now")
        ben.sees("djdns is removed.", "Kept: your keys")
        self.ben.daemon.wait(lab.PATIENCE)
        self.assertEqual(read(home / ".local/share/djdns"), {"sites/blog/index.html": b"mine"})
        self.assertEqual((read(home / ".config/autostart"), read(home / "bin")), ({}, {"other": b""}))
        self.assertTrue((home / ".config/djdns/keys/ben.key").exists())

    def test_the_command_deletes_only_on_request(self):
        cleo, home = self.cleo, self.cleo.folder
        program, data, config = home / "djdns", home / ".local/share/djdns", home / ".config/djdns"
        write(config, {"djdns.toml": b"", "keys/other.key": b"mine", "keys/dismissed": b"mine"})
        write(data, {"notes.txt": b"mine"})

        def uninstall(*options):
            shutil.copy(lab.DJDNS, program)
            return cleo.execute(program, "uninstall", *options, check=False)

        listed = uninstall()
        self.assertIn("djdns people ourclub leave", listed.stdout)
        self.assertEqual((listed.returncode, program.exists(), cleo.daemon.poll()), (1, True, None))
        self.assertIn("Kept: your keys", uninstall("--yes").stdout)
        self.assertFalse(program.exists())
        self.assertEqual(self.versions(cleo)[0]["state"], "served")
        write(cleo.path("/var/lib/dpkg/info"), {"djdns.list": f"{program}\n".encode()})
        self.assertIn("sudo apt remove djdns", uninstall("--yes", "--delete-data", "--delete-keys").stdout)
        self.assertEqual((read(data), read(config)), ({"notes.txt": b"mine"}, {"keys/other.key": b"mine", "keys/dismissed": b"mine"}))
        self.assertTrue(program.exists())

    def test_root_has_to_undo_the_nameserver_first(self):
        eve = lab.Home("eve")
        lab.Club("eves", eve)
        eve.enable_https("eves")
        program = shutil.copy(lab.DJDNS, eve.folder / "djdns")
        home = eve.folder / "user"
        home.mkdir()
        shutil.chown(home, "daemon")
        # Another account's set-up would not concern this user.
        data_dir = eve.json("system", "status")["https"]["data_dir"]
        refused = eve.execute(program, "uninstall", "--yes", "--data-dir", data_dir, user="daemon", env={"HOME": str(home)}, check=False)
        self.assertIn(f"Run `sudo {program} system disable`", refused.stderr)
        self.assertIn("the root certificates for https", eve.execute(program, "uninstall", "--yes").stdout)
        status = eve.json("system", "status")
        self.assertEqual((status["state"], status.get("https"), os.path.exists(program)), ("off", None, False))


lab.main()
