"""The five friends follow the guide from its first page to its last."""

import lab
from reader import GUIDE, Reader


class Guide(lab.Test):
    def test_the_pages_work_in_their_order(self):
        reader = Reader()
        for page in GUIDE:
            reader.follow(page)


lab.main()
