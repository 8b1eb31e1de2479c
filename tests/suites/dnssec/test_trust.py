"""What validation tolerates, each beside a forgery that it still refuses, and where its trust comes from.

BIND signs the zones, unless their names begin with `ldns` or `knot`.
"""

import itertools

import dns.name
import dns.rcode
import dns.rdatatype
import dns.rrset

import lab
from hierarchy import FORGED, NSEC, NSEC3, OPT_OUT, UNBOUND, UPSTREAM, Hierarchy, Relay, Zone, forge, strip, without
from travel import Internet

RECORDS = """
www A 192.0.2.1
alias CNAME www
away CNAME www.bind.org.
a.empty A 192.0.2.3
*.wild A 192.0.2.4
tree A 192.0.2.5
tree DNAME bind.org.
"""
SIGNERS = ("bind.org", "ldns.org", "knot.org")
# The sizes of the RSA keys that sign keys and data.
KEY_BITS = {"ldns-short.org.": (768, 768), "ldns-short-data.org.": (1024, 768), "ldns-long.org.": (1024, 1024)}


def falsify(text):
    return text.replace("192.0.2.1\n", f"{FORGED}\n")


def zones():
    def zone(name, denial=NSEC, more="", **options):
        return Zone(name, denial, records=RECORDS + more, **options)

    return [
        Zone(".", records=""),
        Zone("org.", NSEC3, records=""),
        Zone("de.", None, records=""),
        zone("bind.org."),
        zone("ldns.org.", more="*.moved DNAME bind.org.\n"),
        zone("knot.org."),
        zone("optout.org.", OPT_OUT),
        zone("soon.org.", dates=("-s", "now+1800", "-e", "now+10d")),
        zone("lately.org.", dates=("-s", "now-10d", "-e", "now-1800")),
        zone("tomorrow.org.", dates=("-s", "now+1d", "-e", "now+3d")),
        zone("yesterday.org.", dates=("-s", "now-3d", "-e", "now-1d")),
        *(zone(name, algorithm="RSASHA256") for name in KEY_BITS),
        zone("broken.org.", more="to-forged CNAME www.forged.org.\n", ds=f"DS 1 13 2 {'ab' * 32}"),
        zone("forged.org.", more="to-broken CNAME www.broken.org.\n", edit=falsify),
        zone("island.de."),
        zone("newexample."),
        zone("corp.", ds=""),
        # A page delegates these.
        zone("lab.ourclub.", NSEC3),
        zone("far.lab.ourclub."),
        zone("near.lab.ourclub."),
        zone("plain.lab.ourclub.", None),
        zone("forged.lab.ourclub.", edit=falsify),
        zone("bare.ourclub.", None),
        zone("hiding.ourclub.", edit=without("DS")),
        zone("sub.hiding.ourclub.", None, ds=f"DS 1 13 2 {'ab' * 32}"),
    ]


class Signers(Hierarchy):
    @staticmethod
    def address(level):
        # Only a page may delegate to a loopback address.
        return f"10.9.0.{level + 1}"

    def level(self, zone):
        # This zone is on the server of its parent, which therefore gives no referral.
        return 1 if zone.name == "near.lab.ourclub." else super().level(zone)

    def new_key(self, zone, *options):
        if zone.name not in KEY_BITS:
            return super().new_key(zone, *options)
        for_keys, for_data = KEY_BITS[zone.name]
        size = ("-k", "-b", str(for_keys)) if options else ("-b", str(for_data))
        return self.tool("ldns-keygen", "-a", zone.algorithm, *size, zone.name)

    def sign(self, zone):
        signer = {"ldns": Internet.sign_with_ldns, "knot": Internet.sign_with_knot}.get(zone.name[:4])
        if signer:
            zone.denial = None
        super().sign(zone)
        if signer:
            signer(self, zone, self.folder / f"{zone.name}zone")

    def key(self, zone):
        return self.folder / f"{self.zones[zone].delegated[0]}.key"

    def digest(self, zone):
        return self.tool("dnssec-dsfromkey", "-2", self.key(zone)).split(" IN DS ")[1]


def setUpModule():
    global home, world, relay
    home = lab.Home("ann", serve=None)
    for level in range(4):
        home.execute("ip", "address", "add", Signers.address(level), "dev", "lo")
    world = Signers(home, zones())
    relay = Relay(home, "127.0.0.20")


def original(name, rtype):
    return world.ask(name, rtype, UPSTREAM, signatures=True).message


