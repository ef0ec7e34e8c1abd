"""Kills a broker with SIGKILL, again and again, while clients work, and counts what is left.

Idempotent producers (acks=all) and one reader live through all rounds; so does the data directory. A round is: the broker starts,
everybody makes progress, the broker is killed at a random moment, one time in five again while it restarts. After each restart a
new consumer reads again what the last two rounds wrote. At the end everything is read once more. The rules:

- each acknowledged record is there, at the offset that the acknowledgement named;
- a partition's records of one producer are there in the order of sending, none missing, none twice;
- what a reader has once seen at an offset stays there.
"""

import pytest

from lib.faults.kill_rounds import KilledBroker, Plan, Rounds
from lib.harness import BINARY

COMMAND = (
    f"{BINARY} server --set listeners=PLAINTEXT://127.0.0.1:{{port}} --set log.dirs={{dir}} "
    "--set admin.listener=127.0.0.1:{admin} --set group.initial.rebalance.delay.ms=100"
)


@pytest.mark.parametrize("kills", [20, pytest.param(100, marks=[pytest.mark.long_broker, pytest.mark.timeout(1200)])])
def test_nothing_acknowledged_is_lost(folder, seed, kills):
    with Rounds(Plan(kills, longest_ms=300), KilledBroker(COMMAND, folder)) as rounds:
        rounds.run()
