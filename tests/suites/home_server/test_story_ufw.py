"""The story of story.py behind ufw, which lets in only the requests for nginx."""

import household
from story import Story


class Ufw(Story, household.Test):
    units = ("ufw",)


household.main()
