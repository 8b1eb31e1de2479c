"""The examples of each reference page work on new computers. With PAGES="changes members", only these pages are followed."""

import importlib
import os
import pathlib

import lab
from reader import REFERENCE, Reader, passages

# The events that only one topic needs.
for events in sorted(pathlib.Path(__file__).parent.glob("events_*.py")):
    importlib.import_module(events.stem)


class Reference(lab.Test):
    def follow(self, page):
        reader = Reader()
        self.addCleanup(reader.friends.switch_all_off)
        reader.follow(page)


chosen = os.environ.get("PAGES", "").split()
for page in REFERENCE:
    has_examples = any(passage.kind == "test" for passage in passages(page))
    if has_examples and (not chosen or page.stem in chosen):
        setattr(Reference, f"test_{page.stem.replace('-', '_')}", lambda self, page=page: self.follow(page))

lab.main()
