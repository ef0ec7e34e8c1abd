"""The package in a bare Debian 12, and docs/start/install.md on four machines that run systemd (containers, private network)."""

import contextlib
import json
import os
import pathlib
import re
import subprocess

import pytest

from lib.faults.frozen_thread import frozen_thread
from lib.faults.namespaces import leave_network
from lib.harness import assert_becomes, eventually, poll_until
from lib.programs import RELEASE
from sandbox import debian_root, sh, step, workspace

NODES = (1, 2, 3, 4)
CLEAN = ["env", "-i", "PATH=/usr/local/bin:/usr/sbin:/usr/bin", "DEBIAN_FRONTEND=noninteractive"]
CONFIG = "/etc/millrace/millrace.properties"
LOGIN = step("use").splitlines()[0] + "\n"


def unpack(tar, root, work):
    """Returns a function that runs a script in the new root, which has the two releases in /old and /new."""
    sh(f"mkdir {root}; tar -xf {tar} -C {root}; cp -r {work}/old {work}/new {root}; cp /etc/resolv.conf /etc/hosts {root}/etc")
    return lambda script: sh(script, ["unshare", "--pid", "--fork", "--mount-proc", f"--root={root}", *CLEAN])


def check_bare_root(work):
    inside = unpack(debian_root("minbase"), work / "bare", work)
    inside("apt-get update; apt-get install -y --no-install-recommends systemd-standalone-{sysusers,tmpfiles} /old/*.deb")
    assert "config" in inside("unshare -n millrace doctor || :"), "the program runs with only the declared dependencies"
    assert inside("stat -c '%U %a' /var/lib/millrace") == "millrace 750", "the data directory"
    inside(f"echo broker.rack=a >> {CONFIG}; touch /var/lib/millrace/data; apt-get install -y /new/*.deb")
    assert inside("dpkg-query -W millrace").endswith("+1"), "an upgrade installs the new version"
    inside("apt-get remove -y millrace")
    assert inside(f"tail -1 {CONFIG}") == "broker.rack=a", "upgrade and removal keep an edited configuration"
    inside("apt-get purge -y millrace")
    assert inside("find /etc /usr /var/lib -path '*millrace*'").split() == ["/var/lib/millrace", "/var/lib/millrace/data"], (
        "a purge leaves only the data"
    )


