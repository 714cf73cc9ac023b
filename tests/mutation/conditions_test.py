"""Which parts of C++ source count as conditions."""
import unittest

import conditions


def found(text):
    return [text[begin:end].strip() for begin, end in conditions.find(text)]


class ConditionsTest(unittest.TestCase):
    def test_operands_of_the_top_level(self):
        self.assertEqual(found("if (a && (b || c) && f(d, e) <= 1'000) g();"),
                         ["a", "(b || c)", "f(d, e) <= 1'000"])
        self.assertEqual(found("if (auto s = f([] { return a || b; }); !s) return s;"),
                         ["a", "b", "!s"])
        self.assertEqual(found("while (a) { const bool b = c == ')'; }"), ["a", "c == ')'"])

    def test_what_is_left_out(self):
        self.assertEqual(found('// if (a)\nf("if (b)"); if (auto c = d) return e;'), [])
        self.assertEqual(found("if (a) SOMETIMES(b); if (DECREE_BUG(C) && d) while (true);"), [])
        self.assertEqual(found("if (a && !DECREE_BUG(B)) return c && d ? e : f;"), ["a"])

    def test_wrapping_keeps_the_lines(self):
        text = "if (a ||\n    b) c();"
        wrapped = conditions.wrap(text, conditions.find(text), 7).split("#line 1\n")[1]
        self.assertRegex(wrapped, r"\(7, \S+\(a \)\)\|\| \S+\(8, \S+\(\n    b\)\)\) c\(\);$")


if __name__ == "__main__":
    unittest.main()
