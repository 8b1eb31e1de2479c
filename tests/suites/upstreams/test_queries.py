"""`djdns queries` and `djdns cache flush NAME`, in a household with a mock upstream."""

import collections
import json
import os
import pwd
import signal
import socket
import threading

import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset

import lab
from nodes import PATIENCE, wait_for

UPSTREAM = ("127.0.0.1", 5300)
SERVE = ("--upstream", "127.0.0.1:5300")
KEPT = 100_000


class Household(lab.Test):
    """A machine with djdns, whose upstream has an address for every name but a few."""

    @classmethod
    def setUpClass(cls):
        cls.home, cls.asked = lab.Home(cls.__name__.lower(), serve=SERVE), collections.Counter()
        with cls.home.network():
            upstream = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        upstream.bind(UPSTREAM)
        threading.Thread(target=cls.serve_upstream, args=[upstream], daemon=True).start()

    @classmethod
    def serve_upstream(cls, upstream):
        while True:
            wire, client = upstream.recvfrom(1500)
            response = dns.message.make_response(dns.message.from_wire(wire), recursion_available=True)
            name, rtype = response.question[0].name.to_text().lower(), response.question[0].rdtype
            cls.asked[name] += 1
            if name.startswith("alias."):
                response.answer.append(dns.rrset.from_text(name, 3600, "IN", "CNAME", name.removeprefix("alias.")))
                name = name.removeprefix("alias.")
            if name.startswith("gone."):
                response.set_rcode(dns.rcode.NXDOMAIN)
            if name.startswith("gone.") or rtype != dns.rdatatype.A:
                response.authority.append(dns.rrset.from_text("example.org.", 3600, "IN", "SOA", "ns. me. 1 1 1 1 3600"))
            else:
                response.answer.append(dns.rrset.from_text(name, 3600, "IN", "A", "198.51.100.1"))
            upstream.sendto(response.to_wire(), client)

    def connect(self, client="127.0.0.1"):
        with self.home.network():
            connection = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        connection.bind((client, 0))
        connection.connect(("127.0.0.1", 53))
        connection.settimeout(PATIENCE)
        return connection

    def ask(self, *names, client="127.0.0.1", rtype="A", **options):
        with self.connect(client) as connection:
            for name in names:
                connection.send(dns.message.make_query(name, rtype, **options).to_wire())
                connection.recv(1500)

    def set_log(self, is_on):
        self.home.run("config", "set", "query-log", json.dumps(is_on))
        wait_for(lambda: self.home.json("status")["query_log"] == is_on, "the new setting")


