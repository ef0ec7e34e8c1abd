"""S2-10: A CI job stops an incompatible schema between the IDE and production

Open: the Maven and Gradle plugins themselves; only their request is sent
"""

from lib.clients.registry_clients import SOURCE
from lib.services import millrace


def test_schema_check_in_ci(node):
    def job(amount_type):
        file.write_text((SOURCE / "payment.avsc").read_text().replace('"double"', amount_type))
        return millrace(node, "schema", "check", "ci-value", file)

    file = node.folder / "payment.avsc"
    assert job('"double"')[0] == 0, "the first schema passes"
    millrace(node, "schema", "register", "ci-value", file)
    code, report = job('["null", "double"]')
    assert code == 0 and "(BACKWARD allows this)" in report, (
        f"a compatible change passes, with a note about old consumers: {report}"
    )
    code, report = job('"string"')
    assert code == 5 and "Consumers with the new schema cannot read records of version 1:" in report, (
        f"a bad change fails and says whom it breaks: {report}"
    )
    assert [" ".join(line.split()) for line in report.splitlines() if line.startswith(("-", "+"))] == [
        '- "type": "double"',
        '+ "type": "string"',
    ], "with the difference"
    answer = node.registry.post("/compatibility/subjects/ci-value/versions/latest?verbose=true", {"schema": file.read_text()})[1]
    assert not answer["is_compatible"] and "amount" in str(answer["messages"]), f"a build plugin gets the same verdict: {answer}"
    assert node.registry.get("/subjects/ci-value/versions") == (200, [1]), "checks register nothing"
