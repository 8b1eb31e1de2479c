"""A household: a router, a laptop, and a home server that boots Debian's systemd. The network has no route out.

    import household

    class Story(household.Test):
        @classmethod
        def setUpClass(cls):
            cls.server = household.Server("docker", "dnsmasq", resolved=True)
            cls.server.boot()

        def test_names(self):
            self.server.install_package()
            self.assertEqual(household.laptop_finds("*.example.com"), household.PUBLIC)

    household.main()

A `*` in a name stands for a label that no cache knows. The owner of the server is `ann`, who may use sudo. `ben` may not.
"""

import functools
import itertools
import os
import pathlib
import re
import shlex
import shutil
import socketserver
import subprocess
import sys
import tempfile
import threading
import types

import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset

import lab
from nodes import DJDNS, PATIENCE, ROOT, poll, wait_for

ROUTER, SERVER, LAPTOP = "192.168.1.1", "192.168.1.2", "192.168.1.3"
# The addresses of `nas` in each page, of printer.lan, and of every name in example.com.
# Rebind protection would drop the usual addresses for examples, so the last one is from a retired range (RFC 7526).
NAS, PRINTER, PUBLIC = "192.168.1.20", "192.168.1.30", "192.88.99.80"
# Engines fall back on these resolvers. Here they are addresses of the router, which do not know printer.lan.
PUBLIC_RESOLVERS = ["8.8.8.8", "8.8.4.4"]
IMAGE = "localhost/box"
DEBIAN = pathlib.Path(os.environ["DEBIAN_ROOT"])
SETUPS = ROOT / "tests/support/setups"

# The pairs (resolver's address, name) of all queries that have left the server or the laptop.
queries = []
numbers = itertools.count()

BOOT = """set -e
    mount --rbind "$0" "$0"
    cd "$0"
    for directory in dev run tmp; do mount -t tmpfs -o mode=755 tmpfs $directory; done
    chmod 1777 tmp
    for device in null zero full random urandom tty; do cp -a /dev/$device dev/; done
    mkdir dev/pts dev/net
    mknod -m 666 dev/net/tun c 10 200
    mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
    ln -s pts/ptmx dev/ptmx

    # Of the kernel's settings, the system may change only those of its own network.
    mount -t proc proc proc
    mount -o bind,ro proc/sys proc/sys
    mount --bind /proc/sys/net proc/sys/net
    mount -t sysfs -o ro sysfs sys
    mount -t cgroup2 cgroup2 sys/fs/cgroup

    # An engine cannot start containers after a mere chroot.
    pivot_root . media
    umount -l /media
    mount --make-rshared /
    exec env -i container=test setpriv --bounding-set -sys_module,-sys_time,-sys_boot,-sys_rawio /usr/lib/systemd/systemd
"""
MASKED = "systemd-journald-audit.socket systemd-binfmt.service proc-sys-fs-binfmt_misc.automount getty.target timers.target ldconfig.service"

STORAGE = """[storage]
driver = "overlay"
runroot = "/run/containers/storage"
graphroot = "/var/lib/containers/storage"
rootless_storage_path = "/var/lib/rootless/$USER"
"""

DNSMASQ = f"no-resolv\nserver={ROUTER}\n"
# Unbound validates. The router signs nothing, so its two zones are exempt.
UNBOUND = f"""server:
    interface: 0.0.0.0
    access-control: 0.0.0.0/0 allow
    trust-anchor: ". DS 20326 8 2 E06D44B80B8F1D39A95C0B0D7C65D08458E880409BBC683457104237C7F8EC8D"
    domain-insecure: "example.com"
    domain-insecure: "lan"
forward-zone:
    name: "."
    forward-addr: {ROUTER}
"""


class Test(lab.Test):
    maxDiff = None

    @classmethod
    def tearDownClass(cls):
        if Server.current:
            Server.current.discard()

    def eventually(self, function, expected, seconds=20):
        """Fails unless `function()` returns the expected value in time."""
        if not poll(lambda: function() == expected, seconds, pause=0.3):
            self.assertEqual(function(), expected)


