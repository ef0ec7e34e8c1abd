"""The web console: a client of its interface, a browser that fails on any complaint, and clusters to look at."""

import contextlib
import itertools
import json
import pathlib
import re
import ssl
import subprocess
import sys
import types
import urllib.parse

from lib import zoo
from lib.clusters.dev_cluster import CONSOLE_OFFSET, Dev, free_port_groups
from lib.harness import BINARY, ROOT, Broker, eventually, poll_until
from lib.services import Http, Service, millrace

CHANGE = {"x-millrace-console": "1"}


class Console(Http):
    def api(self, method, path, body=None, status=200):
        found, answer = self.call(method, "/api/" + path, body, CHANGE)
        assert found == status, answer
        return answer

    def text(self, path, body=None):
        with self.open("POST" if body else "GET", "/api/" + path, body, CHANGE) as response:
            text = response.read().decode()
            assert response.status == 200, text
            return text

    def lines(self, path, body=None):
        return [json.loads(line) for line in self.text(path, body).splitlines()]

    def search(self, topic, **query):
        """(records, the last progress, why it has ended)"""
        lines = self.lines(f"topics/{topic}/records?{urllib.parse.urlencode(query)}")
        return [line["record"] for line in lines if "record" in line], lines[-2]["progress"], lines[-1]["end"]


@contextlib.contextmanager
def dev_cluster(folder, demo=False):
    """`millrace dev` with three brokers, and optionally the pipeline of `scripts/run.sh --demo`."""
    dev = Dev(folder, free_port_groups(1)[0])
    assert dev.start(), (folder / "log").read_text()
    try:
        dev.console = Console(dev.told["web console"])
        (folder / "client.properties").write_text(f"ksql.url={dev.told['SQL server']}\n")
        dev.shell = {
            "MILLRACE_COMMAND_CONFIG": str(folder / "client.properties"),
            **dev.environment,
            "MILLRACE_BOOTSTRAP": dev.servers,
            "MILLRACE_SCHEMA_REGISTRY": dev.told["schema registry"],
            "MILLRACE_CONNECT_URL": dev.told["Connect worker"],
        }
        if demo:
            titles = {"REGISTRY": "schema registry", "CONNECT": "Connect worker", "SQL": "SQL server"}
            ports = {f"DEMO_{role}_PORT": str(Http(dev.told[title]).port) for role, title in titles.items()}
            variables = {**dev.environment, **ports, "DEMO_KAFKA_PORT": str(dev.port), "MILLRACE_BIN": str(BINARY)}
            subprocess.run([ROOT / "examples/ratings-in-sqlite/run", "--load"], env=variables, check=True, timeout=200)
        yield dev
    finally:
        assert dev.stop() == 0


@contextlib.contextmanager
def secure_console(folder, roles=("registry", "connect", "sql"), prepare=lambda: None):
    """A node of `secure-init --services`, in the working directory. The user ann may read the topics `ann-*`. `prepare` can
    change the files before anything starts."""
    cli = types.SimpleNamespace(port=free_port_groups(1)[0])

    def command(words):
        return millrace(cli, *words.split(), "--command-config", "s/client/millrace.properties")[0]

    def client(user, directory):
        password = re.search("sasl.password=(.*)", pathlib.Path(directory, "millrace.properties").read_text())[1]
        tls = ssl.create_default_context(cafile="s/client/ca.pem")
        return Console(f"https://127.0.0.1:{cli.port + CONSOLE_OFFSET}", (user, password), tls)

    millrace(cli, "secure-init", "s", "--services", "--node", f"127.0.0.1:{cli.port}")
    prepare()
    with contextlib.ExitStack() as stack:
        more = ["--set", "admin.listener=", "--set", "offsets.topic.num.partitions=1"]
        stack.enter_context(Broker(folder)).spawn(["--config", "s/node-1/millrace.properties", *more])
        assert eventually(lambda: command("topic list") == 0, 60)
        for words in ("topic create ann-notes payroll", "user create ann --client-dir ann"):
            assert command(words) == 0
        assert command("acl add --user ann --topic ann- --prefix --operation read") == 0
        for role in (*roles, "console"):
            stack.enter_context(Service(folder, role, "")).spawn(["--config", f"s/node-1/{role}.properties"])
        admin = client("admin", "s/client")
        admin.broker_port, admin.command = cli.port, command
        assert eventually(lambda: admin.serves("console"), 60)
        for role, path in {"registry": "subjects", "connect": "connectors", "sql": "sql/queries"}.items():
            assert role not in roles or poll_until(lambda: admin.get("/api/" + path)[0] == 200, 60), admin.get("/api/" + path)
        yield admin, client("ann", "ann")


@contextlib.contextmanager
def chromium():
    sys.path.append(str(zoo.BUILD / "playwright"))
    from playwright.sync_api import sync_playwright

    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path="/usr/bin/chromium", args=["--disable-gpu"])


