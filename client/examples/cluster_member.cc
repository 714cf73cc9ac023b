// Identical copies of this program form a cluster, given the same list of addresses:
//   cluster_member DIRECTORY OWN_ADDRESS ADDRESS...
// It reads commands: put KEY, get KEY, backup DIRECTORY and restore DIRECTORY.
#include <decree/node.h>

#include <chrono>
#include <iostream>
#include <string>

namespace {

template <class T>
bool Print(const decree::Result<T>& result) {
  std::cout << (result ? "ok" : result.error().ToString()) << std::endl;
  return result.has_value();
}

}  // namespace

int main(int argc, char** argv) {
  using namespace std::chrono_literals;
  if (argc < 4) {
    std::cerr << "usage: cluster_member DIRECTORY OWN_ADDRESS ADDRESS...\n";
    return 2;
  }
  decree::NodeOptions options;
  options.dirs = {argv[1]};
  options.listen = argv[2];
  options.join.assign(argv + 3, argv + argc);
  options.bootstrap_expect = argc - 3;
  const auto opened = decree::Node::Open(options);
  if (!Print(opened ? (*opened)->WaitReady(60s) : opened.error())) return 1;
  decree::Node& node = **opened;

  const decree::Client db = node.client();
  for (std::string command, argument; std::cin >> command >> argument;) {
    if (command == "put") Print(db.Put(argument, "value", {.timeout = 30s}));
    if (command == "get") Print(db.Get(argument, {.timeout = 30s}));
    if (command == "backup") Print(node.Backup(argument));
    if (command == "restore") Print(node.Restore(argument));
  }
  node.Stop(5s);
}
