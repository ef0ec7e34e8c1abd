#!/usr/bin/env python3
"""The package in a bare Debian 12, and docs/install.md on four machines that run systemd (containers, private network).

usage: services.py [BUILD_DIRECTORY]       default: build/release. Needs root.
"""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys

from sandbox import debian_root, leave_network, sh, step, workspace
from harness import ROOT, Checks, eventually
from service import frozen_thread

NODES = (1, 2, 3, 4)
CLEAN = ["env", "-i", "PATH=/usr/local/bin:/usr/sbin:/usr/bin", "DEBIAN_FRONTEND=noninteractive"]
CONFIG = "/etc/millrace/millrace.properties"
LOGIN = step("use").splitlines()[0] + "\n"
checks = Checks()


def unpack(tar, root, work):
    """Returns a function that runs a script in the new root, which has the two releases in /old and /new."""
    sh(f"mkdir {root}; tar -xf {tar} -C {root}; cp -r {work}/old {work}/new {root}; cp /etc/resolv.conf /etc/hosts {root}/etc")
    return lambda script: sh(script, ["unshare", "--pid", "--fork", "--mount-proc", f"--root={root}", *CLEAN])


def check_bare_root(work):
    inside = unpack(debian_root("minbase"), work / "bare", work)
    inside("apt-get update; apt-get install -y --no-install-recommends systemd-standalone-{sysusers,tmpfiles} /old/*.deb")
    checks.that("the program runs with only the declared dependencies", "config" in inside("unshare -n millrace doctor || :"))
    checks.equal("the data directory", inside("stat -c '%U %a' /var/lib/millrace"), "millrace 750")
    inside(f"echo broker.rack=a >> {CONFIG}; touch /var/lib/millrace/data; apt-get install -y /new/*.deb")
    checks.that("an upgrade installs the new version", inside("dpkg-query -W millrace").endswith("+1"))
    inside("apt-get remove -y millrace")
    checks.equal("upgrade and removal keep an edited configuration", inside(f"tail -1 {CONFIG}"), "broker.rack=a")
    inside("apt-get purge -y millrace")
    checks.equal("a purge leaves only the data", inside("find /etc /usr /var/lib -path '*millrace*'").split(),
                 ["/var/lib/millrace", "/var/lib/millrace/data"])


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
            shell=True, stdout=subprocess.DEVNULL, env={**os.environ, "SYSTEMD_LOG_LEVEL": "warning"})

    def wait_for_boot(self):
        if not eventually(lambda: self.run("systemctl is-active multi-user.target", check=False) == "active", 120, 0.5):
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
        found = eventually(lambda: text in self.show(name), 90, 0.5)
        if not checks.that(f"{self.name}: {what}", found, self.show(name)):
            raise RuntimeError(self.run("sudo journalctl -u millrace -n 30"))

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
        checks.that(f"all replicas are in sync {when}",
                    eventually(lambda: self.tool("millrace partition list --under-replicated --json") == "[]", 90, 0.5))

    def verify(self):
        read = self.tool("millrace consume orders --from beginning --exit-at-end").split()
        checks.equal(f"all {self.count + 1} records are there, once", sorted(read),
                     sorted(["hello", *map(str, range(1, self.count + 1))]))


