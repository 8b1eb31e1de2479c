"""A backup brings everything back, a restore reopens nothing unasked, and closing works on a full disk."""

import pathlib
import pwd
import shutil
import subprocess
import tarfile

import lab
from people import Person

TERMINAL = pathlib.Path(lab.__file__).with_name("terminal.py")
FILMS = "http://films.mylab.localhost:8055/"
WIKI = "http://wiki.mylab.localhost:8055/"


def at_terminal(home, reply, *words, **options):
    """Runs djdns at a terminal, and gives the same reply to each question, also to one that mentions a password."""
    return home.execute("/usr/bin/python3", "-c", TERMINAL.read_text(), reply, reply, "djdns", *words, check=False, **options)


def members(file):
    with tarfile.open(file) as archive:
        return archive.getnames()


def notices(home):
    return "\n".join(home.json("status", check=False)["notices"])


def send_update(home, secret):
    url = "http://127.0.0.1:8053/nic/update?hostname=homelab&myip=192.0.2.7"
    return home.curl(url, "-u", f"{secret['id']}:{secret['secret']}")


def update(home, secret):
    return send_update(home, secret).text.split()[0]


def is_accepted(home, secret):
    """A restored page refuses changes until it is confirmed, so the reason counts."""
    response = send_update(home, secret)
    return response.status == 200 and "--reopen" not in response.headers.get("djdns-reason", "")


