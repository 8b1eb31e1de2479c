"""`djdns block` with a mock upstream, and with real HTTP servers that fail in every way."""

import collections
import contextlib
import gzip
import http.server
import itertools
import json
import os
import pathlib
import select
import shutil
import socket
import ssl
import subprocess
import threading
import time

import dns.message
import dns.rdatatype
import dns.rrset

import lab
from nodes import PATIENCE, wait_for

SERVE = ("--dns", "127.0.0.1:5353", "--upstream", "127.0.0.1:5300")
HOST = "lists.example.org"
REAL = "198.51.100.1"
DAY = 86400
CLOCK_SOURCE = pathlib.Path(__file__).resolve().parents[2] / "support/clock.c"


def hosts_file(*labels):
    return "".join(f"0.0.0.0 {label}.example.org\n" for label in labels).encode()


def respond(body, status=200, **headers):
    """A route of `ListServer` with a whole response."""

    def route(handler):
        handler.send_response(status)
        for name, value in {"Content_Length": len(body), **headers}.items():
            handler.send_header(name.replace("_", "-"), value)
        handler.end_headers()
        handler.wfile.write(body)

    return route


def stream(pieces, pause=0):
    """A route that sends chunks, but never the last chunk."""

    def route(handler):
        handler.send_response(200)
        handler.send_header("Transfer-Encoding", "chunked")
        handler.end_headers()
        for piece in pieces:
            handler.wfile.write(b"%x\r\n%s\r\n" % (len(piece), piece))
            time.sleep(pause)

    return route


class ListServer(http.server.BaseHTTPRequestHandler):
    """Serves `server.routes`, and is an HTTP proxy whose tunnels all lead to itself."""

    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.close_connection = True
        self.server.requests.append((self.path, self.headers))
        with contextlib.suppress(OSError):
            self.server.routes[self.path.split("?")[0]](self)

    def do_CONNECT(self):
        self.server.requests.append((self.path, self.headers))
        self.send_response(200)
        self.end_headers()
        self.close_connection = False

    def log_message(self, *_):
        pass


class Household(lab.Test):
    """Each test has a new machine, on which an upstream and a web server run beside djdns."""

    user = "root"

    def setUp(self):
        self.home = lab.Home(self._testMethodName, serve=None, user=self.user)
        self.routes, self.requests, self.asked = {}, [], collections.Counter()
        self.web = self.start_web_server(8080)
        with self.home.network():
            upstream = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        upstream.bind(("127.0.0.1", 5300))
        threading.Thread(target=self.serve_upstream, args=[upstream], daemon=True).start()
        self.data = self.home.folder / ".local/share/djdns"
        self.settings = self.home.folder / ".config/djdns/djdns.toml"
        self.before_start()
        self.home.start(*SERVE)
        self.addCleanup(lambda: self.home.stop())

    def before_start(self):
        pass

    def start_web_server(self, port, tls=None):
        with self.home.network():
            server = http.server.ThreadingHTTPServer(("0.0.0.0", port), ListServer, bind_and_activate=False)
        # `server_bind` would look up the machine's name.
        server.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        server.socket.bind(server.server_address)
        server.server_activate()
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.routes, server.requests = self.routes, self.requests
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return server

    def stop_web_server(self):
        self.web.shutdown()
        self.web.server_close()

    def serve_upstream(self, upstream):
        while True:
            wire, client = upstream.recvfrom(1500)
            response = dns.message.make_response(dns.message.from_wire(wire), recursion_available=True)
            name = response.question[0].name.to_text().lower()
            self.asked[name.split(".")[0]] += 1
            if response.question[0].rdtype == dns.rdatatype.A:
                response.answer.append(dns.rrset.from_text(name, 3600, "IN", "A", "127.0.0.1" if name == f"{HOST}." else REAL))
            upstream.sendto(response.to_wire(), client)

    def connect(self):
        with self.home.network():
            connection = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        connection.connect(("127.0.0.1", 5353))
        connection.settimeout(PATIENCE)
        return connection

    def is_blocked(self, label):
        with self.connect() as connection:
            connection.send(dns.message.make_query(f"{label}.example.org", "A").to_wire())
            address = dns.message.from_wire(connection.recv(1500)).answer[0][0].address
        self.assertIn(address, ("0.0.0.0", REAL))
        return address != REAL

    def add_list(self, path="/list", *labels):
        self.routes[path] = respond(hosts_file(*labels or ["ads"]))
        self.home.run("block", "add", url := f"http://{HOST}:8080{path}")
        return url

    def begin_add(self, path):
        return self.home.spawn("djdns", "block", "add", f"http://{HOST}:8080{path}", stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)

    def fails(self, *words, **options):
        done = self.home.execute("djdns", *words, check=False, **options)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stderr

    def lists(self):
        return self.home.json("block", "list")["lists"]

    def problems(self):
        codes = (problem["code"] for problem in self.home.json("status", check=False)["problems"])
        return [code for code in codes if code.startswith("block-")]

    def update_faults(self, **options):
        done = self.home.execute("djdns", "block", "update", "--json", check=False, **options)
        faults = [row["fault"] and row["fault"]["kind"] for row in json.loads(done.stdout)]
        self.assertEqual(done.returncode, int(any(faults)), done.stderr)
        return faults

    def restart(self):
        self.home.stop()
        self.home.start(*SERVE)


