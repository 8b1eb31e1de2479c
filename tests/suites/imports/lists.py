"""Makes hosts files, and settings of dnsmasq, Pi-hole and Unbound from a seed, with every option that can give a name."""

import json
import random

import judge

HOSTS = ["nas", "router", "apps", "wiki.apps", "a.b.apps", "radio1", "cam-1", "git"]
ENDINGS = ["lan", "internal", "home.arpa", "fritz.box"]


class NameList:
    """`lines` has each line of the file, with the names that it concerns. "*" stands for any name.

    `judge` has the files for the program that reads the list, which are the list itself except for Pi-hole.
    A list that is not `is_hard` has nothing that an import may leave out.
    """

    def __init__(self, seed):
        self.chance = random.Random(seed)
        self.page, self.lines, self.judge, self.given = f"z{seed}", [], {}, []
        self.is_hard = self.chance.random() < 0.6
        endings = [*ENDINGS, self.page, ""]
        self.endings = self.chance.sample(endings, self.chance.choice([1, 2, 3]) if self.is_hard else 1)
        self.count = 0

    @property
    def text(self):
        return "".join(line + "\n" for line, _ in self.lines)

    def name(self, host=None):
        return ".".join(filter(None, [host or self.chance.choice(HOSTS), self.chance.choice(self.endings)]))

    def own_name(self):
        """A name that no other line has."""
        self.count += 1
        return self.name(f"own{self.count}" + self.chance.choice(["", ".apps"]))

    def give(self):
        """A name that gets an address."""
        self.given.append(self.name())
        return self.given[-1]

    def target(self):
        strangers = ["pi.hole", self.name()] if self.is_hard else []
        return self.chance.choice([*self.given, *strangers, "www.example.com"])

    def spell(self, name):
        return self.chance.choice([name, name, name, name.upper(), name + "."])

    def address(self, family=None):
        number = self.chance.randint(1, 200)
        if (family or self.chance.choice([4, 4, 6])) == 6:
            return self.chance.choice([f"fd00::{number}", f"FD00:0::{number}"])
        return f"10.0.0.{number}"

    def hard_address(self):
        return self.chance.choice([self.address()] * 6 + (["127.0.0.1", "0.0.0.0", "::", "fe80::1"] if self.is_hard else []))

    def comment(self):
        return self.chance.choice(["", "", "", "  ", " # für später", "\t#address=/x/10.9.9.9"])

    def host_line(self):
        names = [self.give() for _ in range(self.chance.choice([1, 1, 2]))]
        if self.is_hard and self.chance.random() < 0.15:
            names.append(self.chance.choice(["*." + self.name(), "vps.example.com"]))
        return self.chance.choice([" ", "\t", "   "]).join([self.hard_address(), *map(self.spell, names)]), names

    def alias(self):
        names = [self.own_name() for _ in range(self.chance.choice([1, 1, 2]))]
        if self.is_hard and self.chance.random() < 0.15:
            names = ["*." + names[0]]
        return ",".join([*map(self.spell, names), self.spell(self.target())]) + self.chance.choice(["", ",300"]), names

    def host_record(self):
        names = [self.give() for _ in range(self.chance.choice([1, 1, 2]))]
        addresses = [self.hard_address() for _ in range(self.chance.choice([1, 1, 2]))]
        return self.chance.choice([",", ", "]).join([*map(self.spell, names), *addresses]) + self.chance.choice(["", ",60"]), names

    def dnsmasq_line(self):
        chance, name = self.chance, self.name()
        roll = chance.random()
        if roll < 0.3:
            option, (value, names) = "host-record", self.host_record()
        elif roll < 0.45:
            option, (value, names) = "cname", self.alias()
        elif roll < 0.7:
            names = [name, *chance.choice([[], [], [self.name()], self.endings[:1] if self.endings[0] in ("lan", self.page) else []])]
            domains = "/".join(chance.choice(["", "", "", ".", "*."]) + self.spell(name) for name in names)
            option, value = "address", chance.choice(["{}", '"{}"']).format(f"/{domains}/{self.hard_address()}")
        elif roll < 0.8 or not self.is_hard:
            return chance.choice(["", "# address=/old.lan/10.9.9.9", "bogus-priv", "address=/ads.example.com/", "address=/ads.example.net/0.0.0.0"]), []
        else:
            return chance.choice([
                (f"address=/{name}/", [name]), (f"address=/{name}/#", [name]), (f"local=/{name}/", [name]), (f"server=/{name}/127.0.0.1#{judge.DJDNS_PORT}", [name]),
                ("address=/#/10.0.0.250", ["*"]), ("address=/*as.lan/10.0.0.251", ["*"]), (f"txt-record={name},hello", [name]),
                (f"mx-host={name},mail.example.com,10", [name]), (f"srv-host={name},mail.example.com,25", [name]),
                (f"ptr-record={name},nas.lan", [name]), (f"caa-record={name},0,issue,ca.example", [name]), (f"naptr-record={name},1,2,u,sip,x", [name]),
                (f"dns-rr={name},16,026869", [name]), (f"interface-name={name},lo", [name]), (f"dynamic-host={name},0.0.0.8,lo", [name]),
                (f"synth-domain={name},10.0.0.0/24", [name]), (f"dhcp-host=02:00:00:00:00:01,{self.address(4)},printer", []),
                ("addn-hosts=more/hosts", ["*"]), ("hostsdir=more", ["*"]), ("conf-file=other/more.conf", ["*"]), ("conf-dir=other", ["*"]),
                ("dhcp-hostsfile=/dev/null", []), ("localmx", ["*"]), ("selfmx", ["*"]),
            ])  # fmt: skip
        return f"{option}{chance.choice(['=', '=', ' = '])}{value}", names

    def fill(self, make):
        for _ in range(self.chance.randint(2, 9)):
            line, names = make()
            self.lines.append((self.chance.choice(["", "", " ", "\t"]) + line + self.comment(), names))


