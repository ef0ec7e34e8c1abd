"""The service accounts of the Helm chart, to which a cloud binds its roles. The chart is only rendered."""

import json

import pytest

from lib import zoo
from lib.harness import ROOT

pytestmark = [pytest.mark.package, pytest.mark.clients("helm")]


def rendered(values):
    """The objects by kind and name."""
    zoo.install("helm")
    command = [zoo.BUILD / "helm/bin/helm", "template", "millrace", ROOT / "packaging/helm", "--values", "-"]
    text = zoo.run(command, input=json.dumps(values))
    objects = map(json.loads, zoo.run([zoo.BUILD / "helm/bin/yq", "-o=json", "-I=0"], input=text).splitlines())
    return {(each["kind"], each["metadata"]["name"]): each for each in objects if each}


def test_the_brokers_and_connect_have_accounts_of_their_own():
    role, identity = {"eks.amazonaws.com/role-arn": "arn:role"}, {"azure.workload.identity/client-id": "app"}
    values = {"brokers": {"serviceAccount": {"annotations": role}}, "objectStore": {"url": "gs://lake/millrace"}}
    objects = rendered(values | {"services": {"connect": {"serviceAccount": {"annotations": identity}}}})
    for kind, name, account, annotations in [
        ("StatefulSet", "millrace", "millrace-broker", role),
        ("Deployment", "millrace-connect", "millrace-connect", identity),
    ]:
        pod = objects[kind, name]["spec"]["template"]
        assert pod["spec"]["serviceAccountName"] == account
        assert objects["ServiceAccount", account]["metadata"]["annotations"] == annotations
        assert ("azure.workload.identity/use" in pod["metadata"]["labels"]) == (annotations is identity)
    assert "serviceAccountName" not in objects["Deployment", "millrace-rest"]["spec"]["template"]["spec"]
    assert objects["Job", "millrace-provision"]["spec"]["template"]["spec"]["serviceAccountName"] == "millrace-jobs"


def test_an_account_that_exists_may_read_the_racks():
    objects = rendered({"brokers": {"serviceAccount": {"name": "ours", "create": False}}})
    assert ("ServiceAccount", "ours") not in objects
    assert objects["StatefulSet", "millrace"]["spec"]["template"]["spec"]["serviceAccountName"] == "ours"
    assert objects["ClusterRoleBinding", "default:millrace-rack"]["subjects"][0]["name"] == "ours"