def asks(response, name, rtype):
    question = response.question[0]
    return (question.name, question.rdtype) == (dns.name.from_text(name), dns.rdatatype.from_text(rtype))


def explain(name):
    return " ".join(home.execute("djdns", "explain", name, check=False).stdout.split())


class Case(lab.Test):
    def setUp(self):
        relay.change = lambda response: None

    def tamper(self, change):
        """Lets the upstream change its responses from now on."""
        relay.change = change
        home.run("cache", "flush")

    def replace(self, name, rtype, rcode, answer=(), authority=()):
        def change(response):
            if asks(response, name, rtype):
                response.set_rcode(rcode)
                response.answer, response.authority = list(answer), list(authority)

        self.tamper(change)

    def check(self, question, verdict, rcode="NOERROR"):
        response = world.ask(*question.split())
        self.assertEqual((response.verdict, response.rcode), (verdict, rcode), f"{question}: {response.errors}")
        return response

    def refused(self, question, code):
        response = self.check(question, "bogus", "SERVFAIL")
        self.assertEqual([code for code, _ in response.errors], [code], f"{question}: {response.errors}")
        return response.errors[0][1]


class Tolerance(Case):
    @classmethod
    def setUpClass(cls):
        world.configure(relay.address)

    def test_three_signers_have_the_verdicts_of_unbound(self):
        questions = ("www A", "www MX", "alias A", "empty A", "absent A", "x.wild A", "x.wild MX", "tree A", "tree MX", "www.tree A")
        for zone, question in itertools.product(SIGNERS, questions):
            owner, rtype = question.split()
            theirs = world.ask(f"{owner}.{zone}", rtype, UNBOUND)
            self.assertEqual(theirs.verdict, "secure")
            self.assertEqual(self.check(f"{owner}.{zone} {rtype}", "secure", theirs.rcode).records, theirs.records)

    def test_clock_skew(self):
        self.check("www.soon.org", "secure")
        self.check("www.lately.org", "secure")
        self.refused("www.tomorrow.org", 8)
        self.refused("www.yesterday.org", 7)

        self.tamper(forge)
        self.refused("www.soon.org", 6)
        self.refused("www.lately.org", 6)

    def test_dname_denies_only_its_own_missing_types(self):
        for zone in SIGNERS:
            self.check(f"tree.{zone} AAAA", "secure")
            proof = original(f"tree.{zone}", "AAAA").authority
            for name, rcode in [(f"tree.{zone}", dns.rcode.NOERROR), (f"www.tree.{zone}", dns.rcode.NXDOMAIN)]:
                self.replace(name, "A", rcode, authority=proof)
                self.refused(name, 12)

    def test_proof_corrects_the_response_code(self):
        def swap(response):
            if not response.answer:
                response.set_rcode(dns.rcode.NXDOMAIN if response.rcode() == dns.rcode.NOERROR else dns.rcode.NOERROR)

        for zone in SIGNERS:
            self.tamper(swap)
            self.check(f"empty.{zone}", "secure")
            self.check(f"www.{zone} MX", "secure")
            self.check(f"absent.{zone}", "secure", "NXDOMAIN")

            self.replace(f"www.{zone}", "A", dns.rcode.NXDOMAIN, authority=original(f"www.{zone}", "MX").authority)
            self.refused(f"www.{zone}", 12)

    def test_dname_from_a_wildcard_is_not_followed(self):
        expanded = original("x.moved.ldns.org", "DNAME")
        alias = dns.rrset.from_text("www.x.moved.ldns.org.", 300, "IN", "CNAME", "www.bind.org.")
        answer = [*expanded.answer, alias, *original("www.bind.org", "A").answer]
        self.replace("www.x.moved.ldns.org", "A", dns.rcode.NOERROR, answer, expanded.authority)

        self.assertIn("must not come from a wildcard", self.refused("www.x.moved.ldns.org", 6))
        self.check("x.moved.ldns.org DNAME", "secure")

    def test_opt_out_does_not_hide_a_wildcard(self):
        self.check("absent.optout.org", "insecure", "NXDOMAIN")

        # The closest encloser and the gap of the name are proved, but the wildcard exists.
        self.replace("x.wild.optout.org", "A", dns.rcode.NXDOMAIN, authority=original("x.wild.optout.org", "MX").authority)
        self.refused("x.wild.optout.org", 12)

    def test_short_rsa_counts_as_unsigned(self):
        for zone, verdict in [("ldns-short", "insecure"), ("ldns-short-data", "insecure"), ("ldns-long", "secure")]:
            self.assertEqual(self.check(f"www.{zone}.org", verdict).records, [f"www.{zone}.org. 192.0.2.1"])

    def test_the_root_decides_whether_a_top_level_domain_is_private(self):
        def unsigned(name):
            self.replace(name, "A", dns.rcode.NOERROR, [dns.rrset.from_text(f"{name}.", 300, "IN", "A", FORGED)])

        unsigned("www.newexample")
        self.refused("www.newexample", 10)
        unsigned("nas.ourhouse")
        self.assertEqual(world.ask("nas.ourhouse").verdict, "insecure")

    def test_attacker_cannot_bring_a_short_key(self):
        owner = "ldns-long.org."
        own = original(owner, "DNSKEY").answer
        short = [key for keys in original("ldns-short.org", "DNSKEY").answer if keys.rdtype == dns.rdatatype.DNSKEY for key in keys]
        entry = [key for keys in own if keys.rdtype == dns.rdatatype.DNSKEY for key in keys if key.flags == 257]
        signatures = [records for records in own if records.rdtype == dns.rdatatype.RRSIG]

        for keys, code in [(short, 9), (short + entry, 6)]:
            self.replace(owner, "DNSKEY", dns.rcode.NOERROR, [dns.rrset.from_rdata_list(owner, 300, keys), *signatures])
            self.refused(f"www.{owner}", code)

    def test_one_unsigned_response_is_retried(self):
        def strip_first(question, count):
            seen = itertools.count()

            def change(response):
                if asks(response, *question) and next(seen) < count:
                    strip(response)

            self.tamper(change)

        for question in [("www.bind.org.", "A"), ("bind.org.", "DS"), ("bind.org.", "DNSKEY")]:
            strip_first(question, 1)
            self.check("www.bind.org", "secure")
            strip_first(question, 100)
            self.refused("www.bind.org", 10)


