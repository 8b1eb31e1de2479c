"""Makes zone files for BIND from a seed, with every directive, quoting and nesting."""

import random

LABELS = ["www", "Mail", "nas", "a", "b", "lab", "_sip._tcp", "x-1", "10", "in", "mx", r"dot\.ted", r"sp\032ace", r"\$price", r"gr\195\188n"]
TYPES = ["A", "AAAA", "MX", "TXT", "SRV", "CAA", "PTR", "HTTPS", "NAPTR", "SSHFP", "HINFO", "TYPE65300"]
TEXTS = [
    "plain", '"two words"', '"a;b (c)"', r'"a \"quote\""', r"back\\slash", r'"\065\066"', r"semi\;colon", '""', '"v=spf1 mx -all"', '"a""b"',
    '"Grüße"', r"sp\ ace", '"$5 @ noon"', "$x", "@", '"tab\there"', '"' + "k" * 255 + '"', r'"\#"', "#hash",
]  # fmt: skip
TTLS = ["60", "300", "0", "1h", "1H30m", "2d", "1w", "86400"]
# The data of $GENERATE, which BIND takes as one word.
TEMPLATES = [
    ("A", "192.0.2.$"), ("A", '"192.0.2.${10}"'), ("AAAA", "2001:db8::${0,4,x}"), ("MX", '"10 relay$"'), ("MX", '"$ Mail"'), ("SRV", '"0 $ 80 @"'),
    ("TXT", r'"\"v=spf1 ip4:192.0.2.$ -all\""'), ("TXT", '"two $ words"'), ("TXT", "n${0,3,o}$$"), ("TXT", r'"\"a;$\" b\\c \$"'),
    ("TXT", '"( $ x ) ; y"'), ("PTR", "host${-1,2,d}.example.com."), ("PTR", "${0,3,n}.${250,0,N}.x"), ("CAA", r'"0 issue \"ca$.example\""'),
    ("TXT", "${+7,2,X}"),
]  # fmt: skip
# BIND loads these lines. djdns may refuse them, or leave them out, by their numbers.
HARD_LINES = ['odd TXT a"b c"d', "$DATE 20270101000000", "$GENERATE 1-2 neg$ TXT ${-5}", 'odd TXT "a\\\nb"', "$GENERATE 1-3/2x odd$ A 192.0.2.$"]


