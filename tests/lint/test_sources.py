"""The checks of scripts/check, ruff and shellcheck."""

import pathlib
import re
import sys

import pytest

from lib.programs import RELEASE, ROOT, passes
from lib.zoo import BUILD

RUFF = pathlib.Path(sys.executable).with_name("ruff")

pytestmark = pytest.mark.builds()


def scripts(interpreter):
    """The files whose first line names it."""
    folders = (".ci", "bench", "examples", "packaging", "scripts", "tests")
    files = (
        path for folder in folders for path in (ROOT / folder).rglob("*") if path.is_file() and "node_modules" not in path.parts
    )
    return sorted(path for path in files if re.match(rb"#!.*\b(%s)\b" % interpreter.encode(), path.read_bytes()[:80]))


def test_layers():
    passes("scripts/check/layers", idle=True)


def test_format_of_cpp():
    passes("scripts/check/format", idle=True)


def test_names_and_links_in_documents():
    passes("scripts/check/docs")


@pytest.mark.builds("millrace", "millrace_options_dump")
def test_generated_documents():
    passes("scripts/dev/generate_docs", "--check", "--dump", RELEASE / "millrace_options_dump")


def test_planted_bugs_still_fit():
    passes("tests/sim/plants/run", "--check")


def test_format_of_python():
    passes(RUFF, "format", "--diff", ".", *scripts("python3"))


def test_ruff():
    passes(RUFF, "check", "--output-format=concise", ".", *scripts("python3"))


def test_shellcheck():
    passes("shellcheck", "-S", "warning", *scripts("bash|sh"), idle=True)


@pytest.mark.kafka
@pytest.mark.clients("java-4")
@pytest.mark.builds("msgc")
@pytest.mark.parametrize("more", [[], ["--self-test"]], ids=["schemas", "self_test"])
def test_messages_are_kafkas(more):
    (jar,) = BUILD.glob("java/clients-4/kafka-clients-*.jar")
    passes("scripts/check/messages", "--msgc", RELEASE / "msgc", "--jar", jar, *more)


@pytest.mark.tidy
@pytest.mark.builds("millrace")  # for the generated headers
@pytest.mark.timeout(4 * 3600)
def test_clang_tidy():
    passes("scripts/check/tidy", idle=True)
