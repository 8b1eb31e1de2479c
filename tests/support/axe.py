"""axe-core, which checks a web page's accessibility. Running this file installs it in target/, with npm."""

import functools
import pathlib
import subprocess

VERSION = "4.14.2"
FOLDER = pathlib.Path(__file__).resolve().parents[2] / f"target/axe-core-{VERSION}"
SCRIPT = FOLDER / "node_modules/axe-core/axe.min.js"


@functools.cache
def source():
    assert SCRIPT.exists(), f"axe-core is not installed. Run: python3 {__file__}"
    return SCRIPT.read_text()


if __name__ == "__main__" and not SCRIPT.exists():
    options = ["--prefix", FOLDER, "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"]
    subprocess.run(["npm", "install", *options, f"axe-core@{VERSION}"], check=True)
