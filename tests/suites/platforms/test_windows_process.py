"""The process of djdns.exe under wine: its console, its menu entry, its firewall rules, its control pipe, and the ways to stop it."""

import os
import pty
import select
import shutil
import subprocess
import termios

import lab
import story
from machines import HERE, Machine

FIREWALL = r"HKLM\SYSTEM\CurrentControlSet\Services\SharedAccess\Parameters\FirewallPolicy\FirewallRules"


class Terminal:
    """A command whose standard streams are a terminal, which wine turns into a console."""

    def __init__(self, machine, *words):
        self.screen, inside = pty.openpty()
        self.process = machine.spawn("setsid", "--ctty", "djdns", *words, stdin=inside, stdout=inside, stderr=inside)
        os.close(inside)
        self.shown = b""

    def wait_for(self, text):
        while text.encode() not in self.shown:
            assert select.select([self.screen], [], [], lab.PATIENCE)[0], f"no {text} in {self.shown}"
            self.shown += os.read(self.screen, 4096)

    def type(self, text):
        story.wait_for(lambda: not termios.tcgetattr(self.screen)[3] & termios.ICANON, "wine to read the terminal")
        os.write(self.screen, text.encode())


class Process(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.machine = Machine("windows", serve=None)
        # Without a display, wine creates windows only with this driver.
        cls.wine("reg", "add", r"HKCU\Software\Wine\Drivers", "/v", "Graphics", "/d", "null", "/f")

    @classmethod
    def wine(cls, *words):
        folder = cls.machine.folder / "bin"
        cls.machine.execute(HERE / "wine", *words, env={"WINEPREFIX": f"{folder}/prefix", "TMPDIR": str(folder)})

    def setUp(self):
        self.folder = self.machine.folder / self._testMethodName
        self.folder.mkdir()
        self.machine.environment.update(DJDNS_DATA_DIR=f"{self.folder}/data", DJDNS_KEYS=f"{self.folder}/keys")

    def daemon(self, *words):
        """The id of the daemon's process, or None."""
        return self.machine.json("status", *words, check=False)["daemon"]

    def test_a_background_daemon_is_reloaded_and_stopped(self):
        settings = self.folder / "djdns.toml"
        settings.write_text("")
        # The output ends only if the daemon has not inherited the pipe. Wine itself passes standard error on.
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
        with self.machine.spawn("djdns", "serve", "--background", "--config", settings, **pipes) as command:
            command.communicate(timeout=lab.PATIENCE)
        self.assertEqual(command.returncode, 0)
        settings.write_text('[overrides]\n"printer.lan" = ["192.0.2.7"]\n')
        self.machine.run("config", "reload")
        story.wait_for(lambda: self.machine.dig("printer.lan") == ["192.0.2.7"], "the new setting")
        self.machine.run("serve", "--stop")
        self.assertFalse((self.folder / "data/control.sock").exists())
        self.assertEqual(self.machine.execute("djdns", "serve", "--stop", check=False).returncode, 4)

    def test_commands_reach_only_the_daemon_of_their_directory(self):
        self.machine.start()
        self.assertTrue(self.daemon())
        shutil.copytree(self.folder / "data", self.folder / "copy")
        self.assertFalse(self.daemon("--data-dir", self.folder / "copy"))
        self.machine.daemon.kill()
        self.machine.daemon.wait()
        self.assertFalse(self.daemon())
        self.machine.start()
        self.assertTrue(self.daemon())
        self.machine.stop()

    def test_taskkill_and_a_logoff_stop_the_daemon_cleanly(self):
        for command in (("taskkill", "/im", "djdns.exe"), ("wineboot", "--end-session", "--shutdown")):
            self.machine.start()
            self.assertTrue(self.daemon())
            self.wine(*command)
            self.assertEqual(self.machine.daemon.wait(lab.PATIENCE), 0)
            self.assertFalse((self.folder / "data/control.sock").exists())

    def test_a_passphrase_is_typed_without_echo(self):
        terminal = Terminal(self.machine, "key", "new", "ann", "--passphrase")
        for prompt in ("New", "Repeat"):
            terminal.wait_for(prompt)
            terminal.type("grüne Wiese\r")
        terminal.wait_for("did:key:")
        self.assertEqual(terminal.process.wait(lab.PATIENCE), 0)
        self.assertNotIn(b"Wiese", terminal.shown)
        page = self.machine.run("page", "create", "club", "--participant", "ann", "-q")
        propose = ("djdns", "set", "--page", page, "www", "TXT", "hello")
        self.assertNotEqual(self.machine.execute(*propose, env={"DJDNS_PASSPHRASE": "grune Wiese"}, check=False).returncode, 0)
        self.machine.execute(*propose, env={"DJDNS_PASSPHRASE": "grüne Wiese"})

    def test_a_closed_output_is_no_error(self):
        reader, writer = os.pipe()
        os.close(reader)
        with self.machine.spawn("djdns", "config", "example", stdout=writer, stderr=subprocess.PIPE) as command:
            os.close(writer)
            self.assertEqual((command.stderr.read(), command.wait()), (b"", 0))

    def test_a_double_click_keeps_its_window_after_an_error(self):
        # As after a double click, no shell shares the console. The data directory is missing.
        terminal = Terminal(self.machine)
        terminal.wait_for("Enter")
        self.assertIsNone(terminal.process.poll())
        terminal.type("\r")
        self.assertEqual(terminal.process.wait(lab.PATIENCE), 3)

    def test_a_double_click_opens_the_console(self):
        # Wine passes a web address on to xdg-open.
        opener, opened = self.machine.folder / "bin/xdg-open", self.folder / "opened"
        opener.write_text(f'#!/bin/sh\necho "$1" > {opened}.new && mv {opened}.new {opened}\n')
        opener.chmod(0o755)
        # A friend's machine has no data directory yet, and no variable that names one.
        del self.machine.environment["DJDNS_DATA_DIR"]
        terminal = Terminal(self.machine)
        story.wait_for(opened.exists, "the browser")
        page = self.machine.curl(opened.read_text().strip(), "--location", "--cookie", "")
        self.assertIn(b"Found a club", page.body)
        os.write(terminal.screen, b"\x03")
        terminal.process.wait(lab.PATIENCE)

    def test_uninstall_removes_the_entry_of_the_start_menu(self):
        entry = self.machine.json("menu")["entry"]
        self.assertTrue(entry.endswith(r"\Start Menu\Programs\djdns.lnk"), entry)
        self.assertIn(rb"C:\djdns.exe", self.machine.file(entry).read_bytes())
        self.assertIsNone(self.machine.json("menu", "--off")["entry"])
        self.machine.run("menu")
        self.assertIn("menu of programs", self.machine.run("uninstall", "--yes"))
        self.assertFalse(self.machine.file(entry).exists())

    def test_status_names_a_block_rule_of_the_firewall(self):
        self.machine.start()
        for action, program, blocks in [
            ("Block", r"c:\DJDNS.exe", True),
            ("Block", r"%SystemDrive%\djdns.exe", True),
            ("Block", r"C:\other.exe", False),
            ("Allow", r"C:\djdns.exe", False),
        ]:
            rule = f"v2.10|Action={action}|Active=TRUE|Dir=In|Protocol=17|Profile=Public|App={program}|Name=cancelled|"
            self.wine("reg", "add", FIREWALL, "/v", "UDP Query User", "/d", rule, "/f")
            status = " ".join(self.machine.run("status", check=False).split())
            self.assertEqual('inbound rule "cancelled"' in status, blocks, status)
        self.machine.stop()

    def test_join_names_a_block_rule_and_blames_no_friend(self):
        friend = Machine("linux")
        invitation = friend.run("found", "ourclub", "--friends", "1", "--name", "ann")
        friend.stop()
        rule = r"v2.10|Action=Block|Active=TRUE|Dir=Out|App=C:\djdns.exe|Name=company|"
        self.wine("reg", "add", FIREWALL, "/v", "Out", "/d", rule, "/f")
        self.addCleanup(self.wine, "reg", "delete", FIREWALL, "/v", "Out", "/f")
        self.machine.start()
        said = self.machine.execute("djdns", "join", invitation, "--name", "ben", check=False, timeout=story.PATIENCE).stderr
        self.machine.stop()
        self.assertIn('outbound rule "company"', said)
        self.assertNotRegex(said, "cannot be reached|machine that is online")

    def test_programs_of_agents_do_not_run(self):
        new = ("agent", "new", "cat", "--capability", "copy", "--run", "/bin/cat")
        self.machine.start()
        self.assertIn("only on Linux", self.machine.execute("djdns", *new, check=False).stderr)
        self.machine.stop()
        self.machine.execute(os.environ["DJDNS"], *new)
        self.machine.start()
        self.assertIn("cat", self.machine.run("agent", "list"))
        self.assertIn("only on Linux", self.machine.run("status", check=False))
        self.assertIn("only on Linux", self.machine.execute("djdns", "agent", "ask", "copy", "--to", "cat", check=False).stderr)
        self.machine.stop()


lab.main()
