"""Sites and music from a folder that is dropped on the console or chosen in it."""

import os
import pathlib
import random
import tempfile

import lab
from club import album, site
from people import Person


class Uploads(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home = lab.Home("ann")
        lab.Club("ourclub", cls.home)
        # Without it, Chromium cannot read file names that are not ASCII.
        cls.home.environment["LANG"] = "C.UTF-8"
        cls.ann = Person(cls.home)
        cls.ann.close_console()
        cls.temporary = pathlib.Path(tempfile.mkdtemp(dir=cls.home.folder))
        cls.home.environment["TMPDIR"] = str(cls.temporary)
        cls.ann.open_console()

    def left(self):
        return list(self.temporary.iterdir())

    def get(self, path, name="www"):
        return self.home.curl(f"http://{name}.ourclub.localhost:8055/{path}")

    def begin(self, query):
        return self.ann.js("const response = await fetch(`upload?${args[0]}`, {method: 'POST'}); return [response.status, await response.text()]", query)

    def test_a_dropped_site_is_served(self):
        ann, folder = self.ann, site(self.home, "Our club")
        film = random.Random(1).randbytes(9 << 20)
        (folder / "media/Fünf & co").mkdir(parents=True)
        (folder / "media/Fünf & co/film.bin").write_bytes(film)
        (folder / "empty").touch()
        (folder / ".env").write_text("secret")
        # More files than a browser lists at a time.
        for number in range(120):
            (folder / f"media/{number}.txt").write_text(str(number))
        ann.go("page?id=ourclub")
        ann.click("Add a site")
        ann.click("Propose the site")
        ann.sees("Drop or choose a folder first")
        ann.drop(folder, ".drop")
        ann.sees("Our club", "124 files")
        self.assertEqual(ann.faults(), [])
        ann.screenshot("upload-site")

        ann.type("Name", "a b")
        ann.click("Propose the site")
        ann.sees("A name cannot have spaces", "124 files")
        self.assertEqual(self.left(), [])

        ann.js("""window.steps = []; const box = document.querySelector('.upload-progress');
                  new MutationObserver(() => box.hidden || steps.push(box.textContent)).observe(box, {childList: true, subtree: true})""")
        ann.type("Name", "www")
        ann.click("Propose the site")
        ann.sees("You proposed", "www.ourclub Site 124 files")
        self.assertIn("Copying the files: 4 MiB of", " ".join(ann.js("return steps")))
        self.assertIn("We meet on Thursdays", self.get("").text)
        self.assertEqual(self.get("media/F%C3%BCnf%20&%20co/film.bin").body, film)
        self.assertEqual([self.get(path).status for path in ("empty", "media/119.txt", ".env")], [200, 200, 404])
        self.assertEqual(self.left(), [])

    def test_a_folder_with_a_recovery_code_is_refused(self):
        ann, folder = self.ann, site(self.home, "With a secret")
        (folder / "code.txt").write_text(self.home.run("key", "code"))
        ann.go("page?id=ourclub")
        ann.click("Add a site")
        ann.drop(folder, ".drop")
        ann.type("Name", "secret")
        ann.click("Propose the site")
        ann.sees("code.txt has a recovery code")
        self.assertNotIn("secret.ourclub", self.home.run("site", "list"))
        ann.go("page?id=ourclub")

    def test_a_folder_with_an_access_rule_needs_consent(self):
        ann, folder = self.ann, site(self.home, "With a login")
        (folder / ".htaccess").write_text("Require valid-user\n")
        ann.go("page?id=ourclub")
        ann.click("Add a site")
        ann.drop(folder, ".drop")
        ann.type("Name", "board")
        ann.click("Propose the site")
        ann.sees("has access rules", ".htaccess, line 1")
        self.assertNotIn("board.ourclub", self.home.run("site", "list"))

        ann.click("Yes, go on")
        ann.sees("You proposed")
        self.assertEqual([self.get(path, "board").status for path in ("", ".htaccess")], [200, 404])
        ann.go("page?id=ourclub")

    def test_a_chosen_folder_replaces_the_site(self):
        ann = self.ann
        ann.click("Edit www.ourclub")
        ann.click("Replace the files")
        ann.pick("Choose a folder", site(self.home, "Second try"))
        ann.sees("Second try", "2 files")
        ann.click("Propose the site")
        ann.sees("www.ourclub Site 2 files")
        self.assertIn("Second try", self.get("").text)

    def test_music_that_is_dropped_on_the_names_becomes_an_album(self):
        ann = self.ann
        ann.look(390)
        ann.go("page?id=ourclub")
        ann.drop(album(self.home, "First Rehearsal", "Fünf Freunde", ["Count In", "Good Night"]), ".names")
        ann.sees("Add music", "First Rehearsal", "3 files")
        self.assertEqual(ann.faults(), [])
        ann.screenshot("upload-music")
        ann.click("Propose the music")
        ann.sees("You proposed", "Album First Rehearsal, Fünf Freunde, 2 songs")
        ann.screenshot("upload-done")
        self.assertNotIn(str(self.temporary), ann.text)
        self.assertEqual(self.left(), [])

    def test_a_folder_without_music_is_refused_at_the_folder(self):
        ann = self.ann
        ann.click("Add music")
        ann.drop(self.home.folder / "Second try", ".drop")
        ann.sees("2 files")
        ann.click("Propose the music")
        error = ann.until("the error", "return document.querySelector('.drop.invalid .error').innerText")
        self.assertIn("music", error)
        self.assertNotIn("djdns-upload", ann.text)
        self.assertEqual(self.left(), [])

    def test_cancel_deletes_the_copy_and_proposes_nothing(self):
        ann = self.ann
        ann.go("page?id=ourclub&show=site")
        ann.drop(self.home.folder / "Our club", ".drop")
        ann.sees("124 files")
        # The first request with files waits until the test lets it go.
        ann.js("""const send = fetch, gate = new Promise(done => window.proceed = done);
                  window.fetch = async (address, options) => { if (options?.body instanceof Blob) await gate; return send(address, options) }""")
        ann.reach("Propose the site", None, "button")
        lab.wait_for(self.left, "the temporary folder")
        ann.sees("Copying the files")
        ann.screenshot("upload-progress")
        ann.click("Cancel")
        ann.js("proceed()")
        ann.sees("the folder was not added")
        lab.wait_for(lambda: not self.left(), "the copy to be deleted")
        self.assertIn("Second try", self.get("").text)

    def test_uploads_are_bounded_and_only_for_this_browser(self):
        self.assertRegex(str(self.begin("files=50001&bytes=1")), "400.*more than 50000 files")
        self.assertRegex(str(self.begin(f"files=1&bytes={9 << 30}")), "400.*more than 8 GiB")
        self.assertEqual(self.home.curl(f"{self.ann.console}upload?files=1&bytes=1", "-X", "POST").status, 403)
        self.assertEqual(self.left(), [])

    def test_the_next_console_deletes_what_a_killed_console_left(self):
        self.assertEqual(self.begin("files=1&bytes=1")[0], 200)
        self.assertEqual([os.stat(folder).st_mode & 0o777 for folder in self.left()], [0o700])
        self.ann.close_console()
        self.ann.open_console()
        self.assertEqual(self.left(), [])


lab.main()
