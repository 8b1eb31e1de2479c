"""A job keeps a page in step with a zone file: large commits, included files, dry runs, an outdated copy, and the ids of requests."""

import json
import os

import lab

HOSTS = 255


def list_hosts(ttl):
    return f"$TTL {ttl}\n" + "".join(f"host{number} A 192.0.2.1\n" for number in range(HOSTS))


class ZoneJob(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.job = lab.Home("ann"), lab.Home("ben"), lab.Home("job")
        cls.club = lab.Club("ourclub", cls.ann, cls.ben)
        cls.club.follow(cls.job)
        cls.job.run("key", "new", "job")
        cls.zones = cls.job.folder / "zones"
        (cls.zones / "lab").mkdir(parents=True)
        (cls.zones / "ourclub.zone").write_text("$INCLUDE lab/hosts lab\n")

    def apply(self, *options, file="zones/ourclub.zone"):
        """The exit code and the JSON."""
        done = self.job.execute("djdns", "--json", "request", "ourclub", "apply", file, "--whole", *options, check=False)
        return done.returncode, json.loads(done.stdout)

    def commit(self, ttl):
        """Returns the id of the request, once both members have all of it."""
        (self.zones / "lab/hosts").write_text(list_hosts(ttl))
        code, request = self.apply()
        self.assertEqual(code, 0, request)

        def has_arrived(member):
            shown = member.execute("djdns", "--json", "inbox", request["id"], check=False)
            return shown.returncode == 0 and json.loads(shown.stdout)["diff"] == request["diff"]

        for member in self.ann, self.ben:
            lab.wait_for(lambda member=member: has_arrived(member), "the whole request")
        return request["id"]

    def grant(self, request):
        self.ann.run("vote", request)
        lab.wait_for(lambda: "operations" in json.loads(self.ben.run("--json", "inbox", request)), "the proposal at ben's")
        self.ben.run("vote", request)
        lab.wait_for(lambda: self.apply("--exit-code")[0] == 0, "the same zone at the job's")

    def test_a_dry_run_says_what_differs(self):
        (self.zones / "lab/hosts").write_text(list_hosts(3600))
        code, preview = self.apply("--exit-code")
        self.assertEqual((code, len(preview["changes"])), (5, HOSTS))
        self.assertEqual(self.apply("--dry-run"), (0, preview))
        self.assertEqual(json.loads(self.job.run("--json", "request", "status")), [])

    def test_each_member_decides_a_large_commit_with_one_vote(self):
        self.grant(self.commit(3600))
        self.assertEqual(self.apply(), (0, None))

    def test_corrected_commits_do_not_use_up_the_inbox(self):
        self.commit(600)
        self.commit(300)
        self.grant(self.commit(120))
        names = json.loads(self.ben.run("--json", "names", "ourclub"))[0]["names"]
        self.assertEqual([name["records"][0]["ttl"] for name in names], [120] * HOSTS)

    def test_the_history_is_limited_to_a_name(self):
        events = json.loads(self.ben.run("--json", "page", "history", "ourclub", "--name", "host7.lab"))
        lines = [line for event in events for line in event.get("diff", [])]
        self.assertEqual(lines, ["- host7.lab 3600 A 192.0.2.1", "+ host7.lab 120 A 192.0.2.1", "+ host7.lab 3600 A 192.0.2.1"])

    def test_a_vote_against_refuses_the_request(self):
        self.ann.run("vote", self.commit(60), "--reject", "--reason", "too short")
        lab.wait_for(lambda: "too short" in self.apply()[1].get("error", {}).get("message", ""), "the refusal at the job's")

    def test_one_name_too_many_is_refused(self):
        (self.zones / "lab/hosts").write_text(list_hosts(30) + "more A 192.0.2.1\n")
        code, failure = self.apply()
        self.assertEqual((code, failure["error"]["kind"]), (1, "refused"))
        self.assertIn("at most 255 names", failure["error"]["message"])

    def test_an_include_stays_in_its_folder(self):
        for path in self.job.folder / "outside", self.zones / ".env":
            path.write_text("the-secret\n")
        (self.zones / "link").symlink_to("../outside")
        (self.zones / "hidden").symlink_to(".env")
        os.mkfifo(self.zones / "pipe")
        for path, cause in [("../outside", "not in the folder"), ("link", "not in the folder"), (self.job.folder / "outside", "not in the folder"),
                            (".env", "begins with a dot"), ("hidden", "begins with a dot"), ("pipe", "not an ordinary file"),
                            ("bad.zone", "include each other"), ("missing", "No such file")]:
            (self.zones / "bad.zone").write_text(f"$INCLUDE {path}\n")
            code, failure = self.apply(file="zones/bad.zone")
            self.assertEqual(code, 1)
            self.assertIn(cause, failure["error"]["message"])
            self.assertNotIn("the-secret", failure["error"]["message"])

        piped = self.job.execute("djdns", "request", "ourclub", "apply", "-", input="$INCLUDE zones/lab/hosts\n", check=False)
        self.assertIn("not in an upload or a pipe", piped.stderr)

    def test_an_outdated_copy_is_not_called_equal(self):
        (self.zones / "lab/hosts").write_text(list_hosts(120))
        self.job.stop()
        self.club.change("set", "host0.lab", "A", "192.0.2.99")
        code, failure = self.apply()
        self.assertEqual((code, failure["error"]["kind"]), (4, "unreachable"))

        self.job.start()
        code, preview = self.apply("--exit-code")
        self.assertEqual((code, [change["owner"] for change in preview["changes"]]), (5, ["host0.lab"]))


lab.main()
