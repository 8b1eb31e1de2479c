"""Page names in Firefox: typed into the address bar, and with a secure DNS that is used for all other names."""

import base64
import http.server
import json
import os
import ssl
import threading
import urllib.parse

import household
import lab
from household import ROUTER

POLICIES = "/etc/firefox/policies/policies.json"
# Firefox can reach the provider only while the first of these policies is in effect.
ADMINISTRATORS = json.dumps({"policies": {"Certificates": {"Install": ["/etc/provider.crt"]}, "DisablePocket": True}})
PROVIDER = "the provider"
SECURE_DNS = {"network.trr.mode": 3, "network.trr.uri": f"https://{ROUTER}/dns-query", "network.trr.confirmationNS": "skip"}

CERTIFICATES = f"""
    cd "$LAB_SCRATCH"
    new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 2"
    $new -subj /CN=root -keyout root.key -out root.crt 2> /dev/null
    $new -subj /CN=provider -keyout provider.key -out provider.crt -CA root.crt -CAkey root.key \
        -addext subjectAltName=IP:{ROUTER} -addext basicConstraints=CA:FALSE 2> /dev/null
"""


class Provider(http.server.BaseHTTPRequestHandler):
    """DNS over HTTPS (RFC 8484)."""

    protocol_version = "HTTP/1.1"

    def do_POST(self):
        self.answer(self.rfile.read(int(self.headers["Content-Length"])))

    def do_GET(self):
        (query,) = urllib.parse.parse_qs(urllib.parse.urlsplit(self.path).query)["dns"]
        self.answer(base64.urlsafe_b64decode(query + "=="))

    def answer(self, query):
        response = household.respond(query, PROVIDER)
        self.send_response(200)
        self.send_header("Content-Type", "application/dns-message")
        self.send_header("Content-Length", str(len(response)))
        self.end_headers()
        self.wfile.write(response)

    def log_message(self, *_):
        pass


def start_provider():
    """Returns the certificate of its root."""
    household.shell(CERTIFICATES)
    scratch = os.environ["LAB_SCRATCH"]
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{scratch}/provider.crt", f"{scratch}/provider.key")

    server = http.server.ThreadingHTTPServer((ROUTER, 443), Provider)
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.handle_error = lambda *_: None
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with open(f"{scratch}/root.crt") as root:
        return root.read()


def asked_of_provider():
    return [name for resolver, name in household.queries if resolver == PROVIDER]


class Firefox(household.Test):
    """The names lead to nginx on the server itself, so that they need no `system https`."""

    @classmethod
    def setUpClass(cls):
        cls.server = server = household.Server("nginx", resolved=True)
        server.write("/etc/provider.crt", start_provider())
        server.write(POLICIES, ADMINISTRATORS)
        server.write("/srv/zone", f"nas 60 A {household.NAS}\nfiles 60 A {household.SERVER}\n")
        server.boot()

        server.install_program()
        server.run("serve", "--background")
        server.found()

    def start_firefox(self, **preferences):
        firefox = lab.browsers.Firefox(self.server, preferences={**SECURE_DNS, **preferences})
        self.addCleanup(firefox.quit)
        household.queries.clear()
        return firefox

    def check_typed(self, firefox, name):
        firefox.type_address(name)
        self.eventually(firefox.address, f"http://{name}/")
        self.eventually(lambda: firefox.page().text.strip(), "the household's own site")

    def test_enable_adds_the_policies(self):
        self.assertIn("domainsuffixwhitelist.ourclub", self.server.sh("sudo djdns system enable --dry-run"))
        self.assertIn("policies of Firefox", self.server.sh("sudo djdns system enable"))
        self.assertNotIn("Firefox", self.server.sh("sudo djdns system enable"))

    def test_a_typed_name_opens_and_does_not_leak(self):
        firefox = self.start_firefox()
        self.check_typed(firefox, "files.ourclub")

        # Firefox does search for other endings, and does ask the provider.
        firefox.type_address("files.otherclub")
        self.eventually(lambda: "=files.otherclub" in firefox.address(), True)
        firefox.open("http://files.otherclub/")
        self.assertIn("files.otherclub", asked_of_provider())
        self.assertNotIn("files.ourclub", asked_of_provider())

    def test_a_later_page_opens_beside_the_users_own_exceptions(self):
        self.server.found("choir")
        self.eventually(lambda: "choir" in self.server.path(POLICIES).read_text(), True)

        firefox = self.start_firefox(**{"network.trr.excluded-domains": "work.example"})
        self.check_typed(firefox, "files.choir")
        self.assertNotIn("files.choir", asked_of_provider())

    def test_a_site_opens_by_https(self):
        self.server.run("site", "publish", "/var/www/html", "www.ourclub")
        self.server.sh("sudo djdns system https ourclub")

        firefox = self.start_firefox()
        self.check_typed(firefox, "www.ourclub")
        self.assertIn("own site", firefox.open("https://www.ourclub/").text)

    def test_the_names_outlast_https(self):
        self.server.sh("sudo djdns system https --off")
        policies = json.loads(self.server.path(POLICIES).read_text())["policies"]
        self.assertEqual(policies["Certificates"], {"Install": ["/etc/provider.crt"]})
        self.assertLessEqual({"choir", "ourclub"}, set(policies["DNSOverHTTPS"]["ExcludedDomains"]))

    def test_disable_restores_the_policies(self):
        self.server.sh("sudo djdns system disable")
        self.assertEqual(self.server.path(POLICIES).read_text(), ADMINISTRATORS)
        self.assertFalse(self.server.path("/var/lib/djdns-system").exists())


household.main()
