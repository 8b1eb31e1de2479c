"""Several accounts on one computer, with and without the system service."""

import json
import os
import pty
import pwd
import shutil

import lab

SERVICE = "/var/lib/djdns"
LISTENERS = ("dns", "http", "content.listen", "web", "peers.listen", "peers.dht")


class Account:
    """A user of a machine, with a home directory of its own."""

    def __init__(self, machine, user):
        self.machine, self.user = machine, user
        self.settle(machine.folder / user)

    def settle(self, home):
        self.home, self.data = home, home / ".local/share/djdns"
        home.mkdir(exist_ok=True)
        shutil.chown(home, self.user)
        self.machine.execute("sed", "-Ei", f"s|^({self.user}(:[^:]*){{4}}):[^:]*|\\1:{home}|", "/etc/passwd")

    def execute(self, *words, **options):
        return self.machine.execute("djdns", *words, user=self.user, env={"HOME": str(self.home)}, **options)

    def says(self, *words, **options):
        done = self.execute(*words, **options)
        return " ".join((done.stdout + done.stderr).split())

    def refusal(self, *words):
        done = self.execute(*words, check=False)
        assert done.returncode != 0, done
        return " ".join(done.stderr.split())

    def json(self, *words):
        return json.loads(self.execute(*words, "--json").stdout)

    def settings(self):
        return {row["setting"]: (row["value"], row["from"]) for row in self.json("config", "show")["settings"]}

    def ports(self):
        return {name: value[0] for name, (value, _) in self.settings().items() if name in LISTENERS}

    def write(self, path, text):
        self.machine.execute("sh", "-ec", 'mkdir -p "${0%/*}"; cat > "$0"', self.home / path, user=self.user, input=text)


class BesideTheService(lab.Test):
    @classmethod
    def setUpClass(cls):
        machine = cls.machine = lab.Home("pc", serve=None)
        cls.service, cls.ben = Account(machine, "daemon"), Account(machine, "games")
        machine.execute("install", "-d", "-m", "750", "-o", "daemon", "-g", "daemon", SERVICE)
        machine.execute("sh", "-ec", "mkdir -p /etc/djdns; djdns config example > /etc/djdns/djdns.toml")
        cls.unit = machine.path("/etc/systemd/system/djdns.service")
        cls.unit.parent.mkdir(parents=True, exist_ok=True)

    def test_a_leftover_directory_is_no_service(self):
        self.assertEqual(self.ben.settings()["data-dir"], ([str(self.ben.data)], "the default"))

    def test_a_missing_permission_is_named(self):
        self.service.execute("serve", "--background", "--data-dir", SERVICE)
        for command in ("status", "found ourclub --alone --name ben --start-daemon", "autostart"):
            self.assertIn("sudo usermod -aG djdns games", self.ben.refusal(*command.split()))
        self.assertIn("with sudo", self.ben.refusal("backup", self.ben.home / "backup"))
        self.assertFalse(self.ben.data.exists())

    def test_a_member_of_the_group_uses_the_service(self):
        self.machine.execute("chgrp", pwd.getpwnam("games").pw_gid, SERVICE, f"{SERVICE}/control.sock")
        self.machine.execute("chmod", "g+s", SERVICE)
        self.ben.execute("found", "ourclub", "--alone", "--name", "ben")
        self.assertIn("ourclub", self.service.says("page", "list", "--data-dir", SERVICE))
        self.assertFalse(self.ben.data.exists())

    def test_config_shows_the_file_of_the_service(self):
        self.ben.write(".config/djdns/djdns.toml", 'http = "off"\n')
        self.assertEqual(self.ben.settings()["http"], (["127.0.0.1:8053"], "/etc/djdns/djdns.toml"))
        self.assertIn("the system service reads /etc/djdns/djdns.toml", self.ben.says("config", "show"))
        (self.ben.home / ".config/djdns/djdns.toml").unlink()

    def test_uninstall_leaves_the_service_alone(self):
        kinds = {item["kind"] for item in self.ben.json("uninstall", "--dry-run", "--delete-data")["items"]}
        self.assertEqual(kinds & {"data", "running-daemon"}, set())

    def test_a_stopped_service_makes_no_second_node(self):
        self.unit.write_text("[Service]\n")
        self.service.execute("serve", "--stop", "--data-dir", SERVICE)
        for command in ("page create other --participant ben", "found other --alone --start-daemon"):
            self.assertIn("sudo systemctl start djdns", self.ben.refusal(*command.split()))
        self.assertFalse(self.ben.data.exists())

    def test_serve_makes_an_own_node_and_says_so(self):
        self.service.execute("serve", "--background", "--data-dir", SERVICE)
        self.assertIn("a separate node", self.ben.says("serve", "--background"))
        self.assertEqual(self.ben.json("status")["data_dir"], str(self.ben.data))
        self.assertNotIn("is taken", self.ben.says("status"))
        self.assertIn("ourclub", self.ben.says("page", "list", "--data-dir", SERVICE))


