#!/usr/bin/env bash
# mosquitto 2.0.11 (Debian 12) answers one PUBACK with a whole Receive Maximum of queued messages, not with one, against
# MQTT 5, section 3.3.4. A client that acknowledges late cannot rely on that number to bound its memory.
# Output: "Receive Maximum 5, unacknowledged: 9". Needs apt-get and python3.
set -euo pipefail
folder=$(mktemp -d)
cd "$folder"
apt-get download -qq 'mosquitto=2.0.11*' libdlt2 libwrap0 libnsl2 2>/dev/null
for package in *.deb; do dpkg-deb -x "$package" .; done
port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
printf 'listener %s 127.0.0.1\nallow_anonymous true\n' "$port" > conf
LD_LIBRARY_PATH=$(echo usr/lib/*-linux-*) usr/sbin/mosquitto -c conf 2> log &
server=$!
trap 'kill $server; wait; rm -rf "$folder"' EXIT
until grep -q running log; do kill -0 $server; sleep 0.1; done

python3 - "$port" <<'PYTHON'
import socket, sys

def packet(kind, body):
    return bytes([kind, len(body)]) + body

def session(name, *packets):
    """Connects with a Session Expiry Interval of 60 and a Receive Maximum of 5. The types of the packets that arrive."""
    with socket.create_connection(("127.0.0.1", int(sys.argv[1])), 2) as server, server.makefile("rb") as answers:
        server.sendall(packet(0x10, b"\0\4MQTT\5\0\0\x3c\x08\x11\0\0\0\x3c\x21\0\5\0\1" + name))
        kinds, waiting = [], list(packets)
        try:
            while head := answers.read(2):
                answers.read(head[1])
                kinds.append(head[0] >> 4)
                if waiting:
                    server.sendall(waiting.pop(0))
        except TimeoutError:
            return kinds

session(b"s", packet(0x82, b"\0\1\0\0\1t\1"))
session(b"p", *(packet(0x32, b"\0\1t\0%c\0x" % n) for n in range(1, 51)))
count = session(b"s", b"", packet(0x40, b"\0\1")).count(3) - 1  # acknowledges the first message
print("Receive Maximum 5, unacknowledged:", count)
assert count == 9
PYTHON
