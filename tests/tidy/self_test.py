"""The rules against planted violations: a rule that finds nothing in these is itself broken."""
import rules
import scenarios
from tree import Tree

_LONG = "void Long() {\n" + "  Step();\n" * 69 + "}\n"
_BUG = 'BUG(A, "log", "consensus/a.cc", "what")'
_CONTROL = "server/node/control/control.h"
_USES_CONTROL = f'#include "{_CONTROL}"\n'
_FITS = "void Fits() {\n" + "  Step();\n" * 68 + "}\n"
_API = "client/include/decree/a.h"
_CLASS = """namespace decree {
namespace detail { void Launch(); }
class Db {
  void Early();
 public:
  using Done = std::function<void(int)>;
  explicit Db(int a) : a_(a) {}
  bool operator==(const Db&) const = default;
  Result<std::vector<int>> Put(Options options = {}) const;
  template <class T>
  auto AsyncPut(T t) { return Start(t); }
  std::function<void(int)> on_lost{};
 private:
  struct Impl { void Run(); };
  void Late();
};
}
"""
_PYTHON = {"client/python/decree/__init__.py": '__all__ = ["AsyncDb", "op"]\n',
           "client/python/decree/op.py": "def check(): ...\ndef _op(): ...\n",
           "client/python/decree/_a.py": "class AsyncDb:\n    async def put(self): ...\n"
                                         "    get = _blocking(get)\n"
                                         "class Hidden:\n    def run(self): ...\n"}


def _scenarios(left_out=0):
    """All have their tests; but for one, also those with real processes."""
    shown = scenarios.PROCESSES - {left_out}
    numbers = "".join(f"{number:02}_" for number in sorted(shown))
    return {"tests/a_test.cc": "".join(f"TEST(A,\n     Scenario{n:02}_Holds) {{}}\n"
                                       for n in scenarios.TITLES),
            "tests/cluster/test_b.py": f"def test_scenario_{numbers}hold(cluster):\n"}


def _cycle_of(names):
    """Each source includes the next module's header, so no header is part of a cycle."""
    return {f"server/node/worker/{name}.cc": f'#include "server/node/worker/{following}.h"\n'
            for name, following in zip(names, names[1:] + names[0])}


