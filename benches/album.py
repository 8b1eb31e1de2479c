"""Times an album through the public gateway and through Caddy alone. benches/album.sh runs this, and describes it."""

import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/suites/phones"))

import lab
from crowd import Album, Crowd, shape
from gateway import Gateway, host, url
from site_helpers import folder_of, publish, wait_for_copy

PHONES = int(os.environ.get("PHONES", 20))
PHOTOS = int(os.environ.get("PHOTOS", 200))
KB = int(os.environ.get("KB", 64))
MBIT = int(os.environ.get("MBIT", 100))
KINDS = os.environ.get("WHAT", "site service").split()
LABELS = {"site": "www", "service": "photos"}
ALONE_PORT = 8443


def start_caddy_alone(gateway: Gateway, directives: dict[str, str]) -> None:
    """Starts a second Caddy on the gateway's machine, with the first Caddy's certificates."""
    server, text = gateway.home, "{\nadmin off\nauto_https off\n}\n"
    for name, directive in directives.items():
        certificate = next(server.folder.glob(f"caddy-root/**/{name}.crt"))
        text += f"https://{name}:{ALONE_PORT} {{\ntls {certificate} {certificate.with_suffix('.key')}\n{directive}\n}}\n"
    (server.folder / "Caddyfile").write_text(text)
    log = server.folder / "alone.log"
    with open(log, "w") as file:
        server.spawn("caddy", "run", "--config", "Caddyfile", stderr=file)
    lab.wait_for(lambda: "serving initial configuration" in log.read_text(), "Caddy alone")


def seconds(crowd: Crowd, album: Album, label: str, port: int) -> float:
    with crowd.start(host(label), album.requests, range(1, PHONES + 1), port=port) as visit:
        outcomes = visit.wait()
    if outcomes != {"whole": PHONES * PHOTOS}:
        sys.exit(f"photos of {host(label)}:{port} are missing or cut: {outcomes}")
    return visit.seconds


def main() -> None:
    if not set(KINDS) <= set(LABELS) or not 1 <= PHONES <= 254:
        sys.exit("WHAT has only site and service, and PHONES is between 1 and 254")
    lab.enter()
    ann = lab.Home("ann")
    gateway = Gateway(lab.Club("ourclub", ann))
    crowd, album = Crowd(gateway), Album([KB * 1000] * PHOTOS)

    wait_for_copy(gateway.home, publish(ann, album.files))
    album.serve(ann, 8096)
    ann.run("share", "http://127.0.0.1:8096", "--at", "photos.ourclub", "--no-check", "--public", "--gateway", gateway.admission)
    gateway.open()
    for label in LABELS.values():
        lab.wait_for(lambda label=label: gateway.home.curl(url(label)).status == 200, label)
    files = f"root * {folder_of(gateway.home, album.files)}\nfile_server"
    start_caddy_alone(gateway, {host("www"): files, host("photos"): f"reverse_proxy {ann.ipv4}:8096"})
    shape(gateway.home, MBIT)

    print(f"{PHONES} phones, {PHOTOS} photos of {KB} kB, {MBIT} Mbit/s\n{'':8} {'djdns s':>8} {'Caddy s':>8} {'ratio':>6}")
    for kind in KINDS:
        ours = seconds(crowd, album, LABELS[kind], 443)
        alone = seconds(crowd, album, LABELS[kind], ALONE_PORT)
        print(f"{kind:8} {ours:8.1f} {alone:8.1f} {ours / alone:6.2f}", flush=True)


main()
