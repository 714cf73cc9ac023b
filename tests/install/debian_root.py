"""A clean Debian in a directory, for chroot."""
import os
import shutil
import subprocess
import sys
import time
import urllib.request


SKIPPED = 77
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"  # chroot is not where every user looks
MIRROR = "http://deb.debian.org/debian"


def skip(reason):
    print(f"SKIPPED: {reason}")
    sys.exit(SKIPPED)


def mirror():
    """Where this machine has its packages from, if that is Debian 12."""
    told = subprocess.run(["apt-get", "indextargets", "--format", "$(CODENAME) $(REPO_URI)",
                           "Created-By: Packages"], check=False, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout
    configured = [line.split()[1] for line in told.splitlines() if line.startswith("bookworm ")]
    return (configured or [MIRROR])[0].rstrip("/")


def reachable(url):
    for _ in range(3):
        try:
            with urllib.request.urlopen(url + "/dists/bookworm/InRelease", timeout=20) as answer:
                return answer.status == 200
        except OSError as error:
            print(f"{url}: {error}")
    return False


def require_mirror():
    """Skips the test unless a Machine can be made."""
    if os.geteuid() != 0:
        skip("only root can make a clean Debian")
    if shutil.which("debootstrap") is None:
        skip("no debootstrap here: scripts/install-deps.sh --tests installs it")
    if shutil.which("micromamba") is None:
        skip("no micromamba here, which gets GCC and CMake from conda-forge")
    url = mirror()
    if not reachable(url):
        skip(f"{url} is out of reach")
    return url


class Machine:
    """A folder with a Debian in it."""

    def __init__(self, root, url):
        self.root, self.url = root, url
        self.began = time.monotonic()

    def path(self, inside):
        return os.path.join(self.root, inside.lstrip("/"))

    def step(self, what):
        print(f"[{time.monotonic() - self.began:5.1f} s] {what}", flush=True)

    def run(self, *command, chroot=True, seconds=400):
        """Its output. An archive that went away in the middle is no fault of the packages."""
        full = ["chroot", self.root, *command] if chroot else list(command)
        done = subprocess.run(full, check=False, text=True, timeout=seconds,
                              stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env={"PATH": PATH, "LC_ALL": "C.UTF-8",
                                   "DEBIAN_FRONTEND": "noninteractive",
                                   **{name: value for name, value in os.environ.items()
                                      if name.lower().endswith("_proxy")}})
        if done.returncode != 0:
            print(done.stdout)
            if not reachable(self.url):
                skip(f"{self.url} went out of reach")
            sys.exit(f"{' '.join(command)} ended with {done.returncode}")
        return done.stdout

    def bootstrap(self, suite="bookworm"):
        self.step("debootstrap")
        os.chmod(self.root, 0o755)  # it is the machine's /: others than root look into it
        # It is thrown away: nothing has to reach the disk.
        os.makedirs(self.path("etc/dpkg/dpkg.cfg.d"))
        with open(self.path("etc/dpkg/dpkg.cfg.d/fast"), "w", encoding="utf-8") as file:
            file.write("force-unsafe-io\npath-exclude=/usr/share/man/*\n")
        os.makedirs(self.path("etc/apt/apt.conf.d"))
        with open(self.path("etc/apt/apt.conf.d/test"), "w", encoding="utf-8") as file:
            file.write('Acquire::Retries "5";\nAcquire::Languages "none";\n')
        self.run("debootstrap", "--variant=minbase", suite, self.root, self.url, chroot=False)

    def add_micromamba(self):
        shutil.copy(shutil.which("micromamba"), self.path("usr/bin"))
        os.makedirs(self.path("etc/ssl/certs"), exist_ok=True)
        shutil.copy("/etc/ssl/certs/ca-certificates.crt", self.path("etc/ssl/certs"))

    def remove(self):
        """Without following what may still be mounted in it."""
        with open("/proc/self/mounts", encoding="utf-8") as file:
            mounts = [line.split()[1] for line in file]
        for mount in reversed(mounts):
            if mount.startswith(self.root + "/"):
                subprocess.run(["umount", "-l", mount], check=True)
        shutil.rmtree(self.root)