class Choices(Household):
    def test_changes_and_a_pause_reach_cached_answers_at_once(self):
        self.assertFalse(self.is_blocked("ads") or self.is_blocked("www.own") or (self.data / "blocklists").exists())
        url = self.add_list()
        self.home.run("block", "own.example.org")
        self.assertTrue(self.is_blocked("ads") and self.is_blocked("www.own"))

        self.home.run("block", "pause", "1h")
        self.assertFalse(self.is_blocked("ads") or self.is_blocked("www.own"))
        self.assertEqual(self.asked["ads"], 1)
        self.restart()
        self.assertFalse(self.is_blocked("ads"))
        self.assertEqual(self.problems(), ["block-paused"])
        self.assertIn("paused until", self.home.run("block", "list"))
        self.home.run("block", "resume")
        self.assertTrue(self.is_blocked("ads"))

        self.home.run("block", "pause", "2s")
        wait_for(lambda: self.is_blocked("ads"), "the end of the pause", 10)
        self.assertEqual(self.problems(), [])
        self.assertIn("7 days", self.fails("block", "pause", "8d"))

        self.home.run("block", "allow", "ads.example.org")
        self.assertFalse(self.is_blocked("ads"))
        self.home.run("block", "remove", "ads.example.org")
        self.assertTrue(self.is_blocked("ads"))
        self.home.run("block", "remove", url)
        self.assertFalse(self.is_blocked("ads") or (self.data / "blocklists").exists())

    def test_a_bad_list_is_not_added(self):
        self.routes["/"] = respond(b"<!DOCTYPE html>\n<html><body>ads.example.org</body></html>")
        said = self.fails("block", "add", f"http://{HOST}:8080/")
        self.assertIn("it is a web page", said)
        self.assertIn(f"`djdns block add {HOST}`", said)
        self.assertIn("cannot be reached", self.fails("block", "add", f"http://{HOST}:8081/list"))
        self.assertFalse(self.lists() or self.problems() or self.settings.exists() or (self.data / "blocklists").exists())

    def test_lists_that_are_added_together_are_fetched_once(self):
        def slowly(handler):
            barrier.wait()
            respond(hosts_file(handler.path[1:]))(handler)

        labels = [f"ads{n}" for n in range(6)]
        barrier = threading.Barrier(len(labels), timeout=PATIENCE)
        self.routes.update({f"/{label}": slowly for label in labels})
        for label, command in [(label, self.begin_add(f"/{label}")) for label in labels]:
            self.assertEqual((command.wait(PATIENCE), self.is_blocked(label)), (0, True))
        self.assertEqual(len(self.requests), len(labels))

        self.home.stop()
        self.assertEqual([row["counts"]["names"] for row in self.lists()], [1] * len(labels))

    def test_a_choice_that_meets_a_local_name_says_so(self):
        def warning(*words):
            return self.home.execute("djdns", "block", *words).stderr

        self.home.run("set", "nas.lan", "192.168.1.5", "--local")
        self.home.run("set", "*.apps.lan", "192.168.1.6", "--local")
        self.assertIn("nas.lan itself is not blocked", warning("add", "nas.lan"))
        self.assertIn("brickwindows.ff.ct itself is not blocked", warning("add", "brickwindows.ff.ct."))
        self.assertIn("now goes to the upstream resolvers", warning("allow", "wiki.apps.lan"))
        for words in ("add", "ads.example.org"), ("add", "ads.apps.lan"), ("allow", "nas.lan"), ("allow", "ads.example.org"):
            self.assertNotIn("warning", warning(*words))

    def test_a_file_is_followed_and_outlives_its_loss(self):
        file = self.home.folder / "list.txt.gz"
        file.write_bytes(gzip.compress(hosts_file("ads")))
        self.assertRegex(self.home.run("block", "add", file.name), "list.txt.gz: 1 name$")

        self.home.stop()
        file.write_bytes(hosts_file("new", "other"))
        self.home.start(*SERVE)
        self.assertEqual([self.is_blocked("new"), self.is_blocked("ads")], [True, False])

        file.unlink()
        self.restart()
        self.assertTrue(self.is_blocked("new"))
        self.assertEqual((self.lists()[0]["fault"]["kind"], self.problems()), ("unreadable", ["block-list-failed"]))

    def test_secrets_reach_only_the_server(self):
        self.routes["/path-token/list"] = respond(hosts_file("ads"))
        shown = self.home.run("block", "add", f"http://ann:password-token@{HOST}:8080/path-token/list?key=query-token")
        path, headers = self.requests[-1]
        self.assertEqual((path, headers["Authorization"]), ("/path-token/list?key=query-token", "Basic YW5uOnBhc3N3b3JkLXRva2Vu"))

        self.routes["/path-token/list"] = respond(b"", 403)
        shown += self.fails("block", "update")
        for command in "block list", "status", "config show", "explain ads.example.org":
            shown += self.home.run(*command.split(), check=False)
        self.assertIn("403 Forbidden", shown)
        self.assertNotRegex(shown, "(password|query)-token")

        public = [self.home.curl(f"http://127.0.0.1:8053/{page}", user="nobody").text for page in ("health", "metrics")]
        self.assertIn("a blocklist could not be updated", public[0])
        self.assertNotIn("-token", "".join(public) + self.home.log.read_text())

        self.home.run("backup", "--no-keys", "backup.tar")
        self.assertNotIn(b"password-token", (self.home.folder / "backup.tar").read_bytes())

    def test_a_backup_has_the_choices_and_the_lists_are_fetched_again(self):
        self.add_list("/list", "ads", "shop")
        self.home.run("block", "own.example.org")
        self.home.run("block", "allow", "shop.example.org")
        self.home.run("backup", "--keys", "backup.tar")
        self.home.stop()
        shutil.rmtree(self.data)
        shutil.rmtree(self.settings.parent)

        self.home.run("restore", "backup.tar")
        self.assertFalse((self.data / "blocklists").exists())
        self.home.start(*SERVE)
        wait_for(lambda: self.is_blocked("ads"), "the list")
        self.assertEqual([self.is_blocked("own"), self.is_blocked("shop"), len(self.requests)], [True, False, 2])