class Anchors(Case):
    def use(self, text, more=""):
        root, world.anchor = world.anchor, home.folder / "anchors"
        world.anchor.write_text(text)
        try:
            world.configure(relay.address, more=more)
        finally:
            world.anchor = root

    def problem(self, path):
        """The error of `config check` for an anchor file."""
        variables = {"DJDNS_TRUST_ANCHOR_FILE": str(path)}
        done = home.execute("djdns", "config", "check", check=False, env=variables)
        return " ".join(done.stderr.split()) if done.returncode else None

    def test_formats(self):
        tag, algorithm, kind, digest = world.digest(".").split(None, 3)
        _, _, _, key = world.key(".").read_text().split(" DNSKEY ")[1].split(None, 3)
        for text in [
            f". IN DS {world.digest('.')}\n",
            home.execute("dig", "+multi", "+dnssec", f"@{UPSTREAM}", ".", "DNSKEY").stdout,
            f'# A comment\ntrust-anchors {{\n\t. initial-key 257 3 {algorithm} "{key}";\n}};\n',
            f'trust-anchors {{ "." static-ds {tag} {algorithm} {kind} "{digest}"; }};\n',
        ]:
            self.use(text)
            self.check("www.bind.org", "secure")
            self.refused("www.forged.org", 6)

    def test_files_of_debian(self):
        for path in ("/usr/share/dns/root.ds", "/usr/share/dns/root.key", "/etc/bind/bind.keys"):
            self.assertIsNone(self.problem(path))
        self.assertRegex(self.problem("/usr/share/dns/root.hints"), r"in its line \d+, expected DS or DNSKEY, found `NS`")

    def test_pending_key_of_unbound_is_not_trusted(self):
        def line(zone, state):
            return f". 86400 IN DNSKEY {world.key(zone).read_text().split(' DNSKEY ')[1].strip()} ;{{id = 1 (ksk)}} ;;state={state} ;;count=0\n"

        self.use("; autotrust trust anchor file\n;;id: . 1\n" + line(".", "2 [  VALID  ]") + line("org.", "1 [ ADDPEND ]"))
        self.check("www.bind.org", "secure")
        self.use(line("org.", "2 [  VALID  ]") + line(".", "1 [ ADDPEND ]"))
        self.refused("www.bind.org", 9)

    def test_anchors_of_other_zones(self):
        def sign_as_parent(response):
            forge(response)
            for n, records in enumerate(response.answer):
                if records.covers == dns.rdatatype.A:
                    signatures = [signature.replace(signer=dns.name.from_text("de.")) for signature in records]
                    response.answer[n] = dns.rrset.from_rdata_list(records.name, 300, signatures)

        anchors = "".join(f"{zone} DS {world.digest(zone)}\n" for zone in (".", "island.de.", "corp."))
        self.use(anchors, f'[rules]\n"corp" = ["{relay.address}"]\n"wild.corp" = ["{UPSTREAM}"]\n')
        self.check("www.island.de", "secure")
        self.check("www.corp", "secure")
        self.check("x.wild.corp", "insecure")
        self.assertRegex(explain("www.island.de"), r"island\.de\. has the keys [\d, ]+, verified by its trust anchor")

        self.tamper(sign_as_parent)
        self.refused("www.island.de", 10)
        self.tamper(strip)
        self.refused("www.corp", 10)

    def test_exempt_domain(self):
        world.configure(relay.address)
        self.refused("www.broken.org", 9)

        world.configure(relay.address, more='dnssec-exempt = ["broken.org"]\n')
        self.check("www.broken.org", "insecure")
        self.check("absent.broken.org", "insecure", "NXDOMAIN")
        self.check("to-broken.forged.org", "insecure")
        self.assertIn("not validated, because of `dnssec-exempt`", explain("www.broken.org"))

        self.refused("to-forged.broken.org", 6)
        self.refused("www.forged.org", 6)


