"""Claimed names on one machine: a whole page, local addresses, restarts, backups and taking a name back."""

import pathlib
import tarfile

import lab
from updaters import Secret


def addresses(home, name):
    answers = (home.json("resolve", name, rtype, "--offline", check=False) for rtype in ("A", "AAAA"))
    return [record["data"] for answer in answers for record in answer["answers"]]


def move(home, old, new):
    home.execute("sh", "-ec", f"""ip address delete {old}/24 dev eth0; ip address add {new}/24 dev eth0
                                  ip route replace default via 192.168.1.254""")


class OneMachine(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home = lab.Home("ann", "filter")

    def refusal(self, *words):
        done = self.home.execute("djdns", *words, check=False)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stderr

    def expect(self, name, *expected):
        lab.wait_for(lambda: addresses(self.home, name) == list(expected), f"{expected} at {name}", seconds=20)

    def test_a_whole_page_has_only_its_name_key(self):
        claimed = self.home.json("name", "claim", "--page", "homelab")
        roster = self.home.json("page", "show", "homelab")["roster"]
        self.assertEqual([seat["key"] for seat in roster], [claimed["key"]])
        self.assertEqual(self.home.run("name", "claim", "--page", "homelab"), claimed["page_id"])
        self.assertTrue(self.home.run("page", "invite", "homelab").startswith("DJDNS:HOMELAB/"))
        self.assertRegex(self.home.run("status"), r"(?m)^homelab  claimed by this machine.*\n(?! )")
        self.assertIn("homelab  1 member", self.home.run("status", "--details"))

    def test_local_addresses_are_followed(self):
        self.assertIn("192.168.1.1", self.home.run("name", "follow", "nas.homelab", "--lan"))
        move(self.home, "192.168.1.1", "192.168.1.2")
        self.home.execute("ip", "address", "add", "fd00::2/64", "dev", "eth0")
        self.expect("nas.homelab", "192.168.1.2", "fd00::2")

    def test_a_router_cannot_update_a_followed_name(self):
        secret = Secret(self.home, "nas.homelab")
        self.assertEqual(secret.dyndns("hostname=nas.homelab&myip=192.0.2.1").text.strip(), "nohost")
        self.assertEqual(secret.nsupdate("update delete nas.homelab. AAAA"), "REFUSED")
        self.assertEqual(secret.nsupdate("update add nas.homelab. 60 TXT other"), "NOERROR")

    def test_following_survives_a_restart(self):
        self.home.stop()
        move(self.home, "192.168.1.2", "192.168.1.3")
        self.home.start()
        self.expect("nas.homelab", "192.168.1.3", "fd00::2")

    def test_following_stops(self):
        self.home.run("name", "follow", "nas.homelab", "--stop")
        self.home.run("name", "follow", "pc.homelab", "--lan")
        move(self.home, "192.168.1.3", "192.168.1.4")
        self.expect("pc.homelab", "192.168.1.4", "fd00::2")
        self.expect("nas.homelab", "192.168.1.3", "fd00::2")

    def test_a_followed_alias_is_reported(self):
        self.home.run("name", "follow", "tv.homelab", "--lan")
        commands = "update delete tv.homelab.", "update add tv.homelab. 60 CNAME pc.homelab."
        self.assertEqual(Secret(self.home, "tv.homelab").nsupdate(*commands), "NOERROR")
        move(self.home, "192.168.1.4", "192.168.1.5")
        lab.wait_for(lambda: "has a CNAME record" in "\n".join(self.home.json("status")["notices"]), "the notice")
        self.home.run("name", "follow", "tv.homelab", "--stop")

    def test_mistakes_are_explained(self):
        self.assertIn("has not claimed", self.refusal("name", "follow", "elsewhere"))
        self.assertIn("does not follow", self.refusal("name", "follow", "nas.homelab", "--stop"))
        self.assertIn("needs no claim", self.refusal("name", "claim", "nas.homelab"))
        self.assertIn("directly below a page", self.refusal("name", "claim", "home.nowhere"))
        self.assertIn("--page", self.refusal("name", "claim", "toplevel"))
        self.assertIn("--yes", self.refusal("name", "release", "homelab"))
        self.assertIn("`djdns propose mylab unlink desktop`", self.refusal("name", "release", "desktop.mylab"))
        self.assertIn("name release", self.refusal("page", "forget", "homelab", "--yes"))
        self.assertEqual([claimed["name"] for claimed in self.home.json("name", "list")], ["homelab."])

    def test_a_claim_keeps_the_records_and_can_be_taken_back(self):
        club = lab.Club("club", self.home)
        club.change("set", "www", "A", "192.0.2.80")
        self.assertEqual(self.home.json("name", "claim", "www.club")["state"], "granted")
        self.expect("www.club", "192.0.2.80")
        club.change("unlink", "www")
        self.expect("www.club")
        self.assertIn("not granted", self.home.run("name", "list"))
        self.assertEqual(self.home.json("name", "claim", "www.club")["state"], "granted")
        self.assertTrue(self.home.json("name", "release", "www.club", "--yes")["proposal"])
        lab.wait_for(lambda: "PAGE" not in self.home.run("page", "export", "club"), "the end of the link")

    def test_only_a_backup_with_keys_has_name_keys(self):
        for options, expected in ((["--keys"], True), (["--no-keys"], False)):
            file = self.home.folder / f"backup-{expected}.tar"
            self.home.run("backup", file, *options)
            self.assertEqual(any(name.endswith("name-keys") for name in tarfile.open(file).getnames()), expected)
        keys = pathlib.Path(self.home.json("status")["data_dir"]) / "name-keys"
        self.assertEqual(keys.stat().st_mode & 0o777, 0o600)

    def test_a_restored_name_moves_on_request(self):
        self.home.stop()
        new = lab.Home("new", "filter", serve=None)
        new.run("restore", self.home.folder / "backup-True.tar")
        new.start()
        self.assertIn("another node seals its page", "\n".join(new.json("status")["notices"]))
        height = new.json("page", "show", "homelab")["height"]
        new.run("name", "claim", "--page", "homelab")
        lab.wait_for(lambda: addresses(new, "pc.homelab")[0] == "192.168.1.1", "the new machine's address")
        lab.wait_for(lambda: new.json("page", "show", "homelab")["height"] > height, "a seal of the new node")


lab.main()