def main():
    lab.enter()
    sys.argv += [name for name in os.environ.get("CLASSES", "").split() if hasattr(sys.modules["__main__"], name)]
    lab.main()


def shell(script):
    subprocess.run(["sh", "-ec", script], check=True)


def uncached(name):
    return name.replace("*", f"n{next(numbers)}")


def respond(wire, resolver):
    query = dns.message.from_wire(wire)
    question = query.question[0]
    name = question.name.to_text(omit_final_dot=True).lower()
    queries.append((resolver, name))

    response = dns.message.make_response(query, recursion_available=True)
    if name == "example.com" or name.endswith(".example.com"):
        address = PUBLIC
    elif (name == "printer.lan" or name.endswith(".printer.lan")) and resolver == ROUTER:
        address = PRINTER
    else:
        address = None
        response.set_rcode(dns.rcode.NXDOMAIN)

    if address and question.rdtype == dns.rdatatype.A:
        response.answer.append(dns.rrset.from_text(question.name, 1, "IN", "A", address))
    return response.to_wire()


class UdpResolver(socketserver.BaseRequestHandler):
    def handle(self):
        wire, sender = self.request
        sender.sendto(respond(wire, self.server.server_address[0]), self.client_address)


class TcpResolver(socketserver.StreamRequestHandler):
    def handle(self):
        while length := self.rfile.read(2):
            wire = respond(self.rfile.read(int.from_bytes(length, "big")), self.server.server_address[0])
            self.wfile.write(len(wire).to_bytes(2, "big") + wire)


@functools.cache
def start_network():
    """This script's own network namespace is the router."""
    shell(f"""
        mount -t tmpfs tmpfs /run
        ip link set lo up
        ip link add lan up type bridge
        ip address add {ROUTER}/24 dev lan
        for address in {" ".join(PUBLIC_RESOLVERS)}; do ip address add $address dev lo; done

        ip netns add laptop
        ip link add laptop up master lan type veth peer eth0 netns laptop
        ip -n laptop link set lo up
        ip -n laptop link set eth0 up
        ip -n laptop address add {LAPTOP}/24 dev eth0
        ip -n laptop route add default via {ROUTER}
    """)
    for address in (ROUTER, *PUBLIC_RESOLVERS):
        for server in (socketserver.UDPServer((address, 53), UdpResolver), socketserver.ThreadingTCPServer((address, 53), TcpResolver)):
            threading.Thread(target=server.serve_forever, daemon=True).start()


def on_laptop(line):
    """The output of a shell command in the laptop's network, whether it succeeds or not."""
    return subprocess.run(["ip", "netns", "exec", "laptop", "sh", "-c", line], stdout=subprocess.PIPE, text=True).stdout.strip()


def laptop_finds(name, nameserver=SERVER):
    """The address that the laptop gets from this nameserver, or None."""
    lines = on_laptop(f"dig +short +time=2 +tries=1 @{nameserver} {uncached(name)} A").splitlines()
    return next((line for line in lines if line[:1].isdigit()), None)


@functools.cache
def package(commit=None):
    """The Debian package of the program, with the units and scripts of this checkout or of an earlier commit."""
    folder = tempfile.mkdtemp(dir=os.environ["LAB_SCRATCH"])
    source = ROOT
    if commit:
        source = pathlib.Path(folder)
        shell(f"git -C {shlex.quote(str(ROOT))} archive {commit} | tar -x -C {folder}")
        # Compression would take most of the time.
        shell(f"sed -i s/-Zxz/-Znone/ {folder}/systemd/package")

    environment = dict(os.environ, DPKG_DEB_COMPRESSOR_TYPE="none")
    return subprocess.check_output([source / "systemd/package", DJDNS, folder], env=environment, text=True).strip()