def hosts(seed):
    file = NameList(seed)
    standard = ["127.0.0.1 localhost", "127.0.1.1 mybox", "::1 localhost ip6-localhost ip6-loopback", "ff02::1 ip6-allnodes", "0.0.0.0 ads.example.com"]
    file.lines += [(line, []) for line in standard if file.chance.random() < 0.5]
    file.fill(file.host_line)
    file.judge = {"hosts": file.text, "settings": ""}
    return file


def dnsmasq(seed):
    file = NameList(seed)
    file.lines += [("no-resolv", []), (f"host-record={file.give()},10.0.0.201", file.given[:])]
    file.fill(file.dnsmasq_line)
    file.judge = {"hosts": "", "settings": file.text}
    return file


def pihole(seed):
    """Pi-hole writes `hosts` to a hosts file, and the other settings as options of its dnsmasq."""
    file = NameList(seed)
    chance, file.judge = file.chance, {"hosts": "", "settings": ""}

    def add(key, make, count, into, option):
        file.lines.append((f"  {key} = [", []))
        for value, names in (make() for _ in range(count)):
            file.lines.append((f"    {json.dumps(value)},", names))
            file.judge[into] += f"{option}{value}\n"
        file.lines.append(("  ] ### CHANGED, default = []", []))

    file.lines += [("# Pi-hole configuration file", []), ("[dns]", []), ('  upstreams = ["192.0.2.53"]', [])]
    if chance.random() < 0.2:
        file.lines.append((f'  hosts = ["10.0.0.201 {file.give()}"]', file.given[:]))
        file.judge["hosts"] = f"10.0.0.201 {file.given[0]}\n"
    else:
        add("hosts", file.host_line, chance.randint(1, 4), "hosts", "")
    add("cnameRecords", file.alias, chance.randint(0, 2), "settings", "cname=")
    value, names = file.host_record() if chance.random() < 0.5 else ("", [])
    file.lines.append((f'  hostRecord = "{value}"', names))
    file.judge["settings"] += value and f"host-record={value}\n"

    file.lines += [("  [dns.cache]", []), ("    size = 10000", []), ("[dhcp]", [])]
    add("hosts", lambda: ("02:00:00:00:00:02,10.0.0.202,lease", []), int(file.is_hard and chance.random() < 0.3), "settings", "dhcp-host=")
    file.lines += [("[misc]", []), ("  etc_dnsmasq_d = false", [])]
    add("dnsmasq_lines", file.dnsmasq_line, chance.randint(0, 4), "settings", "")
    return file


