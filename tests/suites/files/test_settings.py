"""`djdns config set` and `unset` change their setting, and nothing else."""

import concurrent.futures
import os
import pwd
import re
import struct
import tomllib

import lab

# An account without privileges that every Debian has.
ACCOUNT = "games"
ACCOUNT_ID = pwd.getpwnam(ACCOUNT).pw_uid
ACCESS_LIST = "system.posix_acl_access"
# Creates the files that the example's settings name.
FILES_OF_EXAMPLE = """
    umask 077
    mkdir -p /etc/djdns /usr/share/dns
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=dns.example -out /etc/djdns/fullchain.pem -keyout /etc/djdns/privkey.pem
    echo ". IN DS 1 13 2 $(openssl rand -hex 32)" > /usr/share/dns/root.key
    openssl rand -base64 32 > /etc/djdns/mirror.key
"""


def identity(path):
    found = path.stat()
    return found.st_uid, found.st_gid, found.st_mode & 0o7777


def example_settings(example):
    """The name of each setting or entry in the example file, and its value as the file has it."""
    section = ""
    for line in example.splitlines():
        if header := re.fullmatch(r"\[(\w+)\]", line):
            section = f"{header[1]}."
        elif setting := re.fullmatch(r'(?:# )?([a-z-]+|"\S+") = (.*)', line):
            yield section + setting[1], setting[2]


def as_typed(text):
    """A value without quotes and brackets."""
    value = tomllib.loads(f"value = {text}")["value"]
    return ",".join(value) if isinstance(value, list) else text.strip('"')