class Tab:
    """A page that collects errors of scripts, violations of the policy, and requests to other hosts."""

    def __init__(self, browser, url, shell=None, **options):
        """With `shell`, which is an environment, form() runs the command that a form shows, and does not send the form."""
        self.url, self.shell, self.complaints = url, shell, []
        self.hosts = [url]
        self.refusals_expected = False  # Chromium logs each response with an error status
        self.page = browser.new_page(**{"viewport": {"width": 1280, "height": 800}, "ignore_https_errors": True, **options})
        self.page.set_default_timeout(60_000)
        self.page.on("pageerror", lambda error: self.complaints.append(str(error)))
        self.page.on("request", lambda request: request.url.startswith(tuple(self.hosts)) or self.complaints.append(request.url))
        self.page.on("console", self.on_message)

    def on_message(self, message):
        if message.type == "error" and not (self.refusals_expected and message.text.startswith("Failed to load resource")):
            self.complaints.append(f"{message.text} ({message.location['url']})")

    def go(self, path, *texts):
        self.page.goto(self.url + path)
        self.sees(*texts)

    def sees(self, *texts):
        for text in texts:
            self.page.get_by_text(text).locator("visible=true").first.wait_for()

    def lacks(self, text):
        assert self.page.get_by_text(text).locator("visible=true").count() == 0, text

    def figure(self, name):
        return self.page.locator(".figures > div", has=self.page.get_by_text(name, exact=True)).locator("dd").inner_text()

    def lose_answer(self, path, after=0):
        """The console gets one more request to `path` than the page gets answers, once `after` have passed."""
        count = itertools.count()

        def pass_on(route):
            if route.request.method == "GET" or next(count) != after:
                return route.continue_()
            route.fetch()
            route.abort()

        self.page.route(re.compile(f"/api/{path}(\\?|$)"), pass_on)

    def press(self, *names):
        """In the open dialog, if there is one."""
        for name in names:
            dialog = self.page.locator("dialog[open]")
            (dialog if dialog.count() else self.page).get_by_role("button", name=name, exact=True).first.click()

    def fill(self, field, text):
        """By the keyboard, as a user would. Locator.fill() selects the old text behind the editor's back."""
        field.press("Control+a")
        self.page.keyboard.insert_text(text)

    def form(self, opener, verb, values=None, closes=True, given=""):
        """Opens a form, fills its fields, and sends it. `given` is the input of its command."""
        self.press(opener)
        self.enter(values or {})
        self.audit()
        self.submit(verb, closes, given)

    def enter(self, values):
        """By the labels of the fields. True ticks a box, and None presses a button."""
        dialog = self.page.locator("dialog[open]")
        dialog.wait_for()
        for label, value in values.items():
            field = dialog.get_by_label(label, exact=True)
            if value is None:
                self.press(label)
            elif value is True:
                field.check()
            elif field.evaluate("e => e.tagName") == "SELECT":
                field.select_option(value)
            else:
                self.fill(field, value) if value else field.clear()

    def command(self):
        return self.page.locator("dialog[open] .code pre").text_content()

    def submit(self, verb, closes=True, given=""):
        dialog = self.page.locator("dialog[open]")
        if self.shell is not None:
            dialog.get_by_role("button", name=verb, exact=True).click(trial=True)  # waits for its preview
            self.run(self.command(), given)
            # The page may close the form first, when it sees what the command has done.
            self.page.evaluate("document.querySelector('dialog[open]')?.close()")
        else:
            self.press(verb)
        if closes or self.shell is not None:
            dialog.wait_for(state="detached")

    def act(self, name):
        """A button without a form has its command as its title."""
        button = self.page.get_by_role("button", name=name, exact=True).first
        button.click() if self.shell is None else self.run(button.get_attribute("title"))

    def start(self, verb):
        """As submit(), for a command that takes long. Returns its process, if there is one."""
        if self.shell is None:
            return self.submit(verb)
        process = self.spawn(self.command())
        self.press("Cancel")
        return process

    def spawn(self, command, **how):
        return subprocess.Popen(["bash", "-c", f'millrace() {{ "{BINARY}" "$@"; }}; {command}'], env=self.shell, text=True, **how)

    def run(self, command, given=""):
        process = self.spawn(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        complaints = process.communicate(given, timeout=120)[1]
        assert process.returncode == 0, (command, complaints)

    def log_in(self, user, password):
        self.page.get_by_label("User").fill(user)
        self.page.get_by_label("Password").fill(password)
        self.press("Log in")

    def audit(self):
        """Fails on a finding of axe-core, and on any complaint so far."""
        if self.page.evaluate("typeof axe") == "undefined":
            self.page.evaluate((zoo.BUILD / "console/node_modules/axe-core/axe.min.js").read_text())
        violations = self.page.evaluate("axe.run({preload: false, resultTypes: ['violations']}).then(r => r.violations)")
        findings = [(v["id"], v["nodes"][0]["html"][:200], v["nodes"][0]["failureSummary"]) for v in violations]
        assert not findings and not self.complaints, (self.page.url, findings, self.complaints)
