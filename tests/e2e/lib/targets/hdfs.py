"""A name node and a data node of HDFS."""

import getpass
import json
import subprocess
import urllib.error
import urllib.parse
import urllib.request
import zipfile

from lib import zoo
from lib.harness import free_ports
from lib.outside_server import OutsideServer

JARS = zoo.BUILD / "hdfs/lib"
SUPERUSER = getpass.getuser()


class NameNode(OutsideServer):
    package = "hdfs"

    def __init__(self, folder):
        super().__init__(folder)
        self.rpc, data, self.data_http, ipc = (f"127.0.0.1:{port}" for port in free_ports(4))
        settings = {
            "fs.defaultFS": f"hdfs://{self.rpc}",
            "hadoop.tmp.dir": self.folder / "data",
            "dfs.replication": 1,
            "dfs.heartbeat.interval": 1,
            "dfs.namenode.safemode.extension": 0,
            "dfs.namenode.http-address": f"127.0.0.1:{self.port}",
            "dfs.datanode.address": data,
            "dfs.datanode.http.address": self.data_http,
            "dfs.datanode.ipc.address": ipc,
            "dfs.datanode.hostname": "127.0.0.1",
        }
        entries = "".join(f"<property><name>{key}</name><value>{value}</value></property>" for key, value in settings.items())
        for name in ("core-site.xml", "hdfs-site.xml"):
            (self.folder / name).write_text(f"<configuration>{entries}</configuration>")
        with zipfile.ZipFile(next(JARS.glob("hadoop-hdfs-*-tests.jar"))) as jar:
            jar.extractall(self.folder, [name for name in jar.namelist() if name.startswith("webapps/")])
        subprocess.run([*self.command(), "-format", "-nonInteractive"], cwd=self.folder, check=True, capture_output=True)

    def command(self, main="server.namenode.NameNode"):
        jvm = ["-Xmx192m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", f"-Djava.io.tmpdir={self.folder}"]
        return ["java", *jvm, "-cp", f"{self.folder}:{JARS}/*", f"org.apache.hadoop.hdfs.{main}"]

    def set_safe_mode(self, verb):
        subprocess.run([*self.command("tools.DFSAdmin"), "-safemode", verb], cwd=self.folder, check=True, capture_output=True)

    def get(self, path, operation):
        url = f"{self.url}/webhdfs/v1/{urllib.parse.quote(path)}?user.name={SUPERUSER}&op={operation}"
        with urllib.request.urlopen(url, timeout=60) as response:
            return response.read()

    def answers(self):
        return bool(self.get("", "GETFILESTATUS"))

    def names(self, folder):
        """The sorted paths of all files below the folder, without it."""
        try:
            entries = json.loads(self.get(folder, "LISTSTATUS"))["FileStatuses"]["FileStatus"]
        except urllib.error.HTTPError as error:
            assert error.code == 404
            return []
        found = []
        for entry in entries:
            name = entry["pathSuffix"]
            found += [name] if entry["type"] == "FILE" else [f"{name}/{below}" for below in self.names(f"{folder}/{name}")]
        return sorted(found)

    def files(self, folder):
        return {name: self.get(f"{folder}/{name}", "OPEN") for name in self.names(folder)}


class DataNode(OutsideServer):
    package = "hdfs"

    def __init__(self, folder, name_node):
        super().__init__(folder)
        self.name_node = name_node

    def command(self):
        return self.name_node.command("server.datanode.DataNode")

    def answers(self):
        url = f"http://{self.name_node.data_http}/jmx?qry=Hadoop:service=DataNode,name=DataNodeInfo"
        with urllib.request.urlopen(url, timeout=10) as response:
            return b"RUNNING" in response.read()
