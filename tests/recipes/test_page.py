"""docs/recipes.md shows real code and real output."""
import builtins
import dis
import inspect
import re
import shlex
import subprocess
import sys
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


def test_each_recipe_defines_every_name_that_it_uses(_):
    def global_names(code):
        yield from (step.argval for step in dis.get_instructions(code)
                    if step.opname in ("LOAD_GLOBAL", "LOAD_NAME"))
        for inner in filter(inspect.iscode, code.co_consts):
            yield from global_names(inner)

    preamble, *recipes = blocks(PAGE.read_text(), "python")
    known = subprocess.check_output([sys.executable, "-Bc", preamble + "print(*globals())"],
                                    cwd=ROOT / "client/python", text=True).split()
    for recipe in recipes:
        code = compile(recipe, "recipe", "exec")
        own = {step.argval for step in dis.get_instructions(code) if step.opname == "STORE_NAME"}
        missing = set(global_names(code)) - own - {*known, *dir(builtins)}
        expect(not missing, f"{missing} in:\n{recipe}")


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
