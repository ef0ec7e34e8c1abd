"""Real databases for tests: PostgreSQL and MariaDB from Debian, on loopback, and SQLite. They work as root and as a user.

    with Postgres(folder) as server:            # the log is in `folder`
        server.run("CREATE TABLE t (id int)")
        server.rows("SELECT * FROM t")          # tuples of strings; NULL is None
        with server.session() as other: ...     # for a transaction that stays open
        server.kill(); server.start()

The connectors log in as USER with PASSWORD. That user owns the database NAME and is no superuser.
"""

import contextlib
import os
import pathlib
import pwd
import shutil
import signal
import sqlite3
import subprocess
import tempfile

import psutil
import pytest

from lib import zoo
from lib.harness import eventually, free_ports, poll_until

USER, PASSWORD, NAME = "shop", "tiger-7-lily", "demo"


def install_server(package):
    """Returns the folder of a server from conda-forge."""
    try:
        zoo.install(package)
    except zoo.Missing as reason:
        (pytest.fail if os.environ.get("CI") == "true" else pytest.skip)(f"{package}: {reason}")
    return (zoo.BUILD / package).resolve()


class Session:
    """The administrator's session in a command line client. A failed statement ends it, and raises its message."""

    END = "end of the result"

    def __init__(self, command):
        pipe = subprocess.PIPE
        self.process = subprocess.Popen(
            command, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, encoding="utf-8", errors="surrogateescape"
        )

    def send(self, sql):
        """Does not wait: for a statement that will block. finish() returns its rows."""
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write(f"{sql};\nSELECT '{self.END}';\n")
            self.process.stdin.flush()

    def finish(self):
        lines = []
        for line in self.process.stdout:
            if line == self.END + "\n":
                return [tuple(None if cell == "NULL" else cell for cell in row[:-1].split("\t")) for row in lines]
            lines.append(line)
        self.process.wait()
        raise ConnectionError("".join(lines))

    def run(self, sql):
        self.send(sql)
        return self.finish()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()


class Server:
    """`settings` are further `name=value` options of the server. `identity` (lib.certificates) switches TLS on."""

    def __init__(self, folder, settings=(), identity=None):
        self.port = free_ports(1)[0]
        self.log = pathlib.Path(folder) / f"{self.product}.log"
        self.settings, self.process, self.admin = list(settings), None, None
        # Neither server runs as root, and another user cannot reach the folders of pytest.
        self.home = pathlib.Path(tempfile.mkdtemp(prefix=self.product))
        self.data = self.home / "data"
        if identity:
            shutil.copy(identity.keystore, self.home / "tls.pem")
            self.settings += self.tls_settings(self.home / "tls.pem")
        self.account = {}
        if os.geteuid() == 0:
            nobody = pwd.getpwnam("nobody")
            self.account = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
            for path in (self.home, *self.home.iterdir()):
                os.chown(path, nobody.pw_uid, nobody.pw_gid)

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            assert self.spawn(self.initialize_command()).wait() == 0, self.log.read_text()
            self.start()
            self.create_user()
            on_failure.pop_all()
        return self

    def __exit__(self, *_):
        self.stop()
        shutil.rmtree(self.home)

    def spawn(self, command):
        with self.log.open("a") as log:
            return subprocess.Popen(command, stdout=log, stderr=log, cwd=self.home, **self.account)

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def answers(self):
        with contextlib.suppress(ConnectionError), Session(self.client_command(None)) as session:
            return session.run("SELECT 1")

    def start(self):
        """Returns when the server has recovered and answers. Does nothing if it runs."""
        if not self.is_running():
            self.process = self.spawn(self.server_command())
            assert poll_until(lambda: not self.is_running() or self.answers(), 120, 0.1), self.log.read_text()
            assert self.is_running(), self.log.read_text()
        return self

    def close_admin(self):
        if self.admin:
            self.admin.__exit__()
        self.admin = None

    def kill(self):
        """SIGKILL for all of its processes."""
        self.close_admin()
        self.process.send_signal(signal.SIGSTOP)  # so that it starts no more
        children = psutil.Process(self.process.pid).children(recursive=True)
        for process in (*children, self.process):
            with contextlib.suppress(psutil.NoSuchProcess):
                process.kill()
        self.process.wait()

        def has_ended(child):
            with contextlib.suppress(psutil.NoSuchProcess):
                return child.status() == psutil.STATUS_ZOMBIE
            return True

        assert eventually(lambda: all(map(has_ended, children)))

    def stop(self):
        self.close_admin()
        if self.is_running():
            self.process.send_signal(self.stop_signal)
            self.process.wait(120)

    def restart(self):
        self.kill()
        return self.start()

    def session(self, database=NAME):
        return Session(self.client_command(database))

    def rows(self, sql):
        if self.admin is None or self.admin.process.poll() is not None:
            self.close_admin()
            self.admin = self.session()
        return self.admin.run(sql)

    run = rows

    def url(self, parameters=""):
        return f"jdbc:{self.product}://127.0.0.1:{self.port}/{NAME}" + (f"?{parameters}" if parameters else "")

    def login(self):
        """The settings of a connector."""
        return {"connection.url": self.url(), "connection.user": USER, "connection.password": PASSWORD}


