"""The five friends do what the README says."""

import lab
from reader import README, Reader


class Readme(lab.Test):
    def test_five_friends_open_their_site(self):
        reader = Reader()
        reader.friends.run("ann", "mkdir public; echo '<h1>Our club</h1>' > public/index.html")
        reader.follow(README)


lab.main()
