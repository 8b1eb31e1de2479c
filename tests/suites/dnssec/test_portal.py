"""Portal mode: who can start it and what ends it. And what `status` says about networks that forge answers."""

import json
import re
import shutil
import subprocess
import time

import dns.rcode
import dns.rdatatype

import lab
import travel
from hierarchy import Relay, forge, strip
from travel import shell

HINT = "this network may have a login page"
PORTAL = "10.5.0.1"


def setUpModule():
    global internet, router, laptop
    internet, router, laptop = travel.start()
    laptop.join("10.5.0.")
    router.close_gate()
    laptop.announce()
    laptop.configure(laptop.encrypted)


def is_on():
    return "portal mode is on" in laptop.status()


class PortalMode(lab.Test):
    def setUp(self):
        laptop.run("portal", "--off")

    def test_failures_alone_do_not_start_it(self):
        for zone in ("bind.org", "ldns.net", "knot.com"):
            self.assertEqual(laptop.ask(f"www.{zone}").rcode, "SERVFAIL")
        self.assertIn(HINT, laptop.status())
        self.assertEqual(router.resolver.names(), set())

    def test_answers_are_neither_trusted_nor_kept(self):
        laptop.run("portal")
        for _ in range(3):
            response = laptop.ask("www.bind.org")
            self.assertEqual((response.verdict, response.records), ("insecure", [f"www.bind.org. {PORTAL}"]))
            self.assertEqual(response.message.answer[0].ttl, 0)
        self.assertIn(f"sent to {PORTAL} (from the network, in portal mode)", laptop.status("--details"))

        # No upstream responds, so an expired answer would be given if there were one.
        laptop.run("portal", "--off")
        self.assertEqual(laptop.ask("www.bind.org").rcode, "SERVFAIL")

    def test_it_ends_by_itself(self):
        report = laptop.json("portal", "3s")
        self.assertEqual((report["on"], report["resolvers"]), (True, [PORTAL]))
        self.assertLessEqual(report["until"], time.time() + 3)
        lab.wait_for(lambda: not is_on(), "the end", seconds=15)
        self.assertEqual(laptop.ask("www.bind.org").rcode, "SERVFAIL")

    def test_a_second_start_extends_it(self):
        laptop.run("portal", "2s")
        laptop.run("portal", "10m")
        time.sleep(3)
        self.assertIn("portal mode is on for 10 minutes", laptop.status())

    def test_a_new_lease_ends_it(self):
        laptop.run("portal")
        # Another network may have the same addresses.
        laptop.announce()
        lab.wait_for(lambda: not is_on(), "the end", seconds=15)

    def test_a_new_route_ends_it(self):
        laptop.run("portal")
        self.addCleanup(shell, laptop, f"ip route replace default via {PORTAL}")
        shell(laptop, "ip route replace default via 10.5.0.254")
        lab.wait_for(lambda: not is_on(), "the end", seconds=15)

    def test_wrong_durations_are_refused(self):
        for duration, code, words in [("31m", 1, "between 1 second and 30 minutes"), ("0s", 1, "between"), ("soon", 2, "such as 90s")]:
            done = laptop.execute("djdns", "portal", duration, check=False)
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertIn(words, done.stderr)
        self.assertFalse(is_on())

    def test_the_console_has_buttons_that_other_sites_cannot_press(self):
        process, console, cookies = laptop.sign_in_to_console()
        self.addCleanup(process.kill)
        laptop.ask("www.bind.org")
        laptop.wait_for_status(HINT)

        def button(view, notice):
            return "act=remedy&step=" + re.search(rf'(?s){notice}.*?name="step" value="(\w+)"', view.text)[1]

        turn_on = button(laptop.browse(console, *cookies), "may have a login page")

        # The daemon's own address only shows.
        shown = laptop.browse("http://127.0.0.1:8053/").text
        self.assertIn("may have a login page", shown)
        self.assertNotIn('value="remedy"', shown)
        laptop.browse("http://127.0.0.1:8053/do", "--data", turn_on)
        foreign = ("--header", "Origin: http://login.hotel.net", "--header", "Sec-Fetch-Site: cross-site")
        self.assertEqual(laptop.browse(f"{console}do", *cookies, *foreign, "--data", turn_on).status, 403)
        self.assertFalse(is_on())

        turn_off = button(laptop.browse(f"{console}do", *cookies, "--referer", console, "--data", turn_on), "Portal mode is on")
        self.assertEqual(laptop.browse("http://www.bind.org/").text, "Accept the terms")
        laptop.browse(f"{console}do", *cookies, "--data", turn_off)
        self.assertFalse(is_on())


