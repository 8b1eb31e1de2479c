"""The five friends found their club as in the guide, and then follow its page about a registry."""

import pathlib
import sys

import lab

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "guide"))
from reader import GUIDE, REGISTRY, Reader


class Guide(lab.Test):
    def test_the_page_works_in_a_new_club(self):
        reader = Reader()
        for page in (*GUIDE[:2], REGISTRY):
            reader.follow(page)


lab.main()
