"""Each name of a generated list has the same answer in its own program and in djdns, or the import names its line and exits with 1.

A name's local ending becomes the page's name. Names that meet there are one machine if one of them has all records of the others.
A blocked name, and a name that the program would forward, have no records. A loopback address for a public name is a block.
The NS records at the top of a local zone describe Unbound itself, like those at the top of a zone file.
"""

import collections

import dns.name

import judge
import lab
import lists

TYPES = ["A", "AAAA", "TXT", "MX", "SRV", "CAA", "PTR", "NAPTR", "NS"]
DNSMASQ = ["dnsmasq", "-d", f"--port={judge.JUDGE_PORT}", "--no-resolv", "--no-hosts", "--listen-address=127.0.0.1", "--bind-interfaces"]
DNSMASQ += ["--conf-file=settings", "--addn-hosts=hosts"]
UNBOUND = ["unbound", "-d", "-c", "unbound.conf"]
# What the lists refer to.
OTHER_FILES = {
    "more/hosts": "10.0.0.240 radio1.lan\n",
    "other/more.conf": "host-record=nas.lan,10.0.0.241\n",
    "other/more.unbound": '# local-data\n',
    "unbound.conf": f"""server:
    interface: 127.0.0.1@{judge.JUDGE_PORT} username: "" chroot: "" directory: "" pidfile: "" use-syslog: no module-config: "iterator"
    include: "settings"
""",
}


def rename(name, page):
    """The place of a name in the page. None for a public name."""
    text = name.to_text(omit_final_dot=True).lower()
    if text == page:
        return name
    for ending in [page, *lists.ENDINGS]:
        if text.endswith("." + ending):
            return dns.name.from_text(text.removesuffix(ending) + page)
    return None if text.endswith((".com", ".net", ".arpa", ".box")) or text in ("", ".") else dns.name.from_text(f"{text}.{page}")


def fetch_records(client, name, page=None):
    """The records of a name, of all types. With a page, their targets get its ending."""
    records = set()
    for rtype in TYPES:
        for kind, data, _ in judge.ask(client, name, rtype).records:
            for field in ("target", "exchange"):
                if page and hasattr(data, field):
                    data = data.replace(**{field: rename(getattr(data, field), page) or getattr(data, field)})
            if getattr(data, "address", None) not in ("0.0.0.0", "::"):
                records.add((kind, data))
    return records


def drop_ignored(file, name, records):
    """The records that an import has to keep."""
    tops = [(dns.name.from_text(names[0]), "redirect" in line) for line, names in file.lines if "local-zone" in line and names]
    is_zone_top = any(name == top or is_redirect and name.is_subdomain(top) for top, is_redirect in tops)
    is_public = not rename(name, file.page)
    return {(kind, data) for kind, data in records if not (kind == "NS" and is_zone_top or str(data) == "127.0.0.1" and is_public)}


def list_names(file):
    """The names of a list, and the names above them, below them and beside them."""
    names = set()
    for text in {name.removeprefix("*.") for _, named in file.lines for name in named} - {"*"}:
        name = dns.name.from_text(text)
        while name != dns.name.root:
            names.update([name, dns.name.from_text("other", name)])
            name = name.parent()
    # The same names with the list's other endings meet them in the page.
    for place in filter(None, [rename(name, file.page) for name in names]):
        host = place.to_text(omit_final_dot=True).removesuffix(file.page)
        names.update(dns.name.from_text(host + ending) for ending in file.endings if host and host[:-1] not in file.endings)
    # In the page, such an ending stands both for itself and for the name `lan.lan`.
    names -= {dns.name.from_text("lan"), dns.name.from_text("internal")}
    return sorted(name for name in names if rename(name, file.page) or name.to_text() == "vps.example.com.")


class Lists(judge.Test):
    def test_hosts_files(self):
        self.compare_all(lists.hosts, DNSMASQ)

    def test_dnsmasq(self):
        self.compare_all(lists.dnsmasq, DNSMASQ)

    def test_pi_hole(self):
        self.compare_all(lists.pihole, DNSMASQ)

    def test_unbound(self):
        self.compare_all(lists.unbound, UNBOUND)

    def compare_all(self, make, command):
        for seeds in judge.BATCHES:
            with judge.Importer() as importer, judge.connect(judge.DJDNS_PORT) as djdns:
                folder, path = importer.folder / "judge", importer.folder / "files/list"
                for seed in seeds:
                    file = make(seed)
                    for name, text in {**OTHER_FILES, **file.judge}.items():
                        (folder / name).parent.mkdir(exist_ok=True)
                        (folder / name).write_text(text)
                    with judge.serve(folder, *command) as server:
                        if not server:
                            self.counts[f"files that {command[0]} refuses"] += 1
                            continue
                        expected = {name: fetch_records(server, name, file.page) for name in list_names(file)}

                    judge.save(path, file.text, file.chance)
                    code, messages = importer.bring(file.page, path, seed % 10 == 0)
                    if fault := self.compare(file, expected, code, messages, djdns):
                        self.fault(seed, fault, {"list": file.text}, messages)
        self.conclude()

    def compare(self, file, expected, code, messages, djdns):
        lines = judge.named_lines(messages) if code == 1 else set()
        # A list of only blocked names is refused as empty. Its answers are still compared.
        if code == 1 and not (lines and file.is_hard) and "has no records of" not in messages:
            return "the import exits with 1, although it may leave nothing out, or names no line"
        self.counts["files with a named line" if code else "files imported whole"] += 1
        named = {name.removeprefix("*.") for number in lines for name in file.lines[number - 1][1]}

        def is_named(name):
            return "*" in named or any(name.is_subdomain(dns.name.from_text(text)) for text in named)

        # Each page has an NS record of its own.
        own = {record[:2] for record in judge.ask(djdns, dns.name.from_text(file.page), "NS").records}
        places = collections.defaultdict(list)
        for name in expected:
            places[rename(name, file.page)].append(name)
        for place, names in places.items():
            found = fetch_records(djdns, place) - own if place else set()
            unnamed = [name for name in names if not is_named(name)]
            is_from_the_list = len(unnamed) < len(names) or any(drop_ignored(file, name, expected[name]) == found for name in names)
            for name in unnamed:
                if not (drop_ignored(file, name, expected[name]) <= found and is_from_the_list):
                    return f"{name} has {expected[name]}, and {place} has {found}"
                self.counts["equal answers with records"] += bool(found)
        return None


lab.main()
