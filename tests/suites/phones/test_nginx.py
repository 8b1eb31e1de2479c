"""The manual's recipe puts the gateway behind Debian's nginx (W6)."""

import hashlib
import re
import subprocess
import urllib.parse

import lab
from gateway import DOMAIN, App, Gateway, host, url
from nodes import ROOT
from site_helpers import FILM, publish

RECIPE = re.search(r"(?s)```nginx\n(.*?)```", (ROOT / "docs/reference/gateway.md").read_text())[1]
POST = "/blog/2026/05/summer-party/"
STYLE = b"p { order: 7 }\n" * 1000


class Nginx(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        cls.gateway = Gateway(lab.Club("ourclub", cls.ann))
        cls.server, cls.app = cls.gateway.home, App(cls.ann, 8096)
        cls.gateway.add_records(cls.gateway.check()["records"])
        cls.certify()
        cls.phone = cls.gateway.phone("phone")

        cls.server.path("/etc/nginx/conf.d/djdns.conf").write_text(RECIPE)
        cls.server.execute("nginx", "-t")
        cls.server.spawn("nginx", "-g", "daemon off;", stderr=subprocess.DEVNULL)

        cls.ann.run("share", "http://127.0.0.1:8096", "--at", "wiki.ourclub", "--no-check", "--public", "--gateway", cls.gateway.admission)
        publish(cls.ann, {"index.html": b"<title>Our club</title>", f"{POST[1:]}index.html": b"party", "site.css": STYLE, "film.mp4": FILM})
        lab.wait_for(lambda: all(cls.phone.curl(url(label)).status == 200 for label in ("www", "wiki")), "the gateway")

    @classmethod
    def certify(cls):
        """Puts a trusted wildcard certificate where the recipe expects it."""
        certificate, key = (re.search(rf"{setting} (\S+);", RECIPE)[1] for setting in ("ssl_certificate", "ssl_certificate_key"))
        cls.server.path(certificate).parent.mkdir(parents=True)
        new = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "2")
        cls.server.execute(*new, "-subj", "/O=root", "-keyout", "root.key", "-out", "root.crt")
        cls.server.execute(*new, "-subj", "/O=gateway", "-CA", "root.crt", "-CAkey", "root.key", "-keyout", key, "-out", certificate,
                           "-addext", f"subjectAltName=DNS:{DOMAIN},DNS:{host('*')}", "-addext", "basicConstraints=critical,CA:false")
        cls.gateway.authority.root = (cls.server.folder / "root.crt").read_text()
        cls.gateway.authority.trust_on(cls.server)

    def test_the_check_passes(self):
        self.assertEqual({step["result"] for step in self.gateway.check()["steps"]}, {"ok"})

    def test_a_guest_opens_the_site(self):
        page = self.phone.chromium.open(f"http://{host('www')}/")
        self.assertEqual((page.error, page.url, page.title), (None, url("www"), "Our club"))
        self.assertEqual(self.phone.curl(url("www", "/film.mp4"), "-r", "1500000-").body, FILM[1500000:])
        style = self.phone.curl(url("www", "/site.css"), "--compressed")
        self.assertEqual((style.body, "content-encoding" in style.headers), (STYLE, True))

    def test_cookies_leave_the_head_below_4_kib(self):
        """That is the default buffer of nginx, which the recipe enlarges for applications."""
        for count in (3, 50):
            cookies = "; ".join(f"cookie{number}=1" for number in range(count))
            response = self.phone.curl(url("www", POST), "-H", f"Cookie: {cookies}", "--include")
            head, _, body = response.body.partition(b"\r\n\r\n")
            self.assertEqual((response.status, body), (200, b"party"))
            self.assertIn(f"cookie0=; Domain={DOMAIN}; Path=/;", response.headers["set-cookie"])
            self.assertLess(len(head), 4096)

    def test_a_visitor_cannot_choose_her_address(self):
        def address(visitor, *options):
            return visitor.curl(url("wiki", "/echo"), *options).json()["headers"]["x-forwarded-for"]

        self.assertEqual(address(self.phone, "-H", "X-Forwarded-For: 192.0.2.9"), address(self.phone))
        self.assertNotEqual(address(self.gateway.phone("other")), address(self.phone))

    def test_a_member_uses_an_application(self):
        self.ann.run("share", "http://127.0.0.1:8096", "--at", "wiki.ourclub", "--no-check", "--gateway", self.gateway.admission)
        self.assertEqual(self.phone.curl(url("wiki")).status, 403)
        browser = self.phone.chromium
        browser.command("Page.navigate", url=self.ann.run("gateway", "pass", DOMAIN))
        lab.wait_for(lambda: browser.command("Network.getCookies", urls=[url("wiki")])["cookies"], "the pass")
        page = browser.open(url("wiki"))
        self.assertEqual(page.title, "App", page)

        upload = browser.js("return (await fetch('/echo', {method: 'POST', body: new Uint8Array(5e6)})).json()")
        self.assertEqual(upload["sha256"], hashlib.sha256(bytes(5_000_000)).hexdigest())
        event = "return await new Promise(done => new EventSource('/events').onmessage = event => done(event.data))"
        self.assertEqual(browser.js(event), "first")
        echo = """const socket = new WebSocket(`wss://${location.host}/socket`)
            socket.onopen = () => socket.send("hello")
            return await new Promise(done => socket.onmessage = socket.onclose = event => done(event.data))"""
        self.assertEqual(browser.js(echo), "hello")
        long_head = urllib.parse.urlencode({"X-Session": "a" * 6000})
        self.assertEqual(browser.js("return (await fetch(args[0])).status", f"/reply?{long_head}"), 200)

    def test_the_certificate_question_stays_private(self):
        self.assertEqual(self.phone.curl(url("www", f"/certificate?domain={DOMAIN}"), "-H", "Host: 127.0.0.1").status, 421)


lab.main()
