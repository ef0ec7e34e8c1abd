"""The S3 sink against a store that behaves as the documentation of Amazon's and Cloudflare's allows, but no test server does."""

import pytest

from lib.targets.scripted import Scripted

MIB = 1 << 20


class Store(Scripted):
    """`once` has answers that replace the next usual one, by the kind of request."""

    def __init__(self):
        super().__init__(self.handle)
        self.once, self.parts, self.objects = {}, {}, {}

    def handle(self, request):
        kind = next((word for word in ("list-type", "uploads", "partNumber", "uploadId") if word in request.query), "put")
        if kind in self.once:
            return self.once.pop(kind)
        if kind == "list-type":
            keys = [name for name in self.objects if name == "/lake/" + request.query.get("prefix", "")]
            listed = "".join(f"<Contents><Key>{key}</Key></Contents>" for key in keys)
            return 200, f"<IsTruncated>false</IsTruncated>{listed}".encode()
        if kind == "uploads":
            return 200, b"<UploadId>1</UploadId>"
        if kind == "partNumber":
            self.parts[int(request.query["partNumber"])] = request.body
        elif request.method in ("POST", "PUT"):
            self.objects[request.path] = "".join(self.parts.values()) if kind == "uploadId" else request.body
        return 200, b"<CompleteMultipartUploadResult/>", {"ETag": "e"}

    def settings(self, records):
        own = {"store.url": self.url, "s3.bucket.name": "lake", "aws.access.key.id": "k", "aws.secret.access.key": "s"}
        return {"connector.class": "S3SinkConnector", "format.class": "json", "flush.size": records, **own}


@pytest.fixture
def store():
    with Store() as started:
        yield started


def test_a_completion_that_breaks_off_is_repeated(sink, store):
    store.once["uploadId"] = 200, b'<?xml version="1.0" encoding="UTF-8"?>\n'
    sink.produce(["x" * 100_000] * 60)
    sink.create(store.settings(60), {"s3.part.size": 5 * MIB})
    sink.await_committed(60)
    assert [len(text.splitlines()) for text in store.objects.values()] == [60]


@pytest.mark.parametrize(("status", "code"), [(400, "ThrottlingException"), (403, "RequestTimeTooSkewed")])
def test_a_temporary_refusal_is_retried(sink, store, status, code):
    store.once["put"] = status, f"<Error><Code>{code}</Code></Error>".encode()
    sink.produce([1])
    sink.create(store.settings(1))
    sink.await_committed(1)
    assert list(store.objects.values()) == ["1\n"]


def test_an_empty_page_of_a_listing_hides_no_object(sink, store):
    def with_empty_first_page(request):
        if "prefix" in request.query and "list-type" in request.query and "continuation-token" not in request.query:
            return 200, b"<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>"
        return store.handle(request)

    store.answer = with_empty_first_page
    store.objects[name := f"/lake/topics/{sink.topic}/partition=0/{sink.topic}+0+0000000000.json"] = "older"
    sink.produce([1])
    sink.create(store.settings(1))
    sink.connect.await_task("sink", "FAILED", "already exists")
    assert store.objects == {name: "older"}