def prepare_system(work):
    """What an operator has before the first command of the page: sudo, ssh, host names and a source of packages."""
    inside = unpack(debian_root("systemd", "systemd-sysv", "dbus", "sudo", "openssh-server", "man-db"), work / "system", work)
    inside("""apt-get update; apt-get install -y --download-only /old/*.deb
              useradd -m ann; echo 'ann ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/ann; cp /old/* ~ann
              su - ann -c 'ssh-keygen -q -t ed25519 -N "" -f ~/.ssh/id_ed25519; cp .ssh/*.pub .ssh/authorized_keys'
              echo "node* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" > /etc/ssh/ssh_known_hosts
              rm -r /etc/hostname /var/lib/man-db/auto-update /etc/systemd/system/timers.target.wants""")
    (work / "system/etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(f"10.9.0.{n} node{n}\n" for n in NODES))


class Machine:
    def __init__(self, work, number):
        self.name = name = f"node{number}"
        self.cgroup = pathlib.Path(f"/sys/fs/cgroup/millrace-test-{os.getpid()}-{name}")
        sh(f"""cp -a {work}/system {work}/{name}; ip netns add {name}; ip -n {name} link set lo up
               ip link add {name} up master hub type veth peer name eth0 netns {name}
               ip -n {name} address add 10.9.0.{number}/24 dev eth0; ip -n {name} link set eth0 up; mkdir {self.cgroup}""")
        self.nspawn = subprocess.Popen(
            f"echo $$ > {self.cgroup}/cgroup.procs; exec systemd-nspawn --quiet --boot --directory {work}/{name} --register=no "
            f"--keep-unit --link-journal=no --console=read-only --network-namespace-path=/run/netns/{name}",
            shell=True,
            stdout=subprocess.DEVNULL,
            env={**os.environ, "SYSTEMD_LOG_LEVEL": "warning"},
        )

    def wait_for_boot(self):
        if not poll_until(lambda: self.run("systemctl is-active multi-user.target", check=False) == "active", 120, 0.5):
            raise RuntimeError(f"{self.name} does not boot")

    def close(self):
        self.nspawn.terminate()
        self.nspawn.wait()
        sh(f"find {self.cgroup} -depth -type d -delete")

    def process_of(self, unit):
        """The id, outside the container, of the unit's first process; 0 if there is none."""
        with contextlib.suppress(OSError, ValueError):
            return min(map(int, (self.cgroup / "payload" / unit / "cgroup.procs").read_text().split()))
        return 0

    def run(self, script, check=True):
        init = self.process_of("init.scope")
        if not init and not check:
            return ""
        return sh("cd\n" + script, ["nsenter", "--all", f"--target={init}", *CLEAN, "runuser", "-u", "ann", "--"], check)

    def show(self, name):
        return self.run(f"systemctl show --value -p {name} millrace")

    def expect(self, what, name, text):
        found = poll_until(lambda: text in self.show(name), 90, 0.5)
        assert found, f"{self.name}: {what}: {self.show(name)}"

    def expect_serving(self, when):
        self.expect(f"serves {when}", "StatusText", "is the active controller")

    def add_drop_in(self, text):
        self.run(f"""sudo install -D -m 644 /dev/stdin /etc/systemd/system/millrace.service.d/override.conf <<< '{text}'
                     sudo systemctl daemon-reload""")


class Orders:
    """The topic of the page. Records are added after each event, and all must be there at the end."""

    def __init__(self, machine):
        self.machine, self.count = machine, 0

    def tool(self, script):
        return self.machine.run(LOGIN + script)

    def write(self, when):
        self.tool(f"seq {self.count + 1} {self.count + 100} | millrace produce orders")
        self.count += 100
        assert poll_until(lambda: self.tool("millrace partition list --under-replicated --json") == "[]", 90, 0.5), (
            f"all replicas are in sync {when}"
        )

    def verify(self):
        read = self.tool("millrace consume orders --from beginning --exit-at-end").split()
        assert sorted(read) == sorted(["hello", *map(str, range(1, self.count + 1))]), (
            f"all {self.count + 1} records are there, once"
        )


def check_one_broker(machine):
    assert (machine.show("ActiveState"), machine.show("UnitFileState")) == ("inactive", "disabled"), "the package starts nothing"
    assert "--partitions" in machine.run("man millrace topic"), "man shows the options"
    assert machine.run(step("one")).endswith("hello"), "one broker serves"
    exposure = float(re.search(r"level for \S+ ([\d.]+)", machine.run("systemd-analyze security millrace"))[1])
    assert exposure <= 2.0, f"the exposure is {exposure}"
    status = machine.run(f"cat /proc/{machine.show('MainPID')}/status")
    assert "NoNewPrivs:\t1" in status and "CapBnd:\t0000000000000000" in status, "the sandbox is in force"

    machine.run(step("services"))
    assert_becomes(lambda: machine.run("millrace schema config", check=False), "BACKWARD", "the registry serves")
    assert_becomes(
        lambda: "greetings" in machine.run("millrace sql -e 'SHOW TOPICS;'", check=False), True, "the SQL server serves"
    )
    units = "millrace@registry millrace@rest millrace@sql"
    assert (
        sorted(machine.run(f"systemctl show --value -p MemoryMax,SubState {units}").split())
        == [str(2 << 30)] * 3 + ["running"] * 3
    ), "each service runs with a limit of memory"
    machine.run(f"sudo systemctl disable --now {units}")

    machine.run(f"""sudo install -d -o millrace /srv/millrace; echo log.dirs=/srv/millrace | sudo tee -a {CONFIG}
                    sudo systemctl restart millrace || sudo systemctl stop millrace""")
    assert machine.run("sudo ls -A /srv/millrace") == "", "other directories are read-only"
    machine.add_drop_in(step("drop-in"))
    machine.run(f"""openssl rand -hex 32 | sudo install -m 600 /dev/stdin /root/token-secret
                    echo 'delegation.token.secret.key=${{credential:token-secret}}' | sudo tee -a {CONFIG}
                    sudo systemctl restart millrace
                    sudo -u millrace CREDENTIALS_DIRECTORY=/run/credentials/millrace.service millrace health""")
    machine.expect_serving("with another directory and a credential")
    machine.run(f"echo log.dirz=x | sudo tee -a {CONFIG}; ! sudo systemctl restart millrace")
    assert (machine.show("SubState"), machine.show("ExecMainStatus")) == ("failed", "2"), (
        "a wrong configuration is not tried again"
    )
    machine.run("sudo systemctl reset-failed millrace; sudo find /var/lib/millrace -mindepth 1 -delete")
    machine.run(f"sudo sed -i '/^log.dirz/d' {CONFIG}; sudo find /srv/millrace -mindepth 1 -delete")
    machine.run("! sudo systemctl start millrace")
    assert machine.show("ExecMainStatus") == "3", "an empty directory counts as a disk that is not mounted"
    machine.run("sudo systemctl reset-failed millrace; sudo -u millrace millrace disk accept-new /var/lib/millrace")


def check_failures(three, orders):
    for machine in three:
        machine.run("sudo systemctl kill --signal=KILL millrace")
        orders.write(f"after {machine.name} was killed")
        machine.expect("systemd has restarted it", "NRestarts", "1")
        machine.expect_serving("again")
    victim = three[1]
    victim.add_drop_in("[Service]\nWatchdogSec=8s")
    victim.run("sudo systemctl restart millrace")
    with frozen_thread(victim.process_of("system.slice/millrace.service"), "loop"):
        assert eventually(lambda: "Watchdog timeout" in victim.run("sudo journalctl -u millrace"), 60, 1), (
            "the watchdog ends a broker with one stuck loop"
        )
    victim.expect("systemd has restarted it", "NRestarts", "1")
    victim.expect_serving("after the watchdog")
    orders.write("after the watchdog")


def check_reload(three):
    three[0].run(step("renew"))
    for machine in three:
        process, serial = machine.show("MainPID"), machine.run("openssl x509 -noout -serial -in node.pem")
        machine.run(step("reload"))
        assert_becomes(
            lambda: (
                machine.show("MainPID"),
                machine.run("openssl s_client localhost:9092 | openssl x509 -noout -serial", check=False),
                "reloaded the TLS settings" in machine.run("sudo journalctl -u millrace"),
            ),
            (process, serial, True),
            f"{machine.name}: the same process presents the new certificate",
        )


def check_upgrade(three, orders):
    install, restart = step("upgrade").splitlines()
    for machine in three:
        process = machine.show("MainPID")
        machine.run("rm -f *.deb; cp /new/*.deb .\n" + install)
        assert machine.run(f"sudo readlink /proc/{process}/exe") == "/usr/bin/millrace (deleted)", (
            f"{machine.name}: the package does not restart the broker"
        )
        machine.run(restart)
        assert poll_until(lambda: "stopped cleanly" in machine.run(f"sudo journalctl _PID={process}")), (
            f"{machine.name}: the old process stopped cleanly"
        )
        orders.write(f"after the upgrade of {machine.name}")


def check_cluster(three, fourth):
    first = three[0]
    first.run(step("secure"))
    first.run(step("start"))
    first.expect("says what it waits for", "StatusText", "starting: waiting for")
    for machine in three[1:]:
        machine.run(step("start"))
    for machine in three:
        machine.expect_serving("in the new cluster")
    first.run(step("use"))
    findings = json.loads(first.run("sudo -u millrace millrace doctor --json"))
    assert [f for f in findings if f["level"] != "ok" and f["check"] not in ("limits", "clock", "disk")] == [], (
        "the doctor is content with the running node"
    )
    orders = Orders(first)
    check_failures(three, orders)
    check_reload(three)
    check_upgrade(three, orders)

    first.run(step("add"))
    fourth.run(step("start"))
    fourth.expect_serving("as a fourth node")
    orders.tool(step("drain"))
    three[2].run(step("remove"))
    assert three[2].process_of("system.slice/millrace.service") == 0, "removing the package stops the broker"
    orders.write("without the drained node")
    orders.verify()


@pytest.mark.install
@pytest.mark.alone
@pytest.mark.timeout(3600)
@pytest.mark.packages("run", "release", "containers")
def test_the_package_under_systemd():
    with workspace("systemd-nspawn", "lintian", "dh") as work, contextlib.ExitStack() as running:
        sh(
            f"scripts/dev/release --build {RELEASE} --out {work}/old; scripts/dev/release --build {RELEASE} --out {work}/new --suffix +1"
        )
        assert sh(f"lintian {work}/old/*.deb") == "", "lintian has no error and no warning"
        check_bare_root(work)
        prepare_system(work)
        leave_network()
        sh("ip link add hub up type bridge")
        machines = [running.enter_context(contextlib.closing(Machine(work, n))) for n in NODES]
        for machine in machines:
            machine.wait_for_boot()
            machine.run(step("install"))
        check_one_broker(machines[3])
        check_cluster(machines[:3], machines[3])

        # The tarball.
        machines[2].run(
            "sudo dpkg --purge millrace; sudo rm -rf /var/lib/millrace /var/lib/millrace-node /etc/millrace; sudo userdel millrace"
        )
        assert machines[2].run(step("tarball") + step("one")).endswith("hello"), "a broker from the tarball serves"
