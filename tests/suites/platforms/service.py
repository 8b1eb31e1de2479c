"""The story of tests/suites/platforms/service: a user with a page and a daemon enables the service, updates it and disables it.

Wine has no resolver that reads the NRPT, so there the story reads the registry and queries the daemon directly. Wine's programs
resolve names by /etc/resolv.conf, which stands for rules that are in effect or not. Its netsh does nothing, so a mock replaces it.
"""

import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))

import nodes
from story import PATIENCE, wait_for

HERE = pathlib.Path(__file__).resolve().parent
MACOS, WINE = sys.platform == "darwin", sys.platform == "linux"
NRPT = r"HKLM\SYSTEM\CurrentControlSet\Services\Dnscache\Parameters\DnsPolicyConfig"
POLICY = r"HKLM\SOFTWARE\Policies\Microsoft\Windows NT\DNSClient\DnsPolicyConfig"
ROOTS = r"HKLM\SOFTWARE\Microsoft\SystemCertificates\Root\Certificates"
GATEWAY = "198.18.0.53"
NETSH = r"""
#include <stdio.h>
#include <windows.h>
int main(void) { FILE *log = fopen("C:\\netsh.log", "ab"); fprintf(log, "%s\n", GetCommandLineA()); return fclose(log); }
"""
CONFIGURATION = 'upstreams = ["127.0.0.1:9"]\n[peers]\nlisten = ["127.0.0.1:0"]\nlan = false\nport-mapping = false\ndht = "off"\n'


def run(*words, succeeds=True, with_errors=False):
    """Returns standard output, or both outputs after a failure. A daemon could keep a pipe open, so they go to files."""
    with tempfile.TemporaryFile() as out, tempfile.TemporaryFile() as err:
        command = [HERE / "wine", *words] if WINE else words
        code = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=out, stderr=err, timeout=2 * PATIENCE).returncode
        out.seek(0), err.seek(0)
        output, errors = (file.read().decode(errors="replace") for file in (out, err))
    assert succeeds is None or (code == 0) == succeeds, f"{words} ends with {code}:\n{output}{errors}"
    return output if code == 0 and not with_errors else output + errors


def djdns(*words, **options):
    return run(program, *words, **options)


def system(*words, by=None, **options):
    return run(*(["sudo"] if MACOS else []), by or program, "system", *words, **options)


def local(path):
    """A path of the tested system, for this script."""
    return pathlib.Path(os.environ["WINEPREFIX"], "drive_c", *path[3:].split("\\")) if WINE else pathlib.Path(path)


def rules():
    """The suffixes of all rules of the machine, by the name of the rule."""
    if MACOS:
        return {file.name: [file.name] for file in pathlib.Path("/etc/resolver").glob("*")}
    keys = run("reg", "query", NRPT, "/s", succeeds=None).split("DnsPolicyConfig\\")[1:]
    names = lambda key: re.findall(r"\sName\s+REG_MULTI_SZ\s+(\S+)", key)
    return {key.split()[0]: [name.strip(".") for value in names(key) for name in value.split("\\0")] for key in keys}


def routed():
    return {suffix for name, suffixes in rules().items() if name != "vpn" for suffix in suffixes}


def add_rule(name, suffix):
    if MACOS:
        return run("sudo", "sh", "-c", f"mkdir -p /etc/resolver && echo nameserver 127.0.0.1 > /etc/resolver/{name}")
    run("reg", "add", rf"{NRPT}\{name}", "/v", "Name", "/t", "REG_MULTI_SZ", "/d", f".{suffix}", "/f")


def resolves(name):
    """Whether the name has the address that tests/cli/club.zone gives it."""
    try:
        if not WINE:
            return socket.gethostbyname(name) == "192.0.2.1"
        return socket.inet_aton("192.0.2.1") in nodes.query(name, 53, 2)
    except OSError:
        return False