class Updates(Household):
    def test_a_failed_update_keeps_the_list(self):
        self.add_list()
        new = hosts_file(*(f"new{n}" for n in range(1000)))
        failures = [
            ("http-status", respond(new, 404)),
            ("http-status", respond(new, 206)),
            ("http-status", respond(b"", 304)),
            ("no-names", respond(b"")),
            ("no-names", respond(b"# This list has moved.\n")),
            ("web-page", respond(b"<html>\n<body>\nnew0.example.org\n</body>")),
            ("not-text", respond(b"PK\x03\x04" + bytes(100))),
            ("cut", respond(new, Content_Length=len(new) + 1)),
            ("cut", stream([new])),
            ("cut", respond(gzip.compress(new)[:-20], Content_Encoding="gzip")),
            ("too-many-bytes", respond(new, Content_Length=1 << 30)),
            ("redirect", respond(b"", 302, Location="/list")),
            ("unreachable", lambda _: None),
        ]
        for kind, route in failures:
            with self.subTest(kind):
                self.routes["/list"] = route
                self.assertEqual((self.update_faults(), self.problems()), ([kind], ["block-list-failed"]))
                self.assertEqual([self.is_blocked("ads"), self.is_blocked("new0")], [True, False])

        self.routes["/list"] = respond(b"", 301, Location="/moved")
        self.routes["/moved"] = respond(gzip.compress(new), Content_Encoding="gzip")
        self.assertEqual((self.update_faults(), self.problems()), ([None], []))
        self.assertEqual([self.is_blocked("ads"), self.is_blocked("new0")], [False, True])

    def test_a_list_that_loses_its_names_has_to_be_accepted(self):
        url = self.add_list("/list", *(f"ads{n}" for n in range(200)))
        self.routes["/list"] = respond(b"Rate limit exceeded. See\nsupport.example.org\n")
        self.assertEqual((self.update_faults(), self.problems(), self.is_blocked("ads0")), (["shrunk"], ["block-list-failed"], True))

        self.home.run("block", "add", url)
        self.assertEqual((self.problems(), self.is_blocked("ads0"), self.is_blocked("support")), ([], False, True))

    def test_a_response_that_never_ends_holds_up_nothing(self):
        other = self.add_list()
        self.routes["/silent"] = lambda handler: select.select([handler.connection], [], [], PATIENCE)
        self.routes["/stalled"] = stream([hosts_file("new")], pause=PATIENCE)
        self.routes["/trickle"] = stream(itertools.repeat(hosts_file("new")), pause=0.5)
        self.routes["/flood"] = stream(itertools.repeat((b"#" * 4095 + b"\n") * 64))
        expect = {"/silent": "no response", "/stalled": "did not end in time", "/trickle": "did not end in time", "/flood": "256 MiB"}
        commands = {path: self.begin_add(path) for path in expect}
        wait_for(lambda: len(self.requests) == 5, "the requests")

        self.assertTrue(self.is_blocked("ads"))
        self.home.run("block", "remove", other)
        self.assertFalse(self.is_blocked("ads"))
        self.assertIsNone(commands["/stalled"].poll())
        for path, command in commands.items():
            self.assertIn(expect[path], command.communicate(timeout=3 * PATIENCE)[1])
        self.assertEqual(self.lists(), [])

    def test_a_start_needs_no_network_and_leaks_no_name(self):
        self.add_list()
        self.stop_web_server()
        self.home.stop()
        [stored] = (self.data / "blocklists").iterdir()
        os.utime(stored, (time.time() - 2 * DAY,) * 2)

        # A client asks all through the start.
        answers, query = [], dns.message.make_query("ads.example.org", "A").to_wire()

        def ask(connection):
            connection.settimeout(0.005)
            while len(answers) < 20:
                with contextlib.suppress(OSError):
                    connection.send(query)
                    answers.append(dns.message.from_wire(connection.recv(1500)).answer[0][0].address)
                time.sleep(0.002)

        threading.Thread(target=ask, args=[self.connect()], daemon=True).start()
        self.home.start(*SERVE)
        wait_for(lambda: len(answers) >= 20, "the answers")
        self.assertEqual((set(answers), self.asked["ads"]), ({"0.0.0.0"}, 0))

        # A missing network is a problem only once the list is old.
        wait_for(lambda: self.lists()[0]["fault"], "the failed check")
        self.assertEqual(self.problems(), [])
        os.utime(stored, (time.time() - 4 * DAY,) * 2)
        self.restart()
        wait_for(self.problems, "the problem")

    def test_a_damaged_copy_is_fetched_again(self):
        self.add_list()
        self.add_list("/other", "other")
        stored = self.data / "blocklists" / self.lists()[0]["id"]
        sound = stored.read_bytes()
        for damaged in b"", sound[:-3], sound[:-12] + bytes([sound[-12] ^ 1]) + sound[-11:]:
            self.stop_web_server()
            stored.write_bytes(damaged)
            self.restart()
            self.assertEqual([self.is_blocked("ads"), self.is_blocked("other"), self.problems()], [False, True, ["block-list-failed"]])

            self.web = self.start_web_server(8080)
            self.restart()
            wait_for(lambda: self.is_blocked("ads") and not self.problems(), "the list")
        self.assertEqual(self.home.log.read_text().count("is fetched again, because its stored copy is damaged"), 6)

    def test_a_full_disk_keeps_the_list(self):
        self.home.execute("sh", "-ec", 'mkdir "$0"; mount -t tmpfs -o size=64k tmpfs "$0"', self.data / "blocklists")
        self.add_list()
        self.routes["/list"] = respond(hosts_file(*(f"new{n}" for n in range(20_000))))
        self.assertEqual((self.update_faults(), self.problems()), (["not-stored"], ["block-list-failed"]))
        self.assertIn("No space left", self.fails("block", "add", f"http://{HOST}:8080/list?again"))
        self.assertEqual(len(list(self.home.path(self.data / "blocklists").iterdir())), 1)

        self.stop_web_server()
        self.restart()
        self.assertEqual([self.is_blocked("ads"), self.is_blocked("new0")], [True, False])

    def test_a_download_uses_the_proxy(self):
        self.routes["/list"] = respond(hosts_file("ads"))
        self.home.run("config", "set", "peers.proxy", "http://127.0.0.1:8080")
        self.home.run("block", "add", "http://far.example.org/list")
        self.assertEqual([path for path, _ in self.requests], ["far.example.org:80", "/list"])
        self.assertTrue(self.is_blocked("ads") and not self.asked["far"])

    def test_a_public_server_cannot_redirect_into_the_home(self):
        self.routes["/inside"] = respond(hosts_file("ads"))
        for host in "127.0.0.1", HOST:
            self.routes["/list"] = respond(b"", 302, Location=f"http://{host}:8080/inside")
            self.assertIn("into a private network", self.fails("block", "add", f"http://{self.home.ipv4}:8080/list"))
        self.assertEqual([path for path, _ in self.requests], ["/list"] * 2)