class Settings(lab.Test):
    def setUp(self):
        self.ann = lab.Home("ann", serve=None)
        self.file = self.ann.folder / ".config/djdns/djdns.toml"

    def write(self, text):
        self.file.parent.mkdir(parents=True, exist_ok=True)
        self.file.write_text(text)

    def config(self, *words, **options):
        """The notes of a command that succeeds."""
        return self.ann.execute("djdns", "config", *words, **options).stderr

    def refused(self, *words):
        before = self.file.exists() and self.file.read_text()
        done = self.ann.execute("djdns", "config", *words, check=False)
        self.assertEqual((done.returncode, self.file.exists() and self.file.read_text()), (2, before), done.stderr)
        return done.stderr

    def block_at_once(self, *options, **more):
        names = [f"ads{number}.example" for number in range(16)]
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda name: self.config("set", f"overrides.{name}", "0.0.0.0", *options, **more), names))
        return set(names)

    def test_every_setting_is_set_by_command_and_by_variable(self):
        self.ann.execute("sh", "-ec", FILES_OF_EXAMPLE)
        settings = dict(example_settings(self.ann.run("config", "example")))
        self.assertGreater(len(settings), 55)
        # A relative path starts elsewhere in a variable.
        settings["transfer.secret-file"] = '"/etc/djdns/mirror.key"'

        tables, variables = {}, {}
        for name, text in settings.items():
            section, _, key = name.partition(".")
            if key.startswith('"'):
                tables.setdefault(section, []).append(f"{key} = {text}")
            else:
                variables[name] = as_typed(text)
        variables |= {section: "{ " + ", ".join(entries) + " }" for section, entries in tables.items()}
        variables = {"DJDNS_" + re.sub("[.-]", "_", name).upper(): value for name, value in variables.items()}

        def values(**options):
            return {name: self.ann.run("config", "get", name, **options) for name in settings}

        self.write("".join(f"{name} = {text}\n" for name, text in settings.items()))
        by_editor, written = values(), tomllib.loads(self.file.read_text())

        self.write("")
        self.assertEqual(values(env=variables), by_editor)

        self.config("set", *(f"{name}={as_typed(text)}" for name, text in settings.items()))
        self.assertEqual((values(), tomllib.loads(self.file.read_text())), (by_editor, written))

    def test_overlapping_commands_keep_all_settings(self):
        names = self.block_at_once()
        self.assertEqual(set(tomllib.loads(self.file.read_text())["overrides"]), names)
        self.assertEqual(os.listdir(self.file.parent), ["djdns.toml"])

    def test_the_owner_the_permissions_and_the_links_stay(self):
        real = self.ann.folder / "dotfile"
        real.write_text("hosts = true\n")
        os.chown(real, ACCOUNT_ID, 1234)
        # The owner may write, and the user 4321 and the group may read (acl(5)).
        entries = [(1, 6, -1), (2, 4, 4321), (4, 4, -1), (16, 4, -1), (32, 0, -1)]
        access = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
        os.setxattr(real, ACCESS_LIST, access)
        self.file.parent.mkdir(parents=True)
        self.file.symlink_to(real)

        self.config("set", "hosts", "false")
        self.assertEqual((identity(real), os.getxattr(real, ACCESS_LIST)), ((ACCOUNT_ID, 1234, 0o640), access))
        self.assertEqual(real.read_text(), "hosts = false\n")

        os.link(real, self.ann.folder / "second name")
        self.config("unset", "hosts")
        self.assertEqual((self.ann.folder / "second name").read_text(), "")

    def test_a_user_does_not_take_over_the_file_of_another(self):
        self.write("hosts = true\n")
        os.chown(self.file.parent, ACCOUNT_ID, 0)
        done = self.ann.execute("djdns", "config", "set", "hosts", "false", user=ACCOUNT, check=False)
        self.assertEqual((done.returncode, self.file.read_text()), (1, "hosts = true\n"))

        self.file.chmod(0o666)
        self.config("set", "hosts", "false", user=ACCOUNT)
        self.assertEqual((identity(self.file), self.file.read_text()), ((0, 0, 0o666), "hosts = false\n"))

    def test_a_new_file_of_a_user_is_private(self):
        self.file.parent.mkdir(parents=True)
        os.chown(self.file.parent, ACCOUNT_ID, 1234)
        proxy = ["set", "peers.proxy", "http://ann:secret@127.0.0.1:3128"]
        self.assertNotIn("every user", self.config(*proxy))
        self.assertEqual(identity(self.file), (ACCOUNT_ID, 1234, 0o600))

        self.write("")
        self.file.chmod(0o644)
        self.config(*proxy)
        self.assertEqual(identity(self.file)[2], 0o600)

    def test_the_service_can_read_a_new_file_of_the_machine(self):
        self.ann.execute("sh", "-c", "umask 077 && djdns --config /etc/djdns/djdns.toml config set hosts false")
        self.assertEqual(self.ann.execute("cat", "/etc/djdns/djdns.toml", user=ACCOUNT).stdout, "hosts = false\n")

    def test_a_mounted_file_is_changed(self):
        for name, folder_options in [("writable", "rw"), ("read-only", "ro")]:
            with self.subTest(name):
                outside = self.ann.folder / f"{name}.toml"
                outside.write_text("hosts = true\n")
                mount = "mkdir $0 && touch $0/djdns.toml && mount --bind -o $1 $0 $0 && mount --bind $0.toml $0/djdns.toml"
                self.ann.execute("sh", "-c", mount, name, folder_options)

                names = self.block_at_once("--config", f"{name}/djdns.toml")
                self.config("unset", "hosts", "--config", f"{name}/djdns.toml")
                self.assertEqual(tomllib.loads(outside.read_text()), {"overrides": dict.fromkeys(names, ["0.0.0.0"])})

    def test_a_full_disk_keeps_the_settings(self):
        text = "#" * 4090 + "\n"
        self.ann.execute("sh", "-c", "mkdir small && mount -t tmpfs -o size=4k none small && cat > small/a.toml", input=text)
        for step in ["true", "ln small/a.toml small/b.toml"]:
            self.ann.execute("sh", "-c", step)
            done = self.ann.execute("djdns", "--config", "small/a.toml", "config", "set", "hosts", "false", check=False)
            self.assertIn("No space left", done.stderr)
            self.assertEqual(self.ann.execute("cat", "small/a.toml").stdout, text)

    def test_the_data_is_not_left_behind(self):
        self.ann.start()
        self.ann.run("found", "mylab", "--alone", "--name", "ann")
        self.ann.run("set", "nas.mylab", "192.0.2.20")
        (self.ann.folder / "empty disk").mkdir()
        self.assertIn("has other files", self.refused("set", "data-dir", "~"))

        places = ["~/new disk", "~/empty disk", "~/deep/below"]
        for words in [*(["set", "data-dir", place] for place in places), ["unset", "data-dir"]]:
            with self.subTest(words):
                steps = [line.strip() for line in self.refused(*words).splitlines() if line.startswith("  ")]
                self.ann.execute("sh", "-ec", "\n".join(steps))
                self.config(*words)

                self.ann.start()
                self.assertIn("192.0.2.20", self.ann.run("resolve", "nas.mylab"))

    def test_the_advice_covers_the_start_at_login(self):
        self.ann.start()
        self.ann.run("found", "mylab", "--alone", "--name", "ann")
        self.ann.run("autostart")
        said = self.refused("set", "data-dir", "~/disk")
        self.ann.execute("sh", "-ec", "\n".join(line for line in said.splitlines() if line.startswith("  ")))
        self.config("set", "data-dir", "~/disk")

        entries = self.ann.json("autostart")["entries"]
        self.addCleanup(self.ann.run, "serve", "--stop", check=False)
        self.assertIn("disk", self.ann.path(entries[0]).read_text())

    def test_the_data_of_the_system_service_stays(self):
        self.ann.execute("sh", "-c", "mkdir -p /var/lib/djdns/pages /etc/djdns && echo 'hosts = true' > /etc/djdns/djdns.toml")
        self.assertIn("mount the disk there", self.refused("set", "data-dir", "/var/lib/other"))

    def test_a_data_directory_that_loses_nothing_is_accepted(self):
        self.config("set", "data-dir", "~/first")
        self.ann.run("key", "new", "ann")
        self.ann.run("page", "create", "ourclub", "--participant", "ann")

        (self.ann.folder / "link").symlink_to("first")
        self.assertNotIn("stays there", self.config("set", "data-dir", "~/link"))
        self.ann.execute("cp", "-a", "first", "copy")
        self.assertIn("link stays there", self.config("set", "data-dir", "~/copy"))

        self.ann.execute("sh", "-c", "mkdir -p .local/share && cp -a first .local/share/djdns")
        self.config("set", "data-dir", "second", "--config", "second.toml")

    def test_the_demonstration_is_no_reason_to_stay(self):
        self.ann.start()
        self.ann.run("autostart")
        said = self.config("set", "data-dir", "~/disk")

        self.ann.execute("sh", "-ec", "\n".join(line for line in said.splitlines() if line.startswith("  ")))
        entries = self.ann.json("autostart")["entries"]
        self.addCleanup(self.ann.run, "serve", "--stop", check=False)
        self.assertIn("disk", self.ann.path(entries[0]).read_text())

    def test_a_value_that_stops_the_start_is_refused(self):
        self.write("hosts = true\n")
        self.assertIn("/etc/passwd is not a directory", self.refused("set", "data-dir", "/etc/passwd"))
        self.assertIn("in `dns` overlaps 127.0.0.1:5301 in `dot`", self.refused("set", "dns=127.0.0.1:5301", "dot=127.0.0.1:5301"))
        self.config("set", "dot=127.0.0.1:8853", "doq=127.0.0.1:8853")
        self.assertIn("a.pem", self.refused("set", "tls-cert=a.pem", "tls-key=a.key"))

        for name in "ab":
            files = ["-out", self.file.with_name(f"{name}.pem"), "-keyout", self.file.with_name(f"{name}.key")]
            self.ann.execute("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=dns.example", *files)
        self.refused("set", "tls-cert=a.pem", "tls-key=b.key")
        self.config("set", "tls-cert=a.pem", "tls-key=a.key")
        self.ann.start()
        self.ann.stop()

        # A certificate that has gone since prevents only a further listener.
        self.file.with_name("a.pem").unlink()
        self.refused("set", "doh", "127.0.0.1:8443")
        self.config("set", "hosts", "false")
        self.config("unset", "dot", "doq")

    def test_a_wildcard_address_takes_its_port_on_every_address(self):
        allow = "allow=192.0.2.0/24"
        self.assertIn("overlaps", self.refused("set", allow, "dns=0.0.0.0:5301,127.0.0.1:5301"))
        self.assertIn("overlaps", self.refused("set", allow, "dns=0.0.0.0:8853", "dot=127.0.0.1:8853"))
        self.config("set", allow, "dns=0.0.0.0:5301,[::1]:5301,127.0.0.1:5302")

    def test_only_a_list_takes_several_values(self):
        self.assertIn("only one value", self.refused("set", "trust-anchor-file", "anchors", "dnssec"))
        self.config("set", "dns", "127.0.0.1:5301", "127.0.0.1:5302")
        self.config("set", "overrides.nas.example", "192.0.2.1", "192.0.2.2")
        self.config("set", "hosts", "=", "false")

    def test_a_port_of_another_program_is_named(self):
        server = self.ann.spawn("/usr/bin/python3", "-m", "http.server", "--bind", "127.0.0.1", "5301")
        self.addCleanup(server.kill)
        lab.wait_for(lambda: self.ann.execute("ss", "-Hlnt", "sport = :5301").stdout, "the other program")
        self.assertIn("cannot start while python3", self.config("set", "dns", "127.0.0.1:5301"))

    def test_an_entry_is_found_under_any_spelling(self):
        self.write('[rules]\n"*.corp.example" = ["10.0.0.1"]\n"a.example, b.example" = ["10.0.0.2"]\n')
        self.config("set", "rules.corp.example", "10.0.0.3")
        self.assertEqual(self.ann.run("config", "get", "rules.~corp.example"), "10.0.0.3")
        self.assertIn('"*.corp.example" = ["10.0.0.3"]', self.file.read_text())
        self.config("unset", "rules.corp.example")

        self.assertIn("djdns config unset 'rules.a.example, b.example'", self.config("unset", "rules.a.example"))
        self.config("unset", "rules.a.example, b.example")
        self.assertEqual(self.file.read_text(), "[rules]\n")

        # In [overrides], a wildcard is another entry than its domain.
        self.write('[overrides]\n"*.home.example" = ["10.0.0.1"]\n')
        self.assertIn("needs no change", self.config("unset", "overrides.home.example"))

    def test_new_nameservers_keep_the_other_fields_of_a_domain(self):
        self.write('[public."example.org"]\nnameservers = ["ns1.example.net"]\nrefresh = 600\n')
        self.config("set", "public.example.org", "ns2.example.net")
        self.assertEqual(self.file.read_text(), '[public."example.org"]\nnameservers = ["ns2.example.net"]\nrefresh = 600\n')

    def test_an_error_in_the_file_has_its_line(self):
        for text in ['hosts = true\n\nupstreams = "secret\n', "hosts = true\n\nupstream = []\n"]:
            self.write(text)
            for words in [["set", "hosts", "false"], ["unset", "hosts"]]:
                said = self.refused(*words)
                self.assertRegex(said, "line [23]")
                self.assertNotIn("secret", said)


lab.main()
