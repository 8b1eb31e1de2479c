"""Installs programs that Debian 12 lacks from conda-forge: `conda.py FOLDER PACKAGE...`.

Without micromamba, the conda client py-rattler from PyPI installs them.
"""

import shutil
import subprocess
import sys
import tempfile

RATTLER = """
import asyncio, sys, rattler

async def install(folder, *packages):
    records = await rattler.solve(["conda-forge"], packages, virtual_packages=rattler.VirtualPackage.detect())
    await rattler.install(records, folder, show_progress=False)

asyncio.run(install(*sys.argv[1:]))
"""


def install(folder, *packages):
    if shutil.which("micromamba"):
        subprocess.run(["micromamba", "create", "-q", "-y", "-p", folder, "-c", "conda-forge", *packages], check=True)
        return
    with tempfile.TemporaryDirectory() as venv:
        subprocess.run([sys.executable, "-m", "venv", venv], check=True)
        subprocess.run([f"{venv}/bin/pip", "install", "-q", "py-rattler==0.28.0"], check=True)
        subprocess.run([f"{venv}/bin/python", "-c", RATTLER, folder, *packages], check=True)


if __name__ == "__main__":
    install(*sys.argv[1:])
