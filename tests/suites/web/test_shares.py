"""Shares by URL, the visitor's identity, and the trial visit, with small stand-ins for real applications (W4)."""

import hashlib
import http.server
import json
import os
import re
import shlex
import socket
import socketserver
import ssl
import struct
import subprocess
import threading

import app
import lab

NAME = "app.ourclub"
APP = f"http://{NAME}.localhost:8055"


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True

    def stop(self):
        self.shutdown()
        self.server_close()


def listen(home, port, handler, address="127.0.0.1"):
    with home.network():
        server = Server((address, port), handler)
    server.daemon_threads, server.handle_error = True, lambda *_: None
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    return server


def stand_in(home, port, respond, address="127.0.0.1"):
    """A web application. `respond(request)` returns a status, a text and headers."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            status, text, *headers = respond(self)
            self.send_response(status)
            for header in headers:
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(text.encode())

        def log_message(self, *_):
            pass

    return listen(home, port, Handler, address)


def trusts_loopback(request):
    return (200, "settings") if request.client_address[0].startswith("127.") else (401, "log in")


def serve_dns(home):
    """A resolver. Each name that begins with `alias` leads to www.ourclub, and every other name has this machine's address."""

    def respond(request, client, _):
        query, udp = request
        end = query.index(b"\0", 12) + 5
        kind, data = query[end - 4:end - 2], socket.inet_aton(home.ipv4)
        has_record = kind == b"\0\1"
        if query[13:].lower().startswith(b"alias"):
            kind, data, has_record = b"\0\5", b"\3www\7ourclub\0", True
        record = b"\xc0\x0c" + kind + struct.pack("!HIH", 1, 60, len(data)) + data
        udp.sendto(query[:2] + struct.pack("!5H", 0x8180, 1, has_record, 0, 0) + query[12:end] + record * has_record, client)

    with home.network():
        server = socketserver.UDPServer((home.ipv4, 53), respond)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def host_of(request):
    return request.headers["Host"].rsplit(":", 1)[0]


def certificate(folder, label, *options):
    """A TLS context with a new key, and the key's SHA-256."""
    key, file = folder / f"{label}.key", folder / f"{label}.pem"
    openssl = lambda *words: subprocess.run(["openssl", *words], capture_output=True, check=True).stdout
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={label}",
            "-keyout", key, "-out", file, *options)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(file, key)
    return context, hashlib.sha256(openssl("pkey", "-in", key, "-pubout", "-outform", "der")).hexdigest()


