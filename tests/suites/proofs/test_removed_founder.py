"""The founder is removed."""

import former_keys
import lab
import machines


class RemovedFounder(former_keys.Story):
    @classmethod
    def disempower(cls):
        cat = machines.Machine("cat")
        cls.decide(cls.ann, [cls.ben], "participant", "add", *cls.acceptance(cat))
        cls.wait_for_seats(cls.ann, cls.ben, cat)
        cls.decide(cls.ben, [cat, cls.ann], "participant", "remove", former_keys.key_of(cls.ann))
        return [cls.ben, cat]


if __name__ == "__main__":
    lab.main()
