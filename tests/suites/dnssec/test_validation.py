"""`dnssec = true` beside validating Unbound, and with upstreams and clocks that are wrong."""

import glob
import re
import signal
import time

import dns.rcode
import dns.rdatatype
import dns.rrset

import lab
from hierarchy import FORGED, UNBOUND, UPSTREAM, Hierarchy, Relay, forge, strip

# Relative to each zone.
QUESTIONS = """www A; www AAAA; www TXT; www CAA; www HTTPS; www TYPE65280; www DS; www DNSKEY; @ MX; @ SOA; @ NS; @ DS; @ DNSKEY; @ TXT;
    _sip._tcp SRV; absent A; a.b.absent A; below.www A; empty A; b.empty A; x.wild A; y.x.wild A; x.wild TXT; *.wild A; real.wild A;
    x.real.wild A; x.aliases A; x.aliases AAAA; alias A; alias AAAA; alias CNAME; dangling A; to-signed A; to-absent A; to-unsigned A;
    to-unsigned-absent A; to-forged A; www.tree A; absent.tree A; tree DNAME; deep A"""


def setUpModule():
    global home, world
    home = lab.Home("ann", serve=None)
    world = Hierarchy(home)


def status():
    return " ".join(home.execute("djdns", "status", check=False).stdout.split())


class SameVerdicts(lab.Test):
    @classmethod
    def setUpClass(cls):
        world.configure(UPSTREAM)

    def differences(self, zone, questions=QUESTIONS):
        found = []
        for owner, rtype in map(str.split, questions.split(";")):
            name = zone if owner == "@" else f"{owner}.{zone.lstrip('.')}"
            ours, theirs = world.ask(name, rtype), world.ask(name, rtype, UNBOUND)
            if (ours.verdict, ours.rcode, ours.records) != (theirs.verdict, theirs.rcode, theirs.records):
                found.append(f"{name} {rtype}: " + " against ".join(f"{it.verdict} {it.rcode} {it.records} {it.errors}" for it in (ours, theirs)))
        return found

    def test_every_zone_has_the_verdicts_of_unbound(self):
        # The demonstration answers the other types of the root.
        found = self.differences(".", "@ SOA; @ NS; @ DNSKEY; absent A; a.b.absent A")
        found += [difference for zone in world.zones if zone != "." for difference in self.differences(zone)]
        self.assertFalse(found, "\n" + "\n".join(found))

    def test_verdicts_and_reasons(self):
        for name, verdict, code in [
            ("www.nsec.org", "secure", None),
            ("absent.nsec3.org", "secure", None),
            ("www.optout.org", "secure", None),
            ("absent.optout.org", "insecure", None),
            ("www.unsigned.org", "insecure", None),
            ("www.forged.org", "bogus", 6),
            ("www.expired.org", "bogus", 7),
            ("www.early.org", "bogus", 8),
            ("www.wrong-ds.org", "bogus", 9),
            ("www.no-signatures.org", "bogus", 10),
            ("absent.no-proofs.org", "bogus", 12),
        ]:
            # The second answer is cached.
            for response in (world.ask(name), world.ask(name)):
                self.assertEqual((response.verdict, [code for code, _ in response.errors]), (verdict, [code] if code else []), name)
        self.assertEqual(world.ask("www.forged.org").errors[0][1], "DNSSEC validation failed: the signature of www.forged.org. A is wrong")

    def test_flags_of_the_client(self):
        self.assertEqual(world.ask("www.nsec.org", flags="RD").verdict, "insecure")
        self.assertEqual(world.ask("absent.nsec.org").types, {"SOA"})
        signed = world.ask("absent.nsec.org", flags="RD", signatures=True)
        self.assertEqual((signed.verdict, signed.types), ("secure", {"SOA", "NSEC", "RRSIG"}))
        unchecked = world.ask("www.forged.org", flags="RD AD CD")
        self.assertEqual(unchecked.verdict, "insecure")
        self.assertIn(f"www.forged.org. {FORGED}", unchecked.records)
        self.assertEqual(world.ask("www.forged.org").verdict, "bogus")

    def test_a_validator_behind_djdns_gets_all_proofs(self):
        world.unbound("127.0.0.12", f'trust-anchor-file: "{world.anchor}"\nforward-zone:\nname: "."\nforward-addr: 127.0.0.1')
        for name in ("www.nsec.org", "absent.nsec3.org", "x.wild.nsec.org", "www.tree.nsec3.org"):
            self.assertEqual(world.ask(name, server="127.0.0.12").verdict, "secure", name)

    def test_key_rollovers(self):
        zone, steps = world.zones["roll.net."], iter(range(100))

        def step(verdict="secure", **keys):
            vars(zone).update(keys)
            world.publish(zone)
            # The TTL is one second, in the upstream and in each validator.
            time.sleep(3)
            name = f"step{next(steps)}.wild"
            self.assertFalse(self.differences(zone.name, f"{name} A; @ DNSKEY"))
            self.assertEqual(world.ask(f"{name}.roll.net").verdict, verdict)

        ksk, zsk = zone.published
        new_ksk, new_zsk = world.new_key(zone, "-f", "KSK"), world.new_key(zone)
        step(published=[ksk, zsk, new_zsk])
        step(signing=[ksk, new_zsk])
        step(published=[ksk, new_ksk, new_zsk], signing=[ksk, new_ksk, new_zsk])
        step(delegated=[new_ksk])
        step(published=[new_ksk, new_zsk], signing=[new_ksk, new_zsk])
        # The operator forgets the DS record.
        step("bogus", published=[ksk, zsk], signing=[ksk, zsk])

    def test_cached_keys_are_fetched_again_for_an_unknown_key(self):
        zone = world.zones["sudden.net."]
        self.assertEqual(world.ask("before.wild.sudden.net").verdict, "secure")
        zone.published = zone.signing = [zone.delegated[0], world.new_key(zone)]
        world.publish(zone)
        world.start_upstream()
        time.sleep(1)
        self.assertEqual(world.ask("after.wild.sudden.net").verdict, "secure")

    def test_explain_shows_the_chain(self):
        explain = lambda name: " ".join(home.execute("djdns", "explain", name, check=False).stdout.split())
        tag = world.zones["nsec.org."].delegated[0].rsplit("+")[-1].lstrip("0")
        self.assertRegex(explain("www.nsec.org"), rf"secure, .* root zone .* org\. has .* nsec\.org\. has the keys [\d, ]*{tag}")
        self.assertRegex(explain("www.unsigned.org"), r"insecure, .* unsigned\.org\. is unsigned, as proved by org\.")
        self.assertRegex(explain("www.expired.org"), r"bogus, .* the signature of expired\.org\. DNSKEY has expired")
        self.assertNotIn("DNSSEC", status())
        self.assertNotIn("expired.org", home.log.read_text())

    def test_a_new_name_costs_one_query(self):
        relay = Relay(home, "127.0.0.20")
        world.configure(relay.address)
        for name in ("wild.nsec.org.", "absent.nsec3.org.", "a.b.wild.unsigned.org."):
            world.ask(f"first.{name}")
            # The relay takes queries in turn. After this response it has counted every retry for the first name's keys.
            world.ask("www.unsigned.org", server=relay.address)
            relay.asked.clear()
            self.assertNotEqual(world.ask(f"new.{name}").verdict, "bogus")
            self.assertEqual(relay.asked, {(f"new.{name}", "A"): 1})


