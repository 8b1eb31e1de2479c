"""Real clients update a claimed name and a whole page, with the lines that `djdns name secret` prints."""

import json
import os
import re
import socket
import subprocess
import sys

import lab
from updaters import LOCALHOST, Secret, claim, records

ACME = "https://localhost:14000/dir"
ADDRESS_SERVICE = f"http://{LOCALHOST}:8000/address"


def setUpModule():
    global ann, ben
    ann, ben = lab.Home("ann", "filter"), lab.Home("ben")
    claim("home.ourclub", ann, ben)


class Addresses(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.secret = Secret(ann, "home.ourclub", "--types", "A,AAAA")

    def test_nsupdate(self):
        done = ann.execute("sh", input=self.secret.lines("nsupdate"))
        self.assertEqual(done.stderr, "")
        self.assertEqual(records(ann, "home.ourclub", "A"), ["192.0.2.1"])
        lab.wait_for(lambda: records(ben, "home.ourclub", "A") == ["192.0.2.1"], "the address at ben's")

    def test_nsupdate_finds_the_zone_by_a_signed_query(self):
        ann.execute("sh", input=re.sub("zone .*\n", "", self.secret.lines("nsupdate")).replace("192.0.2.1", "192.0.2.2"))
        self.assertEqual(records(ann, "home.ourclub", "A"), ["192.0.2.2"])

    def ddclient(self, lines, address):
        """ddclient learns the address from a web service, for which the lab has a file server."""
        (ann.folder / "address").write_text(address)
        file = ann.folder / "ddclient.conf"
        file.write_text(f"web={ADDRESS_SERVICE}\n{lines}")
        file.chmod(0o600)
        (ann.folder / "cache").unlink(missing_ok=True)
        done = ann.execute("ddclient", "-daemon=0", "-file", file, "-cache", "cache", "-verbose", check=False)
        return done.stdout + done.stderr

    def test_ddclient(self):
        self.addCleanup(ann.spawn(sys.executable, "-m", "http.server", 8000, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).kill)
        lab.wait_for(lambda: ann.curl(ADDRESS_SERVICE).status, "the file server")
        lines = self.secret.lines("ddclient")
        self.assertRegex(self.ddclient(lines, "198.51.100.7"), "SUCCESS.*good")
        self.assertEqual(records(ann, "home.ourclub", "A"), ["198.51.100.7"])
        self.assertIn("nochg", self.ddclient(lines, "198.51.100.7"))
        self.assertRegex(self.ddclient(lines.replace(self.secret.password, "wrong"), "198.51.100.8"), "FAILED.*(badauth|authorization)")
        self.assertRegex(self.ddclient(lines.replace("home.ourclub", "www.ourclub"), "198.51.100.8"), "FAILED.*nohost")
        self.assertEqual(records(ann, "home.ourclub", "A"), ["198.51.100.7"])
        only_ipv6 = Secret(ann, "v6.home.ourclub", "--types", "AAAA").lines("ddclient")
        self.assertRegex(self.ddclient(only_ipv6.replace("ipify-ipv6", ADDRESS_SERVICE), "2001:db8::7"), "SUCCESS.*good")
        self.assertEqual(records(ann, "v6.home.ourclub", "AAAA"), ["2001:db8::7"])

    def test_forms_of_myip(self):
        for query, body, a, aaaa in [
            ("myip=192.0.2.3,2001:db8::3", "good 192.0.2.3,2001:db8::3\n", "192.0.2.3", "2001:db8::3"),
            ("myip=192.0.2.3&myipv6=2001%3Adb8%3A%3A3", "nochg 192.0.2.3,2001:db8::3\n", "192.0.2.3", "2001:db8::3"),
            ("myip=192.0.2.4,&system=dyndns&wildcard=NOCHG", "good 192.0.2.4\n", "192.0.2.4", "2001:db8::3"),
            ("myip=0.0.0.0&myipv6=2001:db8::5", "good 2001:db8::5\n", "192.0.2.4", "2001:db8::5"),
        ]:
            self.assertEqual(self.secret.dyndns(f"hostname=home.ourclub&{query}").text, body)
            self.assertEqual((records(ann, "home.ourclub", "A"), records(ann, "home.ourclub", "AAAA")), ([a], [aaaa]))
        self.assertEqual(self.secret.dyndns("hostname=a.home.ourclub,B.home.ourclub.&myip=192.0.2.6").text, "good 192.0.2.6\n" * 2)
        self.assertEqual(records(ann, "b.home.ourclub", "A"), ["192.0.2.6"])

    def test_a_router(self):
        # The router of the lab sends HTTP/1.0 without a Host header, and its password only after a challenge.
        form = dict(re.findall(r"^(\S+(?: \S+)?)  +(\S+)$", self.secret.lines("The router"), re.M))
        url = form["Update URL"].replace("<ipaddr>", "203.0.113.9").replace("<ip6addr>", "2001:db8::9")
        curl = ["curl", "-sg", "--http1.0", "-H", "Host:", "--anyauth", "-u", f"{form['User name']}:{form['Password']}"]

        def from_router(url):
            return subprocess.run(["ip", "netns", "exec", ann.namespaces[0], *curl, url], capture_output=True, text=True).stdout

        self.assertEqual(from_router(url), "")
        file = ann.folder / re.search(r"at the top of ~/(\S+),", self.secret.text)[1]
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(self.secret.lines("For a router"))
        ann.stop()
        ann.start()
        self.assertEqual(from_router(url), "good 203.0.113.9,2001:db8::9\n")
        self.assertEqual(records(ann, form["Domain"], "AAAA"), ["2001:db8::9"])
        self.assertEqual(from_router(url.partition("&myip")[0]), "badagent\n")
        self.assertEqual(records(ann, form["Domain"], "A"), ["203.0.113.9"])


class Certificates(lab.Test):
    """Pebble, the test CA of Let's Encrypt, checks the DNS challenge at the daemon."""

    @classmethod
    def setUpClass(cls):
        cls.secret = Secret(ann, "_acme-challenge.home.ourclub", "--types", "TXT")
        ann.execute(*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ca.key -out ca.pem".split(),
                    "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost")
        settings = {"listenAddress": f"{LOCALHOST}:14000", "certificate": "ca.pem", "privateKey": "ca.key"}
        (ann.folder / "pebble.json").write_text(json.dumps({"pebble": settings}))
        strict = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"}
        pebble = ann.spawn("pebble", "-config", "pebble.json", "-dnsserver", f"{LOCALHOST}:53", env=strict,
                           stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        cls.addClassCleanup(pebble.kill)
        lab.wait_for(lambda: ann.curl(ACME, "--cacert", "ca.pem").status == 200, "pebble")

    def check_certificate(self, file):
        self.assertIn("DNS:home.ourclub", ann.execute("openssl", "x509", "-in", file, "-noout", "-ext", "subjectAltName").stdout)
        self.assertEqual(records(ann, "_acme-challenge.home.ourclub", "TXT"), [])

    def test_lego(self):
        options = re.search(r"^# lego: .* pass (.*)$", self.secret.text, re.M)[1]
        command = f"lego --server {ACME} --accept-tos --email ann@example.org --domains home.ourclub {options} run"
        ann.execute("sh", input=self.secret.lines("lego") + command, env={"LEGO_CA_CERTIFICATES": "ca.pem"})
        self.check_certificate(".lego/certificates/home.ourclub.crt")

    def test_lego_follows_an_alias_into_a_claimed_name(self):
        ann.run("set", "_acme-challenge.nas.ourclub", "CNAME", "nas.home.ourclub")
        lab.wait_for(lambda: records(ann, "_acme-challenge.nas.ourclub", "CNAME"), "the alias")

        secret = Secret(ann, "nas.home.ourclub", "--types", "TXT")
        options = re.search(r"^# lego: .* pass (.*)$", secret.text, re.M)[1]
        command = f"lego --server {ACME} --accept-tos --email ann@example.org --domains nas.ourclub {options} run"
        ann.execute("sh", input=secret.lines("lego") + command, env={"LEGO_CA_CERTIFICATES": "ca.pem"})
        self.assertTrue((ann.folder / ".lego/certificates/nas.ourclub.crt").exists())

    def test_certbot(self):
        (ann.folder / "rfc2136.ini").write_text(self.secret.lines("certbot"))
        ann.execute(*f"certbot certonly -n --server {ACME} --agree-tos --register-unsafely-without-email -d home.ourclub".split(),
                    *"--dns-rfc2136 --dns-rfc2136-credentials rfc2136.ini --dns-rfc2136-propagation-seconds 0".split(),
                    env={"REQUESTS_CA_BUNDLE": "ca.pem"})
        self.check_certificate("/etc/letsencrypt/live/home.ourclub/cert.pem")


class WholePage(lab.Test):
    @classmethod
    def setUpClass(cls):
        ann.run("name", "claim", "--page", "lab")
        source = "  files:\n    class: octodns.provider.yaml.YamlProvider\n    directory: .\n    enforce_order: false\n"
        zones = "zones:\n  lab.:\n    sources: [files]\n    targets: [djdns]\n"
        (ann.folder / "octodns.yaml").write_text(f"providers:\n{source}{Secret(ann, 'lab').lines('octoDNS')}{zones}")

    def sync(self, zone):
        (ann.folder / "lab.yaml").write_text(json.dumps(zone))
        done = ann.execute(f"{os.environ['VENV']}/bin/octodns-sync", "--config-file", "octodns.yaml", "--doit", "--force")
        return done.stdout + done.stderr

    def test_octodns(self):
        zone = {f"n{n}": {"type": "A", "value": socket.inet_ntoa((0x0A000000 + n).to_bytes(4))} for n in range(997)}
        zone[""] = [{"type": "MX", "value": {"exchange": "n1.lab.", "preference": 10}}, {"type": "TXT", "value": "v=spf1 -all"}]
        zone["www"] = {"type": "CNAME", "value": "n1.lab."}
        self.assertIn("1000 total changes", self.sync(zone))
        self.assertEqual(records(ann, "n996.lab", "A"), ["10.0.3.228"])
        self.assertIn("No changes were planned", self.sync(zone))
        del zone["n5"]
        zone["n6"]["ttl"] = 120
        zone["www"] = {"type": "AAAA", "values": ["2001:db8::1", "2001:db8::2"]}
        self.assertIn("4 total changes", self.sync(zone))
        self.assertEqual(records(ann, "n5.lab", "A"), [])
        self.assertEqual(records(ann, "www.lab", "AAAA"), ["2001:db8::1", "2001:db8::2"])
        self.assertIn("No changes were planned", self.sync(zone))
        # The page generates its own NS record, and the other changes still apply.
        zone[""].append({"type": "NS", "values": ["ns1.example.org.", "ns2.example.org."]})
        zone["n7"]["value"] = "192.0.2.7"
        self.sync(zone)
        self.assertEqual((records(ann, "lab", "NS"), records(ann, "n7.lab", "A")), (["localhost."], ["192.0.2.7"]))


lab.main()
