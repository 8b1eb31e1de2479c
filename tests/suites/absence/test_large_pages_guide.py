"""A club of five follows the guide's page about large pages."""

import pathlib
import sys

import lab

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "guide"))
from friends import PERSON, event
from reader import LARGE_PAGES, Reader


def wait_for_seats(friends):
    def is_sealed():
        pages = friends.reports("page", "show", "ourclub")
        nodes = [[(seat["node"], seat["voting_node"]) for seat in page["roster"]] for page in pages]
        return all(page["height"] for page in pages) and all(row == nodes[0] for row in nodes) and all(new and new == old for new, old in nodes[0])

    lab.wait_for(is_sealed, "a seal with all seats")


@event(f"{PERSON}'s seat moves")
def wait_for_seat(friends):
    wait_for_seats(friends)


@event(rf"({PERSON}) vanishes for (\d+) days")
def vanish(friends, name, days):
    for home in friends.homes.values():
        home.stop()
    friends.homes.pop(name)

    friends.ahead += int(days) * 86400
    friends.clock.write_text(str(friends.ahead))
    for home in friends.homes.values():
        home.start()


class Guide(lab.Test):
    def test_the_page_works(self):
        reader = Reader()
        homes = [reader.friends.home(name) for name in ("ann", "ben", "cleo", "dan", "eve")]
        for home in homes:
            home.start()
        club = lab.Club("ourclub", *homes)
        wait_for_seats(reader.friends)
        # The first seal may lack Eve's choice of a machine, and until that is final she cannot lend her seat.
        club.change("set", "first", "A", "192.0.2.1")
        lab.wait_for(lambda: all(page["entries"] for page in reader.friends.reports("page", "show", "ourclub")), "a later seal")

        reader.follow(LARGE_PAGES)
        reader.friends.wait_for_participants(4)


lab.main()
