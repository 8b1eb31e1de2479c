#!/usr/bin/python3 -B
"""Measures a site of 10 MB on a line that passes only https, beside curl from the same Caddy on the same line.

    DJDNS=target/release/djdns benches/blocked.py

Round trips take 50 ms, without loss. Each of ROUNDS [5] has a new file. The node is connected already, and curl is not. Needs root.
"""

import os
import pathlib
import statistics
import sys
import time

TESTS = pathlib.Path(__file__).resolve().parents[1] / "tests"
sys.path[:0] = [str(TESTS / "support"), str(TESTS / "suites/blocked")]

import campus  # noqa: E402
import lab  # noqa: E402


def main() -> None:
    server = campus.caddy_gateway("club.example", "ourclub", "files.example {\nroot * site\nfile_server\n}\n")
    laptop = campus.Laptop("ben", [server], "tcp dport 443", loss=0)
    laptop.start()
    server.run("found", "ourclub", "--alone", "--name", "ann")
    laptop.run("join", server.run("invite", "ourclub"), "--only-follow")
    (server.folder / "site").mkdir()
    (server.folder / "site/index.html").write_text("a film")

    times: dict[str, list[float]] = {"djdns": [], "curl": []}
    for turn in range(int(os.environ.get("ROUNDS", 5))):
        content = os.urandom(10_000_000)
        (server.folder / "site/film").write_bytes(content)
        server.run("site", "publish", "site", f"n{turn}.ourclub")
        time.sleep(3)

        for name, url in [("djdns", f"http://n{turn}.ourclub.localhost:8055/film"), ("curl", "https://files.example/film")]:
            start = time.monotonic()
            response = laptop.curl(url, "--resolve", f"files.example:443:{server.ipv4}")
            times[name].append(time.monotonic() - start)
            assert response.body == content, (name, response.status, response.error)

    ours, theirs = map(statistics.median, times.values())
    print(f"djdns {ours:.2f} s, curl {theirs:.2f} s, ratio {ours / theirs:.2f}")


if __name__ == "__main__":
    lab.enter()
    main()
