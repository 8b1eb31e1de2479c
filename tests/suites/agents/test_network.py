"""What a task reaches: nothing, other machines with --network, and the ports of its own machine that --allow-port names."""

import json
import socket

import lab
from machine import Machine, older_kernel

MODEL, PRIVATE = 11434, 8384
TRY = """from socket import *
import json
def works(use):
    try:
        eval(use)
        return True
    except PermissionError:
        return False
udp = lambda host: socket(AF_INET6 if ":" in host else AF_INET, SOCK_DGRAM)
print(json.dumps([use for use in {uses!r} if works(use)]))
"""
SENDS = """import os, socket
near, far = socket.socketpair()
reader, writer = os.pipe()
socket.send_fds(near, [b"a", b"b"], [writer])
data, [passed], *_ = socket.recv_fds(far, 9, 1)
os.write(passed, data)
print(os.read(reader, 9).decode())
with socket.socket(type=socket.SOCK_DGRAM) as udp:
    udp.sendto(b"one", ({host!r}, 7000))
    udp.sendmsg([b"t", b"wo"], [], 0, ({host!r}, 7000))
print(socket.getaddrinfo("www.example.org", 80, type=socket.SOCK_STREAM)[0][4][0])
"""


def listen(port):
    return socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True, backlog=99)


def tcp(host, port):
    return f"create_connection(({host!r}, {port}))"


def udp(host, port):
    return [f"udp({host!r}).{call}" for call in (f"connect(({host!r}, {port}))", f"sendto(b'x', ({host!r}, {port}))",
                                                 f"sendmsg([b'x'], [], 0, ({host!r}, {port}))")]


class Network(lab.Test):
    @classmethod
    def setUpClass(cls):
        global ann, other, hosts
        ann, other = Machine("ann", **older_kernel(LANDLOCK="2")), lab.Home("other", serve=None)
        hosts = ["127.0.0.1", "127.0.0.2", "0.0.0.0", ann.ipv4, "::1", "::", f"::ffff:{ann.ipv4}", ann.ipv6]
        with ann.network():
            cls.servers = [listen(MODEL), listen(PRIVATE)]
        with other.network():
            # Another machine's port is open even if the daemon has the same number.
            cls.servers.append(listen(8053))
        cls.remote = [tcp(other.ipv4, 8053), tcp(other.ipv6, 8053), *udp(other.ipv4, 8053), *udp(other.ipv6, 8053)]
        cls.model = [tcp(host, MODEL) for host in hosts]
        cls.private = [use for host in hosts for use in (tcp(host, PRIVATE), *udp(host, PRIVATE))]
        cls.listening = ["(server := create_server(('127.0.0.1', 0)), create_connection(server.getsockname()))"]
        ann.interpreter("python", "/usr/bin/python3")

    def permitted(self, *more):
        uses = [*self.remote, *self.model, *self.private, *self.listening, *more]
        return json.loads(ann.succeeds("python", TRY.format(uses=uses)))

    def test_a_task_has_no_network(self):
        self.assertEqual(self.permitted(), [])

    def test_the_network_opens_no_port_of_this_machine(self):
        ann.run("agent", "restrict", "python", "--network")
        groups = [*udp("224.0.0.1", PRIVATE), *udp("255.255.255.255", PRIVATE)]
        self.assertEqual(self.permitted(*groups, "socket().setsockopt(SOL_SOCKET, SO_BINDTODEVICE, b'lo')"), self.remote + self.listening)

    def test_datagrams_descriptors_and_names_arrive(self):
        with other.network():
            receiver = socket.socket(type=socket.SOCK_DGRAM)
        receiver.bind(("", 7000))
        receiver.settimeout(lab.PATIENCE)
        local = ann.spawn("dnsmasq", "-k", "-C", "/dev/null", "--pid-file", "-R", "-z", "-a", "127.0.0.53",
                          "--host-record=www.example.org,192.0.2.80", user="root")
        self.addCleanup(local.kill)
        ann.path("/etc/resolv.conf").write_text("nameserver 127.0.0.53\n")
        lab.wait_for(lambda: ann.execute("getent", "hosts", "www.example.org", check=False).stdout, "the nameserver")
        self.assertEqual(ann.succeeds("python", SENDS.format(host=other.ipv4)).split(), ["ab", "192.0.2.80"])
        self.assertEqual([receiver.recv(9), receiver.recv(9)], [b"one", b"two"])

    def test_a_named_port_opens_only_itself(self):
        ann.run("agent", "restrict", "python", "--allow-port", MODEL)
        self.assertEqual(self.permitted(), self.remote + self.model + self.listening)
        ann.run("agent", "restrict", "python", "--no-network")
        self.assertEqual(self.permitted(), self.model)

    def test_of_the_ports_of_djdns_only_dns_can_be_named(self):
        dns = int(ann.json("status")["dns"][0].rpartition(":")[2])
        ann.run("agent", "restrict", "python", *(f"--allow-port={port}" for port in (dns, 8053, 8055)))
        self.assertEqual(self.permitted(*(tcp("127.0.0.1", port) for port in (dns, 8053, 8055))), [tcp("127.0.0.1", dns)])


lab.main()
