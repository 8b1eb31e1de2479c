"""The guide's story on the system that runs this script: install, found, publish, start at login, `system enable`, a share, https, uninstall.

    python tests/suites/platforms/native.py PROGRAM

On Windows (as administrator) and macOS (sudo without a password) it changes the machine itself, and the daemon contacts the local
network and the public DHT. So it runs there only if CI=true. On Linux it needs root, and runs in a home of tests/support/lab.py.

Ann is this machine's user, and has the default settings. Ben stands for a second computer, and connects to her on loopback.
"""

import functools
import hashlib
import http.server
import json
import os
import pathlib
import platform
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import urllib.request

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))

import nodes
import story
from story import PATIENCE, wait_for

WINDOWS, MACOS, LINUX = (sys.platform == name for name in ("win32", "darwin", "linux"))
SUDO = ["sudo"] if MACOS else []
HOME = pathlib.Path.home()
RUN_KEY = r"HKCU\Software\Microsoft\Windows\CurrentVersion\Run"
KEYCHAIN = "/Library/Keychains/System.keychain"
PAGE = "<h1>Our club</h1>"
BEN = """
dns = ["127.0.0.1:0"]
http = "off"
upstreams = ["127.0.0.1:9"]

[peers]
listen = ["127.0.0.1:0"]
lan = false
port-mapping = false
dht = "off"
"""


def execute(*words, check=True):
    """Runs a program. A daemon could keep a pipe open, so the output goes to files."""
    with tempfile.TemporaryFile() as out, tempfile.TemporaryFile() as err:
        done = subprocess.run([str(word) for word in words], stdin=subprocess.DEVNULL, stdout=out, stderr=err, timeout=2 * PATIENCE)
        out.seek(0), err.seek(0)
        done.stdout, done.stderr = (file.read().decode(errors="replace") for file in (out, err))
    assert not check or done.returncode == 0, f"{words} ends with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done


def powershell(script, **options):
    return execute("pwsh", "-NoProfile", "-NonInteractive", "-Command", script, **options)


class Ann:
    name, program = "ann", None

    def execute(self, *words, **options):
        return execute(self.program, *words, **options)

    def run(self, *words):
        # The guide's reader answers the question about the start at login with `y`.
        return self.execute(*words, *(["--start-daemon"] if words[0] == "found" else [])).stdout.strip()

    def json(self, *words):
        return json.loads(self.run(*words, "--json"))

    def system(self, *words, **options):
        return execute(*SUDO, self.program, "system", *words, **options)

    def daemon(self):
        """The daemon's process id, or None."""
        return json.loads(self.execute("status", "--json", check=False).stdout or "{}").get("daemon")


class Ben(nodes.Node):
    patience = timeout = PATIENCE

    def __init__(self, folder):
        super().__init__(folder, program, settings=BEN)
        # Windows needs variables of its own, such as SYSTEMROOT.
        self.environment = dict(os.environ, DJDNS_DATA_DIR=str(self.data), DJDNS_KEYS=str(folder / "keys"))

    def run(self, *words):
        if words[0] == "join":
            super().run("connect", "127.0.0.1:31415")
        return super().run(*words)


def menu_entry():
    return pathlib.Path(os.environ["APPDATA"], "Microsoft/Windows/Start Menu/Programs/djdns.lnk")


def login_entries():
    """The command line of the daemon's start at login, and whether the notices start too."""
    if WINDOWS:
        values = dict(re.findall(r"^\s+(\S+)\s+REG_SZ\s+(.*?)\s*$", execute("reg", "query", RUN_KEY, check=False).stdout, re.M))
        return values.get("djdns"), "djdns-watch" in values
    daemon, watcher = (
        (HOME / "Library/LaunchAgents" / name for name in ("djdns.login.plist", "djdns.watch.plist"))
        if MACOS
        else (HOME / ".config/autostart" / name for name in ("djdns.desktop", "djdns-watch.desktop"))
    )
    return daemon.read_text() if daemon.exists() else None, watcher.exists()


def log_in_again():
    """Stops the daemon, and starts its entry as a login does."""
    ann.run("serve", "--stop")
    entry, _ = login_entries()
    if MACOS:
        execute("launchctl", "kickstart", f"gui/{os.getuid()}/djdns.login")
    else:
        command = entry if WINDOWS else shlex.split(re.search(r"^Exec=(.*)", entry, re.M)[1])
        subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    # A command that comes first would take the data directory's lock.
    wait_for(lambda: site_at_gateway() == PAGE, "the daemon after a login")


