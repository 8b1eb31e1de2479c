"""The story of story.py, 1280 px wide."""

import lab
from story import story

Story = story(1280)

lab.main()
