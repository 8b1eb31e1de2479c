"""A page with a few hosts and many readers, who all run with the default settings. It builds on lab.py."""

import concurrent.futures
import pathlib
import socket
import struct
import time

import homes
import lab

PAGE = "ourtown"
ETHERNET_HEADER_BYTES = 14
AUTHENTIC_DATA = 0x20


def each(job, items, at_once=6):
    with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
        return list(pool.map(job, items))


class Node(lab.Home):
    """A home in a /16 of its own. `program` replaces the tested program, and `environment` is added to that of djdns."""

    def __init__(self, name, kind="server", settings="", program=None, environment=None):
        lab.world().is_wide = True
        super().__init__(name, kind, serve=None)
        self.configure(settings)
        self.environment |= environment or {}
        if program:
            (self.folder / "djdns").symlink_to(program)
            self.environment["PATH"] = f"{self.folder}:{self.environment['PATH']}"
        self.start()

    def configure(self, settings):
        (self.folder / ".config/djdns").mkdir(parents=True, exist_ok=True)
        (self.folder / ".config/djdns/djdns.toml").write_text(settings)

    def forget_mappings_after(self, seconds):
        """Sets how long this home's router remembers a UDP flow without packets."""
        timeout = "net.netfilter.nf_conntrack_udp_timeout"
        homes.shell(f"sysctl -qw {timeout}={seconds} {timeout}_stream={seconds}", self.namespaces[0])

    def block(self, other):
        """Makes this home's router drop all packets to a server, or to another home."""
        homes.shell(f"ip route add blackhole {other.ipv4}", self.namespaces[0])

    def unblock(self):
        homes.shell("ip route flush type blackhole", self.namespaces[0])

    def resolve(self, name, timeout=5):
        """The address of a name or None, and whether it is final. A process for each query would slow the crowd down."""
        question = b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + struct.pack("!BHH", 0, 1, 1)
        with self.network():
            udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        with udp:
            udp.settimeout(timeout)
            udp.sendto(struct.pack("!6H", 1, 0x100 | AUTHENTIC_DATA, 1, 0, 0, 0) + question, ("127.0.0.1", 53))
            try:
                response = udp.recv(1500)
            except TimeoutError:
                return None, False

        if not response[7]:
            return None, False
        data = 12 + len(question) + 12
        return socket.inet_ntoa(response[data : data + 4]), bool(response[3] & AUTHENTIC_DATA)

    def interface_bytes(self):
        """All IP packets that the machine has sent and received, also on its LAN."""
        counters = pathlib.Path(f"/proc/{self.holder.pid}/net/dev").read_text().split("eth0:")[1].split()
        received, received_packets, sent, sent_packets = (int(counters[column]) for column in (0, 1, 8, 9))
        return received + sent - ETHERNET_HEADER_BYTES * (received_packets + sent_packets)


class Crowd(lab.Club):
    def __init__(self, *hosts):
        super().__init__(PAGE, *hosts)
        self.readers = []
        self.seal("192.0.2.1")
        self.invitation = hosts[0].run("page", "invite", PAGE)

    def add_readers(self, kinds, **options):
        """Starts a reader behind each of these kinds of router. All use one invitation."""

        def add(numbered):
            reader = Node(f"reader{numbered[0]}", numbered[1], **options)
            reader.run("join", self.invitation, "--only-follow", check=False, timeout=180)
            lab.wait_for(lambda: reader.resolve(f"www.{PAGE}")[0], f"the page at {reader.name}", 180)
            return reader

        added = each(add, enumerate(kinds, len(self.readers)), at_once=3)
        self.readers += added
        return added

    def list_agent(self, reader, name):
        """Gives a reader an agent that returns its input. `name` is its name in the page, and its capability."""
        program = reader.folder / "agent/echo"
        program.parent.mkdir(exist_ok=True)
        program.write_text("#!/bin/sh\ncat input\n")
        program.chmod(0o755)

        # The founder's key proposes the name from there. The machine stays a reader.
        founder = self.members[0]
        reader.run("key", "import", founder.name, "-", input=founder.run("key", "export", founder.name))
        reader.run("agent", "new", name, "--page", PAGE, "--capability", name, "--run", program, "--only-from", "anyone", "--as", founder.name)
        for row in reader.json("proposals", PAGE)["operations"]:
            if row["state"] == "open":
                self.approve(row["id"])
        lab.wait_for(lambda: reader.json("agent", "list")[0]["nodes"], "the agent's card at a host")

    def seal(self, address):
        """Changes the address of www. Returns for each reader how many seconds after the first host it had the seal."""
        proposal = self.members[0].run("set", "--page", PAGE, "www", "A", address, "-q")
        for voter in self.members[1:2]:
            lab.wait_for(lambda voter=voter: not voter.execute("djdns", "vote", PAGE, proposal, check=False).returncode, "the vote")

        arrivals = {}
        nodes = [*self.members, *self.readers]
        deadline = time.monotonic() + 120
        while missing := [node for node in nodes if node not in arrivals]:
            assert time.monotonic() < deadline, f"no seal at {[node.name for node in missing]}"
            for node in missing if arrivals else self.members:
                if node.resolve(f"www.{PAGE}") == (address, True):
                    arrivals[node] = time.monotonic()
            time.sleep(0.1)

        sealed_at = min(arrivals.values())
        return [arrivals[reader] - sealed_at for reader in self.readers]
