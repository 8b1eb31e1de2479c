"""The clients of djdns and of its upstreams."""

import asyncio
import concurrent.futures
import contextlib
import dataclasses
import socket
import ssl
import subprocess
import threading
import time

import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode

DJDNS = "127.0.0.1"
# The source address of all direct queries, by which an upstream can tell them from those of djdns.
NEIGHBOUR = "192.168.1.20"
HOST = "dns.example.net"
# The defaults of glibc, see resolv.conf(5).
TIMEOUT, TRIES = 5, 2
TIMEOUTS = TimeoutError, asyncio.TimeoutError, dns.exception.Timeout
NO_RESPONSE = *TIMEOUTS, OSError, EOFError, subprocess.CalledProcessError


@dataclasses.dataclass
class Result:
    """`status` is a response code, SILENCE or UNREACHABLE. `errors` has the texts of the extended errors."""

    name: str
    status: str
    seconds: float
    records: tuple = ()
    errors: tuple = ()

    @property
    def is_resolved(self):
        return self.status in ("NOERROR", "NXDOMAIN")

    @property
    def answer(self):
        return self.status, self.records

    def __str__(self):
        return " ".join([self.status, *(record[:30] for record in self.records[:2]), f"after {self.seconds:.2f} s", *self.errors])


def result_of(name, started, response):
    """`response` is a message, or the exception that came instead."""
    seconds = time.monotonic() - started
    if isinstance(response, Exception):
        return Result(name, "SILENCE" if isinstance(response, TIMEOUTS) else "UNREACHABLE", seconds)
    records = tuple(sorted(str(record).lower() for records in response.answer for record in records))
    errors = tuple(option.text or "" for option in response.options if option.otype == 15)
    return Result(name, dns.rcode.to_text(response.rcode()), seconds, records, errors)


async def like_glibc(delay, server, name, rtype="A", edns=False):
    """The second try follows an error at once, and silence after 5 s. It has the same id and port."""
    query, source = dns.message.make_query(name, rtype, use_edns=0 if edns else False), DJDNS if server == DJDNS else NEIGHBOUR
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.setblocking(False)
        client.bind((source, 0))
        client.connect((server, 53))
        await asyncio.sleep(delay)
        started = time.monotonic()
        for _ in range(TRIES):
            try:
                client.send(query.to_wire())
                response = dns.message.from_wire(await asyncio.wait_for(asyncio.get_running_loop().sock_recv(client, 4096), TIMEOUT))
                assert response.id == query.id, f"{server} has responded with another id"
                if response.flags & dns.flags.TC:
                    response = await asyncio.to_thread(dns.query.tcp, query, server, TIMEOUT, source=source)
            except NO_RESPONSE as error:
                response = error
            if (result := result_of(name, started, response)).is_resolved:
                break
    return result


def look_up_all(lookups, pause=0):
    """Begins one lookup after each pause, without waiting for the earlier ones. A lookup is (SERVER, NAME[, TYPE[, EDNS]])."""

    async def gather():
        return await asyncio.gather(*(like_glibc(n * pause, *lookup) for n, lookup in enumerate(lookups)))

    return asyncio.run(gather())


def look_up(*lookup):
    return look_up_all([lookup])[0]


def connect_and_ask(transport, server, name, certificate):
    """One try on a new connection, by tcp, tls or https."""
    query, started = dns.message.make_query(name, "A"), time.monotonic()

    def exchange():
        if transport == "tcp":
            return dns.query.tcp(query, server, TIMEOUT, source=NEIGHBOUR)
        if transport == "tls":
            context = ssl.create_default_context(cafile=certificate)
            return dns.query.tls(query, server, TIMEOUT, source=NEIGHBOUR, ssl_context=context, server_hostname=HOST)
        # Unbound speaks only HTTP/2, which Python lacks.
        curl = ["curl", "-sf", "--max-time", str(TIMEOUT), "--interface", NEIGHBOUR, "--cacert", certificate, "--data-binary", "@-"]
        curl += ["-H", "content-type: application/dns-message", "--resolve", f"{HOST}:443:{server}", f"https://{HOST}/dns-query"]
        return dns.message.from_wire(subprocess.run(curl, input=query.to_wire(), capture_output=True, check=True).stdout)

    try:
        return result_of(name, started, exchange())
    except NO_RESPONSE as error:
        return result_of(name, started, error)


@contextlib.contextmanager
def repeating(work, pause):
    """Starts the work after each pause while the `with` lasts. Afterwards the list that it gave has the results."""
    futures, results, done = [], [], threading.Event()
    with concurrent.futures.ThreadPoolExecutor(256) as pool:

        def repeat():
            futures.append(pool.submit(work))
            while not done.wait(pause):
                futures.append(pool.submit(work))

        repeater = pool.submit(repeat)
        try:
            yield results
        finally:
            done.set()
            repeater.result()
    results += [future.result() for future in futures]