def address(name):
    """The address that the system's resolver finds, or None."""
    try:
        return socket.gethostbyname(name)
    except OSError:
        return None


def site_at_gateway(name="www.ourclub"):
    request = urllib.request.Request("http://127.0.0.1:8055/", headers={"Host": f"{name}.localhost:8055"})
    try:
        return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=10).read().decode()
    except OSError:
        return None


def site_by_https():
    """The site as the system's own curl gets it, with the system's roots."""
    # Schannel asks for a revocation list, which a root without a key cannot have.
    curl = [pathlib.Path(os.environ["SYSTEMROOT"], "System32/curl.exe"), "--ssl-revoke-best-effort"] if WINDOWS else ["/usr/bin/curl"]
    return execute(*curl, "-sS", "--max-time", "10", "https://www.ourclub/", check=False).stdout


def has_root():
    if WINDOWS:
        return "djdns root" in powershell(r"(Get-ChildItem Cert:\LocalMachine\Root).Subject").stdout
    if MACOS:
        return execute("security", "find-certificate", "-c", "djdns root", KEYCHAIN, check=False).returncode == 0
    return any(pathlib.Path("/usr/local/share/ca-certificates").glob("djdns-*"))


def has_gateway_address():
    with socket.socket() as probe:
        try:
            probe.bind(("198.18.0.53", 0))
        except OSError:
            return False
    return True


def undo(*words):
    """Runs a command that removes the root, and checks that nothing of https is left."""
    done = ann.system(*words, check=False)
    if MACOS and "remove-trusted-cert" in done.stderr:
        # https://github.com/actions/runner-images/issues/12116
        print("::warning::macOS waits for a password to remove the root, so its removal is not tested", flush=True)
        ann.system(*words, "--force")
    else:
        assert done.returncode == 0 and not has_root(), done
    assert not has_gateway_address() and site_by_https() != PAGE and "https" not in ann.json("system", "status")


def install():
    release, processor = scratch / "release", {"arm64": "aarch64", "amd64": "x86_64"}.get(platform.machine().lower(), platform.machine())
    name = f"djdns-windows-{processor}.exe" if WINDOWS else f"djdns-{'macos' if MACOS else 'linux'}-{processor}"
    release.mkdir()
    shutil.copy(program, release / name)
    (release / "SHA256SUMS").write_bytes(f"{hashlib.sha256((release / name).read_bytes()).hexdigest()}  {name}\n".encode())
    script = shutil.copy(nodes.ROOT / "packaging" / ("install.ps1" if WINDOWS else "install.sh"), release)
    if WINDOWS:
        execute("powershell", "-ExecutionPolicy", "Bypass", "-File", script)
        ann.program = pathlib.Path(os.environ["LOCALAPPDATA"], "Programs/djdns/djdns.exe")
        assert menu_entry().exists()
    else:
        execute(*SUDO, "sh", script, *(["--to", "/usr/local/bin"] if LINUX else []))
        ann.program = pathlib.Path("/usr/local/bin/djdns")
    assert ann.run("--version").startswith("djdns ")
    if MACOS:
        assert "NSLocalNetworkUsageDescription" in execute("launchctl", "plist", ann.program).stdout


def found_a_club():
    ben.start("--content", "off")
    story.found("ourclub", ann, ben)
    story.wait_until_equal("ourclub", ann, ben)
    assert all(login_entries()), login_entries()
    if MACOS:
        assert f"pid = {ann.daemon()}\n" in execute("launchctl", "print", f"gui/{os.getuid()}/djdns.login").stdout


def add_a_name_and_a_site():
    story.change("ourclub", ann, ben, "set", "nas", "A", "192.168.1.20")
    (scratch / "public").mkdir()
    (scratch / "public/index.html").write_text(PAGE)
    proposal = ben.json("site", "publish", scratch / "public", "www.ourclub")["operation"]["id"]
    story.approve("ourclub", ann, proposal)
    story.wait_until_sealed("ourclub", proposal, ann, ben)
    wait_for(lambda: site_at_gateway() == PAGE, "Ben's site at Ann's")
    assert ann.run("open", "www.ourclub", "--print") == "http://www.ourclub.localhost:8055/"


