"""Homes whose line to the internet has a rate, a delay, losses and gaps. It treats UDP and TCP alike, and needs no netem.

    ann = lines.Home("ann", lines.Quality(mbit=1, round_trip=0.05, loss=0.01))
    ann.line.quality = lines.Quality(mbit=20)
    ann.line.interrupt(40)
    ann.line.uploaded_bytes
    with ann.line.upload_limited_to(100_000): ...
"""

import collections
import contextlib
import dataclasses
import fcntl
import math
import multiprocessing
import os
import random
import select
import struct
import time

import homes
import lab

# From linux/if_tun.h.
TUNSETIFF = 0x400454CA
IFF_TUN_NO_PI = 0x1001
# Seconds of packets that the router holds before it drops some.
QUEUE_SECONDS = 0.25


@dataclasses.dataclass(frozen=True)
class Quality:
    """The same in each direction. `round_trip` is in seconds, and `mtu` in bytes."""

    mbit: float = math.inf
    round_trip: float = 0
    loss: float = 0
    mtu: float = 1500


PERFECT = Quality()


def open_tun(name):
    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN_NO_PI))
    return device


class Line:
    """Replaces the cable of a machine with public addresses, and carries only IPv4. TCP uses Cubic on it, as QUIC does."""

    def __init__(self, machine, quality=PERFECT):
        self.settings, self.carried = multiprocessing.RawArray("d", 4), multiprocessing.RawArray("q", 2)
        self.uploaded_bytes_max = multiprocessing.RawValue("d", math.inf)
        self.quality = quality
        inside, outside = machine.namespaces[-1], machine.name
        ends = [open_tun("line"), open_tun(outside)]
        homes.shell(f"""ip link del to-{inside}; ip link set line netns {inside}
                        ip link set dev {outside} txqueuelen 10000 up; ip route add {machine.ipv4} dev {outside}""")
        homes.shell(f"""ip address add {machine.ipv4} dev line; ip link set line txqueuelen 10000 up
                        ip route add default dev line congctl cubic; sysctl -qw net.ipv4.tcp_no_metrics_save=1""", inside)
        multiprocessing.get_context("fork").Process(target=self.forward, args=(ends,), daemon=True).start()

    @property
    def quality(self):
        return Quality(*self.settings)

    @quality.setter
    def quality(self, quality):
        self.settings[:] = dataclasses.astuple(quality)

    @property
    def uploaded_bytes(self):
        return self.carried[0]

    @contextlib.contextmanager
    def upload_limited_to(self, size):
        """Carries so many more bytes from the home, and loses the rest while the `with` lasts."""
        self.uploaded_bytes_max.value = self.uploaded_bytes + size
        try:
            yield
        finally:
            self.uploaded_bytes_max.value = math.inf

    def interrupt(self, seconds):
        """Loses all packets for a while, and returns afterwards."""
        before = self.quality
        self.quality = dataclasses.replace(before, loss=1)
        time.sleep(seconds)
        self.quality = before

    def forward(self, ends):
        travelling, busy_until = [collections.deque(), collections.deque()], [0.0, 0.0]
        while True:
            arrivals = [packets[0][0] for packets in travelling if packets]
            readable = select.select(ends, [], [], max(min(arrivals) - time.monotonic(), 0.001) if arrivals else None)[0]
            (mbit, round_trip, loss, mtu), now = self.settings, time.monotonic()

            for side, packets in enumerate(travelling):
                for packet in read_packets(ends[side]) if ends[side] in readable else ():
                    if len(packet) > mtu or busy_until[side] > now + QUEUE_SECONDS:
                        continue
                    if side == 0 and self.uploaded_bytes + len(packet) > self.uploaded_bytes_max.value:
                        continue
                    busy_until[side] = max(busy_until[side], now) + 8 * len(packet) / (mbit * 1e6)
                    self.carried[side] += len(packet)
                    if random.random() >= loss:
                        packets.append((busy_until[side] + round_trip / 2, packet))
                while packets and packets[0][0] <= now:
                    os.write(ends[1 - side], packets.popleft()[1])


def read_packets(device):
    try:
        while True:
            yield os.read(device, 2048)
    except BlockingIOError:
        return


class Home(lab.Home):
    """A home on a line. With `serves` its daemon runs."""

    def __init__(self, name, quality=PERFECT, serves=True):
        super().__init__(name, serve=None)
        self.line = Line(self, quality)
        if serves:
            self.start()
