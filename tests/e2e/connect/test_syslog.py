"""The syslog source, with sockets of the test, logger and rsyslog."""

import contextlib
import datetime
import json
import socket
import subprocess
import threading

import pytest

from lib.certificates import Authority
from lib.harness import free_ports
from lib.targets.devices import Rsyslog, Source

NOON = 1_715_947_200_000  # 2024-05-17T12:00:00Z
EVENT = b'<165>1 2024-05-17T21:00:00.25+09:00 mill pump 77 LOW [tank@1 level="3"] running dry'


def listening(sink, *parts):
    port = free_ports(1)[0]
    source = Source(sink, "SyslogSourceConnector", {"syslog.port": port}, *parts).start("listening")
    source.port = port
    return source


def connection(port):
    return socket.create_connection(("127.0.0.1", port), 30)


def send(port, data):
    with connection(port) as c:
        c.sendall(data)


def counted(message):
    return b"%d %s" % (len(message), message)


def with_tls(authority):
    own = authority.issue("listener")
    return {"syslog.listener": "TCPSSL", "syslog.ssl.key.path": own.key, "syslog.ssl.cert.chain.path": own.certificate}


def element(name, **pairs):
    return {"id": name, "structuredDataElements": pairs}


def test_the_formats_become_fields(sink):
    new, old = (
        {"type": "RFC5424", "version": 1, "facility": 1, "level": 5},
        {"type": "RFC3164", "facility": 1, "level": 5, "timestamp": NOON},
    )
    device = {
        "deviceVendor": "A|B",
        "deviceProduct": "gate",
        "deviceVersion": "2",
        "deviceEventClassId": "9",
        "name": "open",
        "severity": "3",
    }
    cef = r"CEF:0|A\|B|gate|2|9|open|3|who=Ann Lee sum=1 + 1\=2 url=/?a=b"
    cases = {
        EVENT.decode(): new
        | {"facility": 20, "timestamp": NOON + 250, "host": "mill", "appName": "pump", "processId": "77", "messageId": "LOW"}
        | {"structuredData": [element("tank@1", level="3")], "message": "running dry"},
        "<13>1 - - - - - -": new,
        "<13>1 - - - - - - \ufeffgrün": new | {"message": "grün"},
        r'<13>1 - - - - - [a ip="1" q="\"\]\n" ip="2"][b]': new
        | {"structuredData": [element("a", ip="1,2", q='"]\\n'), element("b")]},
        '<13>1 - - - - - [a b="open': new | {"message": '[a b="open'},
        "<13>May 17 2024 14:00:00 mill cron[5]: a: b": old | {"host": "mill", "tag": "cron", "processId": "5", "message": "a: b"},
        "<13>May  7 2024 14:00:00 cron: no host": old | {"tag": "cron", "message": "no host", "timestamp": NOON - 864_000_000},
        "<13>2024-05-17T12:00:00Z mill no tag": old | {"host": "mill", "message": "no tag"},
        cef: device
        | {"type": "CEF", "version": 0, "message": cef, "extension": {"who": "Ann Lee", "sum": "1 + 1=2", "url": "/?a=b"}},
        "<13>Feb 30 14:00:00 x": {"type": "UNKNOWN", "facility": 1, "level": 5, "message": "Feb 30 14:00:00 x"},
        "404 not found": {"type": "UNKNOWN", "message": "404 not found"},
    }
    source = listening(sink, {"syslog.timezone": "Europe/Berlin"})
    send(source.port, "\r\n".join(cases).encode())
    for (text, expected), value in zip(cases.items(), source.values(len(cases)), strict=True):
        common = {"rawMessage": text, "remoteAddress": "127.0.0.1", "timestamp": value.pop("receivedDate")}
        assert {key: item for key, item in value.items() if item is not None} == common | expected


def test_limits_on_size_and_connections(sink):
    source = listening(sink, {"syslog.max.message.bytes": 500, "syslog.max.connections": 2, "syslog.idle.timeout.ms": 1000})
    long = b"<13>" + b"x" * 200_000
    with connection(source.port) as idle, connection(source.port) as busy:
        busy.sendall(b"\r\n" + counted(long) + long + b"\n" + counted(b"<13>two\nlines") + b"caf\xe9\0")
        source.await_activity("2 connections, more must wait (syslog.max.connections); 2 messages truncated")
        send(source.port, b"third\n")
        assert idle.recv(1) == b"", "it has made room"
        busy.sendall(b"last\n")
        found = [(json.loads(m.value())["rawMessage"], m.headers()) for m in source.messages(6)]
    cut = (long[:500].decode(), [("syslog.truncated", b"true")])
    assert found[:4] == [cut, cut, ("<13>two\nlines", None), ("caf\ufffd", [("syslog.bytes", b"caf\xe9")])]
    assert sorted(found[4:]) == [("last", None), ("third", None)]
    assert "syslog.port" in source.refusal(), "a second connector on that port"
    assert "topic: 'my log' is not a valid topic name" in Source(sink, "SyslogSourceConnector", {"topic": "my log"}).refusal()