class Pages(Case):
    @classmethod
    def setUpClass(cls):
        world.configure(UPSTREAM)
        cls.club = lab.Club("ourclub", home)
        cls.club.change("set", "ns", "A", Signers.address(1))
        for owner in ("lab", "bare", "hiding"):
            cls.club.change("set", owner, "NS", "ns.ourclub.")

    def anchor(self, owner, digest):
        self.club.change("set", owner, "DS", digest)
        lab.wait_for(lambda: world.ask(f"{owner}.ourclub", "DS").verdict == "secure", "the seal")

    def test_without_a_ds_nothing_is_checked(self):
        self.check("www.lab.ourclub", "insecure")
        self.assertIn(f"www.forged.lab.ourclub. {FORGED}", self.check("www.forged.lab.ourclub", "insecure").records)

    def test_ds_anchors_the_zone_and_those_below(self):
        self.anchor("lab", world.digest("lab.ourclub."))

        # The second answers are cached.
        for zone in ("lab.ourclub", "far.lab.ourclub", "near.lab.ourclub") * 2:
            self.assertEqual(self.check(f"www.{zone}", "secure").records, [f"www.{zone}. 192.0.2.1"])
            for question in (f"x.wild.{zone}", f"www.{zone} MX", f"{zone} DS"):
                self.check(question, "secure")
            self.assertIn("www.bind.org. 192.0.2.1", self.check(f"away.{zone}", "secure").records)
            self.check(f"absent.{zone}", "secure", "NXDOMAIN")
        self.check("www.plain.lab.ourclub", "insecure")

    def test_alias_within_a_zone_keeps_its_verdict(self):
        for zone in ("lab.ourclub", "far.lab.ourclub") * 2:
            self.assertIn(f"www.{zone}. 192.0.2.1", self.check(f"alias.{zone}", "secure").records)
        self.check("alias.plain.lab.ourclub", "insecure")
        self.refused("alias.forged.lab.ourclub", 6)

    def test_forgery_below_the_ds_is_refused(self):
        home.run("cache", "flush")
        # The unchecked referral of this query must not count for the next.
        self.assertIn(f"www.forged.lab.ourclub. {FORGED}", world.ask("www.forged.lab.ourclub", flags="RD CD").records)
        for _ in range(2):
            self.refused("www.forged.lab.ourclub", 6)
        self.assertIn("the signature of www.forged.lab.ourclub. A is wrong", explain("www.forged.lab.ourclub"))

    def test_signed_zone_cannot_pass_as_unsigned(self):
        self.anchor("bare", world.digest("lab.ourclub."))
        self.refused("www.bare.ourclub", 9)

        self.anchor("hiding", world.digest("hiding.ourclub."))
        self.check("www.hiding.ourclub", "secure")
        self.refused("www.sub.hiding.ourclub", 12)

    def test_exemption_and_the_switch_count_here_too(self):
        world.configure(UPSTREAM, more='dnssec-exempt = ["forged.lab.ourclub"]\n')
        self.check("www.forged.lab.ourclub", "insecure")
        self.refused("www.bare.ourclub", 9)

        world.configure(UPSTREAM, validates=False)
        self.check("www.bare.ourclub", "insecure")
        self.check("www.lab.ourclub", "insecure")


lab.main()
