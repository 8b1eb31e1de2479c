"""Services that a home behind a symmetric router shares: through a relay, directly, and on its own machine."""

import hashlib
import os
import shutil
import socket
import socketserver
import subprocess
import threading

import app
import lab

FILMS = "http://films.ourclub.localhost:8055"
MIB = 1 << 20


def serve(home, port, handle):
    """Calls `handle(connection)` in a thread for each connection to a port of a home."""
    with home.network():
        server = socketserver.ThreadingTCPServer(("127.0.0.1", port), lambda connection, *_: handle(connection))
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()


def digest_after_end(connection):
    """Responds only when the visitor has finished sending."""
    connection.sendall(hashlib.file_digest(connection.makefile("rb"), "sha256").hexdigest().encode())


class Services(lab.Test):
    @classmethod
    def setUpClass(cls):
        # Ann and Ben can meet only through Cat's relay. Ben's daemon has a user of its own. Eve only follows the page.
        cls.cat, cls.eve = lab.Home("cat"), lab.Home("eve")
        cls.ann, cls.ben = lab.Home("ann", "symmetric"), lab.Home("ben", "symmetric", user="daemon")
        cls.club = lab.Club("ourclub", cls.cat, cls.ann, cls.ben)
        cls.club.follow(cls.eve)
        cls.app = app.App(cls.ann, 8096)

    def share(self, port, label, *options):
        self.club.approve(self.ann.run("share", port, "--at", f"{label}.ourclub", *options), self.ann)

    def assertFails(self, home, words, code, text):
        done = home.execute("djdns", *words, check=False)
        self.assertEqual((done.returncode, done.stdout), (code, ""), done.stderr)
        self.assertIn(text, done.stderr)

    def assertPage(self, response, status, text):
        self.assertEqual(response.status, status, response.text or response.error)
        self.assertIn(text, response.text)

    def open_events(self, home):
        """A pipe whose response has begun, and does not end."""
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        pipe = home.spawn("djdns", "pipe", "films.ourclub", **pipes)
        self.addCleanup(pipe.kill)
        self.app.release.clear()
        pipe.stdin.write(b"GET /events HTTP/1.1\r\n\r\n")
        pipe.stdin.flush()
        self.assertIn(b"data: first\n", iter(pipe.stdout.readline, b""))
        return pipe

    def assertRevoked(self, pipe):
        self.assertEqual(pipe.wait(lab.PATIENCE), 4)
        self.assertIn(b"no longer shared with this machine", pipe.stderr.read())

    def test_a_shared_port_needs_a_vote_and_stays_at_home(self):
        proposal = self.ann.run("share", 8096, "--at", "films.ourclub")
        self.assertIn("the name does not lead here", self.ann.run("share", "list"))
        self.club.approve(proposal, self.ann)
        (listed,) = self.ann.json("share", "list")
        self.assertEqual([listed[field] for field in ("port", "public", "named", "listening")], [8096, False, True, True])
        (record,) = [line for line in self.ben.run("page", "export", "ourclub").splitlines() if line.startswith("films")]
        self.assertNotIn("8096", record)

    def test_it_opens_through_a_relay_directly_and_at_home(self):
        for home in (self.ben, self.cat, self.ann):
            self.assertPage(home.curl(FILMS), 200, "the application")
        self.assertEqual((self.ben.way_to(self.ann), self.cat.way_to(self.ann)), ("relayed", "direct"))

    def test_large_uploads_and_downloads(self):
        for home, size in ((self.ben, 6 * MIB), (self.cat, 40 * MIB)):
            data = os.urandom(size)
            echo = home.curl(f"{FILMS}/echo", "--data-binary", "@-", input=data).json()
            self.assertEqual((echo["size"], echo["sha256"]), (size, hashlib.sha256(data).hexdigest()))
            self.assertTrue(home.curl(f"{FILMS}/bytes/{size}").body == bytes(size))

    def test_a_browser_has_a_websocket_and_a_stream(self):
        browser = self.ben.chromium
        self.assertEqual(browser.open(FILMS).title, "App")
        echoed = browser.js("""const socket = new WebSocket(`ws://${location.host}/socket`)
                               socket.onopen = () => socket.send("hello")
                               return new Promise((done, fail) => { socket.onmessage = (event) => done(event.data); socket.onerror = fail })""")
        self.assertEqual(echoed, "hello")
        browser.js("window.events = (await fetch('/events')).body.pipeThrough(new TextDecoderStream()).getReader()")
        self.assertEqual(browser.js("return (await events.read()).value"), "data: first\n\n")
        self.app.release.set()
        self.assertEqual(browser.js("return (await events.read()).value"), "data: second\n\n")

    def test_votes_pass_beside_paused_and_running_films(self):
        films = []
        for output in (subprocess.PIPE, subprocess.PIPE, subprocess.DEVNULL):
            films.append(self.ben.spawn("curl", "-s", f"{FILMS}/bytes/{1 << 40}", stdout=output))
            self.addCleanup(films[-1].kill)
        lab.wait_for(lambda: self.app.requests.count(f"GET /bytes/{1 << 40}") == 3, "three films")
        self.club.approve(self.ben.run("set", "--page", "ourclub", "www", "A", "192.0.2.80", "-q"), self.ben)
        self.assertPage(self.ben.curl(FILMS), 200, "the application")
        self.assertEqual(films[0].stdout.read(6 * MIB).count(0), 6 * MIB)
        self.assertEqual([film.poll() for film in films], [None] * 3)

    def test_ssh_runs_over_a_pipe(self):
        for home in (self.ann, self.ben):
            home.execute("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "key")
        self.ann.path("/run/sshd").mkdir()
        settings = {"HostKey": self.ann.folder / "key", "AuthorizedKeysFile": self.ben.folder / "key.pub", "StrictModes": "no"}
        options = [f"-o{name}={value}" for name, value in settings.items()]
        sshd = self.ann.spawn(shutil.which("sshd"), "-D", "-f", "/dev/null", "-oListenAddress=[::1]:22", "-oUsePAM=yes", *options)
        self.addCleanup(sshd.kill)
        self.share(22, "shell")
        lab.wait_for(lambda: all(share["listening"] for share in self.ann.json("share", "list")), "sshd")
        (self.ben.folder / "hosts").write_text("shell.ourclub " + (self.ann.folder / "key.pub").read_text())
        ssh = ["ssh", "-F", "/dev/null", "-i", "key", "-oUserKnownHostsFile=hosts", "-oProxyCommand=djdns pipe %h"]
        data = os.urandom(MIB)
        done = self.ben.execute(*ssh, "root@shell.ourclub", "sha256sum", input=data, text=False, env={"SHELL": "/bin/sh"})
        self.assertEqual(done.stdout.split()[0].decode(), hashlib.sha256(data).hexdigest())

    def test_each_direction_of_a_pipe_ends_alone(self):
        serve(self.ann, 7001, digest_after_end)
        self.share(7001, "tool", "--no-check")
        data = os.urandom(MIB)
        for home in (self.ben, self.ann):
            done = home.execute("djdns", "pipe", "tool.ourclub", input=data, text=False)
            self.assertEqual(done.stdout.decode(), hashlib.sha256(data).hexdigest())

        received = []

        def read_after_own_end(connection):
            connection.sendall(b"goodbye")
            connection.shutdown(socket.SHUT_WR)
            try:
                received.append(connection.makefile("rb").read())
            except ConnectionResetError:
                received.append("reset")

        serve(self.ann, 7002, read_after_own_end)
        self.assertEqual(self.ann.run("share", 7002, "--at", "tool.ourclub", "--no-check"), "", "another port needs no vote")
        for is_killed, expected in ((False, b"late"), (True, "reset")):
            pipe = self.ben.spawn("djdns", "pipe", "tool.ourclub", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            self.assertEqual(pipe.stdout.read(), b"goodbye")
            pipe.stdin.write(b"late")
            pipe.kill() if is_killed else pipe.stdin.close()
            self.assertEqual(pipe.wait(lab.PATIENCE), -9 if is_killed else 0)
            self.assertEqual(lab.wait_for(lambda: received and received.pop(), "the end of the input"), expected)

    def test_a_stranger_is_refused(self):
        count = len(self.app.requests)
        self.assertPage(self.eve.curl(FILMS), 403, "for members only")
        self.assertFails(self.eve, ["pipe", "films.ourclub"], 1, "for members only")
        self.assertEqual(len(self.app.requests), count)

    def test_the_client_of_a_proxy_is_a_guest(self):
        count = len(self.app.requests)
        for home in (self.ben, self.ann):
            for header in ("Forwarded: for=203.0.113.9", "X-Forwarded-For: 203.0.113.9", "X-Real-IP: 203.0.113.9"):
                self.assertPage(home.curl(FILMS, "-H", header, user="root"), 403, "came through a proxy")
        self.assertEqual(len(self.app.requests), count)

    def test_another_user_is_refused_unless_in_the_daemons_group(self):
        for home in (self.ben, self.ann):
            self.assertPage(home.curl(FILMS, user="backup"), 403, "another user")
        self.assertEqual(self.ben.curl(FILMS, user="root").status, 200)
        # The modes of the system service.
        data = next(self.ben.folder.rglob("control.sock")).parent
        for directory in (data, data.parent, data.parent.parent):
            directory.chmod(0o750)
        self.ben.execute("usermod", "--append", "--groups", "daemon", "games", user="root")
        self.assertEqual([self.ben.curl(FILMS, user=user).status for user in ("games", "backup")], [200, 403])

    def test_public_admits_everybody_until_it_is_taken_back(self):
        self.ann.run("share", 8096, "--at", "films.ourclub", "--public")
        self.assertEqual([self.eve.curl(FILMS).status, self.ben.curl(FILMS, user="backup").status], [200, 200])
        strangers, participants = self.open_events(self.eve), self.open_events(self.ben)
        self.ann.run("share", 8096, "--at", "films.ourclub")
        self.assertRevoked(strangers)
        self.app.release.set()
        self.assertIn(b"data: second\n", iter(participants.stdout.readline, b""))

    def test_a_record_alone_leads_to_no_port(self):
        app.App(self.ben, 8096)
        for label, home in (("taken", self.ann), ("yours", self.ben)):
            self.club.change("set", label, "SERVICE", home.peers()["node"])
            self.assertPage(self.ben.curl(f"http://{label}.ourclub.localhost:8055/"), 503, "does not share this service")
        self.assertFails(self.ben, ["pipe", "www.ourclub"], 3, "is not a shared service")
        self.assertFails(self.ben, ["pipe", "nothing.ourclub"], 3, "no page has the name")

    def test_the_ports_of_djdns_cannot_be_shared(self):
        console = self.ann.spawn("djdns", "open", "--print", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.addCleanup(console.kill)
        console_port = console.stdout.readline().split(":")[2].split("/")[0]
        for port in (53, 8053, 8055, console_port):
            self.assertFails(self.ann, ["share", port, "--at", "own.ourclub", "--public"], 1, f"port {port} belongs to djdns itself")
        self.assertFails(self.ann, ["share", 80, "--at", "*.ourclub"], 1, "Choose a single name")
        self.ann.run("demo")
        self.assertFails(self.ann, ["share", 80, "--at", "films.ff.ct"], 1, "whose keys are public")
        self.assertNotEqual(self.eve.execute("djdns", "share", 80, "--at", "eve.ourclub", check=False).returncode, 0)
        self.assertEqual(self.eve.json("share", "list"), [])

    def test_errors_tell_what_is_off(self):
        self.ann.run("share", 7003, "--at", "tool.ourclub")
        self.assertPage(self.cat.curl("http://tool.ourclub.localhost:8055/"), 502, "no program listens")
        self.assertIn("nothing listens", self.ann.run("share", "list"))
        self.ann.stop()
        self.assertPage(self.cat.curl(FILMS), 504, "cannot be reached")
        # The daemon now takes a port that was shared before.
        self.ann.start("--http", "127.0.0.1:7003")
        lab.wait_for(lambda: self.cat.curl(FILMS).status == 200, "the share after a restart")
        self.assertPage(self.cat.curl("http://tool.ourclub.localhost:8055/"), 503, "does not share this service")

    def test_removing_a_participant_ends_its_streams(self):
        lab.wait_for(lambda: self.ben.curl(FILMS).status == 200, "a new relayed connection")
        pipe = self.open_events(self.ben)
        proposal = self.ben.run("people", "ourclub", "leave", "-q")
        for home in (self.cat, self.ann):
            lab.wait_for(lambda: home.execute("djdns", "vote", "ourclub", proposal, check=False).returncode == 0, "a vote")
        self.assertRevoked(pipe)
        self.assertPage(self.ben.curl(FILMS), 403, "for members only")

    def test_unshare_ends_streams_and_proposes_the_deletion(self):
        pipes = [self.open_events(home) for home in (self.cat, self.ann)]
        proposal = self.ann.run("unshare", "films.ourclub")
        for pipe in pipes:
            self.assertRevoked(pipe)
        self.assertPage(self.cat.curl(FILMS), 503, "does not share this service")
        self.assertFails(self.ann, ["unshare", "films.ourclub"], 3, "shares nothing as")
        self.club.approve(proposal, self.ann)
        self.assertEqual(self.cat.curl(FILMS).status, 404)


lab.main()