def test_a_number_in_a_line_is_no_count_and_a_line_that_the_source_ends_is_marked(sink):
    source = listening(sink, {"syslog.max.connections": 1, "syslog.idle.timeout.ms": 1000})
    lines = ["<13>the table has", "12 <rows>", "<13>next", "<13>amount=1"]
    with connection(source.port) as idle:
        idle.sendall("\n".join(lines).encode())
        send(source.port, b"other\n")
        assert [value["rawMessage"] for value in source.values(5)] == [*lines, "other"]
    assert [m.offset() for m in source.messages() if m.headers()] == [3]


@pytest.mark.devices
@pytest.mark.parametrize("transport", ["UDP", "TCP"])
def test_logger(sink, transport):
    source = listening(sink, {"syslog.listener": transport, "syslog.reverse.dns.remote.ip": "true"})
    whole = ["--octet-count"] if transport == "TCP" else []
    for count, words in enumerate([["plain"], [*whole, "--rfc3164", "a\nb"], ["c\nd"]], 1):
        subprocess.run(
            ["logger", f"--{transport.lower()}", "-n127.0.0.1", f"-P{source.port}", "-tpump", "-plocal3.err", *words], check=True
        )
        source.messages(count)
    new, old, *rest = source.values(4 if whole else 3)
    assert (new["appName"], new["facility"], new["level"], new["message"]) == ("pump", 19, 3, "plain")
    assert (new["structuredData"][0]["id"], new["remoteAddress"]) == ("timeQuality", socket.getnameinfo(("127.0.0.1", 0), 0)[0])
    assert (old["type"], old["tag"], old["message"]) == ("RFC3164", "pump", "a\nb")
    assert [value["message"] for value in rest] == (["c", "d"] if whole else ["c\nd"]), "a raw line feed ends a frame"


def forward(source, options):
    return f'action(type="omfwd" target="127.0.0.1" port="{source.port}" {options})'


@pytest.mark.devices
@pytest.mark.parametrize("transport", ["UDP", "TCP"])
def test_the_default_format_of_rsyslog(sink, folder, transport):
    source = listening(sink, {"syslog.listener": transport, "syslog.timezone": "Asia/Tokyo"})
    now = datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=9))).replace(microsecond=0)
    times = [now + datetime.timedelta(days) for days in (-280, 0, 20)]
    with Rsyslog(folder, forward(source, f'protocol="{transport.lower()}"')) as relay:
        send(relay.port, "".join(f'<13>1 {time.isoformat()} mill pump 77 - [a b="c"] x\ty\n' for time in times).encode())
        found = [(v["timestamp"], v["tag"], v["processId"], v["message"], v["structuredData"]) for v in source.values(3)]
    assert found == [(1000 * time.timestamp(), "pump", "77", "x#011y", None) for time in times], "no year, zone or colon is sent"


@pytest.mark.devices
def test_rsyslog_with_tls_and_a_client_certificate(sink, folder):
    authority = Authority(folder)
    own = authority.issue("relay")
    source = listening(sink, with_tls(authority), {"syslog.ssl.client.ca.path": authority.certificate})
    send(source.port, b"<13>without TLS\n")
    with contextlib.suppress(OSError), authority.client().wrap_socket(connection(source.port), server_hostname="localhost") as c:
        c.sendall(b"<13>without a certificate\n")
        c.recv(1)
    files = {"CA": authority.certificate, "Cert": own.certificate, "Key": own.key}
    options = 'protocol="tcp" template="RSYSLOG_SyslogProtocol23Format" TCP_Framing="octet-counted" '
    options += 'StreamDriver="ossl" StreamDriverMode="1" StreamDriverAuthMode="x509/certvalid"'
    with Rsyslog(
        folder, *(f"$DefaultNetstreamDriver{kind}File {path}" for kind, path in files.items()), forward(source, options)
    ) as relay:
        send(relay.port, b"<13>May 17 12:00:00 mill cron[5]: local\n" + (EVENT + b"\n") * 3000)
        values = source.values(3001)
    (local,) = [value for value in values if value["rawMessage"] != EVENT.decode()]
    assert local["rawMessage"].endswith("-  local") and local["message"] == "local"


@pytest.mark.devices
def test_kills_of_broker_and_worker_under_load(sink):
    source = listening(sink)
    lines = [b"<13>1 - - - - - - %d\n" % n for n in range(90_000)]
    with connection(source.port) as c:
        c.sendall(b"".join(lines[:30_000]))
        source.wait(source.count)
        sink.broker.kill()
        (sender := threading.Thread(target=c.sendall, args=[b"".join(lines[30_000:60_000])])).start()
        sink.broker.start()
        sender.join()
        source.wait(lambda: source.count() >= 60_000)
        c.sendall(b"".join(lines[60_000:-1]))
        source.kill_and_start("listening")
    send(source.port, lines[-1])
    source.wait(lambda: b"89999" in source.messages()[-1].value().split(b'"'))
    *numbers, _ = [int(value["message"]) for value in source.values()]
    assert numbers == list(range(len(numbers))), "only what the killed worker held is missing"


def test_json_has_every_text_unchanged(sink):
    """The JSON converter has separate paths for plain texts, quotes and other characters, and a buffer of 2 KiB."""
    texts = [(part * size)[:size] for part in ("x", '"', 'a"bc', 'q"\\\tü😀') for size in range(1, 1100, 3)]
    source = listening(sink)
    send(source.port, "\n".join(texts).encode())
    assert [(value["message"], value["rawMessage"]) for value in source.values(len(texts))] == list(zip(texts, texts))
