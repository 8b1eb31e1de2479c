"""A club's gateway is set up step by step. Guests then open its sites, and nothing else (W6)."""

import http.client
import itertools
import socket
import socketserver
import threading
import time
import urllib.parse

import lab
import nodes
from gateway import DOMAIN, PORT, App, Gateway, Handler, host, url
from site_helpers import FILM, publish

LINKS = b"""<title>Our club</title><link rel=stylesheet href=site.css>
<a id=https href="https://news.ourclub/today.html?a#b">news</a> <a id=local href="http://news.ourclub.localhost:8055/">news</a>
<a id=other href="https://www.other/">other</a> <p>https://news.ourclub/</p>"""
WWW = {"index.html": LINKS, "site.css": b"p { order: 7 }", "film.mp4": FILM, "_redirects": b"/old https://news.ourclub/today.html 301\n"}
NEWS = {"index.html": b"<title>News</title>", "today.html": b"<title>Today</title>"}


class Guests(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann", "filter")
        cls.club, cls.other = lab.Club("ourclub", cls.ann), lab.Club("other", cls.ann)
        cls.gateway = Gateway(cls.club)
        cls.server = cls.gateway.home
        cls.other.follow(cls.server)
        cls.phone, cls.app = cls.gateway.phone("phone"), App(cls.ann, 8096)
        publish(cls.ann, WWW)
        publish(cls.ann, NEWS, "www.other")
        cls.wait_for_name("www.ourclub")

    @classmethod
    def wait_for_name(cls, name):
        lab.wait_for(lambda: name.split(".")[0] in cls.server.run("page", "export", name.split(".")[-1]), f"{name} at the gateway")

    def share(self, home, label, *options, place=8096):
        home.run("share", place, "--at", f"{label}.ourclub", "--no-check", *options)
        self.wait_for_name(f"{label}.ourclub")

    def steps(self):
        return {step["step"]: (step["result"], step["message"]) for step in self.gateway.check()["steps"]}

    def assert_fails(self, step, words):
        steps = self.steps()
        self.assertEqual([name for name, (result, _) in steps.items() if result != "ok"], [step], steps)
        self.assertIn(words, steps[step][1])

    def with_host(self, name, path="/"):
        """Caddy forwards any `Host` on a connection that has a certificate."""
        return self.phone.curl(url("www", path), "-H", f"Host: {name}")

    def test_the_check_leads_through_the_setup(self):
        self.assertIn("djdns config set gateway.domain=", self.ann.execute("djdns", "gateway", check=False).stderr)
        self.assert_fails("DNS", f"{DOMAIN} has no address")
        records = self.gateway.check()["records"]
        self.assertEqual(records, [f"{DOMAIN}. A {self.server.ipv4}", f"*.{DOMAIN}. A {self.server.ipv4}"])
        self.gateway.add_records(records[:1])
        self.assert_fails("DNS", f"*.{DOMAIN} has no address")
        self.gateway.add_records(records)
        self.assert_fails("Caddy", "nothing answers")
        self.gateway.start_caddy("daemon")
        self.assert_fails("certificate", "is not trusted")
        self.gateway.authority.trust_on(self.server)
        printed = self.server.run("gateway")
        for line in (url("www"), *records, f"reverse_proxy 127.0.0.1:{PORT}", f"--gateway {self.gateway.admission}", "ourclub has 1 site"):
            self.assertIn(line, printed)
        self.assertNotIn("gateway", self.server.run("status", check=False))

    def test_a_guest_opens_the_site(self):
        page = self.phone.chromium.open(f"http://{host('www')}/")
        self.assertEqual((page.error, page.url, page.title), (None, url("www"), "Our club"))
        self.assertEqual(self.phone.chromium.js("return getComputedStyle(document.querySelector('p')).order"), "7")
        self.assertEqual(self.phone.curl(url("www", "/film.mp4")).body, FILM)
        self.assertEqual(self.phone.curl(url("www", "/film.mp4"), "-r", "1500000-").body, FILM[1500000:])

    def test_a_new_site_needs_no_command(self):
        self.assertEqual(self.phone.curl(url("news")).status, 0)
        publish(self.ann, NEWS, "news.ourclub")
        lab.wait_for(lambda: self.phone.curl(url("news")).status == 200, "the new site")

    def test_links_and_redirects_lead_to_the_gateway(self):
        browser = self.phone.chromium
        self.assertIn("https://news.ourclub/", browser.open(url("www")).text)
        links = browser.js("return [...document.links].map(link => link.href)")
        self.assertEqual(links, [url("news", "/today.html?a#b"), url("news"), "https://www.other/"])
        self.assertEqual(browser.open(links[0]).title, "Today")
        self.assertEqual(browser.open(url("www", "/old")).url, url("news", "/today.html"))

    def test_a_guest_does_not_open_a_members_service(self):
        self.share(self.ann, "films", "--gateway", self.gateway.admission)
        for user in ("daemon", "root"):
            self.gateway.start_caddy(user)
            page = self.phone.chromium.open(url("films"))
            self.assertIn("has no valid pass", page.text, user)
            self.assertEqual((page.status, self.phone.curl(url("films", "/echo")).status), (403, 403))
        self.assertEqual(self.app.requests, [])

    def test_root_gets_no_rights_on_a_members_machine(self):
        """The gateway becomes the machine that signs for Ann, and shares a service itself."""
        self.ann.run("host", "ourclub", "--node", self.server.peers()["node"])
        own = App(self.server, 8097)
        self.server.run("share", 8097, "--at", "own.ourclub", "--no-check", "--no-propose", "--gateway", self.gateway.admission)
        self.club.change("set", "own", "SERVICE", self.server.peers()["node"])
        for label, app in (("films", self.app), ("own", own)):
            lab.wait_for(lambda: self.server.curl(f"http://{label}.ourclub.localhost:8055/").status == 200, f"{label} for root")
            app.requests.clear()
            self.assertEqual(self.phone.curl(url(label)).status, 403)
            self.assertEqual(self.server.curl(f"http://127.0.0.1:{PORT}/", "-H", f"Host: {host(label)}").status, 403)
            self.assertEqual(app.requests, [])

    def test_a_public_service_needs_its_sharers_consent(self):
        stranger = f"{DOMAIN}={self.ann.peers()['node']}"
        for options in ((), ("--gateway", stranger)):
            self.share(self.ann, "wiki", "--public", *options)
            response = self.phone.curl(url("wiki"))
            self.assertEqual((response.status, self.app.requests), (403, []))
            self.assertIn("not shared with this gateway", response.text)
        self.share(self.ann, "wiki", "--public", "--gateway", self.gateway.admission)
        self.assertEqual(self.phone.chromium.open(url("wiki")).title, "App")
        self.assertIn(f"also at {DOMAIN}", self.ann.run("share", "list"))

    def test_withdrawn_consent_ends_open_streams(self):
        """Caddy 2.6 ends a broken response like a whole response, so only the gateway's own port shows the break."""
        with self.server.network():
            direct = http.client.HTTPConnection("127.0.0.1", PORT, timeout=lab.PATIENCE)
            direct.connect()
        responses = []
        for connection in (self.gateway.connect(self.phone, host("wiki")), direct):
            connection.request("GET", "/events", headers={"Host": host("wiki")})
            responses.append(connection.getresponse())
            self.assertEqual(responses[-1].read(13), b"data: first\n\n")
        self.share(self.ann, "wiki", "--public")
        began = time.monotonic()
        self.assertEqual(responses[0].read(), b"")
        self.assertRaises(http.client.IncompleteRead, responses[1].read)
        self.assertLess(time.monotonic() - began, 10)

    def test_an_application_sees_its_public_address(self):
        self.share(self.ann, "wiki", "--public", "--gateway", self.gateway.admission, place="http://127.0.0.1:8096")
        sent = ("-H", "Djdns-Member: forged", "-H", "Cookie: a=1; __Secure-djdns-pass=secret")
        headers = self.phone.curl(url("wiki", "/echo"), *sent).json()["headers"]
        self.assertEqual((headers["host"], headers["x-forwarded-proto"], headers["cookie"]), (host("wiki"), "https", "a=1"))
        self.assertEqual([name for name in headers if name.startswith("djdns-")], ["djdns-guest-node"])
        for written, seen in (("https://www.ourclub/a", url("www", "/a")), ("http://127.0.0.1:8096/b", url("wiki", "/b"))):
            query = urllib.parse.urlencode({"status": 302, "Location": written})
            self.assertEqual(self.phone.curl(url("wiki", f"/reply?{query}")).headers["location"], seen)

    def test_a_refused_public_host_is_reported(self):
        class Picky(Handler):
            def serve_page(self):
                self.respond(b"", status=400 if DOMAIN in self.headers["Host"] else 200)

        with self.ann.network():
            picky = socketserver.ThreadingTCPServer(("127.0.0.1", 8098), Picky)
        picky.requests, picky.numbers, picky.daemon_threads = [], itertools.count(), True
        threading.Thread(target=picky.serve_forever, daemon=True).start()
        for place in (8098, "http://127.0.0.1:8098"):
            shared = self.ann.execute("djdns", "share", place, "--at", "picky.ourclub", "--gateway", self.gateway.admission)
            self.assertIn(f"Add {host('picky')} to the application's allowed hosts", shared.stderr)
        refused = self.ann.execute("djdns", "share", 8098, "--at", "picky.ourclub", "--gateway", DOMAIN, check=False)
        self.assertIn("DOMAIN=KEY", refused.stderr)

    def test_a_hostile_site_does_not_drive_a_service(self):
        browser = self.phone.chromium
        browser.open(url("www"))
        self.app.requests.clear()
        browser.js("""const [target] = args, settled = (element, add) => new Promise(done => { element.onload = element.onerror = done; add() })
            await fetch(target + "echo", {method: "POST", mode: "no-cors", credentials: "include", body: "x"}).catch(() => {})
            for (const tag of ["img", "script", "iframe"]) {
                const element = Object.assign(document.createElement(tag), {src: target + "echo"})
                await settled(element, () => document.body.append(element))
            }
            await new Promise(done => Object.assign(new WebSocket(target.replace("https", "wss") + "socket"), {onopen: done, onerror: done}))
            """, url("wiki"))
        for leave in ("location = args[0]", "const form = document.createElement('form'); document.body.append(form);"
                      "Object.assign(form, {action: args[0], method: 'post'}).submit()"):
            browser.open(url("www"))
            browser.js(f"setTimeout(() => {{ {leave} }}, 100)", url("wiki", "/echo"))
            time.sleep(1)
            lab.wait_for(lambda: browser.page().url == url("wiki", "/echo"), "the navigation")
            self.assertEqual(browser.page().status, 403)
        self.assertEqual([request for request in self.app.requests if "favicon" not in request], [])

    def test_a_site_does_not_read_a_cached_response(self):
        """The browser has one cache for all hosts below the domain, and many applications let every origin read their responses."""
        browser = self.phone.chromium
        target = url("wiki", "/reply?Cache-Control=max-age%3D600&Access-Control-Allow-Origin=*")
        read = "return await fetch(args[0], {cache: 'force-cache'}).then(async it => (await it.text(), it.status), () => 'refused')"
        self.app.requests.clear()
        browser.open(url("wiki"))
        self.assertEqual([browser.js(read, target) for _ in range(2)], [200, 200])
        self.assertEqual(sum("/reply" in request for request in self.app.requests), 1, "the service itself uses the cache")
        browser.open(url("www"))
        self.assertEqual(browser.js(read, target), "refused")

    def test_only_the_clubs_names_are_served(self):
        self.club.change("set", "*.any", "CNAME", "www.ourclub.")
        self.club.change("set", "away", "CNAME", "www.other.")
        self.club.change("set", "alias", "CNAME", "www.ourclub.")
        self.club.change("set", "nas", "A", self.gateway.authority.home.ipv4)
        self.club.change("set", "_443._tcp.nas", "TLSA", "3 1 1 " + "ab" * 32)
        self.other.change("set", "into", "CNAME", "www.ourclub.")
        self.assertIn("Our club", self.with_host(host("alias")).text)
        for label in ("x.any", "away", "nas", "nothing"):
            self.assertEqual(self.with_host(host(label)).status, 404, label)
        self.assertEqual(self.server.curl("http://www.other.localhost:8055/").status, 200)
        for name in (host("www", "other"), host("into", "other"), "www.ourclub", "www.ourclub.localhost:8055", "films.ourclub.localhost",
                     "djdns.localhost", f"djdns.{DOMAIN}", host("www", "ourclub.djdns.alt"), "localhost", f"127.0.0.1:{PORT}"):
            self.assertEqual(self.with_host(name).status, 421, name)

    def test_the_console_and_metrics_are_not_reachable(self):
        self.assertIn("djdns_", self.server.curl("http://127.0.0.1:8053/metrics").text)
        for path in ("/metrics", "/health", "/status", "/console", "/dns-query", "/playlist", "/content", f"/certificate?domain={DOMAIN}"):
            for name in (DOMAIN, host("www"), "127.0.0.1:8053", "localhost", f"127.0.0.1:{PORT}"):
                self.assertIn(self.with_host(name, path).status, (404, 421), name + path)

    def test_made_up_names_get_no_certificate(self):
        orders = self.gateway.authority.orders()
        self.assertGreater(orders, 0)
        for name in (host("nothing"), host("x.any"), host("away"), host("nas"), host("www", "other"), f"a.{DOMAIN}", "evil.example"):
            response = self.phone.curl(f"https://{name}/", "--resolve", f"{name}:443:{self.server.ipv4}")
            self.assertEqual(response.status, 0, name)
            self.assertIn("alert", response.error)
        self.assertEqual(self.gateway.authority.orders(), orders)

    def test_slow_and_many_connections_leave_room(self):
        """One address begins 300 uploads and downloads that it never finishes. On the machine, 700 connections send half a request."""
        attacker = self.gateway.phone("attacker")
        held = [self.gateway.connect(attacker, host("wiki")) for _ in range(300)]
        for number, connection in enumerate(held):
            slow = "POST /echo HTTP/1.1\r\nContent-Length: 9999" if number % 2 else "GET /bytes/9999999999 HTTP/1.1"
            connection.sock.sendall(f"{slow}\r\nHost: {host('wiki')}\r\n\r\n".encode())
        lab.wait_for(lambda: attacker.curl(url("wiki"), "--max-time", "2").status == 0, "the address to wait", seconds=10)
        with self.server.network():
            for _ in range(700):
                held.append(socket.create_connection(("127.0.0.1", PORT), lab.PATIENCE))
                held[-1].sendall(b"GET / HTTP/1.1\r\nHost: ")
            self.assertEqual(nodes.query("www.ourclub", 53, 1)[:2], b"id")
        for label in ("www", "wiki"):
            self.assertEqual(self.phone.curl(url(label), "--max-time", "10").status, 200, label)
        for connection in held:
            connection.close()
        lab.wait_for(lambda: attacker.curl(url("wiki")).status == 200, "the end of the limit")

    def test_a_reload_changes_the_pages(self):
        self.gateway.config.write_text(self.gateway.config.read_text().replace('"ourclub"', '"other", "lost"'))
        self.server.run("config", "reload")
        self.assertEqual(self.phone.curl(f"https://{host('www', 'other')}/").status, 200)
        self.assertEqual(self.with_host(host("www")).status, 421)
        self.assertIn("the public gateway cannot serve lost", self.server.run("status", check=False))
        self.assertFalse(self.gateway.check()["works"])

    def test_a_taken_port_is_a_problem(self):
        self.server.stop()
        self.assertIn("no daemon runs", self.steps()["daemon"][1])
        App(self.server, PORT)
        self.server.start()
        self.assertIn("the public gateway is off", self.server.run("status", check=False))
        self.assertEqual(self.steps()["daemon"][0], "failed")


lab.main()
