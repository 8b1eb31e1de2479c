"""Nodes on loopback, and waiting for a condition. Apart from `isolate`, this file also runs on Windows and macOS.

    nodes.isolate()
    with nodes.scratch() as folder:
        ann = nodes.Node(folder / "ann")
        ann.start("--dns", "127.0.0.1:5353", "--upstream", "127.0.0.1:9")
        ann.run("key", "new", "ann")

A node needs no root. lab.py has homes with their own network and system directories.
"""

import contextlib
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
DJDNS = os.path.abspath(os.environ.get("DJDNS", ROOT / "target/release/djdns"))
# A wait fails after this many seconds.
PATIENCE = 60
# The processes that the end of `scratch` kills.
started = []


def poll(condition, seconds, pause=1.0, pause_max=0):
    """Returns the first true result of `condition()`, or its last result after `seconds`. The pause doubles up to `pause_max`."""
    end = time.monotonic() + seconds
    while not (result := condition()) and time.monotonic() < end:
        time.sleep(pause)
        pause = max(pause, min(2 * pause, pause_max))
    return result


def wait_for(condition, what="the condition", seconds=PATIENCE, pause=0.2, pause_max=0):
    """Returns the first true result of `condition()`, or fails."""
    if result := poll(condition, seconds, pause, pause_max):
        return result
    raise AssertionError(f"waited {seconds} s for {what}")


def change_command(page, verb, *words):
    """The arguments of djdns that propose a change of a page, such as `set www A 192.0.2.1` or `unlink shop`."""
    if verb in ("set", "add", "delete"):
        return [verb, "--page", page, *words]
    return ["names" if verb == "import" else "propose", page, verb, *words]


def isolate():
    """Runs this script again with only loopback and an empty /run, and returns only there. Needs root or user namespaces."""
    if "DJDNS_TEST_NAMESPACE" not in os.environ:
        user = [] if os.geteuid() == 0 else ["--map-root-user"]
        inside = 'PATH=$PATH:/usr/sbin:/sbin ip link set lo up && mount -t tmpfs tmpfs /run && DJDNS_TEST_NAMESPACE=1 exec "$@"'
        os.execvp("unshare", ["unshare", *user, "--net", "--mount", "sh", "-c", inside, "sh", sys.executable, "-B", *sys.argv])


@contextlib.contextmanager
def scratch():
    """A temporary directory. Every process of a node is killed before the directory is removed."""
    with tempfile.TemporaryDirectory() as folder:
        try:
            yield pathlib.Path(folder)
        finally:
            while started:
                started[-1].kill()
                started.pop().wait()


def query(name, port, seconds):
    """The response to a query for a name's A records, by UDP on loopback (RFC 1035, 4.1)."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(seconds)
        client.connect(("127.0.0.1", port))
        client.send(b"id\1\0\0\1\0\0\0\0\0\0" + labels + b"\0\0\1\0\1")
        return client.recv(4096)


class Node:
    """djdns with the home directory `folder`. `command` is the program, and `settings` the text of a configuration file."""

    # Seconds for a wait, and for one command.
    patience, timeout = PATIENCE, None

    def __init__(self, folder, *command, settings=None):
        folder.mkdir(exist_ok=True)
        self.name, self.folder, self.data, self.log, self.daemon = folder.name, folder, folder / "data", folder / "log", None
        self.command = list(command or [DJDNS])
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(folder), "DJDNS_DATA_DIR": str(self.data)}
        if settings:
            (folder / "djdns.toml").write_text(settings)
            self.command += ["--config", folder / "djdns.toml"]

    def spawn(self, *words, env=None, stdin=subprocess.DEVNULL, **options):
        """Starts `djdns WORDS`. The other options go to `subprocess.Popen`."""
        started.append(subprocess.Popen([*self.command, *words], env={**self.environment, **(env or {})}, stdin=stdin, **options))
        return started[-1]

    def execute(self, *words, code=0):
        """Runs `djdns WORDS`, and returns its `subprocess.CompletedProcess`. It must end with `code`, unless that is None."""
        options = {"stdin": subprocess.DEVNULL, "capture_output": True, "encoding": "utf-8", "timeout": self.timeout}
        done = subprocess.run([*self.command, *words], env=self.environment, **options)
        assert code in (None, done.returncode), f"{self.name}: {words} ends with {done.returncode}:\n{done.stdout}{done.stderr}"
        return done

    def run(self, *words):
        return self.execute(*words).stdout.strip()

    def json(self, *words):
        return json.loads(self.run(*words, "--json"))

    def logged(self):
        """The output of the daemon since its last start."""
        return self.log.read_bytes()[self.log_start:].decode(errors="replace")

    def start(self, *arguments, env=None):
        """Starts the daemon, and waits until it answers."""
        with open(self.log, "ab") as log:
            self.log_start = log.tell()
            self.daemon = self.spawn("serve", *arguments, env=env, stdout=log, stderr=log)
        self.wait_for(lambda: "try: " in self.logged(), "the daemon")

    def wait_for(self, condition, what="the condition"):
        """Like `wait_for`, but fails as soon as the daemon has ended, and shows its output."""
        result = poll(lambda: condition() or self.daemon.poll() is not None, self.patience, pause=0.1)
        assert self.daemon.poll() is None, f"{self.name}'s daemon ended with {self.daemon.returncode}:\n{self.logged()}"
        assert result, f"{self.name} waited {self.patience} s for {what}:\n{self.logged()}"
        return result

    def stop(self):
        self.daemon.terminate()
        self.daemon.wait()

    def kill(self):
        self.daemon.kill()
        self.daemon.wait()
