"""The friends of the guide, their computers, and the events between their commands.

Each friend is an ordinary user in a home behind a router, with default settings. The guide's commands start the daemons. Nothing
waits for a minute to pass: all clocks are set ahead instead (tests/support/clock.c).
"""

import contextlib
import hashlib
import json
import os
import pathlib
import platform
import pty
import pwd
import re
import shutil
import signal
import subprocess
import tempfile
import threading

import lab
import nodes

ROOT = pathlib.Path(__file__).resolve().parents[3]
PERSON = "(?:ann|ben|cleo|dan|eve|fay|zoe|max|laptop|server)"
PEOPLE = f"{PERSON}(?: {PERSON})*"
# The account that each friend has on their own computer.
USER = pwd.getpwuid(65534)
# The questions of djdns, and what the guide's people answer.
ANSWERS = {
    r"destroyed or wiped\? \[y/N\]": "n",
    r"Open the .* again\? \[y/N\]": "y",
    r"Start it now and at each login\? \[Y/n\]": "y",
    r"Start it and its notices at each login\? \[Y/n\]": "y",
    r"Admit .*\? \[y/N\]": "y",
    r"Approve, reject, skip or quit\? \[a/r/S/q\]": "a",
    r"(?:Approve|Refuse) \d+ requests?\? \[y/N\]": "y",
    r"--reject`\s+Continue\? \[y/N\]": "y",
    r"Request the link\? \[Y/n\]": "y",
    r"with your vote\? \[y/N\]": "y",
    r"Remove djdns now\? \[y/N\]": "y",
    r"by https\? .*\[y/N\]": "n",
}
# Like the real sudo, this passes on only a few variables, and does not search the user's PATH.
SUDO = f"""sudo() {{
    env -i HOME=/run PATH=/usr/sbin:/usr/bin:/sbin:/bin TERM=$TERM NO_COLOR=1 DJDNS_TEST_CLOCK="$DJDNS_TEST_CLOCK" \\
        SUDO_USER="$USER" SUDO_UID={USER.pw_uid} SUDO_GID={USER.pw_gid} "$@"
}}
"""
EVENTS = {}

# A script that was started in the background ignores Ctrl-C, and its commands would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)


def event(sentence):
    """Registers a method for a sentence in a comment. The groups of the sentence are the method's arguments."""
    return lambda method: EVENTS.setdefault(sentence, method)


class Terminal:
    """A command in a pseudo-terminal, whose questions are answered."""

    def __init__(self, home, command):
        self.home, self.command, self.bytes = home, command, b""
        self.keyboard, device = pty.openpty()
        # This machine has no sudo with which djdns could ask for the password. tests/suites/nameserver has.
        command = re.sub(r"^djdns (?=system (enable|https|disable))", 'sudo "$(command -v djdns)" ', command)
        user, script = ("root", SUDO + command) if command.startswith("sudo ") else (None, command)
        self.process = home.spawn("setsid", "--ctty", "bash", "-ec", script, user=user, stdin=device, stdout=device, stderr=device)
        os.close(device)
        self.watcher = threading.Thread(target=self.watch, daemon=True)
        self.watcher.start()

    def read(self):
        """The next output, or nothing after the command has closed the terminal. The first error can overtake the last output."""
        for _ in range(2):
            with contextlib.suppress(OSError):
                return os.read(self.keyboard, 65536)
        return b""

    def watch(self):
        answered = dict.fromkeys(ANSWERS, 0)
        while data := self.read():
            self.bytes += data
            for question, answer in ANSWERS.items():
                asked = len(re.findall(question + r" ?\n", self.text))
                with contextlib.suppress(OSError):
                    os.write(self.keyboard, f"{answer}\n".encode() * (asked - answered[question]))
                answered[question] = asked
        if os.environ.get("TRANSCRIPT"):
            print(self, flush=True)

    @property
    def text(self):
        """The output without erased progress bars, with the home folder that the guide shows."""
        text = self.bytes.decode(errors="ignore").replace("\r", "").replace(str(self.home.folder), f"/home/{self.home.name}")
        return re.sub(r"(?m)^.*\x1b\[2K", "", re.sub(r"\x1b\[[0-9;]*m", "", text))

    def has_ended(self):
        return not self.watcher.is_alive()

    def wait(self):
        """Returns the exit code."""
        self.watcher.join(lab.PATIENCE)
        assert self.has_ended(), f"the command does not end\n{self}"
        return self.process.wait()

    def __str__(self):
        return f"{self.home.name}$ {self.command}\n{self.text}(exit code: {self.process.poll()})"