# (rule, files, part of the finding expected; None: nothing may be found)
CASES = [
    *((rules.one_way_includes, {f"server/node/{folder}/a.h": _USES_CONTROL, _CONTROL: ""},
       f"{folder} must not include {_CONTROL}")
      for folder in ("worker", "group", "write", "transfer", "placement", "admin")),
    (rules.small_cycles, _cycle_of("abcd"), "a cycle of 4 modules"),
    (rules.small_cycles, _cycle_of("abc"), None),
    (rules.forbidden_names, {"server/node/group/a.h": "store::KvMachine* kv;\n"},
     "any state machine"),
    (rules.forbidden_names, {"server/node/read/a.cc": "dynamic_cast<store::KvMachine*>(m);\n"},
     "with its type"),
    (rules.forbidden_names, {"server/node/read/a.h": "store::KvMachine& kv;\n"}, None),
    (rules.one_way_includes, {"server/node/new/a.cc": ""}, "has no place in NODE_FOLDERS"),
    (rules.one_way_includes, {"client/backup/copy/a.cc": '#include "client/backup/restore/b.h"\n'},
     "must not include"),
    (rules.one_way_includes, {"server/node/node_core.cc": _USES_CONTROL,
                              _CONTROL: '#include "server/node/worker/worker.h"\n'}, None),
    (rules.include_edges, {"consensus/a.cc": '#include "server/node/b.h"\n', "server/node/b.h": ""},
     "consensus must not include node"),
    (rules.include_edges, {"kv/state/a.cc": '#include "kv/engine/rocksdb/b.h"\n',
                           "kv/engine/rocksdb/b.h": ""}, "store must not include rocks"),
    (rules.include_edges, {"server/node/a.cc": '#include "kv/engine/rocksdb/file_disk.h"\n',
                           "kv/engine/rocksdb/file_disk.h": ""}, "node must not include rocks"),
    (rules.include_edges, {"kv/base/a.cc": '// #include "consensus/b.h"\n', "consensus/b.h": ""},
     None),
    (rules.include_edges, {"server/net/a.cc": '#include "kv/base/b.h"\n', "kv/base/b.h": ""}, None),
    (rules.include_edges, {"client/include/decree/client.h": '#include "kv/api/rpc.h"\n',
                           "kv/api/rpc.h": ""}, "client_public must not include api"),
    (rules.include_edges, {"kv/base/a.cc": '#include "kv/base/gone.h"\n'}, "no file of the"),
    (rules.include_form, {"kv/base/a.cc": '#include "../api/b.h"\n'}, "from the root"),
    (rules.include_form, {"kv/base/a.cc": "#include <kv/base/b.h>\n", "kv/base/b.h": ""},
     "in quotes"),
    (rules.system_includes, {"kv/state/state.cc": "#include <rocksdb/db.h>\n"}, "rocksdb/db.h"),
    (rules.system_includes, {"kv/engine/rocksdb/rocks_engine.cc": "#include <rocksdb/db.h>\n"},
     None),
    (rules.system_includes, {"server/node/a.cc": "#include <boost/asio/post.hpp>\n"}, "boost/asio"),
    (rules.system_includes, {"server/net/a.cc": "#include <boost/asio.hpp>\n"}, None),
    (rules.system_includes, {"consensus/a.cc": "#include <boost/json.hpp>\n"}, "boost/json"),
    (rules.system_includes, {"consensus/a.h": "#include <mutex>\n"}, "<mutex>"),
    (rules.system_includes, {"rebalance/a.h": "#include <atomic>\n"}, "pure"),
    (rules.system_includes, {"kv/wal/shard_log.cc": "#include <mutex>\n#include <unistd.h>\n"},
     None),
    (rules.edge_calls, {"server/node/a.cc": "auto t = std::chrono::steady_clock::now();\n"},
     "clock"),
    (rules.edge_calls, {"rebalance/a.cc": "auto t = time(nullptr);\n"}, "clock"),
    (rules.edge_calls, {"kv/base/a.cc": "std::random_device device;\n"}, "randomness"),
    (rules.edge_calls, {"kv/base/a.cc": "std::this_thread::sleep_for(1ms);\n"}, "sleeps"),
    (rules.edge_calls, {"server/net/a.cc": "auto t = std::chrono::steady_clock::now();\n"}, None),
    (rules.edge_calls, {"kv/base/a.cc": 'Log("steady_clock::now");  // system_clock::now\n'}, None),
    (rules.program_calls, {"kv/base/a.cc": 'std::cerr << "oh";\n'}, "prints"),
    (rules.program_calls, {"server/net/a.cc": "std::abort();\n"}, "ends the process"),
    (rules.program_calls, {"server/daemon/main.cc": "std::abort();\n"}, None),
    (rules.program_calls, {"client/src/client.cc": "co_return;\n"}, "coroutines"),
    (rules.function_length, {"kv/base/a.cc": _LONG}, "Long has 71 lines"),
    (rules.function_length, {"kv/base/a.cc": _FITS}, None),
    (rules.function_length, {"kv/base/a.cc": "class A {\n public:\n" + _LONG + "};\n"},
     "Long has 71"),
    (rules.function_length, {"kv/base/a.cc": "namespace {\n" + "int x;\n" * 99 + "}\n"}, None),
    (rules.function_length, {"kv/base/a.cc": "A::A(int v)\n    : a_{v},\n      b_{1} {\n" +
                             "  Step();\n" * 70 + "}\n"}, "A::A has 74 lines"),
    (rules.function_length, {"tests/a_test.cc": "TEST(Rule, Holds) {\n" + "  S();\n" * 70 + "}\n"},
     "Rule.Holds has 72"),
    (rules.function_length, {"scripts/a.py": "def f():\n" + "    g()\n" * 71}, "f has 72"),
    (rules.file_size, {"kv/base/a.cc": "\n" * 601}, "601 lines"),
    (rules.file_size, {"kv/base/a.cc": "x" * 101 + "\n"}, "101 columns"),
    (rules.file_size, {"kv/base/a.cc": "\n" * 600}, None),
    (rules.white_space, {"kv/base/a.cc": "int a; \n"}, "trailing"),
    (rules.white_space, {"kv/base/a.h": "int a;\n"}, "#pragma once"),
    (rules.left_undone, {"kv/base/a.cc": "// TO" + "DO: later\n"}, "left undone"),
    (rules.dead_files, {"kv/base/a.cc": "", "kv/CMakeLists.txt": "file(GLOB s api/*.cc)\n"},
     "no target"),
    (rules.dead_files, {"kv/base/a.cc": "", "kv/CMakeLists.txt": "file(GLOB s base/*.cc)\n"}, None),
    (rules.dead_files, {"kv/base/a.h": ""}, "included nowhere"),
    (rules.honest_tests, {"tests/a_test.cc": "EXPECT_TRUE(true);\n"}, "cannot fail"),
    (rules.honest_tests, {"tests/a_test.cc": "TEST(A, DISABLED_B) {}\n"}, "does not run"),
    (rules.honest_tests, {"tests/a_test.cc": "std::this_thread::sleep_for(1s);\n"}, "wall clock"),
    (rules.test_imports, {"tests/a.py": "from test_b import c\n"}, "imports a test module"),
    (rules.links, {"README.md": "[a](gone.md)\n"}, "leads nowhere"),
    (rules.links, {"README.md": "[a](b.md#no)\n", "b.md": "# Yes\n"}, "no such heading"),
    (rules.links, {"README.md": "[a](b.md#yes-it-is)\n", "b.md": "# Yes, it is\n"}, None),
    (rules.scenarios_have_tests, {}, "scenario 07 has no test named Scenario07_"),
    (rules.scenarios_have_tests, {"tests/a_test.cc": "TEST(A, Scenario7Holds) {}\n"},
     "is named Scenario07_"),
    (rules.scenarios_have_tests, {"tests/a_test.cc": "TEST(A, Scenario59_Holds) {}\n"},
     "is named Scenario07_"),
    (rules.scenarios_have_tests, {"tests/cluster/test_b.py": "def test_scenario_7_holds(c):\n"},
     "is named Scenario07_"),
    (rules.scenarios_have_tests, _scenarios(), None),
    (rules.scenarios_have_tests, _scenarios(25), "no test named test_scenario_25_"),
    (rules.document_commands, {"README.md": "```sh\nscripts/gone.sh\n```\n"}, "scripts/gone.sh"),
    (rules.document_commands, {"README.md": "```sh\nbuild/gone --x\n```\n"}, "no target builds"),
    (rules.cmake_options, {"CMakeLists.txt": 'option(DECREE_A "a" ON)\noption(B "b" ON)\n'},
     ":2: an"),
    (rules.cmake_options, {"CMakeLists.txt": 'set(C "" CACHE STRING "c")\n'}, "before it: C"),
    (rules.cmake_options, {"CMakeLists.txt": 'set(C "c")\nset(DECREE_C "" CACHE PATH "")\n'}, None),
    (rules.planted_bugs, {"kv/base/bug_list.h": _BUG, "consensus/a.cc": "if (DECREE_BUG(A)) b;\n"},
     None),
    (rules.planted_bugs, {"kv/base/bug_list.h": _BUG, "consensus/a.cc": "// DECREE_BUG(A)\n"},
     "A stands in []"),
    (rules.planted_bugs, {"kv/base/bug_list.h": _BUG, "consensus/b.cc": "if (DECREE_BUG(A)) b;\n"},
     "A stands in ['consensus/b.cc']"),
    (rules.planted_bugs, {"consensus/a.cc": "if (DECREE_BUG(B)) c;\n"}, "DECREE_BUG(B) is not in"),
    (rules.planted_bugs, {"kv/base/bug.h": '#include "kv/base/bug_list.h"\n'}, "would recompile"),
    (rules.calls_are_documented, {_API: _CLASS, "docs/a.md": "`Db::Put`"}, None),
    (rules.calls_are_documented, {_API: _CLASS, "README.md": "```cpp\nDb().Put();\n```\n"}, None),
    (rules.calls_are_documented, {_API: _CLASS}, "a.h:11: no user page names Db.AsyncPut"),
    *((rules.calls_are_documented, {_API: _CLASS, **pages}, "a.h:9: no user page names Db.Put")
      for pages in ({"docs/internals/a.md": "`Db::Put`"}, {"docs/a.md": "`Db` can Put `it`"},
                    {"docs/a.md": "`Db::PutAll`"}, {"docs/a.md": "`Db`", "docs/b.md": "`Put`"},
                    {"docs/a.md": "```python\nDb().Put()\n```\n"})),
    (rules.calls_are_documented, {_API: "struct A { int size() { return 1; } };"}, "A.size"),
    (rules.calls_are_documented, {_API: "namespace decree { bool Free(int a); }"}, "names Free"),
    (rules.calls_are_documented, {"client/include/decree/detail/a.h": _CLASS}, None),
    (rules.calls_are_documented,
     {"server/include/decree/c.h": 'extern "C" {\nconst char* decree_a(void);\n}\n'}, "decree_a"),
    *((rules.calls_are_documented, _PYTHON, name)
      for name in ("AsyncDb.put", "AsyncDb.get", "op.check")),
    (rules.calls_are_documented, {**_PYTHON, "docs/a.md": "`Db.put`, `get`, `op.check`"}, None),
]


def run():
    passed = failed = 0
    for rule, files, expected in CASES:
        findings = [f"{path}:{line}: {text}" for path, line, text in rule(Tree(files))]
        held = not findings if expected is None else any(expected in f for f in findings)
        passed, failed = passed + held, failed + (not held)
        if not held:
            print(f"[FAILED] self-test of {rule.__name__}: expected {expected!r} in {findings}")
    return passed, failed
