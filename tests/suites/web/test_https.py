"""`djdns system https`: what Chromium, Firefox and curl trust afterwards, what they refuse, and how it is undone."""

import base64
import contextlib
import http.server
import json
import os
import pwd
import socket
import ssl
import threading

import lab

GATEWAY = "198.18.0.53"
STATE = "/var/lib/djdns-system/https"
FIREFOX_POLICIES = "/etc/firefox/policies/policies.json"
ADMINISTRATORS_POLICIES = '{"policies":   {"DisableTelemetry": true}}'
# Every file and link that trust depends on.
TRUST = "find /etc/chromium /etc/firefox /etc/ssl/certs /usr/local/share/ca-certificates /var/lib/djdns-system 2>&1 | sort"


def publish(club, name, text):
    home = club.members[0]
    folder = home.folder / "site"
    folder.mkdir(exist_ok=True)
    (folder / "index.html").write_text(f"<title>{name}</title>{text}")
    club.approve(home.run("site", "publish", folder, name, "-q"))


def remove_store_hooks(home):
    """The hook that copies the system's store for Java takes many seconds."""
    home.execute("rm", "-rf", "/etc/ca-certificates/update.d", user="root")


def refusal(home, *words, **options):
    done = home.execute("djdns", *words, check=False, **options)
    assert done.returncode != 0, done.stdout
    return done.stderr


class Forgery(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.send_header("Cache-Control", "no-store")
        self.end_headers()
        self.wfile.write(b"signed with the key of the intermediate")

    def log_message(self, *_):
        pass


def serve_with_intermediate(home, name):
    """Starts a server whose certificate for `name` is signed by openssl with the intermediate's key. Returns its URL."""
    authority = json.loads(home.path(f"{STATE}/gateway.json").read_text())["authorities"][0]
    intermediate, leaf, key = (home.folder / f"{name}.{ending}" for ending in ("ca", "crt", "key"))
    intermediate.write_text(ssl.DER_cert_to_PEM_cert(base64.b64decode(authority["intermediate"])))
    home.execute("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "1",
                 "-subj", "/O=test", "-addext", f"subjectAltName=DNS:{name}", "-addext", "basicConstraints=CA:FALSE",
                 "-addext", "extendedKeyUsage=serverAuth", "-CA", intermediate, "-CAkey", f"{STATE}/ourclub-{authority['id']}.key",
                 "-keyout", key, "-out", leaf)
    leaf.write_text(leaf.read_text() + intermediate.read_text())
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(leaf, key)
    context.num_tickets = 0
    with home.network():
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Forgery)
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.handle_error = lambda *_: None
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"https://{name}:{server.server_port}/"


