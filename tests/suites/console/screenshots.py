"""Takes screenshots of ann's console in the club of club.py, at both widths and in both themes, and prints each view's faults.

    SHOTS=DIRECTORY DJDNS=PROGRAM /usr/bin/python3 -B tests/suites/console/screenshots.py [ADDRESS...]

An address is relative to the console, such as `inbox` or `page?id=ourclub`. The default is every link of the navigation.
"""

import os
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))

import lab
from club import LivedIn
from people import Person

if "SHOTS" not in os.environ:
    sys.exit(__doc__)
lab.enter()
ann = Person(LivedIn().ann)
for address in sys.argv[1:] or ann.js("return [...document.querySelectorAll('header nav a')].map(a => a.getAttribute('href'))"):
    ann.go(address)
    for width, theme in ((1280, "light"), (1280, "dark"), (390, "light"), (390, "dark")):
        ann.look(width, theme)
        print(ann.screenshot(re.sub(r"\W+", "-", address).strip("-") or "home"), *ann.faults(), sep="\n  ", flush=True)