class Shares(lab.Test):
    """Ann shares, and Ben visits. The machine `nas` has no djdns. One name serves all tests, so that they need no votes."""

    @classmethod
    def setUpClass(cls):
        ann, cls.ben, nas = cls.ann, _, cls.nas = lab.Home("ann", serve=None), lab.Home("ben"), lab.Home("nas", serve=None)
        certificate(nas.folder, "authority")
        ann.environment["SSL_CERT_FILE"] = str(nas.folder / "authority.pem")
        # Ann's machine has this link-local address itself.
        ann.execute("ip", "address", "add", "169.254.7.7/32", "dev", "lo")
        cls.name_hosts(nas.ipv4)
        serve_dns(nas)
        (ann.folder / "config.toml").write_text(f'upstreams = ["{nas.ipv4}"]')
        ann.serve = ("--config", "config.toml")
        ann.start()
        cls.club = lab.Club("ourclub", ann, cls.ben)
        cls.app, cls.url = app.App(nas, 8080, nas.ipv4), f"http://{nas.ipv4}:8080"
        cls.club.approve(ann.run("share", cls.url, "--at", NAME))

    @classmethod
    def name_hosts(cls, address):
        cls.ann.path("/etc/hosts").write_text(f"127.0.0.1 localhost\n{address} nas.home.example\n")

    def share(self, *words):
        return self.ann.execute("djdns", "share", *words, "--at", NAME).stderr

    def follow(self, advice):
        """Runs the command that the advice names."""
        return self.ann.execute(*shlex.split(re.search(r"djdns share (?!list)[^`\n]+", advice)[0])).stderr

    def state(self):
        return self.ann.run("share", "list").splitlines()[1].split(None, 3)[3]

    def status(self):
        return " ".join(self.ann.run("status", check=False).split())

    def assertRefused(self, text, *words, code=1):
        done = self.ann.execute("djdns", "share", *words, "--at", NAME, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(text, done.stderr)

    def piped(self, request):
        """The response to bytes that pass no gateway."""
        return self.ben.execute("djdns", "pipe", NAME, input=request.encode(), text=False).stdout.decode()

    def test_a_url_leads_to_another_machine(self):
        self.assertEqual(self.state(), "ready")
        (listed,) = self.ann.json("share", "list")
        self.assertEqual([listed[field] for field in ("url", "port", "works")], [self.url, 0, True])
        data = os.urandom(3 << 20)
        for home in (self.ben, self.ann):
            for options in ([], ["-H", "Transfer-Encoding: chunked"]):
                echo = home.curl(f"{APP}/echo", "--data-binary", "@-", *options, input=data).json()
                self.assertEqual(echo["sha256"], hashlib.sha256(data).hexdigest())
            self.assertTrue(home.curl(f"{APP}/bytes/{len(data)}").body == bytes(len(data)))
        self.assertNotEqual(self.ben.curl(f"{APP}/cut").error, "")
        self.assertEqual(self.ben.curl(f"{APP}/broken").status, 502)

    def test_connections_are_kept_and_streams_flow(self):
        twice = self.ben.execute("curl", "-s", f"{APP}/echo", f"{APP}/echo").stdout
        first, second = re.findall(r'"connection": (\d+)', twice)
        self.assertEqual(first, second)
        events = self.ben.spawn("curl", "-sN", f"{APP}/events", stdout=subprocess.PIPE)
        self.assertEqual(events.stdout.readline(), b"data: first\n")
        self.app.release.set()
        self.assertIn(b"second", events.stdout.read())
        pipe = self.ben.spawn("djdns", "pipe", NAME, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        pipe.stdin.write(b"GET /socket HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: a\r\n\r\n")
        self.assertIn(b" 101 ", list(iter(pipe.stdout.readline, b"\r\n"))[0])
        pipe.stdin.write(b"\x81\x83\0\0\0\0hi\n")
        self.assertEqual(pipe.stdout.readline(), b"\x81\x03hi\n")
        pipe.kill()
        lab.wait_for(lambda: not self.app.connections, "the end of the application's connections")

    def test_the_application_knows_the_visitor(self):
        names = "Djdns-Node Djdns_Member djdns.member Djdns-Guest-Node X_Forwarded_For X-Forwarded-For Forwarded Remote_User"
        forged = "".join(f"{name}: forged\r\n" for name in names.split())
        response = self.piped(f"GET http://forged/echo HTTP/1.1\r\nHost: forged\r\nConnection: djdns-node\r\n{forged}\r\n")
        self.assertNotIn("forged", response)
        headers = json.loads(response.partition("\r\n\r\n")[2])["headers"]
        member = re.search(r"did:key:\w+", self.ben.run("key", "show", "ben"))[0]
        seen = [headers[name] for name in ("djdns-node", "djdns-member", "djdns-display-name", "host")]
        self.assertEqual(seen, [self.ben.peers()["node"], member, "ben", NAME])
        bens, anns = (home.curl(f"{APP}/echo").json()["headers"] for home in (self.ben, self.ann))
        self.assertEqual((bens["x-forwarded-for"], bens["host"]), (headers["x-forwarded-for"], f"{NAME}.localhost:8055"))
        self.assertNotEqual(anns["x-forwarded-for"], bens["x-forwarded-for"])
        self.assertEqual(anns["djdns-display-name"], "ann")

    def test_a_guest_is_no_member(self):
        self.share(self.url, "--public")
        headers = self.ben.curl(f"{APP}/echo", user="backup").json()["headers"]
        identity = {name: value for name, value in headers.items() if name.startswith("djdns")}
        self.assertEqual(identity, {"djdns-guest-node": self.ben.peers()["node"]})

    def test_a_node_of_two_members_names_no_member(self):
        self.ann.run("host", "ourclub", "--node", self.ben.peers()["node"])
        headers = self.ben.curl(f"{APP}/echo").json()["headers"]
        self.assertEqual([name for name in headers if name.startswith("djdns")], ["djdns-node"])

    def test_options_change_the_host_and_redirects_come_back(self):
        self.assertIn("for a local user", self.share(self.url, "--host", "nas.lan", "--no-forwarded-headers"))
        headers = self.ben.curl(f"{APP}/echo", "-H", f"Origin: {APP}").json()["headers"]
        self.assertEqual((headers["host"], headers["origin"]), ("nas.lan", "http://nas.lan"))
        self.assertEqual([name for name in headers if "forwarded" in name], [])
        for target, expected in ((self.url, APP), ("http://nas.lan", APP), ("http://other.example",) * 2):
            response = self.ben.curl(f"{APP}/reply?status=302&Location={target}/next")
            self.assertEqual((response.status, response.headers["location"]), (302, f"{expected}/next"))
        self.assertNotIn("GET /next", self.app.requests)

    def test_an_untidy_response_passes(self):
        def respond(connection, *_):
            connection.recv(65536)
            connection.sendall(b"HTTP/1.0 200 OK\nServer : old\nX-Folded: a\n b\nno header\n\nwelcome")

        listen(self.ann, 9000, respond)
        self.share("http://localhost:9000")
        self.assertEqual((self.state(), self.ben.curl(APP).text), ("ready", "welcome"))

    def test_forbidden_and_malformed_urls_are_refused(self):
        self.assertRefused("link-local", "http://169.254.7.7:8080")
        self.assertRefused("a page answers for www.ourclub", "http://www.ourclub")
        for host in ("127.0.0.1:8055", "localhost:8053", "[::ffff:127.0.0.1]:8055", "www.ourclub.localhost:8055"):
            self.assertRefused("belongs to djdns itself", f"http://{host}")
        self.assertRefused("leave out the path", f"{self.url}/app", code=2)
        self.assertRefused("need a URL", 8080, "--host", "localhost", code=2)
        self.assertRefused("is no host name", self.url, "--host", "a b")
        self.assertRefused("no key of an https URL", self.url, "--pin", "ab" * 32)
        self.assertRefused("certificate could not be read", self.url.replace("http", "https"))
        self.assertEqual(self.ann.json("share", "list")[0]["url"], "http://localhost:9000")

    def test_no_vote_can_repoint_a_host_name(self):
        self.club.change("set", "www", "A", self.nas.ipv4)
        self.assertRefused("a page answers for alias.example.org", "http://alias.example.org:8080")
        self.share("http://nas.example.org:8080")
        self.assertEqual((self.state(), self.ben.curl(APP).status), ("ready", 200))

    def test_each_connection_checks_the_address(self):
        app.App(self.nas, 8055, self.nas.ipv4)
        link_local = app.App(self.ann, 8055, "169.254.7.7")
        self.share("http://nas.home.example:8055")
        self.assertIn("the application", self.ben.curl(APP).text)
        for address, problem in (("169.254.7.7", "link-local"), ("127.0.0.1", "belongs to djdns itself")):
            self.name_hosts(address)
            self.ann.run("config", "reload")
            self.assertEqual(self.ben.curl(APP).status, 502)
            self.assertIn(problem, self.status())
        self.assertEqual(link_local.requests, [])
        self.name_hosts(self.nas.ipv4)
        self.ann.run("config", "reload")
        self.assertEqual(self.ben.curl(APP).status, 200)
        self.assertNotIn(NAME, self.status())

    def test_a_tls_port_is_pinned_until_the_owner_accepts_a_new_key(self):
        (first, pin), (second, new_pin) = (certificate(self.ann.folder, label) for label in ("first", "second"))
        server = app.App(self.ann, 8443, tls=first)
        advice = self.share(8443)
        self.assertEqual(self.state(), "needs TLS")
        self.assertIn(pin, self.follow(advice))
        self.assertEqual((self.state(), self.ben.curl(APP).status), ("ready", 200))
        server.tls, count = second, len(server.requests)
        response = self.ben.curl(APP)
        self.assertEqual((response.status, "certificate" in response.text), (502, True))
        self.assertIn("has another key than the pinned key", self.status())
        advice = self.share("https://localhost:8443")
        self.assertEqual((self.state(), len(server.requests)), ("its certificate has changed", count))
        self.assertIn(new_pin, self.follow(advice))
        self.assertEqual(self.ben.curl(APP).status, 200)
        self.assertNotIn(NAME, self.status())

    def test_a_trusted_certificate_needs_no_pin(self):
        folder = self.nas.folder
        signed = ["-CA", folder / "authority.pem", "-CAkey", folder / "authority.key", "-addext", "basicConstraints=CA:FALSE"]
        issue = lambda name: certificate(folder, "nas", *signed, "-addext", f"subjectAltName=DNS:{name}")[0]
        server = app.App(self.nas, 443, self.nas.ipv4, issue("nas.home.example"))
        self.assertNotIn("pinned", self.share("https://nas.home.example"))
        for name, status in (("nas.home.example", 200), ("other.example", 502)):
            server.tls = issue(name)
            self.assertEqual(self.ben.curl(APP).status, status)

    def test_a_refused_visit_names_its_remedy(self):
        def checks_host(request):
            if request.path == "/":
                return 302, "", ("Location", "/login")
            return (200, "welcome") if host_of(request) == "localhost" else (403, "<title>Jupyter Server</title>")

        knows_no_proxy = lambda request: (400, "") if "X-Forwarded-For" in request.headers else (200, "welcome")
        for port, respond, state, words in (
            (9001, checks_host, "status 403", "--ServerApp.allow_remote_access=True"),
            (9002, knows_no_proxy, "status 400", "trusted proxies"),
        ):
            stand_in(self.ann, port, respond)
            advice = self.share(port)
            self.assertIn(words, advice)
            self.assertIn(words, self.status())
            self.assertEqual(self.state(), state)
            self.assertIn("for a local user", self.follow(advice))
            self.assertEqual((self.state(), self.ben.curl(APP, "-L").text), ("ready", "welcome"))

    def test_a_skipped_login_needs_consent(self):
        def skips(response):
            return lambda request: (200, "welcome") if host_of(request).endswith("localhost") else response

        before = self.ann.json("share", "list")
        for port, response in ((9003, (403, "Host check error")), (9008, (401, "")), (9009, (200, "<input type=password>"))):
            stand_in(self.ann, port, skips(response))
            self.assertRefused("without a login", port, "--json")
        stand_in(self.ann, 9010, lambda request: (401 if "X-Forwarded-For" in request.headers else 200, ""))
        self.assertRefused("without a login", "http://localhost:9010", "--no-forwarded-headers")
        self.assertEqual(self.ann.json("share", "list"), before)

        self.assertNotIn("warning", self.share(9008, "--yes"))
        self.assertEqual((self.state(), self.ben.curl(APP).text), ("ready, skips its login", "welcome"))

    def test_trust_in_loopback_needs_consent(self):
        before = self.ann.json("share", "list")
        for port, address in (9020, "0.0.0.0"), (9021, "127.0.0.1"):
            stand_in(self.ann, port, trusts_loopback, address)
            self.assertRefused("without a login", port)
            self.assertRefused("without a login", f"http://localhost:{port}")
        # Only the visitors of a port can leave the forwarding headers out.
        stand_in(self.ann, 9022, lambda request: (401, "log in") if "X-Forwarded-For" in request.headers else trusts_loopback(request))
        self.assertRefused("without a login", 9022)
        self.assertEqual(self.ann.json("share", "list"), before)

        self.share("http://localhost:9022")
        self.assertEqual((self.state(), self.ben.curl(APP).text), ("ready", "log in"))
        self.share(9020, "--yes")
        self.assertEqual((self.state(), self.ben.curl(APP).text), ("ready, skips its login", "settings"))

    def test_another_program_at_the_network_address_is_not_tried(self):
        stand_in(self.ann, 9023, lambda _: (200, "for all"))
        stand_in(self.ann, 9023, lambda _: (401, "log in"), self.ann.ipv4)
        self.share(9023)
        self.assertEqual((self.state(), self.ben.curl(APP).text), ("ready", "for all"))

    def test_another_program_on_the_port_is_tried_before_its_first_visitor(self):
        for port, place in (9024, 9024), (9025, "http://localhost:9025"):
            requests = []
            server = stand_in(self.ann, port, lambda request, requests=requests: requests.append(request) or (401, "log in"))
            self.share(place)
            requests.clear()
            self.assertEqual(([self.ben.curl(APP).text for _ in range(2)], len(requests)), (["log in"] * 2, 2))

            server.stop()
            server = stand_in(self.ann, port, trusts_loopback)
            self.assertEqual(self.ben.curl(APP).status, 503)
            self.assertIn("would skip its login", self.status())

            server.stop()
            stand_in(self.ann, port, lambda _: (200, "for all"))
            self.assertEqual(self.ben.curl(APP).text, "for all")

    def test_an_application_that_starts_later_is_tried_before_its_first_visitor(self):
        has_password = []
        self.share(9011)
        stand_in(self.ann, 9011, lambda request: (200 if host_of(request).endswith("localhost") and not has_password else 401, ""))
        self.assertEqual(self.ben.curl(APP).status, 503)
        self.assertIn("would skip its login", self.status())
        has_password.append(True)
        self.assertEqual((self.state(), self.ben.curl(APP).status), ("ready", 401))

    def test_logins_and_other_protocols_raise_no_alarm(self):
        received = []
        stand_in(self.ann, 9004, lambda _: (401, ""))
        stand_in(self.ann, 9005, lambda _: (404, ""))
        listen(self.ann, 9006, lambda connection, *_: (connection.sendall(b"SSH-2.0-x\r\n"), received.append(connection.recv(99))))
        listen(self.ann, 9007, lambda connection, *_: connection.recv(65536))
        for port, state in ((9004, "ready"), (9005, "ready"), (9006, "ready, not HTTP"), (9007, "listens, no HTTP response")):
            self.assertNotIn("warning", self.share(port))
            self.assertEqual(self.state(), state)
            self.assertNotIn(NAME, self.status())
        self.assertEqual(set(received), {b""})
        received.clear()
        self.share(9006, "--no-check")
        self.assertEqual((self.state(), received), ("not tried", []))

    def test_options_survive_a_restart_and_a_backup(self):
        self.share("https://localhost:8443", "--host", "nas.lan", "--no-forwarded-headers")
        (before,) = self.ann.json("share", "list")
        self.ann.run("backup", "--no-keys", "ann.backup")
        self.ann.stop()
        said = self.ann.execute("djdns", "restore", "ann.backup", "--data-dir", "new")
        self.assertIn(f"--host nas.lan --pin {before['pin']} --no-forwarded-headers", said.stdout + said.stderr)
        (restored,) = self.ann.json("share", "list", "--data-dir", "new")
        for field in ("url", "host", "pin", "omits_forwarding", "works"):
            self.assertEqual(restored[field], before[field], field)
        self.ann.start()
        self.assertEqual(self.ann.json("share", "list"), [before])

    def test_status_knows_an_absent_server_after_a_restart(self):
        self.share(self.url)
        self.ann.stop()
        self.app.stop()
        self.ann.start()
        lab.wait_for(lambda: f"{self.url}, cannot be reached" in self.status(), "the problem")
        response = self.ann.curl(APP)
        self.assertEqual(response.status, 502)
        self.assertNotIn(self.nas.ipv4, response.text)


class ConsoleOfAnotherAccount(lab.Test):
    def test_its_port_is_refused_although_the_daemon_cannot_see_its_process(self):
        home = lab.Home("cleo", user="daemon")
        lab.Club("ourclub", home)
        home.run("share", 8060, "--at", NAME)
        data = ["--data-dir", home.folder / ".local/share/djdns"]
        console = home.spawn("djdns", "open", "--print", "--port", 8060, *data, user="root", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.addCleanup(console.communicate)
        self.addCleanup(console.kill)
        self.assertIn(b":8060/", console.stdout.readline())

        request = b"GET / HTTP/1.1\r\nHost: localhost:8060\r\n\r\n"
        self.assertEqual(home.execute("djdns", "pipe", NAME, input=request, text=False, check=False).stdout, b"")
        self.assertIn("belongs to djdns itself", home.run("status", check=False))
        for place in 8060, "http://localhost:8060":
            done = home.execute("djdns", "share", place, "--at", "other.ourclub", check=False)
            self.assertEqual((done.returncode, "belongs to djdns itself" in done.stderr), (1, True), done.stderr)


lab.main()
