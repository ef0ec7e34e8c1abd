"""Millrace and Apache Kafka under the same load, on the same machine: the parts of bench/run."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests/e2e"))  # for the package `lib`