class SecondAccount(lab.Test):
    @classmethod
    def setUpClass(cls):
        machine = cls.machine = lab.Home("family", serve=None)
        cls.ann, cls.ben = Account(machine, "daemon"), Account(machine, "games")
        machine.execute("sysctl", "-qw", "net.ipv4.ip_unprivileged_port_start=53")

    def test_free_ports_are_kept_in_any_order_of_starts(self):
        for account in (self.ann, self.ben):
            account.execute("serve", "--background")
        first = self.ann.ports(), self.ben.ports()
        self.assertEqual(set(first[0].values()) & set(first[1].values()), set())

        for account in (self.ann, self.ben):
            account.execute("serve", "--stop")
        for account in (self.ben, self.ann):
            account.execute("serve", "--background")
        self.assertEqual((self.ann.ports(), self.ben.ports()), first)
        for account, expected in zip((self.ann, self.ben), first, strict=True):
            self.assertEqual(account.json("status")["dns"][0], expected["dns"])
            self.assertNotIn("is taken", account.says("status"))
            self.assertEqual(self.machine.curl(f"http://djdns.localhost:{expected['web'].split(':')[1]}/").status, 200)

    def test_uninstall_needs_root_only_for_its_set_up(self):
        self.machine.run("system", "enable", "--force", env={"DJDNS_DATA_DIR": str(self.ann.data)})
        self.assertIn("system disable", self.ann.says("uninstall", "--dry-run"))
        self.assertNotIn("system disable", self.ben.says("uninstall", "--dry-run"))

    def test_found_asks_about_a_daemon_started_by_hand(self):
        keyboard, terminal = pty.openpty()
        os.write(keyboard, b"y\n")
        words = "djdns found ourclub --alone --name ann".split()
        founding = self.machine.spawn(*words, user=self.ann.user, env={"HOME": str(self.ann.home)}, stdin=terminal, stdout=terminal, stderr=terminal)
        self.assertEqual(founding.wait(lab.PATIENCE), 0)
        self.assertIn(b"at each login? [Y/n]", os.read(keyboard, 65536))
        self.assertTrue((self.ann.home / ".config/autostart/djdns.desktop").exists())

    def test_a_configured_port_does_not_move(self):
        self.ben.execute("serve", "--stop")
        self.ben.write(".config/djdns/djdns.toml", 'dns = ["127.0.0.1:53"]\n')
        self.assertIn("127.0.0.1:53 (udp) is taken", self.ben.refusal("autostart"))
        (self.ben.home / ".config/djdns/djdns.toml").unlink()

    def test_without_a_session_a_unit_is_enabled(self):
        self.machine.path("/run/systemd/system").mkdir(parents=True)
        self.assertIn("sudo loginctl enable-linger games", self.ben.says("autostart"))
        link = self.ben.home / ".config/systemd/user/default.target.wants/djdns.service"
        self.assertIn('"%h/.local/share/djdns"', link.read_text())
        self.assertEqual(list((self.ben.home / ".config/autostart").iterdir()), [])

    def test_the_entries_survive_a_moved_home(self):
        self.ben.execute("serve", "--stop")
        moved = self.ben.home.with_name("moved")
        os.rename(self.ben.home, moved)
        self.ben.settle(moved)
        self.assertEqual(len(self.ben.json("autostart")["entries"]), 2)
        self.ben.execute("autostart", "--off")
        self.assertEqual(list((moved / ".config/systemd/user").rglob("*.service")), [])


class WithoutSudo(lab.Test):
    def test_a_restart_of_the_service_names_the_command_for_root(self):
        machine = lab.Home("minimal", serve=None)
        ben = Account(machine, "games")
        ben.execute("serve", "--background")

        # The machine has systemd, and the service runs this data directory.
        record = {"version": 1, "is_complete": True, "program": "djdns", "data_dir": str(ben.data), "split": True, "domains": []}
        record["daemon"] = {"kind": "existing", "unit": "djdns.service"}
        machine.execute("sh", "-ec", "mkdir -p /run/systemd /var/lib/djdns-system; touch /run/systemd/private")
        machine.path("/var/lib/djdns-system/service.json").write_text(json.dumps(record))

        without_sudo = {"HOME": str(ben.home), "PATH": os.path.dirname(lab.DJDNS)}
        assignments = [f"{name}={value}" for name, value in without_sudo.items()]
        done = machine.execute("env", *assignments, "djdns", "serve", "--restart", user=ben.user, check=False)
        self.assertRegex(done.stderr, r"sudo is not installed\s+As root, run `\S*djdns system update")
        self.assertEqual(done.returncode, 1)


lab.main()
