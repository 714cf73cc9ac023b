// Exits while its store flushes and serves, for exit_test.py:
//   exit_program CASE MEGABYTES URI_OPTIONS [SETTING...]
#include <poll.h>

#include <cstdio>
#include <cstdlib>
#include <random>
#include <string>
#include <thread>

#include "decree/c.h"

namespace {

decree_t* store = nullptr;
decree_t* unused_client = nullptr;

int Put(decree_t* db, std::size_t bytes) {
  thread_local std::minstd_rand random(std::random_device{}());
  std::string value(bytes, ' ');
  for (char& byte : value) byte = static_cast<char>(random());
  const decree_write_options_t options{sizeof options, 60'000};
  return decree_put(db, value.data(), 8, value.data(), value.size(), &options, nullptr, nullptr);
}

void Require(int code) {
  if (code == DECREE_OK) return;
  std::fputs(decree_code_name(code), stderr);
  std::_Exit(1);
}

void Write(int megabytes) {
  for (int i = 0; i < 10 * megabytes; ++i) Require(Put(store, 100'000));
}

// An unrelated handler, during which a thread that still runs would meet destroyed objects.
void Linger() { ::poll(nullptr, 0, 100); }

// These run after the destructors of all that the store has created.
void RegisterEarlyHandlers(const std::string& name) {
  std::atexit(Linger);
  // With what the store has not flushed yet, this is usually more than its write buffers hold.
  if (name == "write") std::atexit([] { Write(10); });
  if (name == "connect") std::atexit([] { Require(Put(unused_client, 8)); });
  if (name == "join") std::atexit([] { std::thread([] { Require(Put(store, 8)); }).join(); });
}

void StartLoad(decree_t* db) {
  std::thread([db] {
    while (Put(db, 1000) == DECREE_OK) {
    }
  }).detach();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 4) return 2;
  const std::string name = argv[1];
  RegisterEarlyHandlers(name);
  Require(decree_open("data", argv + 4, &store, nullptr));
  if (name == "close") {
    std::atexit([] {
      Write(6);
      decree_close(store);
    });
  }
  const std::string uri =
      "decree://127.0.0.1:" + std::to_string(decree_listen_port(store)) + "/?" + argv[3];
  decree_t* client = nullptr;
  Require(decree_connect(uri.c_str(), &client, nullptr));
  Require(decree_connect(uri.c_str(), &unused_client, nullptr));
  if (name == "backup") {
    std::thread([] {
      for (int i = 0;
           decree_backup(store, ("backup" + std::to_string(i)).c_str(), nullptr) == DECREE_OK;)
        ++i;
    }).detach();
  }
  StartLoad(client);
  if (name != "close") StartLoad(store);
  Write(static_cast<int>(std::strtol(argv[2], nullptr, 10)));
  if (name == "thread") std::thread([] { std::exit(0); }).join();  // NOLINT(concurrency-mt-unsafe)
}