class Postgres(Server):
    product, stop_signal = "postgresql", signal.SIGINT
    programs = pathlib.Path("/usr/lib/postgresql/15/bin")

    def tls_settings(self, keystore):
        return ["ssl=on", f"ssl_cert_file={keystore}", f"ssl_key_file={keystore}"]

    def initialize_command(self):
        return [
            self.programs / "initdb",
            "-N",
            "-D",
            self.data,
            "-U",
            "postgres",
            "-E",
            "UTF8",
            "--locale=C",
            "--auth-local=trust",
            "--auth-host=scram-sha-256",
        ]

    def server_command(self):
        settings = ["timezone=UTC", "shared_buffers=32MB", "dynamic_shared_memory_type=mmap", *self.settings]
        return [
            self.programs / "postgres",
            "-D",
            self.data,
            "-h",
            "127.0.0.1",
            "-p",
            str(self.port),
            "-k",
            self.home,
            *(f"--{setting}" for setting in settings),
        ]

    def client_command(self, database):
        return [
            self.programs / "psql",
            "-XAtq",
            "-F",
            "\t",
            "-P",
            "null=NULL",
            "-v",
            "ON_ERROR_STOP=1",
            f"host={self.home} port={self.port} user=postgres dbname={database or 'postgres'} client_encoding=UTF8 "
            "options=--client_min_messages=error",
        ]

    def back_up(self):
        """Stops the server for a plain copy of its data directory, which has the replication slots, too."""
        self.stop()
        shutil.rmtree(self.home / "backup", ignore_errors=True)
        subprocess.run(["cp", "-a", self.data, self.home / "backup"], check=True)
        self.start()

    @contextlib.contextmanager
    def restored(self, promote=False):
        """Goes back to the copy, on a new timeline if `promote`. Inside the block, no connector can reach the server."""
        self.stop()
        shutil.rmtree(self.data)
        subprocess.run(["cp", "-a", self.home / "backup", self.data], check=True)
        if promote:
            (self.data / "standby.signal").touch()
        port, self.port = self.port, free_ports(1)[0]
        self.start()
        if promote:
            self.run("SELECT pg_promote()")
        yield
        self.stop()
        self.port = port
        self.start()

    def create_user(self):
        with Session(self.client_command(None)) as session:
            session.run(f"CREATE USER {USER} PASSWORD '{PASSWORD}'; CREATE DATABASE {NAME} OWNER {USER}")
        self.run(
            f"ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO {USER}; ALTER DEFAULT PRIVILEGES GRANT ALL ON SEQUENCES TO {USER};"
            f"ALTER DEFAULT PRIVILEGES GRANT ALL ON SCHEMAS TO {USER}"
        )


class LogicalPostgres(Postgres):
    """Has logical replication, which USER may use. USER owns the tables that `run` creates, so it can publish them."""

    def server_command(self):
        command = super().server_command()
        return [*command[:9], "--wal_level=logical", "--fsync=off", *command[9:]]

    def create_user(self):
        super().create_user()
        self.run(
            f"""ALTER ROLE {USER} REPLICATION; CREATE SCHEMA admin;
            CREATE FUNCTION admin.give() RETURNS event_trigger LANGUAGE plpgsql AS $$ DECLARE made record; BEGIN
              FOR made IN SELECT object_identity FROM pg_event_trigger_ddl_commands() WHERE object_type = 'table' LOOP
                EXECUTE format('ALTER TABLE %s OWNER TO {USER}', made.object_identity); END LOOP; END $$;
            CREATE EVENT TRIGGER give ON ddl_command_end WHEN TAG IN ('CREATE TABLE', 'CREATE TABLE AS')
              EXECUTE FUNCTION admin.give()"""
        )

    def capture(self):
        """The settings of a connector for change data capture, without `topic.prefix`."""
        return {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
            "database.hostname": "127.0.0.1",
            "database.port": str(self.port),
            "database.user": USER,
            "database.password": PASSWORD,
            "database.dbname": NAME,
            "plugin.name": "pgoutput",
        }


class Postgres18(LogicalPostgres):
    """From conda-forge, for slow groups."""

    def __init__(self, *arguments, **named):
        self.programs = install_server("postgresql-18") / "bin"
        if os.geteuid() == 0 and not all(folder.stat().st_mode & 1 for folder in self.programs.parents):
            pytest.skip(f"PostgreSQL does not run as root, and no other user can reach {self.programs}")
        super().__init__(*arguments, **named)


