"""OpenTofu with the dns provider, and the messages of other updaters, on a claimed name of a public domain."""

import os

import dns.flags
import dns.query
import dns.rcode
import dns.tsig
import dns.update
import lab
from servers import DOMAIN, Knot, Primary, nsupdate, recipe

HOME, TOFU = f"home.{DOMAIN}", os.environ["TOFU"]
RESOURCES = {
    "dns_a_record_set": 'addresses = ["192.0.2.1", "192.0.2.2"]',
    "dns_aaaa_record_set": 'addresses = ["2001:db8::1"]',
    "dns_cname_record": 'cname = "www.example.net."',
    "dns_mx_record_set": 'mx {\npreference = 10\nexchange = "mail.example.net."\n}',
    "dns_ns_record_set": 'nameservers = ["ns.example.net."]',
    "dns_ptr_record": 'ptr = "nas.example.net."',
    "dns_srv_record_set": 'srv {\npriority = 1\nweight = 2\nport = 3\ntarget = "nas.example.net."\n}',
    "dns_txt_record_set": 'txt = ["v=spf1 -all"]',
}


def resource(kind, zone, name, ttl, data):
    return f'resource "{kind}" "it" {{\nzone = "{zone}."\nname = "{name}"\nttl = {ttl}\n{data}\n}}\n'


class Updaters(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.knot = Knot("knot")
        cls.ann = Primary("ann", cls.knot)
        cls.ann.run("page", "join", DOMAIN, cls.ann.found("www 60 A 192.0.2.1\n"), "--replace")
        cls.ann.run("name", "claim", HOME)
        cls.secret = cls.ann.json("name", "secret", HOME)
        cls.knot.follow(cls.ann)
        (cls.ann.folder / ".tofurc").write_text(f'provider_installation {{\nfilesystem_mirror {{\npath = "{TOFU}/plugins"\n}}\n}}\n')
        source = 'terraform {\nrequired_providers {\ndns = { source = "registry.terraform.io/hashicorp/dns" }\n}\n}\n'
        provider = recipe("updates.md", "Use Terraform or OpenTofu").replace("ID", cls.secret["id"]).replace("SECRET", cls.secret["secret"])
        cls.provider = source + provider
        (cls.ann.folder / "provider.tf").write_text(cls.provider.replace('"tcp"', '"udp"'))
        cls.tofu("init")

    @classmethod
    def tofu(cls, *words):
        return cls.ann.execute(f"{TOFU}/bin/tofu", *words, "-no-color", timeout=120).stdout

    def apply(self, *resources):
        (self.ann.folder / "records.tf").write_text("".join(resources))
        self.tofu("apply", "-auto-approve")
        self.assertIn("No changes", self.tofu("plan", "-detailed-exitcode"))

    def test_opentofu_reads_back_what_it_wrote(self):
        for ttl in 300, 3600:
            self.apply(*(resource(kind, HOME, kind.split("_")[1], ttl, data) for kind, data in RESOURCES.items() if "srv" not in kind),
                       resource("dns_srv_record_set", HOME, "_sip._tcp", ttl, RESOURCES["dns_srv_record_set"]))
        self.knot.expect("a.home", "192.0.2.1 192.0.2.2")
        self.knot.expect("mx.home", "10 mail.example.net.", "MX")

    def test_opentofu_with_the_domain_as_zone_and_long_records(self):
        (self.ann.folder / "provider.tf").write_text(self.provider)
        texts = ", ".join(f'"{letter * 250}"' for letter in "abcdefghijkl")
        self.apply(resource("dns_txt_record_set", DOMAIN, "long.home", 900, f"txt = [{texts}]"))
        self.knot.expect("a.home", "NXDOMAIN")
        self.tofu("destroy", "-auto-approve")
        self.knot.expect("long.home", "NXDOMAIN", "TXT")

    def test_long_updates_over_udp(self):
        def send(records, transport):
            message = dns.update.UpdateMessage(HOME, keyring=dns.tsig.Key(self.secret["id"], self.secret["secret"]))
            message.replace("big", 60, "TXT", *(f"{number:0250}" for number in range(records)))
            with self.ann.network():
                response = transport(message, "127.0.0.1", timeout=lab.PATIENCE)
            return dns.rcode.to_text(response.rcode()), response.had_tsig, bool(response.flags & dns.flags.TC)

        self.assertEqual(send(12, dns.query.udp), ("NOERROR", True, False))
        self.assertEqual(send(30, dns.query.udp), ("REFUSED", False, True))
        self.assertEqual(send(30, dns.query.tcp), ("NOERROR", True, False))

    def test_the_root_as_zone(self):
        self.ann.run("name", "claim", "--page", "homelab")
        secret = self.ann.json("name", "secret", "homelab")
        # As in the debug output of ddclient/ddclient#803.
        self.assertEqual(nsupdate(self.ann, secret, "zone .", "update delete nas.homelab A", "update add nas.homelab 600 A 192.0.2.9"), "")
        self.assertEqual(self.ann.execute("dig", "@127.0.0.1", "+short", "nas.homelab").stdout, "192.0.2.9\n")
        self.assertIn("REFUSED", nsupdate(self.ann, secret, "zone .", f"update add {HOME} 600 A 192.0.2.66"))

    def test_dyndns2_skips_a_prefix(self):
        url = f"http://127.0.0.1:8053/nic/update?hostname={HOME}&myip=192.0.2.7,2001:db8:0:100::/56"
        self.assertEqual(self.ann.curl(url, "-u", f"{self.secret['id']}:{self.secret['secret']}").text, "good 192.0.2.7\n")
        self.knot.expect("home", "192.0.2.7")


lab.main()
