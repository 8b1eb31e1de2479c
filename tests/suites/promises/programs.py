"""Compiles the released examples and doc tests, unchanged, against today's library, and runs them.

    python3 programs.py

They become the examples of a package whose other files are links to this checkout, so cargo reuses the compiled dependencies.
"""

import os
import pathlib
import re
import shutil
import subprocess

RELEASE = "9588a380"
# The source of the rustdoc that the release shows.
DOCUMENTED = ["src/lib.rs", "src/client.rs", "src/library.rs", "src/library"]
ROOT = pathlib.Path(__file__).resolve().parents[3]
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")
# A released program has to compile, but need not pass today's lints, which .ci/run turns into errors.
NO_LINTS = "#![allow(warnings)] "
PACKAGE, BUILT = TARGET / "promises/package", TARGET / "promises/programs"


def released_files(*paths):
    """Each Rust file of the release at or below these paths, with its text."""
    listed = subprocess.check_output(["git", "ls-tree", "-r", "--name-only", RELEASE, *paths], cwd=ROOT, text=True)
    for file in listed.splitlines():
        if file.endswith(".rs"):
            yield pathlib.Path(file), subprocess.check_output(["git", "show", f"{RELEASE}:{file}"], cwd=ROOT, text=True)


def doc_tests(source):
    """Each doc test as a program. Like rustdoc, this shows its hidden lines, and lets it return a result."""
    comments = "\n".join(re.findall(r"(?m)^ *//[/!] ?(.*)$", source))
    for language, block in re.findall(r"(?ms)^```(\w*)\n(.*?)^```$", comments):
        if not language:
            code = re.sub(r"(?m)^#(?: |$)", "", block)
            result = " -> Result<(), impl std::fmt::Debug>" if code.endswith("(())\n") else ""
            yield f"fn main(){result} {{\n{code}}}\n"


def write_package():
    """Returns the names of the doc tests."""
    shutil.rmtree(PACKAGE, ignore_errors=True)
    (PACKAGE / "examples").mkdir(parents=True)
    for file in ROOT.iterdir():
        if file.name not in ("examples", "target", ".git"):
            (PACKAGE / file.name).symlink_to(file)
    for file, text in released_files("examples"):
        (PACKAGE / file).write_text(NO_LINTS + text)

    names = []
    for file, text in released_files(*DOCUMENTED):
        for number, program in enumerate(doc_tests(text), 1):
            names.append("_".join([*file.with_suffix("").parts, str(number)]))
            (PACKAGE / f"examples/{names[-1]}.rs").write_text(NO_LINTS + program)
    return names


names = write_package()
assert names, f"{RELEASE} has no doc tests"
directories = {"CARGO_BUILD_BUILD_DIR": str(TARGET), "CARGO_TARGET_DIR": str(BUILT)}
subprocess.run("cargo build --locked --bins --examples".split(), cwd=PACKAGE, env={**os.environ, **directories}, check=True)

for name in names:
    subprocess.run([BUILT / "debug/examples" / name], check=True, timeout=60)
subprocess.run([ROOT / "tests/suites/examples", BUILT / "debug"], check=True)
print(f"the examples and {len(names)} doc tests of {RELEASE} run")
