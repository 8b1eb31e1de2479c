"""Wrong, repeated and very large updates get the RFC's response code, and write nothing unless they change the page."""

import concurrent.futures
import contextlib
import re
import socket

import dns.rcode
import lab
from updaters import LOCALHOST, Secret, claim, data_dir, log_bytes, records

HOME = "home.ourclub"


class BadInput(lab.Test):
    @classmethod
    def setUpClass(cls):
        global ann, ben, secret
        ann, ben = lab.Home("ann"), lab.Home("ben")
        claim(HOME, ann, ben)
        ann.run("name", "claim", "--page", "other")
        secret = Secret(ann, HOME)
        assert secret.nsupdate(f"update add {HOME} 60 A 192.0.2.1", f"update add www.{HOME} 60 CNAME {HOME}") == "NOERROR"

    @contextlib.contextmanager
    def nothing_written(self):
        lab.wait_for(lambda: not ann.json("page", "show", HOME)["open_operations"], "the seal of earlier changes")
        before = log_bytes(ann, HOME)
        yield
        self.assertEqual(log_bytes(ann, HOME), before)

    def test_wrong_signatures(self):
        change = f"update add wrong.{HOME} 60 A 192.0.2.66"
        forged = Secret(ann, HOME)
        with self.nothing_written():
            forged.text = secret.text.replace(secret.password, forged.password)
            self.assertEqual(forged.nsupdate(change), "NOTAUTH(BADSIG)")
            forged.text = secret.text.replace(secret.id, "unknown")
            self.assertEqual(forged.nsupdate(change), "NOTAUTH(BADKEY)")
            forged.text = re.sub("^key .*\n", "", secret.text, flags=re.M)
            self.assertEqual(forged.nsupdate(change), "REFUSED")
        self.assertEqual(records(ann, f"wrong.{HOME}", "A"), [])

    def test_the_log_names_a_lost_wildcard(self):
        self.assertEqual(secret.nsupdate(f"update add *.apps.{HOME} 60 A 192.0.2.7"), "NOERROR")
        self.assertEqual(secret.nsupdate(f"update add _acme-challenge.git.apps.{HOME} 60 TXT token"), "NOERROR")
        self.assertEqual(records(ann, f"git.apps.{HOME}", "A"), [])
        loss = f"git.apps.{HOME} loses the A records of the wildcard *.apps.{HOME}"
        lab.wait_for(lambda: loss in ann.run("logs"), "the warning in the log")

    def test_a_replayed_update(self):
        old = secret.message()
        old.replace("replayed", 60, "A", "192.0.2.2")
        wire = old.to_wire()

        def send():
            with ann.network(), socket.create_connection((LOCALHOST, 53)) as connection:
                connection.sendall(len(wire).to_bytes(2) + wire)
                return dns.rcode.to_text(connection.makefile("rb").read(6)[5] & 15)

        self.assertEqual(send(), "NOERROR")
        self.assertEqual(secret.nsupdate(f"update delete replayed.{HOME}"), "NOERROR")
        with self.nothing_written():
            send()
        self.assertEqual(records(ann, f"replayed.{HOME}", "A"), [])

    def test_names_and_types_outside_the_grant(self):
        nas = Secret(ann, f"nas.{HOME}", "--types", "A")
        inside = f"update add x.nas.{HOME} 60 A 192.0.2.3"
        with self.nothing_written():
            for change, code in [
                (f"update add {HOME} 60 A 192.0.2.66", "REFUSED"),
                (f"update add xnas.{HOME} 60 A 192.0.2.66", "REFUSED"),
                (f"update add nas.{HOME} 60 TXT no", "REFUSED"),
                ("update add www.ourclub 60 A 192.0.2.66", "NOTZONE"),
            ]:
                self.assertEqual(nas.nsupdate(inside, change), code, change)
            self.assertEqual(nas.dyndns(f"hostname=nas.{HOME},{HOME}&myip=192.0.2.66").text, "nohost\nnohost\n")
            self.assertEqual(nas.dyndns(f"hostname=nas.{HOME}&myip=192.0.2.66,2001:db8::66").text, "nohost\n")
        self.assertEqual(nas.nsupdate(inside), "NOERROR")

    def test_other_pages_are_refused_with_the_reason(self):
        other = Secret(ann, "other")
        with self.nothing_written():
            for sender, zone, code, reason in [
                (other, HOME, "REFUSED", "the secret is for other."),
                (secret, "ourclub", "REFUSED", f"the secret is for {HOME}. and the names below it, not for x.ourclub."),
                (other, "ourclub", "REFUSED", "changes only by vote"),
                (secret, "example.org", "NOTAUTH", "is not a page on this node"),
            ]:
                message = sender.message(zone)
                message.use_edns()
                message.add("x", 60, "A", "192.0.2.66")
                self.assertEqual(sender.send(message), code)
                self.assertIn(reason, sender.reason)
            self.assertEqual(other.dyndns(f"hostname={HOME}&myip=192.0.2.66").text, "nohost\n")
        self.assertIn("changes only by vote", ann.run("logs"))
        self.assertIn("has not claimed www.ourclub", ann.execute("djdns", "name", "secret", "www.ourclub", check=False).stderr)

    def test_failed_prerequisites(self):
        with self.nothing_written():
            for prerequisite, code in [
                (f"yxdomain absent.{HOME}", "NXDOMAIN"),
                (f"nxdomain {HOME}", "YXDOMAIN"),
                (f"yxrrset {HOME} MX", "NXRRSET"),
                (f"yxrrset {HOME} A 192.0.2.99", "NXRRSET"),
                (f"nxrrset {HOME} A", "YXRRSET"),
            ]:
                self.assertEqual(secret.nsupdate(f"prereq {prerequisite}", f"update delete {HOME} A"), code, prerequisite)

    def test_one_of_many_clients_gets_a_lock(self):
        def take(client):
            message = secret.message()
            message.absent("lock")
            message.add("lock", 60, "TXT", str(client))
            return secret.send(message)

        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            codes = list(pool.map(take, range(12)))
        self.assertEqual(sorted(codes), ["NOERROR"] + ["YXDOMAIN"] * 11)
        self.assertEqual(records(ann, f"lock.{HOME}", "TXT"), [f'"{codes.index("NOERROR")}"'])

    def test_a_day_of_the_same_address(self):
        (ann.folder / "same").write_text(f"{HOME}\ndelete {HOME}. A\nadd {HOME}. 60 A 192.0.2.1\nsend\n")
        with self.nothing_written():
            key = f"hmac-sha256:{secret.id}:{secret.password}"
            # The server remembers 32,768 signatures, and refuses the rest of a second that has more.
            load = ["-n", 86400, "-q", 32, "-Q", 12000]
            report = ann.execute("dnsperf", "-u", "-d", "same", *load, "-t", 30, "-y", key, timeout=600)
            # dnsperf 2.10 reads the send time of an update without its lock, and can time out an update before sending it.
            # It then reports the response as unexpected.
            unexpected = report.stderr.count("received a response with an unexpected")
            self.assertLess(unexpected, 10, report.stderr)
            self.assertIn(f"NOERROR {86400 - unexpected} (100.00%)\n", report.stdout)
            self.assertEqual(secret.dyndns(f"hostname={HOME}&myip=192.0.2.1").text, "nochg 192.0.2.1\n")

    def test_bad_dyndns_requests(self):
        good = f"hostname={HOME}&myip=192.0.2.66"
        with self.nothing_written():
            for query, arguments, status, word in [
                (good, ["-u", f"{secret.id}:wrong"], 401, "badauth"),
                (good, ["-u", f"unknown:{secret.password}"], 401, "badauth"),
                (good, ["-H", "Authorization: Basic !"], 401, "badauth"),
                (good, ["-H", "Origin: http://evil.example"], 403, "badagent"),
                (good, ["-H", "Sec-Fetch-Site: cross-site"], 403, "badagent"),
                (good, ["-A", "Mozilla/5.0 (X11)", "-H", "Accept-Language: en"], 403, "badagent"),
                (good, ["-X", "DELETE"], 405, "badagent"),
                ("myip=192.0.2.66", [], 200, "notfqdn"),
                ("hostname=a..b&myip=192.0.2.66", [], 200, "notfqdn"),
                (f"hostname={','.join([HOME] * 21)}&myip=192.0.2.66", [], 200, "numhost"),
                (f"hostname={HOME}&myip=192.0.2.666", [], 200, "badagent"),
                (f"hostname={HOME}&myip=", [], 200, "badagent"),
                (f"hostname={HOME}", [], 200, "badagent"),
                (f"hostname=www.{HOME}&myip=192.0.2.66", [], 200, "nohost"),
            ]:
                response = secret.dyndns(query, *arguments)
                self.assertEqual((response.status, response.text), (status, word + "\n"), (query, arguments))
                self.assertTrue(response.headers["djdns-reason"])
                self.assertEqual("www-authenticate" in response.headers, status == 401)

    def test_a_revoked_secret(self):
        revoked = Secret(ann, HOME)
        self.assertIn(revoked.id, ann.run("name", "secrets"))
        self.assertNotIn(revoked.password, ann.run("name", "secrets", "--json"))
        ann.run("name", "revoke", revoked.id)
        self.assertNotIn(revoked.id, ann.run("name", "secrets"))
        self.assertEqual(revoked.nsupdate(f"update delete {HOME} A"), "NOTAUTH(BADKEY)")
        self.assertEqual(revoked.dyndns(f"hostname={HOME}&myip=192.0.2.66").text, "badauth\n")
        self.assertEqual(ann.execute("djdns", "name", "revoke", revoked.id, check=False).returncode, 3)
        self.assertEqual((data_dir(ann) / "update-secrets").stat().st_mode & 0o777, 0o600)

    def test_a_thousand_changes_and_a_crash(self):
        changes = [f"update add n{n}.{HOME} 60 A 10.0.{n // 256}.{n % 256}" for n in range(1000)]
        with self.nothing_written():
            self.assertEqual(secret.nsupdate(*changes[:999], f"update add last.{HOME} 604801 A 192.0.2.66"), "REFUSED")
        self.assertEqual(records(ann, f"n0.{HOME}", "A"), [])
        self.assertEqual(secret.nsupdate(*changes), "NOERROR")
        ann.daemon.kill()
        ann.daemon.wait()
        ann.start()
        self.assertEqual(len(re.findall(r"^n\d+\b", ann.run("page", "export", HOME), re.M)), 1000)
        lab.wait_for(lambda: records(ben, f"n999.{HOME}", "A") == ["10.0.3.231"], "the names at ben's")

    def test_a_client_that_never_stops_changing(self):
        # Only 64 changes of one name can wait for a seal.
        for n in range(200):
            message = secret.message()
            message.replace("busy", 60, "A", f"10.1.0.{n}")
            self.assertEqual(secret.send(message), "NOERROR", n)
            self.assertEqual(records(ann, f"busy.{HOME}", "A"), [f"10.1.0.{n}"])
        lab.wait_for(lambda: records(ben, f"busy.{HOME}", "A") == ["10.1.0.199"], "the last address at ben's")
        for home in ann, ben:
            home.run("page", "verify", HOME)

    def test_a_name_that_was_taken_back(self):
        ann.run("propose", "ourclub", "unlink", "home")
        lab.wait_for(lambda: not records(ann, HOME, "A"), "the end of the claim")
        self.assertEqual(secret.nsupdate(f"update delete {HOME} A"), "NOTAUTH")
        self.assertEqual(secret.dyndns(f"hostname={HOME}&myip=192.0.2.66").text, "nohost\n")


lab.main()