class Server(lab.Home):
    """A new Debian on which these units are enabled, such as docker, dnsmasq, unbound, nginx, ufw, nftables, nscd and ssh.

    dnsmasq and Unbound listen on all addresses, and ask the router. The server itself asks `nameserver`, through systemd-resolved or
    through a plain resolv.conf. It is off until `boot()`. A new server replaces the previous server.

    `spawn`, `execute`, `run`, `json`, `curl`, `path`, `network` and `firefox` work as in lab.py. Commands run as Ann by default.
    """

    current = None

    def __init__(self, *units, resolved=False, nameserver=ROUTER):
        start_network()
        if Server.current:
            Server.current.discard()
        Server.current = self

        self.name, self.user = "server", "ann"
        self.process = self.init = None
        self.cgroup = pathlib.Path(tempfile.mkdtemp(dir=os.environ["CGROUP"]))
        self.cgroup.chmod(0o755)
        self.mount_disk()
        self.set_up_system(units)
        self.set_up_network(resolved, nameserver, has_resolver="dnsmasq" in units or "unbound" in units)

    def mount_disk(self):
        self.disk = pathlib.Path(tempfile.mkdtemp(dir=os.environ["LAB_SCRATCH"]))
        self.root = self.disk / "root"
        # This directory has the same path on the server and in this script.
        self.folder = pathlib.Path("/mnt")
        shell(f"""
            mount -t tmpfs tmpfs {self.disk}
            cd {self.disk}
            mkdir upper work root
            mount -t overlay overlay -o lowerdir={shlex.quote(str(DEBIAN))},upperdir=upper,workdir=work root

            # The engines' overlays cannot be stored on an overlay.
            for directory in var/lib/docker var/lib/containers var/lib/rootless mnt; do
                mkdir -p root/$directory
                mount -t tmpfs tmpfs root/$directory
            done
            mount --bind root/mnt /mnt
        """)

    def set_up_system(self, units):
        self.write("/etc/hostname", "server\n")
        self.write("/etc/hosts", "127.0.0.1 localhost\n::1 localhost\n127.0.1.1 server\n")
        self.write("/etc/sudoers.d/ann", "ann ALL=(ALL:ALL) NOPASSWD: ALL\n", 0o440)
        self.write("/etc/systemd/journald.conf", "[Journal]\nReadKMsg=no\nAudit=\n")
        # The cgroups here have no controllers.
        self.write("/etc/containers/containers.conf", "[containers]\npids_limit = 0\n")
        self.write("/etc/containers/storage.conf", STORAGE)
        self.write("/srv/zone", f"nas 60 A {NAS}\n")
        shutil.copy(ROOT / "tests/support/terminal.py", self.root / "srv")

        self.write("/etc/dnsmasq.d/household.conf", DNSMASQ)
        self.write("/etc/unbound/unbound.conf.d/household.conf", UNBOUND)
        self.write("/var/www/html/index.html", "the household's own site\n")

        self.prepare(f"""
            useradd --create-home --shell /bin/bash --groups sudo,docker ann
            useradd --create-home --shell /bin/bash ben
            systemd-machine-id-setup
            rm -rf /etc/systemd/system/*.wants /etc/systemd/system/dbus-org.* /etc/unbound/unbound.conf.d/root-auto-*
            systemctl mask {MASKED}
            systemctl enable systemd-networkd {" ".join(units)}
        """)
        if "docker" not in units:
            self.prepare("dpkg --purge --force-depends docker.io docker-cli docker-compose")
        if "podman" not in units:
            self.prepare("dpkg --purge --force-depends podman")
        if "ufw" in units:
            self.prepare("sed -i s/^ENABLED=no/ENABLED=yes/ /etc/ufw/ufw.conf")

    def set_up_network(self, resolved, nameserver, has_resolver):
        network = f"[Match]\nName=eth0\n[Network]\nAddress={SERVER}/24\nGateway={ROUTER}\nDNS={nameserver}\n"
        self.write("/etc/systemd/network/lan.network", network + "LinkLocalAddressing=no\nIPv6AcceptRA=no\n")
        resolv_conf = self.root / "etc/resolv.conf"

        if not resolved:
            self.prepare("dpkg --purge systemd-resolved")
            resolv_conf.unlink(missing_ok=True)
            resolv_conf.write_text(f"nameserver {nameserver}\n")
            return

        self.prepare("systemctl enable systemd-resolved")
        resolv_conf.unlink(missing_ok=True)
        if has_resolver:
            # A resolver on all addresses cannot start beside the stub.
            self.write("/etc/systemd/resolved.conf.d/no-stub.conf", "[Resolve]\nDNSStubListener=no\n")
            resolv_conf.symlink_to("../run/systemd/resolve/resolv.conf")
        else:
            resolv_conf.symlink_to("../run/systemd/resolve/stub-resolv.conf")

    def prepare(self, script):
        """Runs a shell script on the disk of the server while it is off."""
        command = ["chroot", self.root, "env", "-i", "PATH=/usr/sbin:/usr/bin", "sh", "-ec", script]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        assert done.returncode == 0, f"{script} fails:\n{done.stdout}{done.stderr}"

    def write(self, absolute, text, mode=0o644):
        """Writes a file as root, also while the server is off."""
        file = self.path(absolute)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(mode)

    def path(self, absolute):
        return pathlib.Path(f"/proc/{self.init}/root{absolute}" if self.init else f"{self.root}{absolute}")

    def boot(self):
        """Starts the server, and waits until all its units have started or failed. A running server first loses its power."""
        self.power_off()
        shell("ip netns add server; ip link add server up master lan type veth peer eth0 netns server")

        enter = f'echo 0 > {self.cgroup}/cgroup.procs && exec nsenter --net=/run/netns/server "$@"'
        apart = ["unshare", "--mount", "--pid", "--uts", "--ipc", "--cgroup", "--kill-child"]
        self.process = subprocess.Popen(["sh", "-c", enter, "-", *apart, "sh", "-c", BOOT, self.root],
                                        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        children = pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children")
        self.init = int(wait_for(children.read_text, "the first process"))
        self.holder = types.SimpleNamespace(pid=self.init)

        wait_for(self.path("/run/dbus/system_bus_socket").exists, "systemd")
        self.execute("systemctl", "is-system-running", "--wait", user="root", check=False, timeout=3 * PATIENCE)
        wait_for(lambda: "default" in self.sh("ip route"), "the server's network")
        return self

    def reboot(self):
        self.sh("systemctl --no-block --job-mode=replace-irreversibly start exit.target", user="root", check=False)
        self.process.wait(3 * PATIENCE)
        self.boot()

    def power_off(self):
        if not self.process:
            return
        (self.cgroup / "cgroup.kill").write_text("1")
        self.process.wait()
        self.process = self.init = None
        self.__dict__.pop("firefox", None)

        wait_for(lambda: "populated 0" in (self.cgroup / "cgroup.events").read_text(), "the end of all processes")
        shell(f"find {self.cgroup} -mindepth 1 -depth -type d -delete; ip link delete server; ip netns delete server")
        # The next boot has another hardware address.
        shell("ip neighbour flush dev lan; ip -n laptop neighbour flush dev eth0")

    def discard(self):
        self.power_off()
        shell(f"umount -l /mnt {self.disk}")
        Server.current = None

    def spawn(self, *command, user=None, env=None, **options):
        user = user or self.user
        home = "/root" if user == "root" else f"/home/{user}"
        # Debian gives only root the directories sbin.
        path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin" if user == "root" else f"{home}/.local/bin:/usr/local/bin:/usr/bin"
        environment = {"HOME": home, "USER": user, "PATH": path, "LANG": "C.UTF-8", "PAGER": "cat", **(env or {})}

        inside = ["nsenter", "--target", self.init, "--all", "--root", f"--wdns={home}"]
        account = ["/usr/bin/setpriv", "--reuid", user, "--regid", user, "--init-groups"]
        variables = ["/usr/bin/env", "-i", *(f"{name}={value}" for name, value in environment.items())]
        # The process joins the server's cgroup, so that it ends with the server.
        enter = ["sh", "-c", f'echo 0 > {self.cgroup}/init.scope/cgroup.procs && exec "$@"', "-"]
        options.setdefault("stdin", subprocess.DEVNULL)
        return subprocess.Popen([str(word) for word in (*enter, *inside, *account, *variables, *command)], **options)

    def sh(self, line, **options):
        """Both outputs of a shell command, with the options of `execute`: `user`, `check`, `input`, `timeout`."""
        return self.execute("sh", "-c", f"exec 2>&1\n{line}", **options).stdout.strip()

    def type(self, line, reply="n", **options):
        """Like `sh`, but at a terminal, where each question gets this reply."""
        options.setdefault("timeout", 3 * PATIENCE)
        return self.execute("python3", "/srv/terminal.py", "", reply, "sh", "-c", line, **options).stdout.strip()

    def journal(self, *units):
        return self.sh("journalctl --no-pager --boot --lines 60" + "".join(f" --unit {unit}" for unit in units), user="root")

    def install_package(self, file=None):
        """Installs or updates the Debian package. Returns what dpkg prints."""
        shutil.copy(file or package(), self.folder / "djdns.deb")
        return self.sh(f"dpkg --force-confold --install {self.folder}/djdns.deb", user="root", timeout=3 * PATIENCE)

    def install_program(self):
        """Puts only the program in /usr/local/bin."""
        shell(f"install {shlex.quote(DJDNS)} {self.path('/usr/local/bin/djdns')}")

    def boot_with_setup(self, name):
        """Boots with the files that an earlier version has written for `system enable` and `system https` (tests/support/setups)."""
        self.power_off()
        subprocess.run(["tar", "-x", "-C", self.root, "-f", SETUPS / f"{name}.tar.xz"], check=True)
        self.prepare("update-ca-certificates")

        # With one more byte, the service's copy is another program, which an update has to replace.
        with open(shutil.copy(DJDNS, self.root / "usr/local/sbin/djdns-service"), "ab") as copy:
            copy.write(b"\0")
        self.boot()

    def found(self, page="ourclub", **options):
        """Founds and hosts a page that has the name `nas`. The user's daemon has to run."""
        self.run("key", "new", "ann", check=False, **options)
        identifier = self.run("page", "create", page, "--participant", "ann", "--zone", "/srv/zone", "-q", **options)
        self.run("page", "join", page, identifier, **options)
        self.run("host", page, **options)

    def finds(self, name, **options):
        """The address that a program on the server gets, or None."""
        return first_word(self.sh(f"timeout 8 getent ahostsv4 {uncached(name)}", check=False, **options))

    def container(self, name, *options, engine="docker", user="root"):
        """Starts a container with these options of `run`, such as `--network=host`. Docker starts it again after a boot."""
        if not self.sh(f"{engine} images --quiet {IMAGE} 2> /dev/null", user=user):
            # getent looks names up as most programs do. The nslookup of BusyBox has a resolver of its own.
            self.sh(f"""set -e
                cd "$(mktemp -d)"
                mkdir bin
                cp /usr/bin/busybox /usr/bin/getent bin/
                cp --parents $(ldd /usr/bin/getent | grep -o '/[^ ]*') .
                for program in $(busybox --list); do [ -e "bin/$program" ] || ln -s busybox "bin/$program"; done
                tar -c . | {engine} import - {IMAGE}
                rm -r "$PWD"
            """, user=user)

        self.execute(engine, "run", "--detach", "--name", name, "--restart=always", "--stop-signal=KILL", *options,
                     IMAGE, "/bin/sleep", "1000000", user=user)
        return Container(self, engine, name, user)


def with_club(*units, **options):
    """A booted server on which Ann's own daemon hosts the page `ourclub`."""
    server = Server(*units, **options).boot()
    server.install_program()
    server.run("serve", "--background")
    server.found()
    return server


def printed_option(said):
    """The option for containers in an output of djdns, as words."""
    return re.search(r"`(--dns .*?)`", said)[1].split()


def first_word(text):
    return next(iter(text.split()), None)


class Container:
    def __init__(self, server, engine, name, user="root"):
        self.server, self.engine, self.name, self.user = server, engine, name, user

    def sh(self, line):
        """The standard output of a command of BusyBox, whether it succeeds or not."""
        return self.server.execute(self.engine, "exec", self.name, "/bin/sh", "-c", line, user=self.user, check=False).stdout.strip()

    def finds(self, name):
        return first_word(self.sh(f"timeout 12 getent ahostsv4 {uncached(name)}"))

    def restart(self):
        self.server.execute(self.engine, "restart", self.name, user=self.user)
