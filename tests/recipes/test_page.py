"""docs/recipes.md shows real code and real output."""
import re
import shlex
import textwrap

from harness import expect
from programs import ROOT, Program

PAGE = ROOT / "docs/recipes.md"
ENDLESS = ("leader.py", "watch_config.py")


def blocks(text, language):
    return re.findall(rf"(?ms)^```(?:{language})\n(.*?)^```", text)


def test_each_snippet_is_in_a_program_that_its_section_links_to(_):
    sections = PAGE.read_text().split("\n## ")[1:]
    expect(len(sections) >= 10, f"{len(sections)} sections")
    for section in sections:
        [snippet] = blocks(section, "python|js")
        sources = [(PAGE.parent / link).read_text()
                   for link in re.findall(r"\]\((\S+\.(?:py|js))\)", section)]
        expect(any("\n" + textwrap.indent(snippet, " " * depth) in source
                   for source in sources for depth in range(0, 24, 4)), f"not found:\n{snippet}")


def test_the_commands_print_what_is_shown(cluster):
    def without_tokens(lines):
        return [re.sub(r"token \d+$", "token N", line) for line in lines]

    node = cluster.first(4)
    shown = set()
    for example in "".join(blocks(PAGE.read_text(), "console")).split("$ python3 ")[1:]:
        command, *wanted = example.splitlines()
        arguments = shlex.split(command)
        shown.add(arguments[0])
        with Program([node], *arguments) as program:
            lines = program.wait_for("prints", any) if arguments[0] in ENDLESS else program.finish()
        expect(without_tokens(lines) == without_tokens(wanted), f"{command}: {lines}")
    programs = {path.name for path in (ROOT / "client/examples/python").glob("*.py")}
    expect(shown == programs - {"connection.py"}, f"shown: {shown}")