class Mariadb(Server):
    product, stop_signal = "mariadb", signal.SIGTERM

    def tls_settings(self, keystore):
        return [f"ssl-cert={keystore}", f"ssl-key={keystore}"]

    def options(self):
        # A server that starts deletes all temporary tables in its tmpdir, also those of other servers.
        folders = [f"--datadir={self.data}", f"--tmpdir={self.home}"]
        return ["--no-defaults", *folders, "--innodb-log-file-size=16M", "--innodb-buffer-pool-size=32M"]

    def initialize_command(self):
        return [
            "mariadb-install-db",
            *self.options(),
            "--auth-root-authentication-method=normal",
            "--skip-test-db",
            "--skip-name-resolve",
            "--innodb-flush-log-at-trx-commit=0",
        ]

    def server_command(self):
        settings = ["default-time-zone=+00:00", "character-set-server=utf8mb4", "skip-name-resolve", *self.settings]
        return [
            "/usr/sbin/mariadbd",
            *self.options(),
            "--bind-address=127.0.0.1",
            f"--port={self.port}",
            f"--socket={self.home}/socket",
            *(f"--{setting}" for setting in settings),
        ]

    def client_command(self, database):
        return [
            "mariadb",
            "--no-defaults",
            "-uroot",
            f"--socket={self.home}/socket",
            "--batch",
            "--raw",
            "--unbuffered",
            "--skip-column-names",
            "--default-character-set=utf8mb4",
            *([database] if database else []),
        ]

    def create_user(self):
        with Session(self.client_command(None)) as session:
            session.run(
                f"CREATE DATABASE {NAME}; CREATE USER {USER} IDENTIFIED BY '{PASSWORD}';"
                f"GRANT ALL ON {NAME}.* TO {USER}; GRANT PROCESS ON *.* TO {USER}"
            )


class BinlogMariadb(Mariadb):
    """Writes a binary log, which USER may read."""

    connector_class = "io.debezium.connector.mariadb.MariaDbConnector"

    def server_command(self):
        command = super().server_command()
        return [*command[:2], "--log-bin=bin", "--binlog-format=ROW", "--server-id=1", *command[2:]]

    def create_user(self):
        super().create_user()
        self.run(f"GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT, LOCK TABLES ON *.* TO {USER}")

    def capture(self):
        """The settings of a connector for change data capture, without `topic.prefix`."""
        return {
            "connector.class": self.connector_class,
            "database.hostname": "127.0.0.1",
            "database.port": str(self.port),
            "database.user": USER,
            "database.password": PASSWORD,
        }


class Mysql8(BinlogMariadb):
    """MySQL 8.4 from conda-forge, for slow groups. It has no GTIDs unless `settings` switch them on."""

    product, package = "mysql", "mysql-8"
    connector_class = "io.debezium.connector.mysql.MySqlConnector"

    def __init__(self, *arguments, **named):
        install_server(self.package)
        super().__init__(*arguments, **named)
        self.account = {}  # another user may not reach the programs

    def options(self):
        return [
            (zoo.BUILD / self.package / "bin/mysqld").resolve(),
            "--no-defaults",
            f"--datadir={self.data}",
            "--innodb-redo-log-capacity=32M",
            "--innodb-buffer-pool-size=64M",
            "--performance-schema=OFF",
            *(["--user=root"] if os.geteuid() == 0 else []),
        ]

    def initialize_command(self):
        return [*self.options(), "--initialize-insecure", "--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=OFF"]

    def server_command(self):
        settings = ["default-time-zone=+00:00", "skip-name-resolve", "mysqlx=OFF", "log-bin=bin", *self.settings]
        return [
            *self.options(),
            "--bind-address=127.0.0.1",
            f"--port={self.port}",
            f"--socket={self.home}/socket",
            *(f"--{setting}" for setting in settings),
        ]


class Mysql9(Mysql8):
    """MySQL 9.6, which has GTIDs by default."""

    package = "mysql-9"


class Sqlite:
    """A file, with the methods of a Server that apply."""

    product = "sqlite"

    def __init__(self, path):
        self.path = path

    def run(self, sql):
        with contextlib.closing(sqlite3.connect(self.path, timeout=30)) as connection:
            connection.executescript(sql)

    def rows(self, sql):
        with contextlib.closing(sqlite3.connect(self.path, timeout=30)) as connection:
            return [tuple(None if cell is None else str(cell) for cell in row) for row in connection.execute(sql)]

    def login(self):
        return {"connection.url": f"jdbc:sqlite:{self.path}"}


def odbc_driver(name):
    return next(pathlib.Path("/usr/lib").glob(f"*/odbc/{name}"))


def odbc_environment(folder, postgres, mariadb, sqlite):
    """The variables with which a process finds a data source for each product, and `dialect` for targets/dialects.py."""
    in_postgres = f"Servername=127.0.0.1\nPort={postgres.port}\nDatabase={NAME}\nBoolsAsChar=0\nUseDeclareFetch=1\n"
    (folder / "odbc.ini").write_text(
        f"[postgresql]\nDriver={odbc_driver('psqlodbcw.so')}\n{in_postgres}"
        f"[dialect]\nDriver={folder}/driver.so\nUseServerSidePrepare=0\n{in_postgres}"
        f"[mariadb]\nDriver={odbc_driver('libmaodbc.so')}\nServer=127.0.0.1\nPort={mariadb.port}\nDatabase={NAME}\nCharset=utf8mb4\n"
        f"[sqlite]\nDriver={odbc_driver('libsqlite3odbc.so')}\nDatabase={sqlite.path}\nBigInt=1\n"
    )
    return {"ODBCSYSINI": str(folder), "ODBCINI": str(folder / "odbc.ini")}