def use_nameserver(address):
    """Under wine, tests/suites/platforms/service mounts this file at /etc/resolv.conf."""
    pathlib.Path(os.environ["TMPDIR"], "resolv.conf").write_text(f"nameserver {address}\n")


def mock_netsh():
    """Collects the arguments of netsh in `netsh`. Changes of addresses are made a moment later, as on a machine that starts."""
    mock, log = local(r"C:\windows\system32\netsh.exe"), local(r"C:\netsh.log")
    mock.unlink()
    subprocess.run(["x86_64-w64-mingw32-gcc", "-o", mock, "-x", "c", "-"], input=NETSH, text=True, check=True)
    run("reg", "add", r"HKCU\Software\Wine\DllOverrides", "/v", "netsh.exe", "/d", "native", "/f")
    log.touch()

    def follow():
        for line in subprocess.Popen(["tail", "-f", log], stdout=subprocess.PIPE, text=True).stdout:
            netsh.append(line.split(" ", 1)[1].strip())
            if change := re.match(r"interface ipv4 (add|delete) address 1 (\S+)", netsh[-1]):
                time.sleep(delays.pop() if delays else 0)
                subprocess.run(["ip", "address", change[1], f"{change[2]}/32", "dev", "lo"], check=True)

    threading.Thread(target=follow, daemon=True).start()


def trusted_roots():
    """The roots of djdns in the machine's store of Windows, as DER. In the registry, the certificate is the property 0x20."""
    roots = []
    for blob in map(bytes.fromhex, re.findall(r"Blob\s+REG_BINARY\s+(\w+)", run("reg", "query", ROOTS, "/s", succeeds=None))):
        while blob:
            value = blob[12 : 12 + int.from_bytes(blob[8:12], "little")]
            if blob[0] == 0x20 and b"djdns root" in value:
                roots.append(value)
            blob = blob[12 + len(value) :]
    return roots


def has_gateway():
    try:
        socket.create_server((GATEWAY, 0)).close()
        return True
    except OSError:
        return False


def site_opens():
    """Whether a client that trusts only these roots gets the site."""
    try:
        context = ssl.create_default_context(cadata=b"".join(trusted_roots()))
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
        return opener.open("https://site.ours/", timeout=PATIENCE).read() == b"hello"
    except OSError:
        return False


def join(name):
    zone = str(HERE.parents[1] / "cli" / "club.zone")
    djdns("page", "join", name, djdns("-q", "page", "create", name, "--zone", zone, "--participant", "demo:alice").strip(),
          "--replace")


def daemon():
    return json.loads(djdns("status", "--json"))["daemon"]


def status():
    return json.loads(djdns("system", "status", "--json"))


def check_nothing_is_left():
    assert status()["state"] == "off" and not routed() and not home.exists(), (status(), rules())
    for name in "djdns", "djdns-routes":
        run(*(["launchctl", "print", f"system/{name}"] if MACOS else ["sc", "query", name]), succeeds=False)
    if not MACOS:
        assert not trusted_roots() and not has_gateway()
    if not MACOS and not WINE:
        run("netsh", "advfirewall", "firewall", "show", "rule", "name=djdns-service", succeeds=False)
        assert not re.search(r"S-1-5-80-|NT SERVICE", run("icacls", str(own), "/t"))


def without_pages():
    assert "install the service djdns" in djdns("system", "enable", "--dry-run")
    check_nothing_is_left()
    system("enable")
    assert status()["service"]["daemon_runs"] and "djdns.alt" in routed() and daemon(), status()
    system("disable")
    check_nothing_is_left()
    if WINE:
        delete = "advfirewall firewall delete rule name=djdns-service"
        add = r'advfirewall firewall add rule name=djdns-service dir=in action=allow "program=C:\Program Files\djdns-service\djdns.exe"'
        assert netsh == [delete, f"{add} protocol=UDP profile=any", f"{add} protocol=TCP profile=private", delete], netsh