def serve_files(home):
    server = ["/usr/bin/python3", "-m", "http.server", "--bind", "127.0.0.1", "9000"]
    home.spawn(*server, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    lab.wait_for(lambda: home.curl("http://127.0.0.1:9000/").status == 200, "the web server")


def share_and_make_secret(home):
    lab.Club("mylab", home)
    serve_files(home)
    for name, url in ("films", FILMS), ("wiki", WIKI):
        home.run("share", "9000", "--at", f"{name}.mylab")
        lab.wait_for(lambda url=url: home.curl(url).status == 200, "the service")
    home.run("name", "claim", "--page", "homelab")
    return home.json("name", "secret", "homelab")


class Keys(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        cls.ann.run("key", "new", "ann")
        cls.ann.stop()

    def has_key(self, name):
        return "keys/ann.key" in members(self.ann.folder / name)

    def test_a_terminal_gets_the_keys(self):
        self.assertEqual(at_terminal(self.ann, "", "backup", "all").returncode, 0)
        self.assertEqual(at_terminal(self.ann, "", "backup", "--no-keys", "plain").returncode, 0)
        self.assertEqual([self.has_key("all"), self.has_key("plain")], [True, False])

    def test_a_script_gets_none_and_fails(self):
        done = self.ann.execute("djdns", "backup", "job", check=False)
        self.assertEqual((done.returncode, self.has_key("job")), (1, False))
        self.assertIn("the key `ann`", done.stderr)

    def test_a_pipe_gets_none_also_at_a_terminal(self):
        self.ann.execute("mkfifo", "pipe")
        reader = self.ann.spawn("sh", "-c", "cat pipe > piped")
        self.assertEqual(at_terminal(self.ann, "", "backup", "pipe").returncode, 1)
        reader.wait()
        self.assertFalse(self.has_key("piped"))

    def test_a_disk_without_permissions_gets_none(self):
        self.ann.execute("sh", "-ec", "mkdir real stick; bindfs --perms=a+r real stick")
        self.addCleanup(self.ann.execute, "umount", "stick")
        self.assertEqual(at_terminal(self.ann, "", "backup", "stick/unasked").returncode, 1)
        self.ann.run("backup", "--keys", "stick/asked")
        self.assertEqual([self.has_key("real/unasked"), self.has_key("real/asked")], [False, True])

    def test_a_machine_without_keys_needs_no_option(self):
        lab.Home("reader").run("backup", "job")

    def test_the_secrets_of_the_settings_count_as_keys(self):
        folder = self.ann.folder / ".config/djdns"
        (folder / "mirror.key").touch(0o600)
        (folder / "mirror.key").write_text("c2VjcmV0IG9mIHRoZSBtaXJyb3IgaW4gdGhpcyB0ZXN0\n")
        (folder / "djdns.toml").write_text(
            "[peers]\nproxy = 'http://ann:sesame@127.0.0.1:3128'\n[transfer]\nkey = 'mirror'\nsecret-file = 'mirror.key'\n")
        self.addCleanup((folder / "djdns.toml").unlink)

        for option, is_kept in ("--keys", True), ("--no-keys", False):
            self.ann.run("backup", option, f"with{option}")
            new = lab.Home(f"new{option}", serve=None)
            new.run("restore", self.ann.folder / f"with{option}")
            settings = (new.folder / ".config/djdns/djdns.toml").read_text()
            self.assertIn("127.0.0.1:3128", settings)
            self.assertEqual(["sesame" in settings, (new.folder / ".config/djdns/mirror.key").exists()], [is_kept] * 2)

    def test_sudo_saves_and_restores_the_keys_of_its_user(self):
        ben, account = lab.Home("ben", serve=None, user="games"), pwd.getpwnam("games")
        ben.execute("sed", "-i", f"/^games:/s,{account.pw_dir},{ben.folder},", "/etc/passwd", user="root")
        key = ben.json("key", "new", "ben")["key"]
        sudo = {"user": "root", "env": {"HOME": "/run/root", "SUDO_UID": str(account.pw_uid)}}
        ben.run("page", "create", "trial", "--participant", key, "--data-dir", "/var/lib/old", **sudo)

        done = at_terminal(ben, "", "backup", "unasked", "--data-dir", "/var/lib/old", **sudo)
        self.assertEqual((done.returncode, "keys/ben.key" in members(ben.folder / "unasked")), (1, False), done.stdout)

        ben.run("backup", "--keys", "asked", "--data-dir", "/var/lib/old", **sudo)
        shutil.rmtree(ben.folder / ".config")
        ben.run("restore", "asked", "--data-dir", "/var/lib/new", **sudo)
        self.assertEqual([row["key"] for row in ben.json("key", "list")], [key])
        self.assertEqual({path.stat().st_uid for path in (ben.folder / ".config").rglob("*")}, {account.pw_uid})


class Restore(lab.Test):
    """Ann has never had a peer."""

    @classmethod
    def setUpClass(cls):
        ann = cls.ann = lab.Home("ann")
        cls.secret = share_and_make_secret(ann)
        cls.player = ann.json("track", "player")
        ann.execute("sh", "-ec", "mkdir bin; printf '#!/bin/sh\\necho done' > bin/work; chmod +x bin/work")
        ann.run("agent", "new", "worker", "--page", "mylab", "--capability", "work", "--run", "bin/work")
        cls.data = pathlib.Path(ann.json("status", check=False)["data_dir"])
        ann.run("backup", "--keys", "saved")

    def restore(self, *options, reply=None):
        self.ann.stop()
        shutil.rmtree(self.data)
        words = "restore", "saved", "--same-node", *options
        done = self.ann.execute("djdns", *words) if reply is None else at_terminal(self.ann, reply, *words)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.ann.start()
        return done.stdout + done.stderr

    def what_is_open(self):
        ann, player = self.ann, self.player
        ping = f"http://127.0.0.1:8054/rest/ping?u={player['user']}&p={player['password']}&v=1.16.1&c=test&f=json"
        found = {
            "films": ann.curl(FILMS).status == 200,
            "wiki": ann.curl(WIKI).status == 200,
            "secret": is_accepted(ann, self.secret),
            "player": ann.curl(ping).json()["subsonic-response"]["status"] == "ok",
            "agent": ann.run("agent", "ask", "work", "--within", "20s", check=False) == "done",
        }
        return {name for name, is_open in found.items() if is_open}

    def test_a_script_reopens_nothing(self):
        said = self.restore()
        self.assertEqual(self.what_is_open(), set())
        self.ann.run("repair", "--dismiss")
        for name in "the service films.mylab", self.secret["id"], "the agent worker", "the password for music players":
            self.assertIn(name, said)
            self.assertIn(name, notices(self.ann))

    def test_the_only_machine_of_a_page_waits(self):
        self.assertIn("djdns page confirm", self.ann.execute("djdns", "set", "nas.mylab", "192.0.2.1", check=False).stderr)
        for page in "mylab", "homelab":
            self.ann.run("page", "confirm", page)
        self.ann.run("set", "nas.mylab", "192.0.2.1")

    def test_each_opens_by_its_name(self):
        for words in [], ["share:other.mylab", "player-password"]:
            self.assertNotEqual(self.ann.execute("djdns", "repair", "--reopen", *words, check=False).returncode, 0)
        self.ann.run("repair", "--reopen", "share:films.mylab", "agent:worker")
        self.ann.stop()
        self.ann.start()
        self.assertEqual(self.what_is_open(), {"films", "agent"})

    def test_what_is_made_again_is_open(self):
        self.ann.run("share", "9000", "--at", "wiki.mylab")
        self.assertEqual(self.ann.curl(WIKI).status, 200)
        self.assertEqual(update(self.ann, self.ann.json("name", "secret", "homelab")), "good")

        self.ann.run("name", "revoke", self.secret["id"])
        self.assertEqual(self.ann.json("repair")["closed"], ["player-password"])

    def test_the_console_has_a_button(self):
        ann = Person(self.ann)
        ann.go("")
        ann.click("Open the password for music players")
        lab.wait_for(lambda: self.ann.json("repair")["closed"] == [], "the confirmation")

    def test_a_lost_list_closes_everything(self):
        self.ann.stop()
        (self.data / "unconfirmed").unlink()
        self.ann.start()
        self.assertEqual(self.what_is_open(), set())

    def test_a_terminal_asks_about_each(self):
        self.assertIn("Open the service wiki.mylab again?", self.restore(reply="n"))
        self.assertEqual(self.what_is_open(), set())
        self.restore(reply="y")
        self.assertEqual(self.ann.json("repair")["closed"], [])

    def test_yes_opens_all(self):
        self.restore("--yes")
        self.assertEqual(self.what_is_open(), {"films", "wiki", "secret", "player", "agent"})

    def test_a_repair_revives_no_secret(self):
        self.ann.run("name", "revoke", self.secret["id"])
        self.ann.stop()
        (self.data / "update-secrets").write_text("damaged")
        self.ann.start()
        self.ann.run("repair", "--from", "saved")
        self.ann.stop()
        self.ann.start()
        # After `badauth` a router would not try again.
        self.assertEqual(update(self.ann, self.secret), "911")
        self.assertEqual(self.ann.json("repair")["closed"], [f"secret:{self.secret['id']}"])

    def test_a_backup_of_damaged_data_fails(self):
        self.ann.stop()
        (self.data / "services").write_text("damaged")
        done = self.ann.execute("djdns", "backup", "--keys", "rest", check=False)
        self.assertEqual((done.returncode, "keys/ann.key" in members(self.ann.folder / "rest")), (1, True))


class FullDisk(lab.Test):
    @classmethod
    def setUpClass(cls):
        ann = cls.ann = lab.Home("ann", serve=None)
        ann.execute("sh", "-ec", "mkdir -p .local/share; mount -t tmpfs -o size=32m none .local/share")
        ann.start()
        cls.secret = share_and_make_secret(ann)
        ann.run("backup", "--keys", "saved")

    def fill(self):
        self.ann.execute("sh", "-c", "cat /dev/zero >> .local/share/filler", check=False)

    def restart_with_space(self):
        self.ann.daemon.kill()
        self.ann.daemon.wait()
        self.ann.execute("rm", ".local/share/filler")
        self.ann.start()

    def test_closing_and_revoking_survive_a_crash(self):
        for words in ("unshare", "films.mylab", "--no-propose"), ("name", "revoke", self.secret["id"]):
            self.fill()
            self.ann.run(*words)
        self.restart_with_space()
        self.assertEqual([row["name"].rstrip(".") for row in self.ann.json("share", "list")], ["wiki.mylab"])
        self.assertEqual(update(self.ann, self.secret), "badauth")

    def test_closing_needs_no_daemon(self):
        self.ann.stop()
        self.fill()
        self.ann.run("unshare", "wiki.mylab", "--no-propose")
        self.ann.execute("rm", ".local/share/filler")
        self.assertEqual(self.ann.json("share", "list"), [])

    def test_a_confirmation_that_is_not_stored_fails(self):
        self.ann.execute("rm", "-r", ".local/share/djdns")
        self.ann.run("restore", "saved", "--same-node")
        self.ann.start()
        self.fill()
        self.assertIn("the disk is full", self.ann.execute("djdns", "page", "confirm", "mylab", check=False).stderr)
        self.assertIn("may be behind on mylab", notices(self.ann))


lab.main()