class Trust(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = ann = lab.Home("ann")
        cls.club = lab.Club("ourclub", ann)
        publish(cls.club, "www.ourclub", "welcome")
        ann.path(FIREFOX_POLICIES).parent.mkdir(parents=True, exist_ok=True)
        ann.path(FIREFOX_POLICIES).write_text(ADMINISTRATORS_POLICIES)
        with open(ann.path("/etc/hosts"), "a") as hosts:
            hosts.write("127.0.0.1 bank.example control.ourclub\n")
        remove_store_hooks(ann)
        # A machine whose store was last updated by an older program gets new links.
        ann.execute("update-ca-certificates")
        cls.trust_before, cls.bundle_before = cls.trust(), ann.path("/etc/ssl/certs/ca-certificates.crt").read_bytes()

    @classmethod
    def trust(cls):
        return [line for line in cls.ann.execute("sh", "-c", TRUST).stdout.splitlines() if "/var/lib/djdns-system" not in line]

    def address_of(self, name):
        return self.ann.execute("dig", "+short", "@127.0.0.1", name).stdout.strip()

    def test_enable_only_offers_it(self):
        said = self.ann.execute("djdns", "system", "enable")
        self.assertIn("djdns system https ourclub", said.stderr)
        type(self).policies_without_roots = self.ann.path(FIREFOX_POLICIES).read_text()
        self.assertEqual(self.trust(), self.trust_before)
        self.assertEqual(self.address_of("www.ourclub"), "")

    def test_refusals_change_nothing(self):
        self.assertIn("public DNS", refusal(self.ann, "system", "https", "com"))
        self.assertIn("no page has names below `ourclbu`", refusal(self.ann, "system", "https", "ourclbu"))
        self.assertIn("already an address", refusal(self.ann, "system", "https", "ourclub", "--address", self.ann.ipv4))
        self.assertRegex(refusal(self.ann, "system", "https", "ourclub", user="daemon"), "Run: (sudo|su -c) .*system https ourclub")
        with self.ann.network(), socket.create_server(("0.0.0.0", 30)):
            said = refusal(self.ann, "system", "https", "ourclub")
        self.assertRegex(said, r"port 30 of 198.18.0.53 is in use by python3 \(pid 1\)\s+A server .*0.0.0.0:30")
        self.assertEqual(self.trust(), self.trust_before)

    def test_the_dry_run_shows_every_file(self):
        shown = self.ann.run("system", "https", "ourclub", "--dry-run")
        self.assertEqual(self.trust(), self.trust_before)
        self.assertNotIn("PRIVATE KEY", shown)
        # The umask of root must not hide the files from browsers.
        said = self.ann.execute("sh", "-c", "umask 077 && djdns system https ourclub")
        self.assertNotIn("rehash", said.stderr)
        https = self.ann.json("system", "status")["https"]
        for change in https["changes"]:
            self.assertEqual(change["state"], "as-written")
            self.assertIn("write " + change["path"].partition("ourclub-")[0], shown)
            readable = self.ann.execute("test", "-r", change["path"], user="daemon", check=False).returncode == 0
            self.assertEqual(readable, not change["path"].endswith(".key"), change["path"])
        self.assertTrue(json.loads(self.ann.path(FIREFOX_POLICIES).read_text())["policies"]["DisableTelemetry"])

    def test_status_shows_it(self):
        self.assertRegex(self.ann.run("status", "--details"), rf"https +for names below ourclub, at {GATEWAY}")
        self.assertRegex(self.ann.run("system", "status"), rf"https +for ourclub; at {GATEWAY}")
        self.assertIn("already enabled", self.ann.run("system", "https", "ourclub"))
        self.assertNotIn(GATEWAY, self.ann.run("beacon", "--json"))

    def test_the_site_opens_without_a_warning(self):
        self.assertEqual(self.address_of("www.ourclub"), GATEWAY)
        for url in ("https://www.ourclub/", "http://www.ourclub/"):
            response = self.ann.curl(url)
            self.assertEqual((response.status, response.error), (200, ""), url)
            self.assertIn("welcome", response.text)
            for browser in self.ann.browsers:
                page = browser.open(url)
                self.assertEqual((page.error, page.status, page.text), (None, 200, "welcome"), f"{browser} {url}")
                self.assertEqual(browser.js("return isSecureContext"), page.url.startswith("https:"))

    def test_open_gives_an_unknown_browser_the_https_address(self):
        for name, script in (("xdg-open", 'echo "browser at $1"'), ("xdg-mime", "echo w3m.desktop")):
            self.ann.path(f"/usr/local/bin/{name}").write_text(f"#!/bin/sh\n{script}\n")
            self.ann.path(f"/usr/local/bin/{name}").chmod(0o755)
        self.assertEqual(self.ann.run("open", "www.ourclub"), "browser at https://www.ourclub/")

    def test_only_names_of_the_pages_get_a_leaf(self):
        for name in ("missing.ourclub", "bank.example", GATEWAY):
            response = self.ann.curl(f"https://{name}/", "--insecure", "--connect-to", f"::{GATEWAY}:443")
            self.assertEqual(response.status, 0, name)
            self.assertIn("alert", response.error)
        with self.ann.network(), socket.create_connection((GATEWAY, 443)) as plain:
            context = ssl.create_default_context(cafile=self.ann.path("/usr/local/share/ca-certificates/djdns-ourclub.crt"))
            context.verify_flags |= ssl.VERIFY_X509_STRICT
            leaf = context.wrap_socket(plain, server_hostname="www.ourclub").getpeercert()
        self.assertEqual(leaf["subjectAltName"], (("DNS", "www.ourclub"),))
        self.assertEqual(ssl.cert_time_to_seconds(leaf["notAfter"]) - ssl.cert_time_to_seconds(leaf["notBefore"]), 25 * 3600)

    def test_the_intermediate_cannot_sign_for_a_bank(self):
        type(self).control = control = serve_with_intermediate(self.ann, "control.ourclub")
        bank = serve_with_intermediate(self.ann, "bank.example")
        self.assertEqual(self.ann.curl(control).status, 200)
        self.assertIn("permitted subtree violation", self.ann.curl(bank).error)
        for browser in self.ann.browsers:
            self.assertIsNone(browser.open(control).error, browser)
            self.assertRegex(browser.open(bank).error or "", "ERR_CERT_|insecure certificate|nssFailure", browser)

    def test_other_machines_are_refused(self):
        ben = lab.Home("ben", serve=None)
        # A neighbour on ann's network, with a route to her gateway's address.
        self.ann.execute("ip", "link", "add", "lan", "type", "veth", "peer", "name", "lan", "netns", ben.holder.pid)
        for number, home in enumerate((self.ann, ben), 1):
            home.execute("sh", "-c", f"ip address add 10.9.0.{number}/24 dev lan && ip link set lan up")
        ben.execute("ip", "route", "add", GATEWAY, "via", "10.9.0.1")
        with self.ann.network(), socket.create_server((GATEWAY, 8000)), ben.network():
            socket.create_connection((GATEWAY, 8000), lab.PATIENCE).close()
            for port in (80, 443):
                self.assertRaises(ConnectionRefusedError, socket.create_connection, (GATEWAY, port), lab.PATIENCE)

    def test_off_ends_the_trust(self):
        self.assertIn("https is off for ourclub", self.ann.run("system", "https", "--off"))
        self.assertEqual(self.trust(), self.trust_before)
        self.assertEqual(self.ann.path("/etc/ssl/certs/ca-certificates.crt").read_bytes(), self.bundle_before)
        self.assertEqual(self.ann.path(FIREFOX_POLICIES).read_text(), self.policies_without_roots)
        self.assertFalse(self.ann.path(STATE).exists() or self.ann.path("/run/djdns-https").exists())
        self.assertNotIn(GATEWAY, self.ann.execute("sh", "-c", "ip route show table local; ss -ltn; nft list ruleset").stdout)
        self.assertEqual(self.address_of("www.ourclub"), "")
        self.assertIn("unable to get local issuer", self.ann.curl(self.control).error)
        is_refused = lambda: self.ann.chromium.open(self.control).error == "net::ERR_CERT_AUTHORITY_INVALID"
        lab.wait_for(is_refused, "the running Chromium to drop the root")
        # An old profile of Firefox keeps the root, for which no key exists any more.
        self.assertIsNotNone(self.ann.firefox.open("https://www.ourclub/?again").error)
        self.ann.firefox.quit()
        self.assertIn("insecure certificate", lab.browsers.Firefox(self.ann).open(self.control).error or "")

    def test_other_chromium_policies_stay_in_effect(self):
        managed = self.ann.path("/etc/chromium/policies/managed")
        managed.mkdir(parents=True, exist_ok=True)
        (managed / "work.json").write_text('{"CACertificates": []}')
        self.ann.run("system", "https", "ourclub")
        lab.wait_for(lambda: self.ann.chromium.open("https://www.ourclub/").text == "welcome", "Chromium to trust the new root")

    def test_enable_asks_on_a_terminal(self):
        self.ann.run("system", "https", "--off")
        for reply, is_enabled in ((b"\n", False), (b"y\n", True)):
            terminal, end = os.openpty()
            process = self.ann.spawn("djdns", "system", "enable", stdin=end, stdout=end, stderr=end)
            os.close(end)
            shown = b""
            while b"[y/N]" not in shown:
                shown += os.read(terminal, 4096)
            self.assertIn(b"`ourclub` by https?", shown)
            os.write(terminal, reply)
            self.assertEqual(process.wait(lab.PATIENCE), 0)
            self.assertEqual(self.ann.curl("https://www.ourclub/").status == 200, is_enabled)

    def test_disable_undoes_it_too(self):
        self.assertIn("remove /usr/local/share/ca-certificates/djdns-ourclub.crt", self.ann.run("system", "disable", "--dry-run"))
        self.assertIn("https is off for ourclub", self.ann.run("system", "disable"))
        self.assertFalse(self.ann.path("/var/lib/djdns-system").exists())
        self.assertEqual(self.ann.path(FIREFOX_POLICIES).read_text(), ADMINISTRATORS_POLICIES)
        self.assertEqual(self.ann.path("/etc/ssl/certs/ca-certificates.crt").read_bytes(), self.bundle_before)


class UsersDaemon(lab.Test):
    """A daemon without any privilege, and `sudo`, which sets SUDO_UID and root's home."""

    @classmethod
    def setUpClass(cls):
        cls.eve = eve = lab.Home("eve", user="games", serve=("--web", "off"))
        remove_store_hooks(eve)
        account = pwd.getpwnam("games")
        passwd = eve.path("/etc/passwd")
        passwd.write_text(passwd.read_text().replace(f":{account.pw_dir}:", f":{eve.folder}:"))
        cls.as_sudo = ["env", "-i", f"PATH={eve.environment['PATH']}", "HOME=/var/lib/empty", f"SUDO_UID={account.pw_uid}", "djdns"]
        publish(lab.Club("ourband", eve), "www.ourband", "on tour")

    def sudo(self, *words):
        return self.eve.execute(*self.as_sudo, *words, user="root")

    def fetch(self, address=GATEWAY):
        return self.eve.curl("https://www.ourband/", "--resolve", f"www.ourband:443:{address}")

    def test_the_running_daemon_gets_the_ports(self):
        self.assertIn("djdns system enable", self.sudo("system", "https", "ourband").stderr)
        self.assertIn("on tour", self.fetch().text)

    def test_one_of_two_labels_is_turned_off(self):
        self.eve.run("demo")
        self.assertEqual(json.loads(self.sudo("system", "https", "ct", "--json").stdout)["labels"], ["ct", "ourband"])
        context = ssl.create_default_context(cafile=self.eve.path("/usr/local/share/ca-certificates/djdns-ct.crt"))
        with self.eve.network():
            kept = context.wrap_socket(socket.create_connection((GATEWAY, 443), lab.PATIENCE), server_hostname="ff.ct")
        self.assertEqual(json.loads(self.sudo("system", "https", "--off", "ct", "--json").stdout), {"removed": ["ct"]})
        kept.send(b"GET / HTTP/1.1\r\nHost: ff.ct\r\n\r\n")
        with contextlib.suppress(ConnectionError):
            self.assertEqual(kept.recv(1), b"")
        self.assertIn("alert", self.eve.curl("https://ff.ct/", "--insecure", "--connect-to", f"::{GATEWAY}:443").error)
        self.assertEqual(self.fetch().status, 200)

    def test_other_users_do_not_get_the_ports(self):
        ask = """import socket
helper = socket.socket(socket.AF_UNIX)
helper.connect("/run/djdns-https/ports.sock")
try:
    helper.send(b"p")
    print(len(socket.recv_fds(helper, 1024, 2)[1]), "ports")
except ConnectionError:
    print(0, "ports")"""
        self.assertEqual(self.eve.execute("/usr/bin/python3", "-c", ask, user="daemon").stdout, "0 ports\n")

    def test_a_web_server_may_start_first(self):
        self.eve.stop()
        with self.eve.network():
            server = socket.create_server(("0.0.0.0", 443))
        with server:
            self.eve.start()
            self.assertEqual(self.fetch().status, 200)
            self.assertNotIn("https is off", self.eve.run("status"))

    def test_the_rule_is_restored_without_systemd(self):
        self.eve.execute("nft", "delete", "table", "ip", "djdns-https", user="root")
        lab.wait_for(lambda: self.fetch().status == 200, "the rule")

    def test_the_address_is_a_setting(self):
        self.sudo("system", "https", "--address", "198.19.0.6")
        # The helper has to move also if another program has removed its address.
        self.eve.execute("ip", "route", "del", "local", "198.19.0.6", "dev", "lo", user="root")
        self.sudo("system", "https", "--address", "198.19.0.7")
        self.assertEqual(self.fetch("198.19.0.7").status, 200)
        self.assertNotIn(GATEWAY, self.eve.execute("ip", "route", "show", "table", "local").stdout)

    def test_resume_restores_it_without_systemd(self):
        # A reboot ends the helper and removes the address. The daemon starts first.
        self.eve.stop()
        self.sudo("system", "https", "--ports", "stop")
        self.eve.execute("ip", "route", "del", "local", "198.19.0.7", "dev", "lo", user="root")
        self.eve.execute("nft", "delete", "table", "ip", "djdns-https", user="root")
        self.eve.start()
        self.assertIn("port helper is missing", self.eve.run("system", "status"))
        self.sudo("system", "resume")
        self.assertEqual(self.fetch("198.19.0.7").status, 200)


lab.main()
