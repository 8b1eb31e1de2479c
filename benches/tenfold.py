#!/usr/bin/python3 -B
"""Times everyday operations in a club of a usual size and in one that is ten times as large, by the command line, the console and MCP.

    DJDNS=target/release/djdns benches/tenfold.py [SIZE]

The usual club has SIZE [25] open proposals, requests, final changes and changes of a zone file, 40 times as many names, and 20 times as many
files of a site. Each figure is the best of three runs, in milliseconds. Work that grows with its size has a ratio of at most 10.
"""

import http.cookiejar
import json
import pathlib
import re
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

import nodes  # noqa: E402

SETTINGS = 'upstreams = ["127.0.0.1:9"]\n[peers]\nport-mapping = false\ndht = "off"\n'


def write_zone(path: pathlib.Path, names: int, changed: int) -> pathlib.Path:
    path.write_text("".join(f"host{number} {60 if number < changed else 3600} A 192.0.2.1\n" for number in range(names)))
    return path


def fill_club(node: nodes.Node, size: int) -> str:
    """Returns the id of a page of ann and ben. Ben's vote waits."""
    for key in ["ann", "ben", "job", *(f"guest{number}" for number in range(size))]:
        node.run("key", "new", key)
    zone = write_zone(node.folder / "first.zone", 40 * size, 0)
    options = ["--participant", "ann", "--participant", "ben", "--param", "seal_interval=1", "--param", "open_operations_max=2000"]
    page = node.run("page", "create", "ourclub", "--zone", zone, *options, "-q")
    node.run("page", "join", "ourclub", page)
    for key in "ann", "ben":
        node.run("host", "ourclub", "--as", key)

    for number in range(size):
        node.run("vote", node.run("set", f"old{number}.ourclub", "192.0.2.2", "--as", "ann"), "--as", "ben")
    for number in range(size):
        node.run("set", f"new{number}.ourclub", "192.0.2.3", "--as", "ann")
        node.run("request", "ourclub", "set", f"guest{number}", "A", "192.0.2.4", "--as", f"guest{number}")
    # The guests' keys would be on their own machines.
    for key in list(node.folder.rglob("guest*.key")):
        key.unlink()

    (node.folder / "site").mkdir()
    for number in range(20 * size):
        (node.folder / f"site/{number or 'index'}.html").write_text(f"<h1>Page {number}</h1>" * 100)
    return page


def open_console(node: nodes.Node) -> Callable[[str], bytes]:
    """Returns a function that loads a view."""
    console = node.spawn("open", "--print", "--json", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar()))
    address = json.loads(console.stdout.readline())["url"]
    entered = browser.open(address)
    folder = re.search(r"/[0-9a-zA-Z_-]{16,}/", entered.url + entered.read().decode())
    assert folder, "the console has no secret folder"
    return lambda view: browser.open(f"{address.split('/enter/')[0]}{folder[0]}{view}").read()


def call_tool(node: nodes.Node, tool: str, **arguments: str) -> None:
    hello = {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "bench", "version": "1"}}
    calls = [("initialize", hello), ("tools/call", {"name": tool, "arguments": arguments})]
    lines = "".join(json.dumps({"jsonrpc": "2.0", "id": id, "method": method, "params": params}) + "\n" for id, (method, params) in enumerate(calls))
    output = node.spawn("mcp", stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True).communicate(lines)[0]
    assert not json.loads(output.splitlines()[-1])["result"].get("isError"), output


def measure(folder: pathlib.Path, size: int) -> dict[str, float]:
    node = nodes.Node(folder / str(size), settings=SETTINGS)
    node.start()
    page, view = fill_club(node, size), open_console(node)
    zone = write_zone(node.folder / "next.zone", 40 * size, size // 2)
    with zone.open("a") as file:
        file.writelines(f"old{number} A 192.0.2.2\n" for number in range(size))

    commands = ["status", "names ourclub", "inbox --as ben", "proposals ourclub", "requests ourclub", "page history ourclub",
                "page history ourclub --name old1", "page export ourclub", "people ourclub"]
    operations: dict[str, Callable[[], object]] = {f"`{line}`": lambda line=line: node.run(*line.split()) for line in commands}  # type: ignore[misc]
    operations |= {
        "`site publish --dry-run`": lambda: node.run("site", "publish", node.folder / "site", "www.ourclub", "--dry-run", "--as", "ann"),
        "console: Home": lambda: view(""),
        "console: Votes": lambda: view("inbox"),
        "console: names": lambda: view(f"page?id={page}"),
        "console: history": lambda: view(f"page?id={page}&show=history"),
        "MCP: `list_proposals`": lambda: call_tool(node, "list_proposals", page="ourclub"),
        "MCP: `read_page`": lambda: call_tool(node, "read_page", page="ourclub"),
        "MCP: `explain_name`": lambda: call_tool(node, "explain_name", name="old1.ourclub"),
        "`request apply --whole`": lambda: node.run("request", "ourclub", "apply", zone, "--whole", "--as", "job"),
    }

    def time_once(operation: Callable[[], object]) -> float:
        begun = time.monotonic()
        operation()
        return 1000 * (time.monotonic() - begun)

    times = {name: min(time_once(operation) for _ in range(3)) for name, operation in operations.items()}
    approve = ["requests", "ourclub", "--only", "new", "--approve", "--yes", "--as", "ann"]
    times["`requests --approve`, once"] = time_once(lambda: node.run(*approve))
    node.stop()
    return times


def main() -> None:
    nodes.isolate()
    size = int(sys.argv[1]) if sys.argv[1:] else 25
    with nodes.scratch() as folder:
        usual, large = measure(folder, size), measure(folder, 10 * size)

    print("| operation | usual | ten times | ratio |\n|---|---|---|---|")
    for name, milliseconds in usual.items():
        print(f"| {name} | {milliseconds:.0f} | {large[name]:.0f} | {large[name] / milliseconds:.1f} |")


if __name__ == "__main__":
    main()