class Friends:
    def __init__(self):
        self.homes, self.terminals, self.all_terminals, self.ahead = {}, {}, [], 0
        lab.world()
        self.shared = pathlib.Path(tempfile.mkdtemp(dir=os.environ["LAB_SCRATCH"]))
        self.shared.chmod(0o755)
        self.clock = self.shared / "clock"
        self.clock.write_text("0")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.shared / "clock.so", ROOT / "tests/support/clock.c"], check=True)
        # In place of a browser, this notes the address.
        (self.shared / "xdg-open").write_text('#!/bin/sh\necho "$1" > ~/opened.new && mv ~/opened.new ~/opened\n')
        (self.shared / "xdg-open").chmod(0o755)
        # In place of a desktop, this takes the notices. Otherwise `status` would report that they are lost.
        (self.shared / "notify-send").symlink_to("/bin/true")
        self.release = self.make_release()

    def make_release(self):
        release, program = self.shared / "release", pathlib.Path(os.environ["DJDNS"])
        release.mkdir()
        name = f"djdns-linux-{platform.machine()}"
        (release / name).symlink_to(program)
        (release / "SHA256SUMS").write_text(f"{hashlib.sha256(program.read_bytes()).hexdigest()}  {name}\n")
        shutil.copy(ROOT / "packaging/install.sh", release)
        return release

    def home(self, name):
        """A person's computer, which is new at its first use. Among the friends, only ann's router forwards a port."""
        if name not in self.homes:
            home = self.homes[name] = lab.Home(name, "open" if name in ("ann", "laptop", "server") else "filter", serve=None, user=USER.pw_name)
            path = f"{home.folder}/.local/bin:{self.shared}:{home.environment['PATH']}"
            home.environment.update(PATH=path, USER=name, TERM="xterm", PAGER="cat", NO_COLOR="1", DISPLAY=":0",
                                    DJDNS_TEST_CLOCK=str(self.clock))
            accounts, account = home.path("/etc/passwd"), f"{name}:x:{USER.pw_uid}:{USER.pw_gid}::{home.folder}:/bin/sh"
            accounts.write_text(re.sub(rf"(?m)^{USER.pw_name}:.*", account, accounts.read_text()))
            # A program with capabilities ignores LD_PRELOAD.
            home.path("/etc/ld.so.preload").write_text(f"{self.shared}/clock.so\n")
            for file in self.release.iterdir():
                (home.folder / file.name).symlink_to(file)
        return self.homes[name]

    def switch_all_off(self):
        """Ends every program on the friends' computers."""
        for home in self.homes.values():
            for process in subprocess.check_output(["ip", "netns", "pids", home.namespaces[-1]], text=True).split():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(process), signal.SIGKILL)

    def start(self, name, command):
        self.terminals[name] = Terminal(self.home(name), command)
        self.all_terminals.append(self.terminals[name])
        return self.terminals[name]

    def run(self, name, command):
        terminal = self.start(name, command)
        assert terminal.wait() == 0, str(terminal)

    def invitation(self, start="DJDNS:"):
        """The last invitation with this start that a command has printed."""
        printed = lambda: re.findall(rf"(?m)^({re.escape(start)}.*)\n", "".join(terminal.text for terminal in self.all_terminals))
        return lab.wait_for(printed, "an invitation")[-1]

    def reports(self, *words):
        """The JSON output of a command on each computer that has the club."""
        outcomes = (home.execute("djdns", *words, "--json", check=False) for home in self.homes.values())
        return [json.loads(outcome.stdout) for outcome in outcomes if outcome.returncode == 0]

    def wait_until_in_sync(self):
        """People are slower than their computers, so all computers know the same proposals and votes before a command."""

        def is_in_sync():
            votes = lambda report: sorted((row["id"], row["state"], len(row["ballots"])) for row in report["operations"])
            known = [votes(report) for report in self.reports("proposals", "ourclub")]
            return all(one == known[0] for one in known)

        lab.wait_for(is_in_sync, "the same proposals on all computers")

    def is_everywhere(self, condition):
        """Whether the list of participants meets a condition on every computer."""
        rosters = [report["roster"] for report in self.reports("page", "show", "ourclub")]
        return len(rosters) == len(self.homes) and all(map(condition, rosters))

    def wait_for_seal(self, condition, what):
        """A page is sealed at most once a minute, and the condition may need several seals. So minutes pass until it holds."""

        def holds_a_minute_later():
            self.ahead += 60
            self.clock.write_text(str(self.ahead))
            return nodes.poll(condition, 3, pause=0.2)

        lab.wait_for(holds_a_minute_later, what)

    @event(r"the club has (\d) participants")
    def wait_for_participants(self, count):
        self.wait_for_seal(lambda: self.is_everywhere(lambda roster: len(roster) == int(count)), f"{count} participants")

    @event("the founding ends")
    def end_founding(self):
        for terminal in self.terminals.values():
            assert terminal.wait() == 0, str(terminal)
        is_equal = lambda roster: all(seat["power"] == 1 and seat["node"] for seat in roster)
        self.wait_for_seal(lambda: self.is_everywhere(is_equal), "equal votes")

    @event("the change becomes final")
    def wait_until_final(self):
        self.wait_for_seal(lambda: not any(report["operations"] for report in self.reports("proposals", "ourclub")), "a seal")

    @event(f"({PERSON}) installs djdns")
    def install(self, name):
        self.run(name, "sh install.sh")

    @event(f"({PERSON}) starts the daemon")
    def start_daemon(self, name):
        self.run(name, "djdns serve --background")

    @event(f"({PERSON}) runs the demonstration")
    def start_demonstration(self, name):
        self.home(name).start()

    @event(f"({PERSON}) stops the demonstration")
    def stop_demonstration(self, name):
        self.homes.pop(name).stop()

    @event(f"({PERSON}) presses Ctrl-C")
    def interrupt(self, name):
        os.write(self.terminals[name].keyboard, b"\x03")
        self.terminals[name].wait()

    @event(f"({PEOPLE}) ask to join")
    def ask_to_join(self, names):
        terminals = [self.start(name, f"djdns join {self.invitation()} --name {name}") for name in names.split()]
        for terminal in terminals:
            lab.wait_for(lambda: "waiting until you are admitted" in terminal.text, f"{terminal.home.name}'s request")
            self.interrupt(terminal.home.name)
        self.wait_for_requests("ann", len(terminals))

    @event(f"({PERSON}) has a request")
    def wait_for_requests(self, name, count=1):
        lab.wait_for(lambda: len(self.homes[name].json("admit", "ourclub")["waiting"]) == count, f"the requests at {name}'s")

    @event(f"({PEOPLE}) sees? (\\d) requests?")
    def wait_for_petitions(self, names, count):
        for name in names.split():
            waiting = lambda: self.homes[name].json("requests", "ourclub")["petitions"]
            lab.wait_for(lambda: len(waiting()) == int(count), f"the requests at {name}'s")

    @event(r'"(\S+)" is gone')
    def wait_until_gone(self, name):
        for home in self.homes.values():
            lab.wait_for(lambda: home.execute("djdns", "resolve", name, check=False).returncode == 3, f"no {name} at {home.name}'s")

    @event(f"({PEOPLE}) approves?")
    def approve(self, names):
        for name in names.split():
            self.wait_until_in_sync()
            self.run(name, "djdns inbox")
            assert "you approved" in self.terminals[name].text, str(self.terminals[name])

    @event(r'"(\S+)" has the address (\S+)')
    def wait_for_address(self, name, address):
        for home in self.homes.values():
            lab.wait_for(lambda: address in home.run("resolve", name, check=False), f"{name} at {home.name}'s")

    @event(f"({PERSON})'s browser shows \"(.+)\"")
    def browse(self, name, text):
        home = self.homes[name]
        opened = home.folder / "opened"
        lab.wait_for(opened.exists, "the browser to start")
        address = opened.read_text().strip()
        opened.unlink()
        # Like a browser, this reloads the gateway's page that says that the files have not arrived.
        lab.wait_for(lambda: text in home.curl(address, "--location", "--cookie", "").text, f"{text!r} at {address}")

    @event(f"({PERSON})'s programs do not find \"(.+)\"")
    def expect_unknown(self, name, host):
        assert self.homes[name].execute("getent", "hosts", host, check=False).returncode != 0, f"{host} still resolves"

    @event(f"({PERSON}) runs a film server")
    def serve_films(self, name):
        home = self.homes[name]
        (home.folder / "films").mkdir()
        (home.folder / "films/index.html").write_text("<h1>Films</h1>")
        server = ["/usr/bin/python3", "-m", "http.server", "--bind", "127.0.0.1", "--directory", "films", "8096"]
        home.spawn(*server, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        lab.wait_for(lambda: home.curl("http://127.0.0.1:8096/").status == 200, "the film server")

    @event(f"({PERSON})'s computer is off")
    def switch_off(self, name):
        def has_all_files():
            copies = re.findall(r"(?m)^www\.ourclub .* (\S+)$", self.homes["ben"].run("site", "list"))
            return all(copy == "complete" for copy in copies)

        # As the guide advises, one friend has a copy of the site first.
        self.wait_until_in_sync()
        lab.wait_for(has_all_files, "ben's copy of the site")
        self.homes.pop(name).run("serve", "--stop")

    @event(f"({PERSON})'s computer has no systemd")
    def allow_port_53(self, name):
        """The steps of the reference for a machine without the service."""
        self.run(name, 'sudo setcap cap_net_bind_service=+ep "$(command -v djdns)"')
        self.run(name, "djdns serve --restart")

    @event(f"({PERSON}) restarts the computer")
    def restart(self, name):
        home = self.homes[name]
        home.run("serve", "--stop")
        # What a desktop runs at login.
        command = re.search(r"(?m)^Exec=(.*)", (home.folder / ".config/autostart/djdns.desktop").read_text())[1]
        home.spawn("sh", "-c", command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        lab.wait_for(lambda: home.curl("http://djdns.localhost:8055/").status == 200, "the daemon")

    @event(f"({PERSON}) gets a new computer")
    def replace_computer(self, name):
        backup = self.homes[name].folder / "djdns.backup"
        self.switch_off(name)
        self.install(name)
        shutil.chown(shutil.copy(backup, self.homes[name].folder), USER.pw_uid)

    @event(f"the club knows ({PERSON})'s new computer")
    def wait_for_node(self, name):
        node = self.homes[name].json("peers")["node"]
        has_node = lambda roster: node in (seat["node"] for seat in roster)
        self.wait_for_seal(lambda: self.is_everywhere(has_node), f"{name}'s new node")