class Https(Household):
    def before_start(self):
        certificate, key = self.home.folder / "cert.pem", self.home.folder / "key.pem"
        extensions = "-addext", f"subjectAltName=DNS:{HOST}", "-addext", "basicConstraints=CA:FALSE"
        create = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=lists".split()
        self.home.execute(*create, *extensions, "-out", certificate, "-keyout", key)
        self.home.environment["SSL_CERT_FILE"] = str(certificate)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        self.start_web_server(443, tls)

    def test_https_is_checked_and_never_left(self):
        self.routes["/list"] = respond(hosts_file("ads"))
        self.assertIn("certificate", self.fails("block", "add", "https://127.0.0.1/list"))
        self.home.run("block", "add", f"https://{HOST}/list")
        self.assertTrue(self.is_blocked("ads"))

        self.routes["/list"] = respond(b"", 302, Location=f"http://{HOST}:8080/list")
        self.assertEqual(self.update_faults(), ["redirect"])


class Days(Household):
    def before_start(self):
        self.clock = self.home.folder / "clock"
        self.clock.write_text("0")
        self.home.execute("cc", "-shared", "-fPIC", "-o", "clock.so", CLOCK_SOURCE)
        self.home.environment.update(LD_PRELOAD=str(self.home.folder / "clock.so"), DJDNS_TEST_CLOCK=str(self.clock))

    def test_after_a_sleep_the_list_is_checked_and_the_pause_has_ended(self):
        date = "Fri, 01 Jan 2027 00:00:00 GMT"
        self.routes["/list"] = respond(hosts_file("ads"), ETag='"one"', Last_Modified=date)
        self.home.run("block", "add", f"http://{HOST}:8080/list")
        self.home.run("block", "pause", "2h")
        self.restart()
        [before] = self.lists()
        self.assertEqual(len(self.requests), 1)

        self.routes["/list"] = respond(b"", 304)
        self.clock.write_text(str(DAY + 60))
        wait_for(lambda: self.lists()[0]["updated"] > before["updated"] + DAY and self.is_blocked("ads"), "the daily check")
        [_, (_, headers)] = self.requests
        self.assertEqual((headers["If-None-Match"], headers["If-Modified-Since"]), ('"one"', date))

        self.restart()
        self.assertGreater(self.lists()[0]["updated"], before["updated"] + DAY)
        self.routes["/list"] = respond(hosts_file("new"))
        self.clock.write_text(str(2 * DAY + 600))
        wait_for(lambda: self.is_blocked("new"), "the next version")


