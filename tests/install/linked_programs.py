"""Builds programs against an archive or an installation, with the manual's CMake lines."""
import re
import subprocess
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
PLUGIN = f'include("{SOURCE}/tests/install/linking/plugin.cmake")\n'
BOTH_LINK_ORDERS = f'include("{SOURCE}/tests/install/linking/both_orders.cmake")\n'


def block(page, language):
    return re.search(rf"(?ms)^```{language}\n(.*?)^```", (SOURCE / page).read_text())[1]


class Project:
    """The target `app` is the README's program, unless another is given."""

    def __init__(self, folder, prefix, more_lists="", program=None):
        self.folder, self.prefix = folder, prefix
        folder.mkdir()
        (folder / "CMakeLists.txt").write_text(block("docs/cpp.md", "cmake") + more_lists)
        (folder / "main.cc").write_text(program or block("README.md", "cpp"))

    def attempt(self, *command):
        return subprocess.run(command, cwd=self.folder, text=True, timeout=900,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def run(self, *command):
        done = self.attempt(*command)
        assert done.returncode == 0, f"{command}: {done.returncode}\n{done.stdout}"
        return done.stdout

    def configure_command(self, *options):
        return ("cmake", "-G", "Ninja", ".", f"-DCMAKE_PREFIX_PATH={self.prefix}", *options)

    def build(self, *options):
        self.run(*self.configure_command(*options))
        self.run("ninja", "-j2")
        return self
