"""The story of story.py, 390 px wide."""

import lab
from story import story

Story = story(390)

lab.main()
