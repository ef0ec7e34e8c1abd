"""clang-tidy and mypy on the files that were added after the first release, and the checks of the console's TypeScript."""

import shutil
import subprocess
import sys

import pytest

from lib import zoo
from lib.earlier_releases import FIRST_RELEASE
from lib.programs import ROOT, passes

pytestmark = [pytest.mark.new_code, pytest.mark.timeout(1800)]


def added_files():
    """With those that are not committed yet. A file that was only moved is not new."""
    added = ["diff", "--name-only", "--find-renames", "-l0", "--diff-filter=A", FIRST_RELEASE]
    untracked = ["ls-files", "--others", "--exclude-standard"]
    outputs = (subprocess.check_output(["git", *words, "-z"], cwd=ROOT, text=True) for words in (added, untracked))
    return [ROOT / name for output in outputs for name in output.split("\0") if name]


def is_python(path):
    first_line = path.read_bytes().partition(b"\n")[0]
    return path.suffix == ".py" or (first_line.startswith(b"#!") and b"python" in first_line)


def mypy(*files):
    for file in files:  # one at a time, because scripts in different folders may have the same module name
        passes(sys.executable, "-m", "mypy", file)


def test_clang_tidy_on_new_files():
    passes("scripts/check/tidy", "--files", *(path for path in added_files() if path.suffix in (".h", ".cc")))


@pytest.mark.builds()
def test_types_of_new_python_sources():
    mypy(*(path for path in added_files() if is_python(path) and not path.is_relative_to(ROOT / "tests")))


@pytest.mark.builds()
def test_a_function_without_annotations_is_found(folder):
    (folder / "source.py").write_text("def twice(n):\n    return 2 * n\n")
    with pytest.raises(pytest.fail.Exception, match="no-untyped-def"):
        mypy(folder / "source.py")


@pytest.mark.builds()
@pytest.mark.clients("console")
def test_types_format_and_libraries_of_the_console(folder):
    tools = zoo.BUILD / "console/node_modules"
    shutil.copytree(zoo.WEB, folder / "web", ignore=shutil.ignore_patterns("vendor", "node_modules", "package-lock.json"))
    (folder / "node_modules").symlink_to(tools)
    passes(tools / ".bin/tsc", "-p", folder / "web")
    passes(tools / ".bin/prettier", "--check", *(zoo.WEB / name for name in ("main.tsx", "lib", "parts", "pages", "style.css")))
    passes(sys.executable, ROOT / "scripts/dev/web_libraries", "--check")