class WrongUpstreams(lab.Test):
    def test_another_upstream_has_the_true_answer(self):
        forger = Relay(home, "127.0.0.21", forge)
        slow = Relay(home, "127.0.0.22", lambda response: time.sleep(0.02))
        world.configure(forger.address, slow.address)

        # On a busy machine the forger's first response can be the slower one. It is then measured again after 50 answers.
        for n in range(60):
            response = world.ask(f"n{n}.wild.nsec.org")
            self.assertEqual((response.verdict, response.records), ("secure", [f"n{n}.wild.nsec.org. 192.0.2.4"]))
        self.assertTrue(any(name.endswith("wild.nsec.org.") for name, _ in forger.asked))

    def test_signed_zone_cannot_be_passed_off_as_unsigned(self):
        def with_proof_of(other):
            def change(response):
                question = response.question[0]
                if question.rdtype == dns.rdatatype.DS and question.name.to_text().lower() in signed:
                    response.answer, response.authority = [], proofs[other]
                elif question.rdtype == dns.rdatatype.A:
                    forge(response)
                    strip(response)

            return change

        signed = ("nsec.org.", "sha1.com.", "sha512.net.")
        proofs = {top: world.ask(f"unsigned.{top}", "DS", UPSTREAM, signatures=True).message.authority for top in ("org", "com", "net")}
        relay = Relay(home, "127.0.0.23")
        world.configure(relay.address)
        for zone in signed:
            relay.change = with_proof_of(zone.split(".")[1])
            self.assertEqual(world.ask(f"www.{zone}").verdict, "bogus", zone)

    def test_status_names_an_upstream_that_strips_signatures(self):
        router = Relay(home, "127.0.0.24", strip)
        world.configure(router.address, UPSTREAM)
        lab.wait_for(lambda: f"{router.address} strips DNSSEC signatures" in status(), "the problem")
        self.assertNotIn(f"{UPSTREAM} strips", status())
        self.assertEqual(world.ask("www.nsec.org").verdict, "secure")
        world.configure(router.address)
        self.assertEqual([code for code, _ in world.ask("www.nsec.org").errors], [10])
        router.change = lambda response: None
        lab.wait_for(lambda: world.ask("www.nsec3.org").verdict == "secure", "signatures")
        self.assertNotIn("strips", status())

    def test_private_names_rules_and_pages_keep_working(self):
        def own_names(response):
            name = response.question[0].name
            if re.search(r"(lan|fritz\.box|home\.arpa|corp\.nsec\.org|intern\.nsec\.org)\.$", name.to_text().lower()):
                response.set_rcode(dns.rcode.NOERROR)
                response.answer, response.authority = [dns.rrset.from_text(name, 60, "IN", "A", "192.168.1.9")], []

        router = Relay(home, "127.0.0.25", own_names)
        rules = "".join(f'"{domain}" = ["{router.address}"]\n' for domain in ("corp.nsec.org", "home.arpa", "expired.org"))
        world.configure(router.address, more=f"[rules]\n{rules}")
        for name in ("nas.lan", "nas.fritz.box", "nas.home.arpa", "nas.corp.nsec.org"):
            response = world.ask(name)
            self.assertEqual((response.verdict, response.records), ("insecure", [f"{name}. 192.168.1.9"]))
        self.assertEqual(world.ask("nas.intern.nsec.org").verdict, "bogus")
        self.assertEqual(world.ask("www.expired.org").verdict, "insecure")
        club = lab.Club("ourclub", home)
        for target, verdict in [("nsec", "secure"), ("unsigned", "insecure"), ("forged", "bogus")]:
            club.change("set", target, "CNAME", f"www.{target}.org.")
            lab.wait_for(lambda: world.ask(f"{target}.ourclub", "CNAME").verdict == "secure", "the seal")
            self.assertEqual(world.ask(f"{target}.ourclub").verdict, verdict, target)

    def test_only_time_servers_resolve_with_a_wrong_clock(self):
        clock = home.folder / "clock"
        clock.write_text("-400d")
        (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        faked = {"LD_PRELOAD": library, "FAKETIME_TIMESTAMP_FILE": str(clock), "FAKETIME_NO_CACHE": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        before, home.environment = home.environment, {**home.environment, **faked}
        try:
            world.configure(UPSTREAM)
        finally:
            home.environment = before
        self.assertEqual([code for code, _ in world.ask("www.ntp.org").errors], [8])
        server = world.ask("0.debian.pool.ntp.org")
        self.assertEqual((server.verdict, server.records), ("insecure", ["0.debian.pool.ntp.org. 192.0.2.123"]))
        self.assertLessEqual(server.message.answer[0].ttl, 60)
        self.assertIn("Check this machine's clock", status())
        clock.write_text("+0")
        lab.wait_for(lambda: world.ask("www.ntp.org").verdict == "secure", "the right clock")
        self.assertNotIn("DNSSEC", status())

    def test_reload_turns_validation_on(self):
        world.configure(UPSTREAM, validates=False)
        self.assertEqual(world.ask("www.forged.org").verdict, "insecure")
        file = home.folder / ".config/djdns/djdns.toml"
        file.write_text(file.read_text().replace("dnssec = false", "dnssec = true"))
        home.daemon.send_signal(signal.SIGHUP)
        lab.wait_for(lambda: world.ask("www.forged.org").verdict == "bogus", "the reload")
        # Debian's file has the keys of the public root.
        file.write_text(file.read_text().replace(str(world.anchor), "/usr/share/dns/root.key"))
        home.daemon.send_signal(signal.SIGHUP)
        lab.wait_for(lambda: "no key of the root zone matches the trust anchor" in status(), "the problem")
        file.write_text(file.read_text().replace("root.key", "root.hints"))
        self.assertIn("line 4: the trust anchor file", " ".join(home.execute("djdns", "config", "check", check=False).stderr.split()))


class WithoutValidation(lab.Test):
    def test_no_upstream_overrules_a_verdict(self):
        slow = Relay(home, "127.0.0.26", lambda response: time.sleep(0.2))
        # Unbound gives its reason only for an answer that it has not cached.
        world.unbound("127.0.0.13", f'trust-anchor-file: "{world.anchor}"\nede: yes\nforward-zone:\nname: "."\nforward-addr: {UPSTREAM}')
        world.configure("127.0.0.13", slow.address, validates=False)
        self.assertEqual(world.ask("www.nsec.org").verdict, "secure")
        for _ in range(2):
            ((code, text),) = world.ask("www.forged.org").errors
            self.assertEqual(code, 6)
            self.assertIn("DNSSEC validation failed at 127.0.0.13", text)
        self.assertNotIn("127.0.0.13", status())

    def test_root_servers_are_the_public_ones(self):
        world.configure(UPSTREAM, validates=False)
        self.assertEqual(world.ask(".", "NS").records, [". ns.root."])
        self.assertIn("mail.root.", world.ask(".", "SOA").records[0])
        lab.Club(".", home)
        self.assertEqual(world.ask(".", "NS").records, [". localhost."])


lab.main()