class Status(lab.Test):
    """djdns validates the answers of the network's own resolver."""

    @classmethod
    def setUpClass(cls):
        laptop.configure([])

    def use_relay(self, address, change):
        """Makes a relay on the router the network's resolver."""
        shell(router, f"ip address add {address}/24 dev wlan0")
        relay = Relay(router, address, change, to=router.public_resolver)
        router.address = address
        laptop.announce()
        laptop.wait_for_status(f"sent to {address} ", "--details")
        return relay

    def test_a_portal_is_no_reason_to_update(self):
        self.assertEqual(laptop.ask("www.bind.org").rcode, "SERVFAIL")
        status = laptop.wait_for_status(HINT)
        self.assertNotIn("update djdns", status)
        self.assertNotIn("names resolve;", status)

        laptop.run("portal")
        self.assertEqual(laptop.browse("http://www.bind.org/").text, "Accept the terms")

    def test_one_broken_domain_is_counted_calmly(self):
        self.use_relay("10.5.0.11", lambda response: None)
        self.assertEqual(laptop.ask("www.forged.org").rcode, "SERVFAIL")
        status = laptop.status()
        self.assertRegex(status, r"validation refused \d+ answers? with forged or broken signatures")
        self.assertEqual(laptop.json("status")["forwarding"]["troubles"], [])
        self.assertNotIn("forged.org", status)

    def test_an_upstream_that_forges_addresses_is_named(self):
        relay = self.use_relay("10.5.0.12", forge)
        for zone in ("bind.org", "ldns.net", "knot.com"):
            self.assertEqual(laptop.ask(f"www.{zone}").rcode, "SERVFAIL")
            self.assertEqual(laptop.ask(f"both.{zone}", "AAAA").verdict, "secure")
        status = laptop.status()
        self.assertIn("10.5.0.12 has sent forged addresses", status)
        self.assertIn(HINT, status)

        relay.change = lambda response: None
        self.assertEqual(laptop.ask("both.bind.org").verdict, "secure")
        self.assertEqual(laptop.json("status")["forwarding"]["troubles"], [])

    def test_an_upstream_that_refuses_the_keys_is_named(self):
        def refuse_keys(response):
            if response.question[0].rdtype != dns.rdatatype.A:
                response.set_rcode(dns.rcode.REFUSED)
            strip(response)

        self.use_relay("10.5.0.13", refuse_keys)
        self.assertEqual(laptop.ask("first.wild.bind.org").rcode, "SERVFAIL")
        self.assertIn("10.5.0.13 does not answer the query for the root's DNSSEC keys", laptop.wait_for_status(HINT))

    def test_servfail_for_all_domains_is_an_outage(self):
        relay = self.use_relay("10.5.0.14", lambda response: None)
        self.assertEqual(laptop.ask("www.bind.org").verdict, "secure")
        relay.change = lambda response: response.set_rcode(dns.rcode.SERVFAIL)
        for n in range(3):
            laptop.ask(f"n{n}.wild.bind.org")
        self.assertTrue(laptop.json("status")["forwarding"]["works"])

        for zone in ("ldns.net", "knot.com"):
            laptop.ask(f"new.wild.{zone}")
        self.assertIn("several domains all got SERVFAIL from 10.5.0.14", laptop.status())
        self.assertFalse(laptop.json("status")["forwarding"]["works"])

    def test_without_a_network_there_is_no_portal(self):
        laptop.configure(laptop.encrypted)
        self.addCleanup(shell, laptop, f"ip route add default via {PORTAL}")
        shell(laptop, "ip route delete default")
        laptop.ask("second.wild.bind.org")
        self.assertNotIn("login page", laptop.wait_for_status("page names resolve, but other names do not"))


class SystemService(lab.Test):
    """The machine's nameserver is the node of another user."""

    def test_the_command_reaches_the_service(self):
        laptop.stop()
        laptop.daemon, router.address = None, PORTAL
        laptop.announce()
        for folder in (internet.home.folder, internet.folder):
            folder.chmod(0o755)
        shell(laptop, "install -d -o daemon -m 750 /var/lib/owner; mkdir /var/lib/djdns-system; sysctl -qw net.ipv4.ip_unprivileged_port_start=53")
        laptop.path("/var/lib/owner/djdns.toml").write_text(laptop.settings(laptop.encrypted))
        record = {"version": 1, "is_complete": True, "program": shutil.which("djdns"), "data_dir": "/var/lib/owner/data", "split": False}
        record |= {"daemon": {"kind": "own", "user": 1, "group": 1, "options": []}, "domains": []}
        laptop.path("/var/lib/djdns-system/service.json").write_text(json.dumps(record))
        options = ("--data-dir", "/var/lib/owner/data", "--config", "/var/lib/owner/djdns.toml")
        laptop.spawn("djdns", "serve", "--quiet", *options, user="daemon", env={"HOME": "/var/lib/owner"}, stderr=subprocess.DEVNULL)
        lab.wait_for(lambda: laptop.execute("djdns", "status", "--check", *options, check=False).returncode == 0, "the service")

        done = laptop.execute("djdns", "portal", user="bin", env={"HOME": "/var/lib/absent"}, check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("sudo djdns portal", done.stderr)
        self.assertEqual(laptop.ask("www.bind.org").rcode, "SERVFAIL")

        # Root has a node of its own, which is not running.
        laptop.run("portal")
        self.assertEqual(laptop.ask("www.bind.org").records, [f"www.bind.org. {PORTAL}"])
        laptop.run("portal", "--off")
        self.assertEqual(laptop.ask("www.bind.org").rcode, "SERVFAIL")


lab.main()
