"""MIT's key distribution centre for the realm TEST, on a loopback port. It needs the client "kdc" and the packages "kerberos"."""

import os
import secrets
import socket
import subprocess

from lib import zoo
from lib.harness import eventually, free_ports

HOME = zoo.BUILD / "kdc/usr"


class Kdc:
    def __init__(self, folder):
        self.folder, self.config, (self.port,) = folder, folder / "krb5.conf", free_ports(1)
        (plugins,) = HOME.glob("lib/*/krb5/plugins/kdb")
        self.config.write_text(f"""[libdefaults]
default_realm = TEST
rdns = false
dns_canonicalize_hostname = false
qualify_shortname = ""
[realms]
TEST = {{
  kdc = 127.0.0.1:{self.port}
  kdc_listen = 127.0.0.1:{self.port}
  kdc_tcp_listen = 127.0.0.1:{self.port}
  database_name = {folder}/principals
  key_stash_file = {folder}/stash
}}
[dbmodules]
db_module_dir = {plugins}
""")
        self.variables = {"KRB5_CONFIG": str(self.config), "KRB5_KDC_PROFILE": str(self.config)}
        self.variables |= {"KRB5CCNAME": f"FILE:{folder}/tickets", "KRB5RCACHEDIR": str(folder)}
        self.java_option = f"-Djava.security.krb5.conf={self.config}"
        self.run(HOME / "sbin/kdb5_util", "create", "-s", "-P", secrets.token_hex())
        self.process = subprocess.Popen([HOME / "sbin/krb5kdc", "-n"], env=os.environ | self.variables)
        eventually(self.answers, 30)

    def run(self, *command):
        subprocess.run(command, env=os.environ | self.variables, check=True, capture_output=True)

    def answers(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def keytab(self, principal):
        """Creates the principal at the first call."""
        path = self.folder / f"{principal.replace('/', '-')}.keytab"
        if not path.exists():
            self.run(HOME / "sbin/kadmin.local", "addprinc", "-randkey", principal)
            self.run(HOME / "sbin/kadmin.local", "ktadd", "-k", path, principal)
        return path

    def jaas(self, principal):
        module = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true"
        return f'{module} keyTab="{self.keytab(principal)}" principal="{principal}@TEST";'

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
