"""A CI job stops an incompatible schema between the IDE and production

Open: the Maven and Gradle plugins themselves; only their request is sent
"""

from registry_clients import SOURCE
from services import millrace


def run(checks, node):
    def job(amount_type):
        file.write_text((SOURCE / "payment.avsc").read_text().replace('"double"', amount_type))
        return millrace(node, "schema", "check", "ci-value", file)

    file = node.folder / "payment.avsc"
    checks.equal("the first schema passes", job('"double"')[0], 0)
    millrace(node, "schema", "register", "ci-value", file)
    code, report = job('["null", "double"]')
    checks.that("a compatible change passes, with a note about old consumers", code == 0 and "(BACKWARD allows this)" in report, report)
    code, report = job('"string"')
    checks.that("a bad change fails and says whom it breaks",
                code == 5 and "Consumers with the new schema cannot read records of version 1:" in report, report)
    checks.equal("with the difference", [" ".join(line.split()) for line in report.splitlines() if line.startswith(("-", "+"))],
                 ['- "type": "double"', '+ "type": "string"'])
    answer = node.registry.post("/compatibility/subjects/ci-value/versions/latest?verbose=true", {"schema": file.read_text()})[1]
    checks.that("a build plugin gets the same verdict", not answer["is_compatible"] and "amount" in str(answer["messages"]), answer)
    checks.equal("checks register nothing", node.registry.get("/subjects/ci-value/versions"), (200, [1]))
