"""Which files belong to each suite of tests/run, and which files its result depends on.

As a script, it fails if a test file belongs to no suite.
"""

import fnmatch
import hashlib
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]

# The suites of ignored Rust tests. tests/tidy checks that each Rust file is compiled.
IGNORED = ["heavy", "timed", "servers", "namespaces", "slow"]
# The suites that compile the source.
COMPILED = ["rust", "examples", "promises", "sources", *IGNORED]

# A suite has tests/suites/NAME, or tests/suites/NAME/run and the test_*.py beside it. It also has these files, or calls them.
MORE_FILES = {
    "rust": "tests/cli/mock-macos",
    "music": "tests/suites/music_files tests/suites/music_albums",
    "install": "tests/suites/platforms/install",
    "agents": "tests/suites/agents/service tests/suites/agents/programs/*",
    "home_server": "tests/suites/home_server/debian tests/suites/home_server/household.py",
    "runner": "tests/support/test_run_all.py",
    "platforms": " ".join(
        f"tests/suites/platforms/{name}" for name in "debs emulate files image install-as narrow native service stories wine wine-prefix".split()
    ),
}

# Suites import each other's helpers, so each suite depends on all helpers in these places.
SHARED_INPUTS = "tests/* pages/* packaging/* systemd/*"
MORE_INPUTS = {
    "absence": "docs/guide/*",
    "agents": "examples/league/*",
    "blocked": "docs/reference/without-udp.md",
    "club": "src/api/grants.rs",
    "domain": "docs/reference/*",
    "files": "docs/internals/files.md",
    "guide": "docs/* README.md",
    "hierarchy": "docs/guide/*",
    "home_server": "docs/*",
    "homes": "benches/homes.py",
    "offline": "docs/guide/no-network.md",
    "package": "docs/* README.md CHANGELOG.md LICENSE",
    "phones": "docs/* src/protocol.md",
    "registry": "docs/guide/*",
    "verifier": "examples/verify_history.py",
    "web": "docs/* README.md",
}


def names(root: pathlib.Path) -> list[str]:
    rows = subprocess.check_output([root / "tests/run", "--list"], text=True).splitlines()
    return [row.split()[0] for row in rows[1:]]


def project_files(root: pathlib.Path) -> list[str]:
    """Every file that git does not ignore, committed or not."""
    listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=root, text=True)
    return sorted(file for file in listed.split("\0") if (root / file).is_file())


def matches(file: str, patterns: str) -> bool:
    return any(fnmatch.fnmatchcase(file, pattern) for pattern in patterns.split())


def belongs_to(root: pathlib.Path, file: str, suite: str) -> bool:
    if file in (f"tests/suites/{suite}", f"tests/suites/{suite}/run") or matches(file, MORE_FILES.get(suite, "")):
        return True
    return (root / "tests/suites" / suite / "run").exists() and re.fullmatch(rf"tests/suites/{suite}/test_[^/]*\.py", file) is not None


def is_test(root: pathlib.Path, file: str) -> bool:
    """Whether this is a script with tests, and not a helper or data."""
    if matches(file, "tests/*/test_*.py tests/test_*.py"):
        return True
    if not file.startswith("tests/") or matches(file, "tests/run tests/support/*"):
        return False

    path = root / file
    is_executable = path.stat().st_mode & 0o100 != 0
    return is_executable or (file.endswith(".py") and re.search(r"\b(lab|unittest)\.main\(", path.read_text()) is not None)


def check_membership(root: pathlib.Path) -> None:
    """Ends the program if no suite runs a test."""
    suites = names(root)
    orphans = []
    for file in project_files(root):
        if file.endswith(".rs"):
            for reason in re.findall(r"(?m)^\s*#\[ignore(.*)\]$", (root / file).read_text()):
                if not any(reason.endswith(f': tests/run {suite}"') for suite in IGNORED):
                    orphans.append(f"{file}: #[ignore{reason}]")
        elif is_test(root, file) and not any(belongs_to(root, file, suite) for suite in suites):
            orphans.append(file)

    if orphans:
        remedy = "Move each test to a suite, or add its suite to tests/run and tests/support/suites.py"
        sys.exit("\n".join(["these tests belong to no suite:", *(f"  {orphan}" for orphan in orphans), remedy]))


def is_input(root: pathlib.Path, file: str, suite: str) -> bool:
    if suite in COMPILED or belongs_to(root, file, suite) or matches(file, MORE_INPUTS.get(suite, "")):
        return True
    return matches(file, SHARED_INPUTS) and not matches(file, "*.rs tests/cli/* tests/*/test_*.py")


def hash_file(path: pathlib.Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def hash_inputs(root: pathlib.Path, suite: str) -> str:
    digest = hashlib.sha256()
    for file in project_files(root):
        if is_input(root, file, suite):
            digest.update(f"{hash_file(root / file)} {file}\0".encode())
    return digest.hexdigest()


if __name__ == "__main__":
    check_membership(ROOT)
    print("each test belongs to a suite")
