"""S3-03: Two REST proxies behind nginx; only consumer instances are sticky"""

import contextlib
import subprocess

from lib.clients.registry_clients import Proxy
from lib.debian_package import unpacked
from lib.harness import eventually, free_ports
from lib.services import Http, Service, millrace

NGINX = """
daemon off; master_process off; pid nginx.pid;
events {}
http {
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  log_format routes '$uri $upstream_addr';
  access_log routes.log routes;
  upstream any { %(servers)s }
  upstream by_group { hash $group consistent; %(servers)s }
  server {
    listen 127.0.0.1:%(port)d;
    proxy_set_header Host $http_host;
    location / { proxy_pass http://any; }
    location ~ ^/consumers/(?<group>[^/]+) { proxy_pass http://by_group; }
  }
}
"""


def test_proxies_behind_nginx(node):
    def upstreams(path):
        return len({line.split()[-1] for line in (node.folder / "routes.log").read_text().splitlines() if line.startswith(path)})

    with contextlib.ExitStack() as stack:
        proxies = [
            stack.enter_context(
                Service(node.folder, "rest", f"127.0.0.1:{node.port}", [f"schema.registry.url={node.registry.url}"], f"proxy{n}")
            ).start()
            for n in (1, 2)
        ]
        (port,) = free_ports(1)
        (node.folder / "nginx.conf").write_text(
            NGINX % {"port": port, "servers": " ".join(f"server 127.0.0.1:{p.port};" for p in proxies)}
        )
        nginx = stack.enter_context(
            subprocess.Popen([unpacked("nginx", "usr/sbin") / "nginx", "-p", node.folder, "-c", "nginx.conf", "-e", "nginx.log"])
        )
        stack.callback(nginx.kill)
        balancer = Proxy(Http(f"http://127.0.0.1:{port}"))
        assert eventually(lambda: balancer.http.serves("rest"), 30), "nginx answers"
        payments = [(f"p{n}", n) for n in range(6)]

        def round_trip(topic):
            millrace(node, "topic", "create", topic)
            for payment in payments:
                balancer.write(topic, "avsc", payment)
            return balancer.read(topic, "avsc", len(payments))

        assert round_trip("balanced") == payments, "records pass in both directions"
        assert [upstreams("/topics/balanced"), upstreams("/consumers/")] == [2, 1], "both proxies produced, and one consumed"
        created = balancer.call("POST", "/consumers/other", {"name": "x"})
        assert created["base_uri"] == f"{balancer.http.url}/consumers/other/instances/x", (
            "the address of an instance is the balancer's"
        )
        proxies[0].kill()
        assert round_trip("halved") == payments, "the same after one proxy has died"