def check_one_broker(machine):
    checks.equal("the package starts nothing", (machine.show("ActiveState"), machine.show("UnitFileState")),
                 ("inactive", "disabled"))
    checks.that("man shows the options", "--partitions" in machine.run("man millrace topic"))
    checks.that("one broker serves", machine.run(step("one")).endswith("hello"))
    exposure = float(re.search(r"level for \S+ ([\d.]+)", machine.run("systemd-analyze security millrace"))[1])
    checks.that(f"the exposure is {exposure}", exposure <= 2.0)
    status = machine.run(f"cat /proc/{machine.show('MainPID')}/status")
    checks.that("the sandbox is in force", "NoNewPrivs:\t1" in status and "CapBnd:\t0000000000000000" in status, status)

    machine.run(step("services"))
    checks.becomes("the registry serves", lambda: machine.run("millrace schema config", check=False), "BACKWARD")
    checks.becomes("the SQL server serves", lambda: "greetings" in machine.run("millrace sql -e 'SHOW TOPICS;'", check=False), True)
    units = "millrace@registry millrace@rest millrace@sql"
    checks.equal("each service runs with a limit of memory",
                 sorted(machine.run(f"systemctl show --value -p MemoryMax,SubState {units}").split()), [str(2 << 30)] * 3 + ["running"] * 3)
    machine.run(f"sudo systemctl disable --now {units}")

    machine.run(f"""sudo install -d -o millrace /srv/millrace; echo log.dirs=/srv/millrace | sudo tee -a {CONFIG}
                    sudo systemctl restart millrace || sudo systemctl stop millrace""")
    checks.equal("other directories are read-only", machine.run("sudo ls -A /srv/millrace"), "")
    machine.add_drop_in(step("drop-in"))
    machine.run(f"""openssl rand -hex 32 | sudo install -m 600 /dev/stdin /root/token-secret
                    echo 'delegation.token.secret.key=${{credential:token-secret}}' | sudo tee -a {CONFIG}
                    sudo systemctl restart millrace
                    sudo -u millrace CREDENTIALS_DIRECTORY=/run/credentials/millrace.service millrace health""")
    machine.expect_serving("with another directory and a credential")
    machine.run(f"echo log.dirz=x | sudo tee -a {CONFIG}; ! sudo systemctl restart millrace")
    checks.equal("a wrong configuration is not tried again", (machine.show("SubState"), machine.show("ExecMainStatus")),
                 ("failed", "2"))
    machine.run("sudo systemctl reset-failed millrace; sudo find /var/lib/millrace -mindepth 1 -delete")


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
        checks.that("the watchdog ends a broker with one stuck loop",
                    eventually(lambda: "Watchdog timeout" in victim.run("sudo journalctl -u millrace"), 60, 1))
    victim.expect("systemd has restarted it", "NRestarts", "1")
    victim.expect_serving("after the watchdog")
    orders.write("after the watchdog")


def check_reload(three):
    three[0].run(step("renew"))
    for machine in three:
        process, serial = machine.show("MainPID"), machine.run("openssl x509 -noout -serial -in node.pem")
        machine.run(step("reload"))
        checks.becomes(f"{machine.name}: the same process presents the new certificate", lambda: (
            machine.show("MainPID"), machine.run("openssl s_client localhost:9092 | openssl x509 -noout -serial", check=False),
            "reloaded the TLS settings" in machine.run("sudo journalctl -u millrace")), (process, serial, True))


def check_upgrade(three, orders):
    install, restart = step("upgrade").splitlines()
    for machine in three:
        process = machine.show("MainPID")
        machine.run("rm -f *.deb; cp /new/*.deb .\n" + install)
        checks.equal(f"{machine.name}: the package does not restart the broker", machine.run(f"sudo readlink /proc/{process}/exe"),
                     "/usr/bin/millrace (deleted)")
        machine.run(restart)
        checks.that(f"{machine.name}: the old process stopped cleanly",
                    eventually(lambda: "stopped cleanly" in machine.run(f"sudo journalctl _PID={process}")))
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
    checks.equal("the doctor is content with the running node",
                 [f for f in findings if f["level"] != "ok" and f["check"] not in ("limits", "clock", "disk")], [])
    orders = Orders(first)
    check_failures(three, orders)
    check_reload(three)
    check_upgrade(three, orders)

    first.run(step("add"))
    fourth.run(step("start"))
    fourth.expect_serving("as a fourth node")
    orders.tool(step("drain"))
    three[2].run(step("remove"))
    checks.equal("removing the package stops the broker", three[2].process_of("system.slice/millrace.service"), 0)
    orders.write("without the drained node")
    orders.verify()


def main():
    build = os.path.abspath(sys.argv[1]) if len(sys.argv) > 1 else ROOT / "build/release"
    with workspace("systemd-nspawn", "lintian", "dh") as work, contextlib.ExitStack() as running:
        sh(f"scripts/dev/release --build {build} --out {work}/old; scripts/dev/release --build {build} --out {work}/new --suffix +1")
        with checks.group("lintian"):
            checks.equal("lintian has no error and no warning", sh(f"lintian {work}/old/*.deb"), "")
        with checks.group("a bare root"):
            check_bare_root(work)
        prepare_system(work)
        leave_network()
        sh("ip link add hub up type bridge")
        machines = [running.enter_context(contextlib.closing(Machine(work, n))) for n in NODES]
        for machine in machines:
            machine.wait_for_boot()
            machine.run(step("install"))
        with checks.group("one broker"):
            check_one_broker(machines[3])
        with checks.group("three brokers"):
            check_cluster(machines[:3], machines[3])
        with checks.group("the tarball"):
            machines[2].run("sudo dpkg --purge millrace; sudo rm -rf /var/lib/millrace /etc/millrace; sudo userdel millrace")
            checks.that("a broker from the tarball serves", machines[2].run(step("tarball") + step("one")).endswith("hello"))
    checks.finish()


if __name__ == "__main__":
    main()
