"""A response that never reaches the program is not committed."""

import select
import socket
from urllib.parse import urlsplit

import pytest

from lib.harness import assert_becomes
from lib.platform.rest_client import Rest


@pytest.fixture
def rest(node):
    return Rest(node.rest.url, f"127.0.0.1:{node.port}")


def unread_response(rest, uri, headers=""):
    """A connection on which a response with records has begun to arrive."""
    while True:
        connection = socket.socket()
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        connection.connect(("127.0.0.1", rest.port))
        connection.sendall(f"GET {urlsplit(uri).path}/records HTTP/1.1\r\nHost: localhost\r\n{headers}\r\n".encode())
        assert select.select([connection], [], [], 60)[0]
        if b'"topic"' in connection.recv(4096, socket.MSG_PEEK):
            return connection
        connection.close()


@pytest.mark.parametrize("size", [1, 200_000], ids=["it arrived unread", "it stuck on the way"])
@pytest.mark.parametrize("then", ["read", "commit", "delete"])
def test_its_records_are_read_again(rest, then, size):
    name = f"lost-{then}-{size}"
    values = ["a" * size, "b"]
    rest.fill(name, values)
    uri = rest.instance(name, [name])
    unread_response(rest, uri).close()
    assert rest.ok("GET", "/health")  # the same thread of the server has seen the close by then

    if then == "commit":
        rest.ok("POST", uri + "/offsets")
    if then == "delete":
        rest.ok("DELETE", uri)
        uri = rest.instance(name, [name])
    assert rest.values(uri, 2) == values
    rest.ok("DELETE", uri)
    assert_becomes(lambda: rest.committed(name), [2], "a response that was read is committed")


def test_a_response_that_sticks_after_connection_close_is_read_again(rest):
    values = ["a" * 200_000, "b"]
    rest.fill("closed", values)
    uri = rest.instance("closed", ["closed"])
    unread_response(rest, uri, "Connection: close\r\n").close()
    assert rest.ok("GET", "/health")
    assert rest.values(uri, 2) == values