def start_at_login():
    before = ann.daemon()
    log_in_again()
    assert ann.daemon() not in (None, before)
    if WINDOWS:
        firewall, rule = ["netsh", "advfirewall"], "name=block-for-a-test"
        execute(*firewall, "set", "allprofiles", "state", "on")
        execute(*firewall, "firewall", "add", "rule", rule, "dir=in", "action=block", f"program={ann.program}")
        log_in_again()
        wait_for(lambda: "block-for-a-test" in ann.execute("status", check=False).stdout, "the firewall's rule in the status")
        execute(*firewall, "firewall", "delete", "rule", rule)


def names_resolve_in_every_program():
    assert address("nas.ourclub") is None
    said = ann.system("enable").stderr
    assert "system https ourclub" in said and "do not find" not in said and not has_root(), said
    wait_for(lambda: address("nas.ourclub") == "192.168.1.20", "the name by the system's resolver")
    status = ann.json("system", "status")
    assert status["points_to_djdns"] and not status["advice"], status


def a_share_for_members_opens():
    """On Windows the service has an account of its own, and has to find out that this script is Ann's."""
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=scratch / "public")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        proposal = ben.run("share", str(server.server_port), "--at", "films.ourclub", "-q").split()[0]
        story.approve("ourclub", ann, proposal)
        wait_for(lambda: site_at_gateway("films.ourclub") == PAGE, "Ben's share at Ann's")
        server.shutdown()


def the_site_opens_by_https():
    ann.system("https", "ourclub")
    assert has_root() and has_gateway_address()
    wait_for(lambda: site_by_https() == PAGE, "the site by https")
    if WINDOWS:
        assert PAGE in powershell("(Invoke-WebRequest https://www.ourclub/).Content").stdout
    assert "already" in ann.system("https", "ourclub").stdout
    status = ann.json("system", "status")
    assert status["https"]["labels"] == ["ourclub"] and not status["advice"], status


def https_off_and_disable_undo_it():
    undo("https", "--off")
    assert address("nas.ourclub") == "192.168.1.20"
    the_site_opens_by_https()
    undo("disable")
    wait_for(lambda: address("nas.ourclub") is None, "the end of the name")
    # On macOS `disable` starts the user's daemon again.
    if WINDOWS:
        ann.run("serve", "--background")
    wait_for(lambda: site_at_gateway() == PAGE, "the user's own daemon")


def uninstall_leaves_nothing():
    ann.system("enable")
    the_site_opens_by_https()
    if MACOS:
        assert "system disable" in ann.execute("uninstall", "--yes", check=False).stderr
        undo("disable")
        wait_for(lambda: site_at_gateway() == PAGE, "the user's own daemon")
    data = pathlib.Path(ann.json("status")["data_dir"])
    ann.run("uninstall", "--yes", "--delete-data", "--delete-keys")
    assert not any(login_entries()) and not data.exists() and site_at_gateway() is None and not has_gateway_address()
    assert (MACOS or not has_root()) and not (WINDOWS and menu_entry().exists())
    wait_for(lambda: address("nas.ourclub") is None, "the end of the name")


def show_state():
    for words in ["status"], ["system", "status"], ["logs"]:
        if ann.program and ann.program.exists():
            done = ann.execute(*words, check=False)
            print(f"djdns {' '.join(words)}:\n{done.stdout}{done.stderr}", file=sys.stderr)
    if MACOS:
        print(execute("sh", "-c", "scutil --dns; cat ~/Library/Logs/djdns.log", check=False).stdout, file=sys.stderr)


if len(sys.argv) != 2 or not os.path.isfile(sys.argv[1]):
    sys.exit("usage: python tests/suites/platforms/native.py PROGRAM")
program = os.path.abspath(sys.argv[1])
if LINUX and "DJDNS_TEST_HOME" not in os.environ:
    os.environ["DJDNS"] = nodes.DJDNS = program
    import lab

    lab.enter()
    home = lab.Home("ann", "filter", serve=None)
    sys.exit(home.spawn(sys.executable, os.path.abspath(__file__), program, env={"DJDNS_TEST_HOME": "1"}).wait())
if not LINUX and os.environ.get("CI") != "true":
    sys.exit("this test changes the machine. Set CI=true on a machine that is thrown away afterwards")

with nodes.scratch() as scratch:
    ann, ben = Ann(), Ben(scratch / "ben")
    for part in (
        install,
        found_a_club,
        add_a_name_and_a_site,
        start_at_login,
        names_resolve_in_every_program,
        a_share_for_members_opens,
        the_site_opens_by_https,
        https_off_and_disable_undo_it,
        uninstall_leaves_nothing,
    ):
        try:
            part()
        except BaseException:
            show_state()
            raise
        print("ok:", part.__name__.replace("_", " "), flush=True)
