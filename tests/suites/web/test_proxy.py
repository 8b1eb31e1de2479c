"""What passes the gateway's reverse proxy, and what another site can do to a service through a browser (W5)."""

import hashlib
import http.client
import ipaddress
import json
import os
import socket
import socketserver
import threading
import urllib.parse

import app
import frames
import lab

HOST = "films.ourclub.localhost:8055"
LOCAL, PLAIN, SECURE = f"http://{HOST}", "http://films.ourclub", "https://films.ourclub"
# Every way in which a page causes a request without leaving the window. Returns when all have ended.
ATTEMPTS = """
    const target = way => `${args[0]}/echo?${way}`;
    const element = (tag, properties) => new Promise(done =>
        document.body.append(Object.assign(document.createElement(tag), {onload: done, onerror: done, ...properties})));
    const options = {mode: "no-cors", referrerPolicy: "no-referrer", credentials: "include"};
    const attempts = [
        fetch(target("get"), options),
        fetch(target("post"), {...options, method: "POST", body: "a"}),
        fetch(target("cors")),
        fetch(target("agent"), {headers: {"User-Agent": "curl"}}),
        element("img", {referrerPolicy: "no-referrer", src: target("image")}),
        element("script", {referrerPolicy: "no-referrer", src: target("script")}),
        element("iframe", {referrerPolicy: "no-referrer", src: target("frame")}),
        new Promise(done => new WebSocket(args[0].replace("http", "ws") + "/socket").onerror = done),
    ], open = new Set(attempts.keys());
    const ended = Promise.all(attempts.map((attempt, index) => attempt.catch(() => {}).then(() => open.delete(index))));
    await Promise.race([ended, new Promise(done => setTimeout(done, 30000))]);
    if (open.size) throw `the attempts ${[...open]} on ${args[0]} did not end`"""
CLICK = """const link = Object.assign(document.createElement("a"), {href: args[0]});
           document.body.append(link); setTimeout(() => link.click())"""
SUBMIT = """const form = Object.assign(document.createElement("form"), {action: args[0], method: "post"});
            document.body.append(form); setTimeout(() => form.submit())"""

OK, WELCOME = b"HTTP/1.1 200 OK\r\n", b"Content-Length: 7\r\n\r\nwelcome"
# Responses of old devices that Caddy 2.6 takes.
UNTIDY = {
    "folded": OK + b"Server: camera\r\n 1.0\r\n" + WELCOME,
    "space-before-colon": OK + b"Content-Length : 7\r\n\r\nwelcome",
    "many-lines": OK + b"Set-Cookie: a=; Max-Age=0\r\n" * 500 + WELCOME,
    "bare-line-feeds": b"HTTP/1.0 200 OK\nServer: camera\n\nwelcome",
    "no-reason": b"HTTP/1.1 200\r\n" + WELCOME,
    "two-spaces": b"HTTP/1.1  200  OK\r\n" + WELCOME,
    "other-version": b"HTTP/1.2 200 OK\r\n" + WELCOME,
    "invalid-lines": OK + b"A b: c\r\n: d\r\nE: \1\r\nF: \xfc\r\n" + WELCOME,
    "length-twice": OK + b"Content-Length: 7\r\n" + WELCOME,
    "empty-length": OK + b"Content-Length: \r\n\r\nwelcome",
    "length-and-chunks": OK + b"Content-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n7 \r\nwelcome\r\n0\r\n\r\n",
    "chunks-with-line-feeds": OK + b"Transfer-Encoding: chunked\r\n\r\n7\nwelcome\n0\n\n",
    "chunks-without-end": OK + b"Transfer-Encoding: chunked\r\n\r\n7\r\nwelcome\r\n0\r\n",
    "chunks-in-1.0": b"HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nwelcome",
    "unasked-continue": b"HTTP/1.1 100 Continue\r\n\r\n" + OK + WELCOME,
    "bytes-after-the-end": OK + WELCOME + b"\r\n\0",
}


def reply(*headers):
    return "/reply?" + urllib.parse.urlencode(headers)


