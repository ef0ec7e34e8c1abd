"""The C++ test programs: one for each folder of tests/unit, and test_cluster of tests/embedding."""

import fnmatch
import re

import pytest

from lib.harness import ROOT
from lib.programs import ARM64, QEMU, RELEASE, passes

FOLDERS = {f"test_{path.name}": path for path in sorted((ROOT / "tests/unit").iterdir()) if any(path.rglob("*.cc"))}
FOLDERS["test_cluster"] = ROOT / "tests/embedding"
STRING = r'"((?:[^"\\]|\\.)*)"'

pytestmark = pytest.mark.timeout(600)


def titles(folder):
    text = "".join(path.read_text() for path in folder.rglob("*.cc"))
    literals = re.findall(rf"\bTEST_CASE\w*\((?:\w+,)?((?:\s*{STRING})+)", text)
    return [re.sub(r"\\(.)", r"\1", "".join(re.findall(STRING, title))) for title, _ in literals]


def folder_names(program):
    path = FOLDERS[program].relative_to(ROOT)
    return pytest.mark.called(str(path), str(path.relative_to("tests")), str(path.parent), path.parts[1])


def pytest_generate_tests(metafunc):
    """Whole programs; and for `scripts/test.sh "option tables*"`, those that have such a test case."""
    if metafunc.function is test_program:
        whole = [pytest.param(name, None, id=name, marks=[pytest.mark.builds(name), folder_names(name)]) for name in FOLDERS]
        cases = [
            pytest.param(name, pattern, id=f"{name}:{pattern}", marks=[pytest.mark.builds(name), pytest.mark.called(pattern)])
            for pattern in metafunc.config.option.only
            if re.search(r"[ *]", pattern)
            for name, folder in FOLDERS.items()
            if any(fnmatch.fnmatchcase(title, pattern.replace("[", "[[]")) for title in titles(folder))
        ]
        metafunc.parametrize(("program", "pattern"), whole + cases)


def test_program(program, pattern):
    only = [re.sub(r'([\\,\[\]"])', r"\\\1", pattern)] if pattern else []
    output = passes(RELEASE / program, *only, cwd=RELEASE)
    assert "No tests ran" not in output


@pytest.mark.sanitizers
@pytest.mark.parametrize("program", [pytest.param(name, marks=pytest.mark.builds(name, preset="asan")) for name in FOLDERS])
def test_with_sanitizers(program):
    passes(ROOT / "build/asan" / program, cwd=ROOT / "build/asan")


@pytest.mark.arm64
@pytest.mark.packages("arm64")
@pytest.mark.timeout(3000)
@pytest.mark.parametrize("program", [pytest.param(name, marks=pytest.mark.builds(name, preset="arm64")) for name in FOLDERS])
def test_on_arm64(program):
    assert "All tests passed" in passes(QEMU, ARM64 / program, cwd=ARM64, idle=True)


@pytest.mark.long_unit
@pytest.mark.timeout(3600)
@pytest.mark.parametrize(
    ("program", "pattern", "variable", "value"),
    [
        pytest.param(*case, id=case[2], marks=pytest.mark.builds(case[0]))
        for case in (
            ("test_txn", "interleavings*", "MILLRACE_INTERLEAVINGS", "10000"),
            ("test_sql", "generated*", "MILLRACE_SQL_SEEDS", "1..10000"),
            ("test_streams", "state:*", "MILLRACE_STATE_SEEDS", "200"),
        )
    ],
)
def test_with_more_seeds(program, pattern, variable, value):
    assert "All tests passed" in passes(RELEASE / program, pattern, idle=True, cwd=RELEASE, **{variable: value})


@pytest.mark.package
@pytest.mark.builds("millrace_cluster")
def test_embedding_from_another_project():
    passes("ctest", "--test-dir", RELEASE, "--output-on-failure", "--no-tests=error", "-L", "install")
