"""The story of story.py, with the keyboard alone."""

import lab
from story import story

Story = story(1280, keyboard=True, checked=())

lab.main()
