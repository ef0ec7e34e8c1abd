"""Each file of sql/ is a test."""

import pytest

from transcript import HERE, follow


@pytest.mark.parametrize("script", sorted(HERE.glob("*.sql")), ids=lambda path: path.stem)
def test_row(node, script):
    follow(node, script.name)
