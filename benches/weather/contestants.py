"""The settings and commands of the contestants, and of the encrypted upstream."""

import json
import subprocess
from pathlib import Path

from .scenarios import Scenario
from .zones import NAT64, TRUST_ANCHOR


def peers_in(scenario: Scenario) -> list[str]:
    only_unbound = scenario.scheme or scenario.signed or scenario.known or scenario.dns64
    return ["unbound"] if only_unbound else ["unbound", "dnsmasq", "direct"]


def make_certificates() -> None:
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
    leaf = "-addext subjectAltName=DNS:dns.example -addext basicConstraints=CA:FALSE -CA ca.pem -CAkey ca.key"
    for options in "-subj /CN=ca -keyout ca.key -out ca.pem", f"-subj /CN=dns.example -keyout key.pem -out cert.pem {leaf}":
        subprocess.run(f"{new} {options}".split(), check=True, capture_output=True)


def unbound(file: str, *settings: str, modules: str = "iterator") -> list[str]:
    empty = [f'{key}: ""' for key in ("username", "chroot", "directory", "pidfile")]
    Path(file).write_text("\n".join(["server:", *empty, f'module-config: "{modules}"', "use-syslog: no", *settings, ""]))
    return ["unbound", "-d", "-c", file]


def encrypted_upstream(scenario: Scenario) -> list[str]:
    """A real Unbound that serves TLS and HTTPS, and forwards to the mock."""
    laptop = scenario.laptop
    return unbound(
        "upstream.conf", f"interface: {laptop}@853", f"interface: {laptop}@443", "access-control: 10.0.0.0/24 allow",
        'tls-service-key: "../key.pem"', 'tls-service-pem: "../cert.pem"', f"tcp-idle-timeout: {int(scenario.idle * 1000)}",
        "incoming-num-tcp: 100", "infra-cache-min-rtt: 5000", "forward-zone:", 'name: "."', f"forward-addr: {laptop}",
    )  # fmt: skip


def unbound_peer(scenario: Scenario) -> list[str]:
    settings, modules = ['tls-cert-bundle: "../ca.pem"'], "iterator"
    if scenario.signed:
        settings, modules = [*settings, 'trust-anchor-file: "anchor"'], "validator iterator"
    if scenario.dns64:
        settings, modules = [*settings, f"dns64-prefix: {NAT64}"], f"dns64 {modules}"
    if scenario.known:
        settings += ["serve-expired: yes", "serve-expired-client-timeout: 1800"]  # as RFC 8767 recommends
    if scenario.cold:
        settings += ["tcp-auth-query-timeout: 10000"]  # the default of 3 s ends a slow handshake

    tls = "@853#dns.example\nforward-tls-upstream: yes" if scenario.scheme else ""
    servers = [f"forward-addr: {address}{tls}" for address in scenario.servers]
    return unbound("unbound.conf", *settings, "forward-zone:", 'name: "."', *servers, modules=modules)


def dnsmasq(scenario: Scenario) -> list[str]:
    command = "dnsmasq -k -C /dev/null --pid-file= --user=root --bind-interfaces --listen-address=127.0.0.1".split()
    return [*command, "--strict-order"] if scenario.order == "listed" else command


def djdns(program: str, scenario: Scenario) -> list[str]:
    first, settings = scenario.servers[0], []
    if scenario.scheme:
        urls = {"tls": f"tls://{first}#dns.example", "https": f"https://dns.example/dns-query#{first}"}
        settings += [f'upstreams = ["{urls[scenario.scheme]}"]']
    if scenario.order:
        settings += [f"upstreams = {json.dumps(scenario.servers)}", f'upstream-order = "{scenario.order}"']
    if scenario.signed:
        settings += ["dnssec = true", f'trust-anchor-file = "{Path("anchor").resolve()}"']

    settings += ["[peers]", 'listen = "off"', "lan = false", "port-mapping = false", 'dht = "off"', ""]
    Path("djdns.toml").write_text("\n".join(settings))
    return [program, "--config", "djdns.toml", "serve"]


def resolver(contestant: str, scenario: Scenario) -> list[str]:
    """Configures a contestant, and returns its command. All that the scenario does not need has its default."""
    Path("anchor").write_text(TRUST_ANCHOR)
    if contestant == "dnsmasq":
        return dnsmasq(scenario)
    return unbound_peer(scenario) if contestant.startswith("unbound") else djdns(contestant, scenario)
