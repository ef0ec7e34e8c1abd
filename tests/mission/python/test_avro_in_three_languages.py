"""Java, Python and Go exchange Avro records by way of the registry

Open: .NET; Confluent's own serializer for Java
"""

from registry_clients import Program
from services import millrace


def run(checks, node):
    programs = {name: Program(name, node) for name in ("franz-go", "python", "java")}
    millrace(node, "topic", "create", "languages")
    for name, program in programs.items():
        program.write("languages", "avsc", (name, 9.5))
    for name, program in programs.items():
        checks.equal(f"{name} reads all three", program.read("languages", "avsc", 3), [(writer, 9.5) for writer in programs])