def a_failure_rolls_back():
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        for port, cause in [(port, "stopped while it was starting")] + ([] if MACOS else [(5300, "only to port 53")]):
            (own / "djdns.toml").write_text(f'dns = ["127.0.0.1:{port}"]\n{CONFIGURATION}')
            said = system("enable", succeeds=False)
            assert cause in said and f"127.0.0.1:{port}" in said and "were undone" in said, said
            check_nothing_is_left()
    (own / "djdns.toml").write_text(CONFIGURATION)


def the_service_takes_over():
    djdns("key", "new", "ann")
    join("ourclub")
    djdns("serve", "--background")
    before = daemon()
    add_rule("vpn", "vpn")
    if not MACOS:
        add_rule("djdns-route-7", "stale")
    assert "ourclub" in json.loads(system("enable", "--json"))["domains"]
    assert "ourclub" in routed() and "stale" not in routed(), rules()
    wait_for(lambda: resolves("www.ourclub"), "the page's name")
    service = daemon()
    assert service not in (None, before)
    if MACOS:
        assert int(run("ps", "-o", "uid=", "-p", str(service))) == os.getuid() != 0
    else:
        account = run("reg", "query", r"HKLM\SYSTEM\CurrentControlSet\Services\djdns", "/v", "ObjectName")
        assert r"NT SERVICE\djdns" in account, account
    assert "already" in system("enable")
    assert "the system service serves" in djdns("serve", succeeds=False)
    djdns("serve", "--background")
    assert daemon() == service
    assert "ready" in local(status()["service"]["log"]).read_text()


def the_service_seals():
    djdns("page", "join", "ours", djdns("-q", "page", "create", "ours", "--participant", "ann", "--param", "seal_interval=1").strip())
    djdns("host", "ours", "--as", "ann")
    djdns("set", "--page", "ours", "www", "A", "192.0.2.1", "--as", "ann")
    wait_for(lambda: json.loads(djdns("page", "show", "ours", "--json"))["entries"] == 1, "a seal by the service")


def rules_without_effect_are_reported():
    if WINE:
        assert status()["points_to_djdns"], status()
        use_nameserver("127.0.0.9")
        assert not status()["points_to_djdns"] and "do not find" in djdns("system", "status"), status()
        assert "do not find" in system("enable", with_errors=True)
        use_nameserver("127.0.0.1")


def https_works_until_it_is_turned_off():
    """On macOS a root needs a dialog, so native.py tests https there."""
    if MACOS:
        return
    site = pathlib.Path(scratch, "site")
    site.mkdir()
    (site / "index.html").write_text("hello")
    djdns("site", "publish", site, "site.ours", "--as", "ann")
    assert "system https ours" in system("enable", with_errors=True)
    assert "trust a root" in system("https", "ours", "--dry-run") and not trusted_roots()
    assert "curl.exe --ssl-revoke-best-effort" in system("https", "ours", with_errors=True)
    wait_for(site_opens, "the site")
    assert status()["https"]["labels"] == ["ours"] and not status()["advice"], status()
    assert "already" in system("https", "ours") and len(trusted_roots()) == 1
    system("https", "--off")
    assert not trusted_roots() and not has_gateway() and not (home / "https").exists()
    if WINE:
        with socket.create_server(("0.0.0.0", 443)):
            said = system("https", "ours", succeeds=None, with_errors=True)
            assert "port 443" in said, said
    # It stays on through the update and the restart, until `disable`.
    system("https", "ours")
    wait_for(site_opens, "the site with a new root")


def routes_follow_pages():
    for name in "com", "vpn", "second":
        join(name)
    wait_for(lambda: "second" in routed() and resolves("www.second"), "the route of a new page")
    assert not {"com", "vpn"} & routed() and rules()["vpn"] == ["vpn"], rules()
    assert "enable --domain com" in djdns("system", "status")
    for name in "com", "second":
        djdns("page", "forget", name, "--untrust", "--yes")
    wait_for(lambda: "second" not in routed(), "the removal of a route")
    join("club.example")
    # The daemon lists a new page up to a second later.
    wait_for(lambda: "enable --domain club.example" in djdns("system", "status"), "the advice to allow the domain")
    system("enable", "--domain", "club.example")
    assert "club.example" in routed(), rules()