class OtherAccount(Household):
    """The daemon has an account of its own, and root changes its settings, as with the system's service."""

    user = "nobody"

    def before_start(self):
        self.home.execute("sh", "-ec", "mkdir -p /etc/djdns; touch /etc/djdns/djdns.toml", user="root")
        self.file = self.home.folder / "private.txt"
        self.file.touch(0o600)
        self.file.write_bytes(hosts_file("ads"))

    def test_a_file_that_the_daemon_cannot_read_is_copied(self):
        self.assertIn("uses a copy", self.home.execute("djdns", "block", "add", self.file, user="root").stderr)
        [copy] = self.home.path("/etc/djdns/blocklists").iterdir()
        self.assertEqual((self.is_blocked("ads"), copy.stat().st_mode & 0o77), (True, 0))

        self.file.write_bytes(b"")
        self.assertIn("no names", self.fails("block", "add", self.file, user="root"))
        self.file.write_bytes(hosts_file("new"))
        self.home.run("block", "add", self.file, user="root")
        self.assertEqual([self.is_blocked("ads"), self.is_blocked("new"), len(self.lists())], [False, True, 1])

        self.home.run("block", "remove", self.file, user="root")
        self.assertEqual([self.is_blocked("new"), copy.exists(), self.file.exists()], [False, False, True])

    def test_a_password_is_not_saved_for_everybody(self):
        self.routes["/list"] = respond(hosts_file("ads"))
        self.assertIn("was not saved", self.fails("block", "add", f"http://ann:secret@{HOST}:8080/list", user="root"))
        self.assertIn("every user", self.home.execute("djdns", "block", "add", f"http://{HOST}:8080/list?key", user="root").stderr)

    def test_the_group_may_pause_but_names_no_source(self):
        self.home.execute("chmod", "g+rx", self.data, *self.data.parents[:2])
        member = "setpriv", "--reuid", "daemon", "--regid", self.data.stat().st_gid, "--clear-groups", "djdns", "block"
        self.home.execute(*member, "pause", user="root")

        self.routes["/list"] = respond(hosts_file("ads"))
        for source in self.file, f"http://{HOST}:8080/list":
            self.assertIn("may not change", self.home.execute(*member, "add", source, user="root", check=False).stderr)
        self.assertEqual(self.requests, [])


lab.main()
