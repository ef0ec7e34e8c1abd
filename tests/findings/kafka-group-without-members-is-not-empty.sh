#!/usr/bin/env bash
# Apache Kafka 4.3.1 rejects the deletion of a classic group that has no members, with NON_EMPTY_GROUP, for one session timeout.
# The cause is a member id that it handed out (KIP-394) to a consumer that was closed before it used the id. This happens only
# if the last member leaves during a rebalance; if it leaves a stable group, the unused id is ignored. Kafka Connect meets this
# when a sink is restarted and then stopped: it blames its tasks, and cannot alter their offsets for 45 seconds.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat > pom.xml <<'XML'
<project>
  <modelVersion>4.0.0</modelVersion><groupId>finding</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.3.1</version></dependency>
  </dependencies>
</project>
XML
mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies -DoutputDirectory=jars
read -r port controller < <(python3 -c 'import socket
held = [socket.create_server(("127.0.0.1", 0)) for _ in "12"]
print(*(s.getsockname()[1] for s in held))')
cat > kafka.properties <<PROPERTIES
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:$controller
log.dirs=$folder/data
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
PROPERTIES
java=(java -Xmx512m -XX:TieredStopAtLevel=1 -cp 'jars/*')
"${java[@]}" kafka.tools.StorageTool format -t 5rZ0Yp1kQxCq3Hn8TfWvLg -c kafka.properties > kafka.log 2>&1
"${java[@]}" kafka.Kafka kafka.properties >> kafka.log 2>&1 &
broker=$!
trap 'kill -9 $broker; rm -rf "$folder"' EXIT

python3 - "$port" <<'PYTHON' | tee seen
import io, socket, struct, sys, time

FIND_COORDINATOR, JOIN, LEAVE, SYNC, DESCRIBE, DELETE = 10, 11, 13, 14, 15, 42
CODES = {0: "NONE", 68: "NON_EMPTY_GROUP"}
SESSION_MS = 15_000
i32 = struct.Struct(">i").pack
text = lambda value: struct.pack(">h", len(value)) + value.encode()
number = lambda reply, size: int.from_bytes(reply.read(size), "big", signed=True)
string = lambda reply: reply.read(max(number(reply, 2), 0)).decode()


def send(api, version, body):
    connection = socket.create_connection(("127.0.0.1", int(sys.argv[1])), 60)
    frame = struct.pack(">hhi", api, version, 1) + text("finding") + body
    connection.sendall(i32(len(frame)) + frame)
    return connection


def ask(api, version, body):
    with send(api, version, body) as connection, connection.makefile("rb") as stream:
        return io.BytesIO(stream.read(number(stream, 4))[4:])


def join_request(group, member, data=b""):
    return text(group) + i32(SESSION_MS) + i32(60_000) + text(member) + text("x") + i32(1) + text("p") + i32(len(data)) + data


def join(group, member=""):
    """(error, generation, member id)"""
    reply = ask(JOIN, 4, join_request(group, member))
    _, error, generation = number(reply, 4), number(reply, 2), number(reply, 4)
    return error, generation, [string(reply) for _ in range(3)][2]


def describe(group):
    reply = ask(DESCRIBE, 0, i32(1) + text(group))
    reply.read(6)
    return [string(reply) for _ in range(4)][1], number(reply, 4)


def delete(group):
    return CODES[int.from_bytes(ask(DELETE, 0, i32(1) + text(group)).read()[-2:], "big")]


for _ in range(600):
    try:
        ask(FIND_COORDINATOR, 0, text("first"))
        if join("first")[0] == 79:  # MEMBER_ID_REQUIRED
            break
    except OSError:
        pass
    time.sleep(0.3)

for group in "stable", "rebalancing":
    _, generation, member = join(group, join(group)[2])
    ask(SYNC, 0, text(group) + i32(generation) + text(member) + i32(1) + text(member) + i32(0))
    join(group)  # a second consumer gets its id, and is closed
    if group == "rebalancing":
        rejoining = send(JOIN, 4, join_request(group, member, b"another subscription"))
        while describe(group)[0] == "Stable":
            time.sleep(0.05)
    ask(LEAVE, 0, text(group) + text(member))
    print("the last member has left a {} group: {}, {} members; deletion: {}".format(group, *describe(group), delete(group)))
time.sleep(SESSION_MS / 1000 + 2)
print("after the session timeout: deletion:", delete("rebalancing"))
PYTHON
diff - seen <<'SEEN'
the last member has left a stable group: Empty, 0 members; deletion: NONE
the last member has left a rebalancing group: PreparingRebalance, 0 members; deletion: NON_EMPTY_GROUP
after the session timeout: deletion: NONE
SEEN