def a_pause_removes_the_routes():
    system("pause", "1h")
    assert not routed() and status()["state"] == "paused" and daemon()
    system("resume")
    assert "ourclub" in routed()
    if WINE:
        run("reg", "add", POLICY, "/f")
        assert not status()["points_to_djdns"] and "group policy" in djdns("system", "status")
        run("reg", "delete", POLICY, "/f")


def an_update_replaces_the_copy():
    copy = home / ("djdns" if MACOS else "djdns.exe")
    newer = pathlib.Path(shutil.copy(program, pathlib.Path(scratch, copy.name)))
    if MACOS:
        run("codesign", "--force", "--sign", "-", "--identifier", "newer", newer)
    else:
        with open(newer, "ab") as file:
            file.write(b"newer")
    before = daemon()
    assert "already" not in system("enable", by=newer)
    assert copy.read_bytes() == newer.read_bytes() and daemon() not in (None, before)
    wait_for(lambda: resolves("www.ourclub"), "the page's name after the update")


def a_restart_restores_the_routes():
    if WINE:
        subprocess.run(["wineserver", "--kill"], check=True)
        subprocess.run(["ip", "address", "delete", f"{GATEWAY}/32", "dev", "lo"], check=True)
        # The address comes after the daemon has started without it.
        delays.append(12)
        boot()
        wait_for(lambda: "ourclub" in routed() and resolves("www.ourclub"), "the services after a restart")
        wait_for(site_opens, "the site after a restart")


def disable_leaves_the_pages():
    system("disable")
    check_nothing_is_left()
    assert "nothing to undo" in system("disable")
    assert rules() == {"vpn": ["vpn"]}, rules()
    assert daemon() is None and "192.0.2.1" in djdns("resolve", "www.ourclub") and "ann" in djdns("key", "list")
    djdns("serve", "--background")
    djdns("serve", "--stop")


def uninstall_undoes_everything():
    if not MACOS:
        system("enable")
        system("https", "ours")
        assert "root certificates" in djdns("uninstall", "--yes")
        check_nothing_is_left()


def boot():
    """Wine's server would otherwise end the services with the last ordinary program."""
    subprocess.run(["wineserver", "--wait"], check=True)
    subprocess.run(["wineserver", "--persistent"], check=True)
    run("wineboot")


program = os.path.abspath(sys.argv[1])
if WINE:
    netsh, delays = [], []
    use_nameserver("127.0.0.1")
    boot()
    mock_netsh()
if MACOS:
    home, own = pathlib.Path("/Library/djdns-service"), pathlib.Path.home() / "Library/Application Support/djdns"
else:
    folder = lambda name: local(run("cmd", "/c", "echo", f"%{name}%").strip())
    home, own = folder("ProgramFiles") / "djdns-service", folder("LOCALAPPDATA") / "djdns"
own.mkdir(parents=True)
if WINE:
    # On Windows these directories are private. Wine adds a directory's entries even to a protected list, such as the node key's.
    for directory in own.parent, own:
        directory.chmod(0o700)
(own / "djdns.toml").write_text(CONFIGURATION)
with tempfile.TemporaryDirectory() as scratch:
    for part in (
        without_pages,
        a_failure_rolls_back,
        the_service_takes_over,
        the_service_seals,
        rules_without_effect_are_reported,
        https_works_until_it_is_turned_off,
        routes_follow_pages,
        a_pause_removes_the_routes,
        an_update_replaces_the_copy,
        a_restart_restores_the_routes,
        disable_leaves_the_pages,
        uninstall_undoes_everything,
    ):
        try:
            part()
        except BaseException:
            for log in home.glob("**/*.log"):
                print(f"{log}:\n{log.read_text(errors='replace')}", file=sys.stderr)
            raise
        print("ok:", part.__name__.replace("_", " "), flush=True)
