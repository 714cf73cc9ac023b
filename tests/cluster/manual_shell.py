"""Runs the commands of the manual, with other ports and paths."""
import os
import re
import signal
import ssl
import subprocess
import time

from harness import Failure, die_with_parent, expect, http_call, wait_until
from transcript import examples_in, run_on_terminal, shows

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
PORTS = ("4740", "4741", "4742", "4743", "4780", "4781", "4782", "4783")
# A reader repeats the first kind of command until the cluster settles, and interrupts the other.
REPEATED = re.compile(r"decree (status|plan|node list)|/readyz|/admin/(cluster|moves/)")
ENDLESS = re.compile(r"decree dev|curl -N")


def manual(page):
    return os.path.join(ROOT, "docs", page + ".md")


def section_of(document, heading):
    with open(document, encoding="utf-8") as f:
        text = f.read()
    if not heading:
        return text
    return re.split(f"\n#{{2,{heading.count('#')}}} ", text.split(heading)[1])[0]


def commands_of(document, heading=""):
    """The lines of the shell blocks, all or those below a heading; one that ends in a backslash
    goes on."""
    return [command for command, _ in examples_in(section_of(document, heading))]


def commands_within(text):
    """Those within sentences: `decree status`."""
    sentences = re.sub(r"(?ms)^```.*?^```", "", text)
    return re.findall(r"`((?:build/)?decree [^`]+|curl [^`]+)`", sentences)


class Shell:
    """Runs the lines one by one; those that end in & stay until the end."""

    def __init__(self, cluster):
        self.folder, self.build = cluster.folder, cluster.build
        self.ports = {port: cluster.free_port() for port in PORTS}
        self.background = []
        # Who is ended early leaves nothing outside of the test's folder.
        self.environment = {**os.environ, "TMPDIR": self.folder,
                            "DECREE_ENDPOINTS": f"127.0.0.1:{self.ports['4740']}"}

    def translate(self, line):
        line = line.replace("build/", self.build + "/")
        # One pass: an assigned port such as 47412 begins with a documented one.
        line = re.sub(r":(\d+)", lambda port: f":{self.ports.get(port[1], port[1])}", line)
        if "decreed" in line and "--listen" not in line:
            line = line.replace("decreed", f"decreed --listen 127.0.0.1:{self.ports['4740']} "
                                           f"--http 127.0.0.1:{self.ports['4780']}", 1)
        return line

    def run(self, line):
        if line.endswith("&"):
            self._start(self.translate(line.rstrip("& ")))
            return ""
        done = subprocess.run(["bash", "-c", self.translate(line)], cwd=self.folder, timeout=150,
                              env=self.environment, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, check=False)
        expect(done.returncode == 0, f"$ {line}: {done.returncode} {done.stdout!r} {done.stderr!r}")
        return done.stdout.decode()

    def follow(self, document, heading="", any_numbers=False):
        """Runs the shell blocks of a document or section. Returns the output of each line."""
        examples = examples_in(section_of(document, heading))
        expect(examples, f"no commands in {document} {heading}")
        return {line: self.run(line) if shown is None or line.endswith("&")
                else self._expect_shown(line, shown, any_numbers) for line, shown in examples}

    def _expect_shown(self, line, shown, any_numbers):
        until = shown if ENDLESS.search(line) else None
        deadline = time.monotonic() + (60 if REPEATED.search(line) else 0)
        while True:
            status, output = run_on_terminal(self.translate(line), until, cwd=self.folder,
                                             env=self.environment)
            if (status == 0 or until) and shows(shown, output, any_numbers):
                return output
            if time.monotonic() > deadline:
                raise Failure(f"$ {line}: status {status}\n{output}\nThe manual shows:\n{shown}")
            time.sleep(0.2)

    def _start(self, command):
        port = int(re.search(r"--http \S+:(\d+)", command).group(1))
        self.launch(command)
        tls = None
        if "--tls-cert" in command:
            tls = ssl.create_default_context(cafile=os.path.join(self.folder, "ca.crt"))
        wait_until(f"$ {command} answers", lambda: self._ready(port, tls), 20)

    def launch(self, command):
        with open(os.path.join(self.folder, "readme.log"), "ab") as log:
            self.background.append(subprocess.Popen(
                ["bash", "-c", "exec " + command], cwd=self.folder, env=self.environment,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_parent))

    def expect_known(self, command):
        """One that watches is ended; one that has nothing to do its work on may say so."""
        done = subprocess.run(["bash", "-c", "timeout -k 50 1 " + self.translate(command)],
                              cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL,
                              timeout=60, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              check=False)
        killed = done.returncode in (137, -9)  # it did not end when it was told to
        expect(done.returncode != 2 and not killed, f"$ {command}: {done.stdout!r} {done.stderr!r}")

    @staticmethod
    def _ready(port, tls):
        try:
            return http_call(port, "GET", "/readyz", tls=tls).status == 200
        except OSError:
            return False

    def end(self):
        for process in self.background:
            if process.poll() is None:
                os.kill(process.pid, signal.SIGKILL)
            process.wait()


def output_of(outputs, part):
    """The output of the first command that contains `part`."""
    return next(out for line, out in outputs.items() if part in line)


def follow_getting_started(shell):
    """Leaves three nodes running."""
    return {**shell.follow(manual("getting-started"), "## Run one node"),
            **shell.follow(manual("getting-started"), "## Grow to three nodes")}