def wait_for_title(browser, title, part="title"):
    def has_title():
        try:
            return getattr(browser.page(), part) == title
        # The page has changed under the script.
        except lab.browsers.BrowserError:
            return False

    lab.wait_for(has_title, f"`{title}` in {browser}")


class Proxy(lab.Test):
    """Ann shares an application with the participants. Ben visits it, and a stranger's site on Ann's public address."""

    @classmethod
    def setUpClass(cls):
        ann, ben = cls.ann, cls.ben = lab.Home("ann"), lab.Home("ben")
        cls.club = lab.Club("ourclub", ann, ben)
        cls.app, cls.stranger = app.App(ann, 8096), app.App(ann, 8080, ann.ipv4)
        cls.club.approve(ann.run("share", "8096", "--at", "films.ourclub", "-q"))
        cls.club.approve(ann.run("share", "8096", "--at", "open.ourclub", "--public", "-q"))
        cls.club.change("set", "movies", "CNAME", "films")
        ben.enable_https("ourclub")
        lab.wait_for(lambda: ben.curl(LOCAL).status == 200, "the service")

    def connect(self):
        with self.ben.network():
            connection = http.client.HTTPConnection("127.0.0.1", 8055, timeout=lab.PATIENCE)
            connection.connect()
        connection.auto_open = False
        self.addCleanup(connection.close)
        return connection

    def request(self, connection, method, path, body=None, **headers):
        connection.request(method, path, body, {"Host": HOST, **headers})
        return connection.getresponse()

    def test_a_visitor_cannot_speak_for_a_proxy(self):
        sent = ["Forwarded: for=127.0.0.1", "X-Forwarded-For: ::1", "X_Forwarded_For: ::1", "X-Forwarded-User: ann", "X-Real-IP: ::1",
                "Remote-User: ann", "Connection: X-Hop, Forwarded, Host, Upgrade", "X-Hop: 1", "Upgrade: h2c", "TE: trailers",
                "Keep-Alive: 5", "Proxy-Authorization: a", "Authorization: Basic YQ==", "Cookie: a=1"]
        for base in (LOCAL, PLAIN, SECURE):
            # Only a public service admits a request with these headers.
            base = base.replace("films", "open")
            # The first visit of a host gets no cookies.
            self.ben.curl(base)
            echo = self.ben.curl(f"{base}/echo/a%2Fb?c=%20", "--http1.1", *(f"-H{header}" for header in sent)).json()
            (scheme, host), client = base.split("://"), echo["headers"]["x-forwarded-for"]
            self.assertTrue(ipaddress.ip_address(client).is_global, client)
            del echo["headers"]["accept"], echo["headers"]["user-agent"]
            self.assertEqual(echo["path"], "/echo/a%2Fb?c=%20")
            self.assertEqual(echo["headers"], {
                "host": host, "authorization": "Basic YQ==", "cookie": "a=1", "x-forwarded-for": client, "x-forwarded-host": host,
                "x-forwarded-proto": scheme, "forwarded": f'for="[{client}]";host="{host}";proto={scheme}'})

    def test_each_machine_has_an_address_of_its_own(self):
        ann, ben, again = (home.curl(f"{LOCAL}/echo").json()["headers"]["x-forwarded-for"] for home in (self.ann, self.ben, self.ben))
        self.assertTrue(ann != ben == again, (ann, ben, again))

    def test_untidy_responses_pass(self):
        responses = {**UNTIDY, "two-lengths": OK + b"Content-Length: 8\r\n" + WELCOME}
        respond = lambda connection, *_: connection.sendall(responses[connection.recv(65536).split()[1][1:].decode()])
        with self.ann.network():
            device = socketserver.TCPServer(("127.0.0.1", 8097), respond)
        threading.Thread(target=device.serve_forever, daemon=True).start()
        for place in (8097, "http://localhost:8097"):
            self.ann.run("share", place, "--at", "open.ourclub", "--no-check")
            for base in (LOCAL.replace("films", "open"), SECURE.replace("films", "open")):
                got = {name: self.ben.curl(f"{base}/{name}") for name in responses}
                self.assertEqual(got.pop("two-lengths").status, 502)
                self.assertEqual({name: it for name, it in got.items() if (it.text, it.error) != ("welcome", "")}, {}, (place, base))

    def test_https_speaks_both_versions(self):
        for option, version in (("--http2", "2"), ("--http1.1", "1.1")):
            done = self.ben.execute("curl", "-sS", option, "-HCookie: a=1", "-w", "\n%{http_version}", f"{SECURE}/echo")
            self.assertEqual(done.stdout.split("\n")[1], version)
        headers = self.ben.curl(f"{SECURE}/echo", "-HCookie: a=1", "-HCookie: b=2").json()["headers"]
        self.assertEqual((headers["host"], headers["cookie"]), ("films.ourclub", "a=1; b=2"))
        # A browser would send this request if it took one connection for two names.
        for options in ([], ["--head"]):
            other = self.ben.curl(SECURE, "-HHost: open.ourclub", *options)
            self.assertEqual((other.status, other.error), (421, ""))
        self.assertNotEqual(self.ben.curl(f"{SECURE}/cut").error, "")

    def test_http2_has_websockets_and_a_limit_on_streams(self):
        connection = frames.Connection(self.ben, "films.ourclub")
        self.addCleanup(connection.close)
        self.assertEqual(connection.settings[3], 100)
        websocket = [(":protocol", "websocket"), ("sec-websocket-version", "13")]
        for stream, path, origin, opens in ((1, "/echo", SECURE, False), (3, "/socket", "https://a.example", False), (5, "/socket", SECURE, True)):
            connection.request(stream, "CONNECT", path, *websocket, ("origin", origin), flags=0)
            self.assertEqual(connection.receive(frames.HEADERS, stream).startswith(frames.OK), opens, stream)
        connection.send(frames.DATA, 0, 5, b"\x81\x82\0\0\0\0hi")
        self.assertEqual(connection.receive(frames.DATA, 5), b"\x81\2hi")
        connection.request(7, "GET", "/echo", ("host", "open.ourclub"))
        self.assertIn(b"exactly one", connection.receive(frames.DATA, 7))
        self.app.release.clear()
        for stream in range(9, 209, 2):
            connection.request(stream, "GET", "/events")
        self.assertEqual(connection.receive(frames.RESET, 207), b"\0\0\0\7", "the stream is refused")
        connection.close()
        self.app.release.set()

    def test_response_headers(self):
        path = reply(("Set-Cookie", "a=1; Domain=ourclub.localhost"), ("Set-Cookie", "b=2"), ("Connection", "X-Hop"), ("X-Hop", "1"),
                     ("Strict-Transport-Security", "max-age=9"), ("Clear-Site-Data", '"*"'), ("X-Kept", "1"), ("status", 418))
        response = self.ben.curl(LOCAL + path)
        self.assertEqual((response.status, response.headers["set-cookie"], response.headers["x-kept"]), (418, "a=1\nb=2", "1"))
        self.assertFalse({"x-hop", "strict-transport-security", "clear-site-data"} & set(response.headers))
        self.assertEqual(self.ben.curl(f"{LOCAL}/bytes/5000", "--head").headers["content-length"], "5000")
        # nginx names the port on which it listens.
        from_nginx = [(LOCAL, f"{PLAIN}.localhost:8096"), (LOCAL, f"{PLAIN}.localhost"), (SECURE, f"{PLAIN}:8096")]
        for base, target in [(LOCAL, PLAIN), (LOCAL, SECURE), (LOCAL, "http://localhost:8096"), *from_nginx]:
            moved = self.ben.curl(base + reply(("status", 302), ("Location", f"{target}/a?b")))
            self.assertEqual(moved.headers["location"], f"{base}/a?b")

    def test_large_bodies(self):
        data = os.urandom(1 << 20) * 24
        (self.ben.folder / "upload").write_bytes(data)
        for options in ([], ["-HTransfer-Encoding: chunked"]):
            echo = self.ben.curl(f"{SECURE}/echo", "--upload-file", "upload", *options).json()
            self.assertEqual((echo["size"], echo["sha256"]), (len(data), hashlib.sha256(data).hexdigest()))
        self.assertEqual(self.ben.curl(f"{SECURE}/bytes/{len(data)}").body, bytes(len(data)))

    def test_both_directions_stream(self):
        connection = self.connect()
        connection.putrequest("POST", "/duplex", skip_host=True)
        connection.putheader("Host", HOST)
        connection.putheader("Transfer-Encoding", "chunked")
        connection.endheaders(b"3\r\none\r\n")
        response = connection.getresponse()
        self.assertEqual(response.read(3), b"one")
        connection.send(b"3\r\ntwo\r\n")
        self.assertEqual(response.read(3), b"two")
        connection.send(b"0\r\n\r\n")
        self.assertEqual(response.read(), b"")

    def test_connections_are_reused_where_safe(self):
        number = lambda *arguments: json.load(self.request(*arguments))["connection"]
        one, other = self.connect(), self.connect()
        first = number(one, "GET", "/echo")
        self.assertNotEqual(number(other, "GET", "/echo"), first)
        self.assertEqual(number(one, "GET", "/echo"), first)
        self.app.disconnect()
        second = number(one, "GET", "/echo")
        self.assertNotIn(number(one, "POST", "/echo", b"a"), (first, second))
        self.app.requests.clear()
        self.assertEqual(self.request(one, "POST", "/broken").status, 502)
        self.assertEqual(self.app.requests, ["POST /broken"])

    def test_faults_are_not_hidden(self):
        self.assertIn("ended before a response", self.ben.curl(f"{LOCAL}/broken").text)
        with self.assertRaises((http.client.IncompleteRead, http.client.RemoteDisconnected)):
            self.request(self.connect(), "GET", "/cut").read()
        self.assertEqual(self.ben.curl(LOCAL + reply(("status", 101), ("Upgrade", "h2c"))).status, 502)
        self.assertEqual(self.ben.curl(f"{LOCAL}/echo", "-HTransfer-Encoding: gzip, chunked", "-da").status, 501)

    def test_a_visitor_who_leaves_frees_the_service(self):
        self.app.disconnect()
        lab.wait_for(lambda: not self.app.connections, "no connections")
        connection = self.connect()
        self.request(connection, "GET", "/echo").read()
        self.assertEqual(len(self.app.connections), 1)
        connection.sock.shutdown(socket.SHUT_RDWR)
        lab.wait_for(lambda: not self.app.connections, "the end of the kept connection")

    def test_browsers_get_events_and_sockets(self):
        next_message = "return await new Promise((done, fail) => { source.onmessage = event => done(event.data); source.onerror = fail })"
        for browser in self.ben.browsers:
            for base in (LOCAL, SECURE):
                self.assertEqual(browser.open(base).title, "App", (browser, base))
                protocol = browser.js("return performance.getEntriesByType('navigation')[0].nextHopProtocol")
                self.assertEqual(protocol, "h2" if base == SECURE else "http/1.1")
                many = "return Promise.all(Array.from({length: 120}, async (_, n) => (await fetch(`/echo?${n}`)).status))"
                self.assertEqual(set(browser.js(many)), {200})
                self.app.release.clear()
                self.assertEqual(browser.js(f"const source = window.events = new EventSource('/events'); {next_message}"), "first")
                browser.js("window.second = new Promise(done => events.onmessage = event => done(event.data))")
                self.app.release.set()
                self.assertEqual(browser.js("const data = await window.second; events.close(); return data"), "second")
                opening = "const source = new WebSocket(args[0]); source.onopen = () => source.send('hello');"
                self.assertEqual(browser.js(opening + next_message, base.replace("http", "ws") + "/socket"), "hello")
                upload = "return (await (await fetch('/echo', {method: 'POST', body: new Uint8Array(3e6)})).json()).size"
                self.assertEqual(browser.js(upload), 3e6)

    def test_a_service_cannot_reach_local_ports(self):
        private = app.App(self.ben, 7000)
        for browser in self.ben.browsers:
            browser.open(LOCAL)
            browser.js(ATTEMPTS, "http://127.0.0.1:7000")
        self.assertEqual(private.requests, [])

    def test_another_site_cannot_drive_a_service(self):
        app.App(self.ben, 7001)
        for browser in self.ben.browsers:
            self.app.requests.clear()
            for base in (LOCAL, PLAIN, SECURE, "https://movies.ourclub"):
                # Firefox itself holds back a public site's requests to a loopback address.
                home = "http://127.0.0.1:7001/" if base == LOCAL else f"http://{self.ann.ipv4}:8080/"
                browser.open(home)
                browser.js(ATTEMPTS, base)
                browser.js(SUBMIT, f"{base}/echo?form")
                wait_for_title(browser, "Request from another site")
                browser.open(home)
                browser.js("setTimeout(() => location = args[0])", f"{base}/echo?link")
                wait_for_title(browser, "Open films.ourclub?")
            self.assertEqual([request for request in self.app.requests if "favicon" not in request], [], browser)
            browser.js("setTimeout(() => document.querySelector('a').click())")
            lab.wait_for(lambda: "GET /echo?link" in self.app.requests, "the confirmed link")

    def test_links_to_the_front_page_open(self):
        for browser in self.ben.browsers:
            for base, lands in ((LOCAL, LOCAL), (PLAIN, SECURE), ("https://movies.ourclub", SECURE)):
                self.assertEqual(browser.open(f"{base}/?typed").url, f"{lands}/?typed", browser)
                browser.open(f"http://{self.ann.ipv4}:8080/reply")
                browser.js("setTimeout(() => location = args[0])", base)
                wait_for_title(browser, "App")
                self.assertEqual(browser.page().url, f"{lands}/", browser)

    def test_one_login_serves_two_applications(self):
        share = lambda label, *options, **more: self.ann.execute("djdns", "share", 8096, "--at", f"{label}.ourclub", *options, **more)
        self.assertIn("cannot be allowed", share("films", "--allow-origin", "www.ff.ct", check=False).stderr)
        share("films", "--allow-origin", "open.ourclub")
        share("open", "--allow-origin", "films.ourclub")
        self.assertIn(("films.ourclub.", ["open.ourclub."]), [(it["name"], it["allowed_origins"]) for it in self.ann.json("share", "list")])
        self.club.approve(share("other", "--allow-origin", "open.ourclub", "-q").stdout.strip())
        put = "return fetch(args[0], {method: 'PUT'}).then(response => response.text(), () => null)"
        for browser in self.ben.browsers:
            for films in (LOCAL, SECURE):
                login = films.replace("films", "open")
                back = lambda way: login + reply(("status", 302), ("Location", f"{films}/echo?{way}"))
                # The application sends the visitor to the login, which knows the visitor already.
                browser.open(films)
                browser.js(CLICK, films + reply(("status", 302), ("Location", back("known"))))
                wait_for_title(browser, f"{films}/echo?known", "url")
                self.assertIn("x-forwarded-for", browser.page().text, (browser, films))
                # The login's form ends with a redirect, or is sent to the application.
                for action, way in ((back("redirect"), "redirect"), (f"{films}/echo?form", "form")):
                    browser.open(login + reply(("Referrer-Policy", "no-referrer")))
                    browser.js(SUBMIT, action)
                    wait_for_title(browser, f"{films}/echo?{way}", "url")
                    self.assertIn("x-forwarded-for", browser.page().text, (browser, action))
                # The login's own CORS headers decide, but only about an origin that its owner allows.
                permit = login + reply(("Access-Control-Allow-Origin", "*"), ("Access-Control-Allow-Methods", "PUT"))
                self.assertEqual([browser.js(put, url) for url in (permit, f"{login}/reply")], ["the reply", None], (browser, films))
                browser.open(films.replace("films", "other"))
                self.app.requests.clear()
                self.assertEqual(browser.js(put, permit), None)
                browser.js(SUBMIT, f"{login}/echo")
                wait_for_title(browser, "Request from another site")
                self.assertEqual([request for request in self.app.requests if "favicon" not in request], [], (browser, films))
        from_films = ["-XPUT", f"-HOrigin: {SECURE}", "-HSec-Fetch-Site: cross-site"]
        self.assertEqual(self.ben.curl("https://open.ourclub/echo", *from_films).status, 200)
        share("open")
        self.assertEqual(self.ben.curl("https://open.ourclub/echo", *from_films).status, 403)


lab.main()
