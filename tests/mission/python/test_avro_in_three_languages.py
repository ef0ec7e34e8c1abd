"""S0-29: Java, Python and Go exchange Avro records by way of the registry

Open: .NET; Confluent's own serializer for Java
"""

import pytest

from lib.clients.registry_clients import Program
from lib.services import millrace


@pytest.mark.zoo
@pytest.mark.clients("registry")
def test_avro_in_three_languages(node):
    programs = {name: Program(name, node) for name in ("franz-go", "python", "java")}
    millrace(node, "topic", "create", "languages")
    for name, program in programs.items():
        program.write("languages", "avsc", (name, 9.5))
    for name, program in programs.items():
        assert program.read("languages", "avsc", 3) == [(writer, 9.5) for writer in programs], f"{name} reads all three"