class Log(Household):
    def rows(self, *filters):
        return [(row["client"], row["name"], row["outcome"]) for row in self.home.json("queries", *filters)["queries"]]

    def test_the_log_is_off_at_first(self):
        self.ask("before.example.org")
        for options in ([], ["--top"], ["--follow"]):
            done = self.home.execute("djdns", "queries", *options, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn("djdns config set query-log true", done.stderr)

    def test_each_query_has_its_outcome(self):
        self.home.run("set", "--local", "nas.example.org", "192.168.1.5")
        self.home.run("block", "add", "ads.example.org")
        self.set_log(True)
        self.ask("www.example.org", "WWW.example.org", "www.example.org", "nas.example.org")
        self.ask("ads.example.org", "alias.ads.example.org", "brickwindows.ff.ct", "localhost", client="127.0.0.2")
        outcomes = ["forwarded", "cached", "cached", "local", "blocked", "blocked", "page", "special"]
        self.assertEqual([outcome for *_, outcome in self.rows()], outcomes)

    def test_counters_and_metrics_tell_the_outcomes_apart(self):
        expected = {"blocked": 2, "override": 1, "page": 1, "cache": 2, "forwarded": 2}
        stats, metrics = self.home.json("stats"), self.home.curl("http://127.0.0.1:8053/metrics").text
        for source, count in expected.items():
            self.assertEqual((stats["queries"]["sources"][source], stats["day_sources"][source]), (count, count), source)
            self.assertIn(f'djdns_answers_total{{source="{source}"}} {count}\n', metrics)

    def test_filters_and_the_limit(self):
        ads = [("127.0.0.2", name, "blocked") for name in ("ads.example.org.", "alias.ads.example.org.")]
        self.assertEqual(self.rows("--outcome", "blocked"), ads)
        self.assertEqual(self.rows("--client", "127.0.0.2", "--name", "example.org"), ads)
        self.assertEqual(self.rows("--find", "ADS", "--limit", "1"), ads[1:])
        self.assertEqual(len(self.rows("--outcome", "local,page")), 2)
        self.assertEqual(self.home.json("queries", "-n", "0"), {"queries": [], "matching": 8})
        self.assertIn("no query in the log matches", self.home.execute("djdns", "queries", "--name", "s.example.org").stderr)
        for wrong in (["--outcome", "cache"], ["--client", "laptop"], ["--name", "a..b"], ["--top", "--follow"]):
            self.assertEqual(self.home.execute("djdns", "queries", *wrong, check=False).returncode, 2, wrong)

    def test_the_top_names_and_clients(self):
        top = self.home.json("queries", "--top", "--name", "example.org", "-n", "1")
        self.assertEqual((top["queries"], top["blocked"]), (6, 2))
        self.assertEqual(top["names"], [{"name": "www.example.org.", "queries": 3}])
        self.assertEqual(top["blocked_names"], [{"name": "ads.example.org.", "queries": 1}])
        self.assertEqual(top["clients"], [{"client": "127.0.0.1", "queries": 4, "blocked": 0}])
        self.assertRegex(self.home.run("queries", "--top"), r"(?s)^8 queries since .*; 2 blocked\n.*\n127\.0\.0\.2 +4 +2$")

    def test_a_name_stays_text(self):
        self.ask(r"a\010b\027[2J.example.org")
        self.assertTrue(self.home.run("queries", "-n", "1").endswith(r" A     a\010b\027[2j.example.org."))

    def test_no_other_place_has_the_names(self):
        pages = [self.home.curl(f"http://127.0.0.1:8053/{path}") for path in ("", "dns", "dns?show=queries", "charts", "metrics", "health")]
        self.assertEqual({page.status for page in pages}, {200})
        for text in (self.home.run("logs"), self.home.run("stats"), self.home.log.read_text(), *(page.text for page in pages)):
            self.assertNotIn("alias.ads", text)

    def test_the_daemons_group_cannot_read_the_log(self):
        data = self.home.json("status")["data_dir"]
        self.home.execute("chmod", "o+x", *{os.path.dirname(data), os.path.dirname(os.path.dirname(data)), data})
        self.home.execute("chgrp", pwd.getpwnam("nobody").pw_gid, f"{data}/control.sock")
        as_member = {"user": "nobody", "env": {"HOME": "/nonexistent"}}
        self.assertIn("answers came from", self.home.run("stats", "--data-dir", data, **as_member))
        for options in ([], ["--top"], ["--follow"]):
            done = self.home.execute("djdns", "queries", "--data-dir", data, *options, check=False, **as_member)
            self.assertEqual((done.returncode, done.stdout), (1, ""))
            self.assertIn("only the daemon's account and root", done.stderr)

    def test_status_tells_and_stays_healthy(self):
        self.assertIn("- the query log is on", self.home.run("status"))
        with_log = self.home.json("status")
        self.assertIn(("query-log-on", "info"), [(problem["code"], problem["severity"]) for problem in with_log["problems"]])
        self.set_log(False)
        self.assertEqual(with_log["health"], self.home.json("status")["health"])

    def test_turning_the_log_off_has_erased_it(self):
        self.set_log(True)
        self.assertEqual(self.rows(), [])


class Follower(Household):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.output, cls.errors = cls.home.folder / "followed", cls.home.folder / "errors"

    def names(self):
        return [json.loads(line)["name"] for line in self.output.read_text().splitlines(keepends=True) if line.endswith("\n")]

    def test_no_query_is_lost_or_repeated(self):
        self.set_log(True)
        names = [f"n{n}.example.org." for n in range(1500)]
        self.ask(*names[:3])
        with open(self.output, "w") as output, open(self.errors, "w") as errors:
            command = ["djdns", "queries", "--follow", "--json", "--name", "example.org"]
            Follower.follower = self.home.spawn(*command, stdout=output, stderr=errors)
        wait_for(self.names, "the first lines")
        self.ask(*names[3:])
        wait_for(lambda: names[-1] in self.names(), "the last line")
        self.assertEqual(self.names(), names)
        self.assertEqual(self.errors.read_text(), "")

    def test_it_survives_a_restart(self):
        self.home.stop()
        wait_for(lambda: "Waiting until it is back" in self.errors.read_text(), "the warning")
        self.home.start()
        self.ask("after.example.org")
        wait_for(lambda: self.names()[1500:] == ["after.example.org."], "the query after the restart")
        self.assertIn("begun anew", self.errors.read_text())

    def test_it_says_what_it_has_missed(self):
        # As after Ctrl-Z. A call that was waiting may still bring the first few queries.
        self.follower.send_signal(signal.SIGSTOP)
        query = dns.message.make_query("localhost", "A").to_wire()
        with self.connect() as connection:
            for _ in range(KEPT // 50 + 20):
                for _ in range(50):
                    connection.send(query)
                for _ in range(50):
                    connection.recv(512)
        self.follower.send_signal(signal.SIGCONT)
        wait_for(lambda: "missed" in self.errors.read_text(), "the warning")
        self.assertRegex(self.errors.read_text(), r"missed (\d{3}|1000) queries")
        self.assertEqual(self.home.json("queries", "-n", "0")["matching"], KEPT)
        self.assertIn(" ready ", self.home.run("logs"))

    def test_it_ends_with_the_log(self):
        self.set_log(False)
        self.assertEqual(self.follower.wait(PATIENCE), 1)
        self.assertIn("the query log is off", self.errors.read_text())


class Flush(Household):
    def ask_all(self):
        """Returns the upstream's queries. The repetitions fill the response caches of the UDP workers."""
        self.asked.clear()
        names = [f"{name}.example.org" for name in ("www", "alias.www", "below.www", "gone", "alias.gone")] * 3
        self.ask(*names)
        self.ask(*names, rtype="AAAA")
        self.ask(*names, want_dnssec=True)
        return {name.removesuffix(".example.org."): count for name, count in self.asked.items() if name.endswith(".example.org.")}

    def test_a_name_goes_with_its_types_and_aliases(self):
        self.ask_all()
        self.assertEqual(self.ask_all(), {})
        self.assertEqual(self.home.run("cache", "flush", "WWW.example.org"), "removed 6 answers from the cache")
        self.assertEqual(self.ask_all(), {"www": 3, "alias.www": 3})

    def test_negative_answers_go_too(self):
        self.assertEqual(self.home.json("cache", "flush", "gone.example.org"), {"removed": 6})
        self.assertEqual(self.ask_all(), {"gone": 3, "alias.gone": 3})

    def test_the_names_below_stay(self):
        self.assertEqual(self.home.json("cache", "flush", "example.org"), {"removed": 0})
        self.assertEqual(self.ask_all(), {})


lab.main()
