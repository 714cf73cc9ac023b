"""Reads the examples of the manual, and compares the output that they show with real output."""

import contextlib
import os
import re
import select
import signal
import subprocess
import termios
import time

from harness import die_with_parent, expect

# What differs from run to run. Any other text must be as it is shown, apart from white space.
_VARYING = (
    r"127\.0\.0\.1:\d+",
    r"\b\d+(?:\.\d+)? (?:B|KiB|MiB|GiB|TiB)\b",
    r"\b\d+(?:\.\d+)? (?:ms|s)\b",
    r"\b\d{4}-\d\d-\d\dT[\d:.]+Z",
    r"\b[0-9a-f]{13,}\b",  # ids, digests and times
)


def examples_in(text):
    """The commands of all `sh` and `console` blocks, each with the output that is shown for it.
    That is None in an `sh` block."""
    examples = []
    for kind, block in re.findall(r"(?ms)^```(sh|console)\n(.*?)^```", text):
        block = re.sub(r"\\\n *", "", block)
        if kind == "sh":
            examples += [(line, None) for line in block.splitlines() if line.strip()]
            continue
        # A command ends at the first line end outside single quotes.
        for part in re.split(r"(?m)^\$ ", block)[1:]:
            examples.append(re.fullmatch(r"(?s)((?:[^'\n]|'[^']*')*)\n(.*)", part).groups())
    return examples


def shows(shown, output, any_numbers=False):
    """Whether `output` is what the manual shows, where `...` stands for any text. `any_numbers` is
    for tables of loads and placements, whose numbers the caller checks."""

    def normalized(text):
        for number, pattern in enumerate(_VARYING):
            text = re.sub(pattern, f"<{number}>", text)
        if any_numbers:
            # A long number has already been taken for an id, the last of the patterns.
            text = re.sub(rf"<{len(_VARYING) - 1}>|(?<![<\w])\d+", "<n>", text)
        return " ".join(text.split())

    parts = [re.escape(part.strip()) for part in normalized(shown).split("...")]
    return re.fullmatch(".*".join(parts), normalized(output)) is not None


def run_on_terminal(command, until=None, **options):
    """Returns the exit status and what remains on the screen. A command that does not end by itself
    gets Ctrl-C once the screen shows `until`."""
    screen, terminal = os.openpty()
    termios.tcsetwinsize(terminal, (50, 100))
    with subprocess.Popen(
        ["bash", "-c", command],
        stdin=subprocess.DEVNULL,
        stdout=terminal,
        stderr=terminal,
        preexec_fn=die_with_parent,
        **options,
    ) as process:
        os.close(terminal)
        try:
            output = _read(screen, until)
            if until:
                process.send_signal(signal.SIGINT)
            return process.wait(60), output
        finally:
            process.kill()
            os.close(screen)


def _read(screen, until):
    deadline, written = time.monotonic() + 150, b""
    with contextlib.suppress(OSError):  # Linux reports the end of a terminal as an error.
        while not (until and shows(until, _rendered(written))):
            ready = select.select([screen], [], [], max(0, deadline - time.monotonic()))[0]
            expect(ready, f"the command does not end; it printed:\n{_rendered(written)}")
            written += os.read(screen, 65536)
    return _rendered(written)


def _rendered(written):
    """Without colors, and without progress bars that were overwritten."""
    text = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", written.decode(errors="replace"))
    return "\n".join(line.rstrip("\r").rpartition("\r")[2] for line in text.split("\n"))
