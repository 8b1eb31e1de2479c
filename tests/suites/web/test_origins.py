"""Ordinary https servers behind the gateway: TLSA records, this machine's own addresses, and the DNS answers (W5)."""

import base64
import hashlib
import http.client
import json
import os
import ssl
import subprocess
import urllib.parse

import app
import lab

GATEWAY = "198.18.0.53"
SECRET = base64.b64encode(os.urandom(32)).decode()
FORMS = [(selector, matching) for selector in (0, 1) for matching in (0, 1, 2)]
# Addresses of the visitor's machine, on each of which the test runs a server with the right key.
OWN = {"loopback": "127.0.0.1", "loopback2": "127.8.8.8", "loopback6": "::1", "link": "169.254.7.7", "second": "10.7.7.7",
       "routed": "10.8.8.8"}
SOCKET = """const socket = new WebSocket(location.origin.replace("http", "ws") + "/socket"), sent = "x".repeat(70000);
            socket.onopen = () => socket.send(sent);
            return await new Promise((done, fail) => { socket.onmessage = event => done(event.data == sent); socket.onerror = fail })"""


def openssl(*words, input=None):
    return subprocess.run(["openssl", *map(str, words)], input=input, capture_output=True, check=True).stdout


class Certificate:
    """A new key with its certificate, self-signed unless it has an issuer. `names` None makes a certificate of version 1."""

    def __init__(self, folder, label, names=(), issuer=None, key="ec"):
        self.key, self.file, self.issuer = folder / f"{label}.key", folder / f"{label}.pem", issuer
        algorithm = ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"] if key == "ec" else [key]
        request = ["req", "-newkey", *algorithm, "-nodes", "-keyout", self.key, "-subj", f"/CN={label}"]
        if names is None:
            openssl("x509", "-req", "-signkey", self.key, "-out", self.file, input=openssl(*request))
            return
        if names:
            alternative = ",".join(f"DNS:{name}" for name in names)
            request += ["-addext", f"subjectAltName={alternative}", "-addext", "basicConstraints=CA:FALSE"]
        signer = ["-CA", issuer.file, "-CAkey", issuer.key] if issuer else []
        openssl(*request, "-x509", *signer, "-out", self.file)

    def tlsa(self, usage=3, selector=1, matching=1):
        selected = ssl.PEM_cert_to_DER_cert(self.file.read_text())
        if selector == 1:
            selected = openssl("pkey", "-in", self.key, "-pubout", "-outform", "der")
        data = [selected, hashlib.sha256(selected).digest(), hashlib.sha512(selected).digest()][matching]
        return f"{usage} {selector} {matching} {data.hex()}"

    def context(self, newest=ssl.TLSVersion.TLSv1_3):
        chain, context = self.file.with_suffix(".chain"), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        chain.write_text(self.file.read_text() + (self.issuer.file.read_text() if self.issuer else ""))
        context.load_cert_chain(chain, self.key)
        context.maximum_version = newest
        return context


def reply(**headers):
    return "/reply?" + urllib.parse.urlencode({name.replace("_", "-"): value for name, value in headers.items()})


