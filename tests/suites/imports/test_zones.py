"""Each name of a generated zone file has the same answer in BIND and in djdns, or the import names its line and exits with 1.

djdns differs from BIND on purpose in the SOA and NS records at the top, and in the TTL of records that have several. Without `$TTL`, the
records after those inherit that difference. A later import has short TTLs until it is final.
"""

import re

import dns.name

import judge
import lab
import zones

OPTIONS = f"""options {{
    listen-on port {judge.JUDGE_PORT} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }}; pid-file none; session-keyfile none;
    recursion no; notify no; dnssec-validation no; minimal-responses yes; check-names primary ignore; check-integrity no;
}};
controls {{ }};
"""


def list_questions(zone):
    """Each name with each type. The names beside it, above it and below it show what wildcards, aliases and delegations do."""
    top = dns.name.from_text(zone.page)
    for name in sorted(map(dns.name.from_text, zone.names)):
        yield from ((name, rtype) for rtype in zones.TYPES)
        for other in [dns.name.from_text("other", name), *([] if name == top else [name.parent(), dns.name.from_text("other", name.parent())])]:
            yield from ((other, rtype) for rtype in ("A", "TXT"))


class Zones(judge.Test):
    def test_bind_and_djdns_agree(self):
        for seeds in judge.BATCHES:
            with judge.Importer() as importer:
                self.compare_batch(importer, {seed: zones.Zone(seed) for seed in seeds})
        self.conclude()

    def test_an_included_path_has_to_mean_one_file(self):
        with judge.Importer() as importer, judge.connect(judge.DJDNS_PORT) as djdns:
            folder = importer.folder / "files"
            (folder / "hosts").mkdir()
            (folder / "main.zone").write_text("$INCLUDE hosts/all.inc\n")
            (folder / "hosts/all.inc").write_text("$INCLUDE my\\ lab.inc\n")
            # Knot finds this file, and BIND the next one.
            (folder / "hosts/my lab.inc").write_text("scope A 192.0.2.30\n")
            self.assertEqual(importer.bring("first", folder / "main.zone", True)[0], 0)
            self.assertTrue(judge.ask(djdns, dns.name.from_text("scope.first"), "A").records)

            (folder / "my\\ lab.inc").write_text("scope A 192.0.2.31\n")
            code, messages = importer.bring("second", folder / "main.zone", True)
            self.assertEqual(code, 1)
            self.assertIn("all.inc, line 1: `my\\ lab.inc` is not included: it can mean two files, my\\ lab.inc and hosts/my lab.inc", messages)

    def compare_batch(self, importer, batch):
        folder = importer.folder / "judge"
        for zone in batch.values():
            for path, text in zone.files.items():
                (folder / path).parent.mkdir(parents=True, exist_ok=True)
                (folder / path).write_text(text)
                judge.save(importer.folder / "files" / path, text, zone.chance)
        listed = "".join(f'zone "{zone.page}" {{ type primary; file "{zone.main}"; }};\n' for zone in batch.values())
        (folder / "named.conf").write_text(OPTIONS + listed)

        def has_loaded():
            return "all zones loaded" in (folder / "log").read_text()

        with judge.serve(folder, "named", "-g", "-n", "1", "-c", "named.conf", is_ready=has_loaded) as bind, judge.connect(judge.DJDNS_PORT) as djdns:
            self.assertTrue(bind, (folder / "log").read_text())
            for seed, zone in batch.items():
                if judge.ask(bind, dns.name.from_text(zone.page), "SOA").rcode == judge.SERVFAIL:
                    self.counts["files that BIND refuses"] += 1
                    continue
                is_later = seed % 10 == 0
                code, messages = importer.bring(zone.page, importer.folder / "files" / zone.main, is_later)
                if fault := self.compare(zone, code, messages, bind, djdns, is_later):
                    self.fault(seed, fault, zone.files, messages)

    def compare(self, zone, code, messages, bind, djdns, is_later):
        if code == 1:
            if not judge.named_lines(messages) & {number for _, number in zone.hard}:
                return "the import exits with 1, and names no line that it may leave out"
            self.counts["files with a named line"] += 1
            if re.search(r"line \d+.*, column \d+: ", messages):
                return None
        else:
            self.counts["files imported whole"] += 1

        for name, rtype in dict.fromkeys(list_questions(zone)):
            expected, found = judge.ask(bind, name, rtype), judge.ask(djdns, name, rtype)
            if expected != found and (is_later or re.search(f"{rtype if zone.has_default_ttl else ''} at `.*` has TTLs from", messages)):
                expected, found = ((answer.rcode, {record[:2] for record in answer.records}) for answer in (expected, found))
            if expected != found:
                return f"{name} {rtype}: BIND has {expected}, and djdns {found}"
            self.counts["equal answers with records"] += bool(found[1])
        return None


lab.main()