class Zone:
    """`files` has the text of each file by its path from BIND's folder, and `names` has the names worth asking for, as text."""

    def __init__(self, seed):
        self.chance = random.Random(seed)
        self.page, self.files, self.names = f"z{seed}", {}, set()
        self.main = f"{self.page}.zone"
        # Each file's name and line number that djdns may refuse or leave out.
        self.hard = set()
        self.is_hard = self.chance.random() < 0.2
        self.count = 0

        pick, top = self.chance.choice, self.page + "."
        soa = pick(["SOA ns admin 1 2 3 4 500", "SOA ns admin (\n 1 ; serial\n 2h 3 4\n 500 )"])
        lines = pick([[], [f"$ORIGIN {top}"], ["; Zone für das Büro"]]) + pick([[], ["$TTL 1h"], ["$ttl 120"]])
        self.has_default_ttl = any(line.upper().startswith("$TTL") for line in lines)
        lines += [f"{pick(['@', top, top.upper()])} {pick(['', 'IN ', '700 ', 'IN 1d '])}{soa}", " NS ns.example.com."]
        self.write(self.main, lines, top, top, 0)

    def write(self, path, lines, origin, owner, depth):
        """Fills a file. `owner` is the name that an indented record would get, or None if that could conflict with an alias."""
        chance, top = self.chance, self.page + "."
        for _ in range(chance.randint(3, 12) if depth == 0 else chance.randint(1, 5)):
            number = sum(1 + line.count("\n") for line in lines) + 1
            self.count += 1
            roll = chance.random()
            if roll < 0.07:
                text, origin = chance.choice([(top, top), ("sub", f"sub.{origin}"), (f"Lab.{top}", f"lab.{top}"), ("@", origin)])
                lines.append(f"{self.case('$ORIGIN')} {text}{self.comment()}")
            elif roll < 0.12:
                lines.append(f"{self.case('$TTL')} {chance.choice(TTLS)}{self.comment()}")
            elif roll < 0.27:
                lines.append(self.generate(origin))
            elif roll < 0.39 and depth < 3:
                lines.append(self.include(origin, owner, depth))
            elif roll < 0.43:
                lines.append(chance.choice(["", "  ", "; $INCLUDE nothing", '\t; a "comment (']))
            elif roll < 0.49:
                kind, data = chance.choice([("CNAME", self.target()), ("CNAME", "www.example.com."), ("NS", "ns.example.com."), ("DNAME", "example.com.")])
                lines.append(self.record(f"own{self.count}", kind, data))
                self.names.add(f"own{self.count}.{origin}")
                owner = None
            elif roll < 0.55 and self.is_hard:
                self.hard.add((path, number))
                lines.append(chance.choice([*HARD_LINES, "out.example.com. 45 A 192.0.2.1", "out.example.com. A 192.0.2.1"]))
                self.names.update(f"{label}.{origin}" for label in ("odd", "odd1", "neg1"))
                owner = None
            else:
                text = ""
                if owner is None or chance.random() < 0.65:
                    label = chance.choice([*LABELS, "*", "*.lab", "a.b"])
                    forms = [(label, f"{label}.{origin}"), (f'"{label}"', f"{label}.{origin}"), (f"{label}.{top}", f"{label}.{top}"), ("@", origin)]
                    text, owner = chance.choices(forms, [8, 1, 2, 1])[0]
                self.names.add(owner)
                kind = chance.choice([*TYPES, "A", "A", "TXT", "TXT", "MX"])
                lines.append(self.record(text, kind, self.data(kind)))
        self.files[path] = "".join(line + "\n" for line in lines)

    def include(self, origin, owner, depth):
        chance = self.chance
        name = chance.choice(["part", "two words", r"back\ slash", "grün", 'qu"ote']) + f"-{self.page}-{self.count}.inc"
        path = chance.choice(["", "hosts/", "hosts/deep/"]) + name
        text, inner = chance.choice([("", origin), ("", origin), (" inc", f"inc.{origin}"), (f" Lab.{self.page}.", f"lab.{self.page}.")])
        self.write(path, [], inner, owner, depth + 1)

        written = chance.choice(["", "./"]) + path.replace('"', r"\"")
        if "two words" in name or '"' in name or chance.random() < 0.3:
            written = f'"{written}"'
        return f"{self.case('$INCLUDE')} {written}{text}{self.comment()}"

    def generate(self, origin):
        chance = self.chance
        first = chance.randint(1, 20)
        numbers = range(first, first + chance.randint(1, 3), chance.choice([1, 1, 2]))
        span = f"{first}-{numbers.stop - 1}" + (f"/{numbers.step}" if numbers.step > 1 else "")
        text, spell = chance.choice([("g$", "g{}".format), ("h${0,3}.lab", "h{:03}.lab".format), ("$.${1,0,x}", lambda n: f"{n}.{n + 1:x}"), ("www", "www".format)])
        self.names.update(f"{spell(number)}.{origin}" for number in numbers)
        kind, data = chance.choice(TEMPLATES)
        return " ".join(filter(None, [self.case("$GENERATE"), span, text, self.ttl_and_class(), self.case(kind), data])) + self.comment()

    def record(self, owner, kind, data):
        chance = self.chance
        if chance.random() < 0.15:
            data = f"({chance.choice([' ', chr(10), ' ; open (' + chr(10) + ' '])}{data}{chance.choice(['', ' ', chr(10)])})"
        words = filter(None, [self.ttl_and_class(), self.case(kind), data])
        return owner + "".join(chance.choice([" ", " ", "\t", "   "]) + word for word in words) + self.comment()

    def data(self, kind):
        pick, number = self.chance.choice, self.chance.randint(1, 9)
        return {
            "A": lambda: pick([f"192.0.2.{number}", f"192.0.2.{number}", rf"\# 4 c000020{number}"]),
            "AAAA": lambda: pick([f"2001:DB8::{number}", f"::ffff:192.0.2.{number}"]),
            "MX": lambda: f"{pick([0, 10, 65, 97])} {self.target()}",
            "TXT": lambda: " ".join(pick(TEXTS) for _ in range(pick([1, 1, 2]))),
            "SRV": lambda: f"0 {number} 443 {pick([self.target(), '.'])}",
            "CAA": lambda: pick(['0 issue "ca.example; id=1"', "128 issuewild ca.example", '0 iodef ""']),
            "PTR": self.target,
            "HTTPS": lambda: pick(['1 . alpn="h2,h3" port=8443', "1 . alpn=h2 ipv4hint=192.0.2.1,192.0.2.2", "0 cdn.example.com."]),
            "NAPTR": lambda: rf'{number} 10 "u" "E2U+sip" "!^(.*)$!sip:\\1@example.com!" .',
            "SSHFP": lambda: f"4 1 {'AB' * 10} {'0c' * 10}",
            "HINFO": lambda: pick(['"Intel x86" Linux', 'a "b c"']),
            "TYPE65300": lambda: pick([r"\# 0", r"\# 3 01 0203"]),
        }[kind]()

    def target(self):
        return self.chance.choice(["www", "WWW", "Mail", "mail", "@", f"nas.{self.page}.", "MX.Example.COM."])

    def ttl_and_class(self):
        words = [self.chance.choice([*TTLS, *[""] * 16]), self.chance.choice(["", "", "IN", "in", "CLASS1"])]
        self.chance.shuffle(words)
        return " ".join(filter(None, words))

    def case(self, word):
        return self.chance.choice([word, word, word.lower()])

    def comment(self):
        return self.chance.choice(["", "", "", "", " ", " ; a note", ' ;"'])
