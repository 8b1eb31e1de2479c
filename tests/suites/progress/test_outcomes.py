"""`status`, the console and the metrics report a page that does not catch up or does not seal, and no healthy page.

The daemons measure these waits by the monotonic clock, which the lab does not move. So all clubs start together, and wait side by side.
"""

import concurrent.futures
import html
import itertools
import re
import secrets
import subprocess
import time

import lab
from laptops import CLUB
from members import LAGGING, OVERDUE, Members
from nodes import poll

THREE, FOUR = ("ann", "ben", "cleo"), ("ann", "ben", "cleo", "dan")
LAG_SECONDS, OVERDUE_SECONDS = 120, 300
# The most lines about failed requests in a minute.
FAILURES_LOGGED_MAX = 12


def warnings(machine, area):
    """The number of warnings of an area in the metrics."""
    metrics = machine.curl("http://127.0.0.1:8053/metrics").text
    rows = re.findall(r"(?m)^djdns_problems\{(.*)\} (\S+)$", metrics)
    (value,) = [value for labels, value in rows if 'severity="warning"' in labels and f'area="{area}"' in labels]
    return float(value)


def console_home(machine):
    """The text of the console's first view."""
    with machine.spawn("djdns", "open", "--print", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as console:
        try:
            page = machine.execute("curl", "-sSL", "--cookie-jar", "cookies", console.stdout.readline().strip()).stdout
        finally:
            console.terminate()
    return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", page)).split())


class StuckSeal:
    """A club whose machines are all connected, and have all voted on the next seal, which `owner` has proposed.

    The disk of `hung` has hung since her first vote, so her last signature is missing. No other machine knows why.
    """

    def __init__(self):
        club = self.club = Members(THREE)
        club.propose("ann", "ben", "www")
        club.wait_until_final("www")
        owner = club.proposer(club["ann"].page())
        self.friends = [name for name in THREE if name != owner]
        self.owner, self.hung = club[owner], club[self.friends[0]]

        club.only(owner, self.hung.name)
        club.propose(self.hung.name, owner, "wiki")
        club.wait_for(lambda: "33 % of" in self.owner.says("explain", f"wiki.{CLUB}"), "the first votes of two machines")
        self.hung.hang_disk()
        self.since = time.monotonic()
        club.only(*THREE)
        club.wait_for(lambda: "83 % of" in self.owner.says("explain", f"wiki.{CLUB}"), "all signatures but one")
        self.stuck_since = time.monotonic()

        self.early_status, self.early_renewal = self.owner.status(), self.owner.attempt("page", "renew", CLUB)

    def wait_until_overdue(self):
        seconds = max(0, self.stuck_since + OVERDUE_SECONDS - time.monotonic()) + lab.PATIENCE
        self.club.wait_for(lambda: OVERDUE in self.owner.status(), "the overdue seal", seconds)


def live_healthily():
    """Makes changes for longer than both waits, while one laptop after the other is off. Returns the false alarms."""
    club, alarms = Members(FOUR), []

    def watch(seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            statuses = {name: club[name].status() for name in club.running()}
            alarms.extend(f"{name}: {status}" for name, status in statuses.items() if LAGGING in status or OVERDUE in status)
            time.sleep(4)

    # Ann's machine stays on, so that none of her timers restarts.
    end = time.monotonic() + OVERDUE_SECONDS + 30
    for number, absent in enumerate(itertools.cycle(FOUR[1:])):
        present = [name for name in FOUR if name != absent]
        club.only(*present)
        club.propose("ann", present[1], f"n{number}")
        club.wait_until_final(f"n{number}")
        watch(25)
        if time.monotonic() > end:
            club.only()
            return alarms


def wait_for_friends():
    """A seal waits for a laptop that is off for longer than both waits, and then comes on. Returns the false alarms."""
    club = Members(THREE)
    club.only("ann", "ben")
    club.propose("ann", "ben", "www")

    def alarms():
        statuses = {name: club[name].status() for name in club.running()}
        return [f"{name}: {status}" for name, status in statuses.items() if LAGGING in status or OVERDUE in status]

    found = poll(alarms, OVERDUE_SECONDS + 20, pause=10)
    club.only(*THREE)
    found += alarms()
    club.wait_until_final("www")
    found += alarms()
    club.only()
    return found


def setUpModule():
    global renewed, repaired, healthy, waiting
    # The first club makes the lab, so it is not made by a thread.
    # A relay, from the DHT or among the members, would cut the large packets, and bring them through.
    LargePackets.club = Members(FOUR, environment={"DJDNS_PEERS_DHT": "off", "DJDNS_PEERS_RELAY": "false"})
    threads = concurrent.futures.ThreadPoolExecutor(4)
    healthy, waiting = threads.submit(live_healthily), threads.submit(wait_for_friends)
    renewed, repaired = threads.submit(StuckSeal), threads.submit(StuckSeal)


class LargePackets(lab.Test):
    """Dan's network loses large packets, after his machine has connected."""

    @classmethod
    def setUpClass(cls):
        cls.dan = cls.club["dan"]
        cls.dan.switch_off()
        cls.dan.switch_on("-v")
        assert cls.club.meet(*FOUR)
        cls.club.propose("ann", "dan", "www")
        cls.club.wait_until_final("www")

        cls.log_start, cls.since = cls.dan.log.stat().st_size, time.monotonic()
        rule = 'iifname != "lo" meta length > 900 drop'
        # Probes of the packet size would close his connections, perhaps before he hears of the seal. web/test_lines.py tests them.
        probes = "; ".join(f"meta l4proto udp @th,64,72 0x00{start.hex()} drop" for start in (b"djdns/1<", b"djdns/1>"))
        cls.dan.execute("nft", f"table inet narrow {{ chain arriving {{ type filter hook input priority filter; {rule}; {probes}; }}; }}")
        # Compression must not fit the record into a small packet.
        cls.club.propose("ann", "ben", "large", "TXT", *(f'"{secrets.token_hex(120)}"' for _ in range(12)))
        cls.club.wait_until_final("large", *THREE)

    def test_status_reports_it_after_two_minutes(self):
        self.club.wait_for(lambda: LAGGING in self.dan.status(), "the problem", LAG_SECONDS + lab.PATIENCE)
        self.assertGreaterEqual(time.monotonic() - self.since, LAG_SECONDS)
        self.assertNotIn("all is well", self.dan.status())
        self.assertFalse(self.dan.is_final("large"))

    def test_the_console_reports_it(self):
        self.assertIn(LAGGING, console_home(self.dan))

    def test_the_metrics_report_it(self):
        self.assertGreater(warnings(self.dan, "freshness"), 0)
        self.assertEqual(warnings(self.club["ann"], "freshness"), 0)

    def test_the_other_members_have_no_problem(self):
        for name in THREE:
            self.assertNotRegex(self.club[name].status(), f"{LAGGING}|{OVERDUE}")

    def test_the_log_names_the_failed_requests(self):
        log = self.dan.log.read_bytes()[self.log_start :].decode()
        lines = [line for line in log.splitlines() if "a request failed" in line]
        self.assertTrue(lines, log[-3000:])
        for line in lines:
            self.assertRegex(line, r"\bpage=\S")
            self.assertRegex(line, r"\bpeer=\S")
        self.assertLessEqual(len(lines), FAILURES_LOGGED_MAX * (1 + (time.monotonic() - self.since) / 60), lines)

    def test_the_problem_ends_when_the_packets_pass(self):
        self.dan.execute("nft", "delete table inet narrow")

        # Requests and calls pause for longer after each failure, and the problem is true until they have brought everything.
        def has_caught_up():
            return self.dan.is_final("large") and LAGGING not in self.dan.status()

        self.club.wait_for(has_caught_up, "the seal and the problem's end", 2 * lab.PATIENCE)

    def test_the_metrics_are_well_again(self):
        self.assertEqual(warnings(self.dan, "freshness"), 0)


class OverdueSeal(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.renewed, cls.repaired = renewed.result(), repaired.result()

    def test_a_young_seal_is_no_problem(self):
        self.assertNotIn(OVERDUE, self.renewed.early_status)
        self.assertIn("needs no renewal", self.renewed.early_renewal.stderr)

    def test_status_reports_it_after_five_minutes(self):
        self.renewed.wait_until_overdue()
        self.assertGreaterEqual(time.monotonic() - self.renewed.since, OVERDUE_SECONDS)
        self.assertNotIn("all is well", self.renewed.owner.status())
        self.assertIn("djdns page renew", self.renewed.owner.status())

    def test_the_console_reports_it(self):
        self.assertIn(OVERDUE, console_home(self.renewed.owner))

    def test_the_metrics_report_it(self):
        self.assertGreater(warnings(self.renewed.owner, "sealing"), 0)

    def test_the_members_renew_the_page(self):
        club, owner, friends = self.renewed.club, self.renewed.owner, self.renewed.friends
        successor = owner.must("page", "renew", CLUB).split()[0]
        self.renewed.hung.release_disk()
        for name in friends:
            club.wait_for(lambda name=name: successor[:8] in club[name].says("page", "successors", CLUB), f"the successor at {name}'s")
            club[name].must("page", "switch", CLUB, successor[:8], "--yes")

        club.propose(owner.name, friends[0], "nas")
        club.wait_until_final("nas")
        for name in THREE:
            self.assertEqual(club[name].page()["page_id"], successor)
            self.assertIn("192.0.2.80", club[name].run("resolve", f"www.{CLUB}"))
        club.wait_for(lambda: OVERDUE not in owner.status(), "the problem's end", 10)

    def test_the_page_goes_on_with_the_missing_signature(self):
        club, owner = self.repaired.club, self.repaired.owner
        self.repaired.wait_until_overdue()
        self.repaired.hung.release_disk()

        club.wait_until_final("wiki", seconds=2 * lab.PATIENCE)
        club.propose(owner.name, self.repaired.friends[0], "nas")
        club.wait_until_final("nas")
        for name in THREE:
            self.assertEqual(club[name].page()["page_id"], club.id)
            self.assertNotIn(OVERDUE, club[name].status())


class WellClubs(lab.Test):
    """The classes run in alphabetical order, and these clubs take longest."""

    def test_changes_and_holidays_raise_no_problem(self):
        self.assertEqual(healthy.result(), [])

    def test_a_seal_without_a_quorum_online_is_not_overdue(self):
        self.assertEqual(waiting.result(), [])


lab.main()
