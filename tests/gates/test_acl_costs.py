"""What remembered authorization decisions add to a request: the instructions of test_costs.py without an authorizer, and with one
and 10,000 ACLs. Needs a release build. Offset commits are left out, because their count varies by more than the limit."""

import pathlib
import statistics
import tempfile

import pytest

import test_costs as costs
from lib.protocol.authorization_rows import ALL, TOPIC, Need, acl, create_acls

LIMIT = 0.02
REQUESTS = [name for name in costs.CALLGRIND_REQUESTS if name != "offset-commit"]


def add_acls(broker):
    own = [acl(Need(TOPIC, name, ALL), "User:ANONYMOUS") for name in ("one", "hundred")]
    with broker.connect(120) as c:
        create_acls(c, own + [acl(Need(TOPIC, f"topic-{n}", ALL), f"User:{n}") for n in range(10_000 - len(own))])


def instructions(*how):
    """The median of several countings: timers that come due make single ones vary by about 2 %."""
    countings = [{} for _ in range(costs.COUNTINGS)]
    for figures in countings:
        with tempfile.TemporaryDirectory() as name:
            costs.callgrind(pathlib.Path(name), REQUESTS, figures, *how)
    return {key: statistics.median(figures[key] for figures in countings) for key in countings[0]}


@pytest.mark.speed
@pytest.mark.alone
@pytest.mark.timeout(1800)
def test_acls_add_little():
    plain = instructions()
    checked = instructions(["authorizer.class.name=standard", "allow.everyone.if.no.acl.found=true"], add_acls)
    for key, before in plain.items():
        more = checked[key] / before - 1
        assert more < LIMIT, f"{key}: {before:.0f}, with ACLs {checked[key]:.0f} ({more:+.2%})"