def unbound(seed):
    file = NameList(seed)
    chance, redirected = file.chance, []

    def record(name, kind=None, data=None):
        head = chance.choice(["", "", "IN ", "300 ", "300 IN ", "1h in "])
        if kind is None:
            kind = chance.choice(["A", "A", "A", "AAAA", "TXT", "MX", "SRV", "CAA"])
            data = {
                "A": chance.choice([file.address(4)] * 6 + ["127.0.0.1", "0.0.0.0"] * file.is_hard), "AAAA": file.address(6),
                "TXT": chance.choice(['"room #2"', '"a b" "c"', "two words", r'"a \"b\": c"']), "MX": f"10 {file.spell(file.target())}",
                "SRV": f"0 5 443 {file.spell(file.target())}", "CAA": '0 issue "ca.example"',
            }[kind]  # fmt: skip
            file.given += [name] * (kind == "AAAA" and "*" not in name)
        quote = "'" if '"' in data else chance.choice("\"\"'")
        return f"local-data:{chance.choice([' ', ' ', '', chr(9)])}{quote}{file.spell(name)} {head}{chance.choice([kind, kind.lower()])} {data}{quote}"

    def zone(name, kind):
        return f"local-zone: {chance.choice(['{}', chr(34) + '{}' + chr(34)]).format(file.spell(name))} {kind}"

    def line():
        name, roll = file.name(), chance.random()
        # Unbound refuses other data below the top of a redirect zone.
        guard = [zone(name, "static")] if any(name.endswith("." + top) for top in redirected) else []
        if roll < 0.45:
            return " ".join([*guard, record(name)]), [name]
        if roll < 0.55:
            other = file.name("radio1")
            return f"{record(other)}  {record(other)}", [other]
        if roll < 0.65:
            file.count += 1
            own = file.name(f"own{file.count}")
            return record(own, "CNAME", file.spell(file.target())), [own]
        if roll < 0.78 and not any(name in names or any(it.endswith("." + name) for it in names) for _, names in file.lines):
            redirected.append(name)
            return f"{zone(name, chance.choice(['redirect', 'inform_redirect']))} {record(name)}", [name]
        if roll < 0.84 or not file.is_hard:
            return chance.choice(["", '# local-data: "old.lan A 10.9.9.9"', "do-ip6: no", 'local-zone: "ads.example.com" always_nxdomain']), []
        kind = chance.choice(["static", "transparent", "typetransparent", "refuse", "always_nxdomain", "always_refuse", "always_null", "always_transparent"])
        return chance.choice([
            *[(zone(name, kind), [name])] * 4, (record("*." + name), [name]), (record("vps.example.com"), ["vps.example.com"]),
            (f'local-data-ptr: "10.0.0.9 {name}"', []), ('include: "other/more.unbound"', ["*"]), (record(name, "NS", "ns.example.com."), [name]),
        ])  # fmt: skip

    first = file.name("git")
    file.given.append(first)
    file.lines += [("server:", []), ("  access-control: 127.0.0.0/8 allow", []), (f'  local-data: "{first} A 10.0.0.201"', [first])]
    file.lines.append((f'  local-data-ptr: "10.0.0.201 {first}"', []))
    file.fill(line)
    if chance.random() < 0.2:
        name = file.name("own0")
        file.lines += [("  local-data:", [name]), (f'    "{name} A 10.0.0.203"', [name])]
    if file.is_hard and chance.random() < 0.2:
        name = file.name()
        file.lines += [('  access-control-view: 127.0.0.0/8 "home"', []), ('view: name: "home" view-first: yes', []), (f"  {record(name)}", ["*"])]
    file.judge = {"settings": file.text}
    return file
