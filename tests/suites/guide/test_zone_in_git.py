"""The five friends found their club, and a job on a server follows the page about a zone in git."""

import lab
from reader import GUIDE, ZONE_IN_GIT, Reader


class ZoneInGit(lab.Test):
    def test_the_page_works(self):
        reader = Reader()
        for page in (*GUIDE[:2], ZONE_IN_GIT):
            reader.follow(page)


lab.main()