class Origins(lab.Test):
    """Ann's public machine runs the server. Ben visits it, and also answers Ann's DNS queries."""

    @classmethod
    def setUpClass(cls):
        ann, ben = cls.ann, cls.ben = lab.Home("ann"), lab.Home("ben", serve=None)
        (ben.folder / "mirror.key").touch(0o600)
        (ben.folder / "mirror.key").write_text(SECRET)
        (ben.folder / "config.toml").write_text(f"""dns = ["127.0.0.1:53", "{ben.ipv4}:53"]
                                                    allow = ["{ann.ipv4}"]
                                                    transfer = {{ key = "mirror", secret-file = "mirror.key" }}""")
        ben.start("--config", "config.toml")
        cls.club = lab.Club("ourclub", ann, ben)
        cls.old, cls.new = Certificate(ann.folder, "old"), Certificate(ann.folder, "new")
        cls.authority = Certificate(ann.folder, "authority")
        cls.signed = Certificate(ann.folder, "signed", ["*.ta.ourclub"], cls.authority)
        cls.odd = {"rsa": Certificate(ann.folder, "rsa", key="rsa:2048"), "ed": Certificate(ann.folder, "ed", key="ed25519"),
                   "v1": Certificate(ann.folder, "v1", None)}
        zone = ["$TTL 300", f"plain A {ann.ipv4}", f"shop HTTPS 1 . alpn=h2 ipv4hint={ann.ipv4}", f"shop AAAA {ann.ipv6}",
                "shop MX 10 plain", "alias CNAME shop"]

        def origin(name, record, *addresses):
            zone.extend(f"{name} {'AAAA' if ':' in address else 'A'} {address}" for address in addresses or [ann.ipv4])
            zone.append(f"_443._tcp.{name} TLSA {record}")

        origin("shop", pinned := cls.old.tlsa())
        origin("six", pinned, ann.ipv6)
        # The lab's internet drops packets to this address.
        origin("several", pinned, "10.9.9.9", "127.0.0.1", ann.ipv4)
        origin("pkix", cls.old.tlsa(1))
        origin("unnamed", cls.authority.tlsa(2))
        for selector, matching in FORMS:
            origin(f"f{selector}{matching}.ee", cls.signed.tlsa(3, selector, matching))
            origin(f"f{selector}{matching}.ta", cls.authority.tlsa(2, selector, matching))
        for name, certificate in cls.odd.items():
            origin(name, certificate.tlsa())
        cls.own = {**OWN, "interface": ben.ipv4, "interface6": ben.ipv6}
        cls.aliases = {"mapped": "::ffff:127.0.0.1", "mapped2": f"::ffff:{ben.ipv4}", "zero": "0.0.0.0", "gateway": GATEWAY}
        for name, address in {**cls.own, **cls.aliases}.items():
            origin(name, pinned, address)
        (ann.folder / "zone").write_text("\n".join(zone) + "\n")
        cls.club.change("import", "zone", "--yes")
        cls.server, cls.server6 = (app.App(ann, 443, address, cls.old.context()) for address in (ann.ipv4, ann.ipv6))
        cls.before = cls.answers(ben, "127.0.0.1")
        cls.export = cls.records()
        ben.enable_https("ourclub")

    def setUp(self):
        self.serve(self.old)

    def serve(self, certificate, *options):
        self.server.tls = self.server6.tls = certificate.context(*options)

    @classmethod
    def records(cls):
        return [line for line in cls.ben.run("page", "export", "ourclub").splitlines() if "SOA" not in line]

    @classmethod
    def answers(cls, home, server, *options):
        """The answers to queries of many kinds, by name and type."""
        types = ("A", "AAAA", "HTTPS", "MX", "TLSA")
        questions = [(name, kind) for name in ("shop", "alias", "plain", "missing", "_443._tcp.shop") for kind in types]
        words = [word for name, kind in questions for word in (f"{name}.ourclub", kind)]
        printed = home.execute("dig", f"@{server}", "+noall", "+question", "+answer", "+nottlid", *options, *words).stdout
        blocks = [[line.split(None, 3)[3] for line in block.splitlines()[1:]] for block in printed.split(";")[1:]]
        return dict(zip(questions, blocks, strict=True))

    def assertRefused(self, name, words, status=502):
        seen = len(self.server.requests + self.server6.requests)
        response = self.ben.curl(f"https://{name}.ourclub/")
        self.assertEqual(response.status, status, (name, response))
        self.assertIn(words, response.text, name)
        self.assertEqual(len(self.server.requests + self.server6.requests), seen, name)

    def test_only_own_programs_get_the_gateway(self):
        self.assertEqual(self.before["shop", "A"], [self.ann.ipv4])
        self.assertIn("ipv4hint", self.before["shop", "HTTPS"][0])
        expected = dict(self.before)
        for name in ("shop", "alias"):
            expected.update({(name, "A"): [GATEWAY], (name, "AAAA"): [], (name, "HTTPS"): []})
        for transport in ("+notcp", "+tcp"):
            self.assertEqual(self.answers(self.ben, "127.0.0.1", transport), expected)
            self.assertEqual(self.answers(self.ann, self.ben.ipv4, transport), self.before)
        signed = f"-yhmac-sha256:mirror:{SECRET}"
        self.assertEqual(self.answers(self.ben, "127.0.0.1", signed), self.before)
        transfer = lambda: self.ben.execute("dig", "@127.0.0.1", signed, "ourclub", "AXFR").stdout
        lab.wait_for(lambda: "ipv4hint" in transfer(), "the seal")
        self.assertRegex(transfer(), rf"\nshop.ourclub.\s+300\s+IN\s+A\s+{self.ann.ipv4}\n")
        self.assertEqual(self.records(), self.export)
        self.assertIn(self.ann.ipv4, self.ben.run("resolve", "shop.ourclub"))

    def test_opens_without_a_warning(self):
        for url in ("https://shop.ourclub/", "http://shop.ourclub/", "http://shop.ourclub.localhost:8055/"):
            self.assertIn("the application", self.ben.curl(url).text, url)
            for browser in self.ben.browsers:
                page = browser.open(url)
                self.assertEqual((page.error, page.url, page.text), (None, url, "the application"), browser)
                self.assertTrue(browser.js(SOCKET), (browser, url))
        # Without the record the browser meets the server itself.
        for browser in self.ben.browsers:
            self.assertRegex(browser.open("https://plain.ourclub/").error, "ERR_CERT|insecure certificate")

    def test_every_address_and_kind_of_key(self):
        for name in ("alias", "six", "several"):
            self.assertEqual(self.ben.curl(f"https://{name}.ourclub/echo").json()["headers"]["host"], f"{name}.ourclub")
        for name, certificate in self.odd.items():
            self.serve(certificate)
            self.assertEqual(self.ben.curl(f"https://{name}.ourclub/").status, 200, name)
        self.serve(self.odd["rsa"], ssl.TLSVersion.TLSv1_2)
        self.assertEqual(self.ben.curl("https://rsa.ourclub/").status, 200)

    def test_every_form_of_record(self):
        names = [f"f{selector}{matching}.{usage}" for selector, matching in FORMS for usage in ("ee", "ta")]
        self.serve(self.signed)
        for name in names:
            self.assertEqual(self.ben.curl(f"https://{name}.ourclub/").status, 200, name)
        self.assertRefused("unnamed", "is for another name")
        self.serve(Certificate(self.ann.folder, "forged", ["*.ta.ourclub"], self.new))
        for name in names:
            self.assertRefused(name, "does not match its TLSA record")
        self.assertRefused("pkix", "no TLSA record that djdns can use")

    def test_no_record_leads_to_the_visitor(self):
        self.ben.execute("sh", "-ec", f"""ip address add {OWN['link']} dev lo; ip address add {OWN['second']} dev eth0
                                          ip route add local 10.8.0.0/16 dev lo""")
        servers = [app.App(self.ben, 443, address, self.old.context()) for address in self.own.values()]
        for name in (*self.own, *self.aliases):
            self.assertRefused(name, "points at your own machine")
        for server, address in zip(servers, self.own.values()):
            host = f"[{address}]" if ":" in address else address
            self.assertEqual(self.ben.curl(f"https://{host}/", "--insecure").status, 200, address)
            self.assertEqual(server.requests, ["GET /"], address)
            server.stop()

    def test_the_server_sees_its_own_name(self):
        local = "http://shop.ourclub.localhost:8055"
        sent = [f"Origin: {local}", f"Referer: {local}/a", "X-Forwarded-For: 127.0.0.1", "Forwarded: for=127.0.0.1"]
        headers = self.ben.curl(f"{local}/echo", *(f"-H{header}" for header in sent)).json()["headers"]
        del headers["accept"], headers["user-agent"]
        self.assertEqual(headers, {"host": "shop.ourclub", "origin": "https://shop.ourclub", "referer": "https://shop.ourclub/a",
                                   "forwarded": 'for=unknown;host="shop.ourclub";proto=https'})
        for browser in self.ben.browsers:
            for target in ("shop", "six"):
                page = browser.open(local + reply(status=302, Location=f"https://{target}.ourclub/?a"))
                self.assertEqual((page.url, page.title), (f"http://{target}.ourclub.localhost:8055/?a", "App"), browser)

    def test_a_server_leaves_nothing_lasting(self):
        path = reply(Strict_Transport_Security="max-age=9999", Alt_Svc='h2=":8443"', Set_Cookie="a=1; Domain=ta.ourclub")
        self.serve(self.signed)
        self.assertFalse({"strict-transport-security", "alt-svc"} & set(self.ben.curl("https://f11.ta.ourclub" + path).headers))
        for browser in self.ben.browsers:
            browser.open("https://f11.ta.ourclub" + path)
            self.assertEqual(browser.js("return document.cookie"), "a=1", browser)
            self.assertEqual(browser.open("http://f11.ta.ourclub/").url, "http://f11.ta.ourclub/", browser)
            browser.open("https://f12.ta.ourclub/")
            self.assertEqual(browser.js("return document.cookie"), "", browser)

    def test_two_votes_end_the_old_key(self):
        with self.ben.network():
            trust = ssl.create_default_context(cafile=self.ben.path("/etc/ssl/certs/ca-certificates.crt"))
            kept = http.client.HTTPConnection(GATEWAY, 443, timeout=lab.PATIENCE)
            kept.connect()
        kept.sock, kept.auto_open = trust.wrap_socket(kept.sock, server_hostname="shop.ourclub"), False

        def get():
            kept.request("GET", "/echo", headers={"Host": "shop.ourclub"})
            response = kept.getresponse()
            body = response.read()
            return json.loads(body)["connection"] if response.status == 200 else -response.status

        statuses = lambda: [browser.js("return (await fetch('/echo')).status") for browser in self.ben.browsers]
        for browser in self.ben.browsers:
            browser.open("https://shop.ourclub/")
        first = get()
        proposal = self.ann.run("set", "--page", "ourclub", "_443._tcp.shop", "TLSA", *self.new.tlsa().split(), "-q")
        lab.wait_for(lambda: proposal in json.dumps(self.ben.json("proposals", "ourclub")), "the proposal")
        self.assertEqual((first > 0, get(), statuses()), (True, first, [200, 200]), "one vote changes nothing")
        self.club.approve(proposal)
        seen = len(self.server.requests + self.server6.requests)
        self.assertEqual((get(), statuses()), (-502, [502, 502]))
        for browser in self.ben.browsers:
            page = browser.open("https://shop.ourclub/?again")
            self.assertEqual((page.status, page.title), (502, "The server does not match its TLSA record"), browser)
        self.assertEqual(len(self.server.requests + self.server6.requests), seen)
        self.serve(self.new)
        self.assertGreater(get(), 0)
        self.assertEqual([browser.open("https://shop.ourclub/").title for browser in self.ben.browsers], ["App", "App"])
        self.club.change("delete", "_443._tcp.shop")
        self.assertEqual(get(), -404)
        self.assertEqual(self.answers(self.ben, "127.0.0.1")["shop", "A"], [self.ann.ipv4])

    def test_a_server_that_is_off(self):
        self.server.tls = None
        self.assertRefused("rsa", "TLS handshake")
        self.server.stop()
        self.assertRefused("rsa", "Connection refused")
        self.ann.execute("nft", "table ip off { chain input { type filter hook input priority 0; tcp dport 443 drop; }; }")
        self.assertRefused("rsa", "did not answer", 504)


lab.main()
