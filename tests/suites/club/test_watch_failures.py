"""`status` names a watcher that fails, a click opens the console, and members hear of their admission and removal."""

import http.server
import os
import re
import shutil
import signal
import subprocess
import threading

import lab
from desktop import Desktop
from people import Person

TOKEN = "tk_k3v9q2x7m4"
TOPIC = "http://127.0.0.1:9100/ann"
QUIET = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}


class Handler(http.server.BaseHTTPRequestHandler):
    """Takes a notice like a private ntfy server."""

    def do_POST(self):
        text = self.rfile.read(int(self.headers["Content-Length"])).decode()
        is_allowed = self.headers["Authorization"] == f"Bearer {self.server.token}" or "auth=secret" in self.path
        if is_allowed:
            self.server.texts.append(f"{self.headers['Title']}: {text}")
        self.send_response(200 if is_allowed else 403)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class Failures(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben = lab.Home("ann"), lab.Home("ben")
        cls.club = lab.Club("ourclub", cls.ann, cls.ben)
        cls.lock = cls.ann.folder / ".config/djdns/keys/notices/login.lock"
        with cls.ann.network():
            cls.server = http.server.HTTPServer(("127.0.0.1", 9100), Handler)
        cls.server.token, cls.server.texts = TOKEN, []
        threading.Thread(target=cls.server.serve_forever, daemon=True).start()

    def status(self):
        return " ".join(self.ann.run("status", check=False).split())

    def watcher(self):
        return int(re.search(r"process (\d+)", self.lock.read_text())[1])

    def arrives(self, pattern):
        lab.wait_for(lambda: any(re.search(pattern, text) for text in self.server.texts), pattern)

    def test_secrets_are_not_shown(self):
        self.assertIn("403", self.ann.execute("djdns", "autostart", "--url", TOPIC, check=False).stderr)
        for options in (["--url", f"{TOPIC}?auth=secret"], ["--url", TOPIC, "--token", "-"]):
            done = self.ann.execute("djdns", "autostart", *options, "--json", input=TOKEN + "\n")
            self.assertNotRegex(done.stdout + done.stderr, f"secret|{TOKEN}")
        self.assertEqual(len(self.server.texts), 2)
        self.assertNotIn("notices", self.status())

    def test_a_refused_notice_is_named(self):
        self.server.token = "tk_new"
        self.ben.run("set", "--page", "ourclub", "wiki", "A", "192.0.2.1")
        lab.wait_for(lambda: re.search("notices cannot be sent to 127.0.0.1.*403", self.status()), "the problem")

        self.ann.run("autostart", "--token", "tk_new")
        self.arrives("wiki")
        self.assertNotIn("notices", self.status())

    def test_a_dead_watcher_is_named(self):
        os.kill(self.watcher(), signal.SIGKILL)
        lab.wait_for(lambda: "the watcher is not running" in self.status(), "the problem")
        console = Person(self.ann)
        console.click("Desktop and phone notices: failing")
        console.sees("the watcher is not running")
        console.leave()

        self.ann.run("autostart")
        self.assertNotIn("notices", self.status())

    def test_an_outdated_watcher_is_named_and_replaced(self):
        # Version 0.4 writes only this line.
        old = self.watcher()
        self.lock.write_text(self.lock.read_text().splitlines()[0] + "\n")
        self.assertIn("the watcher runs an older version", self.status())

        self.ann.run("autostart")
        self.assertNotEqual(self.watcher(), old)
        self.assertNotIn("notices", self.status())

    def test_a_restart_replaces_only_an_outdated_watcher(self):
        old = self.watcher()
        self.ann.run("serve", "--restart")
        self.assertEqual(self.watcher(), old)

        self.lock.write_text(re.sub(r'"version":"[^"]*"', '"version":"0.0.1"', self.lock.read_text()))
        self.ann.run("serve", "--restart")
        self.assertNotEqual(self.watcher(), old)
        self.assertNotIn("notices", self.status())

    def test_the_watcher_follows_an_update(self):
        program, update = self.ann.folder / "djdns", self.ann.folder / "update"
        os.kill(self.watcher(), signal.SIGKILL)
        lab.wait_for(lambda: "the watcher is not running" in self.status(), "the end of the watcher")
        shutil.copy(lab.DJDNS, program)
        watcher = self.ann.spawn(program, "watch", "--login", self.lock.parents[1], **QUIET)
        lab.wait_for(lambda: "notices" not in self.status(), "the watcher")

        shutil.copy(lab.DJDNS, update)
        update.replace(program)
        self.ben.run("set", "--page", "ourclub", "news", "A", "192.0.2.1")
        self.arrives("news")
        self.assertEqual(os.stat(f"/proc/{self.watcher()}/exe").st_ino, program.stat().st_ino)
        self.assertIsNone(watcher.poll())

    def test_two_clubs_share_a_topic(self):
        for club in ("chess", "choir"):
            self.ann.run("page", "create", club, "--participant", "ann")
            self.ann.run("host", club)
            self.ann.spawn("djdns", "watch", "--no-desktop", "--club", club, "--url", f"{TOPIC}-clubs?auth=secret", **QUIET)
        for club in ("chess", "choir"):
            self.ann.run("set", "--page", club, "www", "A", "192.0.2.1", "--no-vote")
            self.arrives(f"^djdns: {club}: A vote waits")

    def test_a_click_opens_the_console(self):
        Desktop(self.ben)
        opened, browser = self.ben.folder / "opened", self.ben.path("/usr/local/bin/xdg-open")
        browser.write_text(f'#!/bin/sh\necho "$1" > {opened}\n')
        browser.chmod(0o755)
        self.ben.spawn("djdns", "watch", **QUIET)
        self.ann.run("set", "--page", "ourclub", "blog", "A", "192.0.2.1")

        lab.wait_for(lambda: int(self.ben.execute("dunstctl", "count", "displayed").stdout), "the notice")
        self.ben.execute("dunstctl", "action")
        address = lab.wait_for(lambda: opened.exists() and opened.read_text().strip(), "the browser")
        self.assertIn("Votes", self.ben.curl(address, "--location", "--cookie-jar", "cookies").text)

    def test_a_member_hears_of_her_admission_and_removal(self):
        fay = lab.Home("fay")
        fay.run("join", self.ann.run("page", "invite", "ourclub"), "--name", "fay")

        def notices():
            return fay.run("watch", "--once", "--no-desktop")

        def vote(*homes):
            """Also ends the earlier proposals. With them, Fay's notices would become one summary."""
            for home in (self.ann, self.ben, *homes):
                for proposal in home.json("proposals", "ourclub")["operations"]:
                    home.run("vote", "ourclub", proposal["id"], check=False)

        vote()
        lab.wait_for(lambda: self.ann.execute("djdns", "admit", "ourclub", "fay", check=False).returncode == 0, "the request")
        lab.wait_for(lambda: vote() or "You were admitted as a member" in notices(), "the admission", pause=1)
        self.assertNotIn("admitted", notices())

        lab.wait_for(lambda: all(seat["node"] for seat in self.ann.json("page", "show", "ourclub")["roster"]), "fay's machine")
        self.ann.run("people", "ourclub", "remove", fay.json("key", "show", "fay")["key"])
        lab.wait_for(lambda: vote(fay) or "You are no longer a member" in notices(), "the removal", pause=1)


lab.main()
