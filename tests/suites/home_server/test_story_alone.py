"""The story of story.py on a server whose port 53 is free."""

import household
from story import Story


class Plain(Story, household.Test):
    pass


class Resolved(Story, household.Test):
    resolved = True


household.main()
