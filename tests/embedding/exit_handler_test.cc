// Exit handlers that were registered before Open, and so run after all that the store has created.
// tests/install/exit_test.py adds load, TLS and the shared library.
#include <gtest/gtest.h>
#include <malloc.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <optional>
#include <string>
#include <thread>

#include "decree/backup.h"
#include "decree/node.h"
#include "kv/api/payload.h"
#include "kv/base/check.h"
#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "kv/engine/rocksdb/read/rocks_reader.h"
#include "tests/base/exit_fixture.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

// NOLINTBEGIN(concurrency-mt-unsafe): no other thread runs while the environment changes.
class ExitHandlerTest : public testing::Test {
 protected:
  static constexpr std::chrono::seconds kTimeout{60};
  static constexpr char kDirectoryVariable[] = "DECREE_EXIT_TEST_DIRECTORY";

  // The child runs this too, and uses the directory that its parent will remove.
  void SetUp() override {
    if (std::getenv(kDirectoryVariable) == nullptr) {
      ::setenv(kDirectoryVariable, directory_.emplace().path().c_str(), 1);
    } else {
      ::mallopt(M_PERTURB, 165);  // overwrites freed memory
    }
  }
  void TearDown() override { ::unsetenv(kDirectoryVariable); }
  static std::string Path(const std::string& name) {
    return std::getenv(kDirectoryVariable) + ("/" + name);
  }

  static Result<std::unique_ptr<Node>> Open(const std::string& name) {
    NodeOptions options;
    options.dirs = {Path(name)};
    options.shards = 1;
    options.http = "127.0.0.1:0";
    return Node::Open(options);
  }
  static void OpenAfterRegistering(void (*handler)()) {
    std::atexit(handler);
    node = Open("data").value().release();
    node->WaitReady(kTimeout).value();
  }
  static void Put() { node->client().Put("k", "at exit", {.timeout = kTimeout}).value(); }
  static void ExpectStored() {
    const std::unique_ptr<Node> reopened = Open("data").value();
    EXPECT_EQ(reopened->client().Get("k", {.timeout = kTimeout}).value().value, "at exit");
  }

  // Like a monitor in another process, this makes no call that would resume the threads.
  static void PollMoves() {
    const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
    const sockaddr_in to{AF_INET, htons(node->http_port()), {htonl(INADDR_LOOPBACK)}};
    DECREE_CHECK(::connect(socket, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
    const std::string_view request =
        "GET /v1/admin/moves HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    DECREE_CHECK(::write(socket, request.data(), request.size()) == std::ssize(request));
    std::string response;
    std::array<char, 4096> buffer{};
    for (ssize_t size = 0; (size = ::read(socket, buffer.data(), buffer.size())) > 0;) {
      response.append(buffer.data(), static_cast<std::size_t>(size));
    }
    ::close(socket);
    DECREE_CHECK(response.starts_with("HTTP/1.1 200"));
    DECREE_CHECK(response.find("split") != std::string::npos);
  }

  static inline Node* node = nullptr;

 private:
  std::optional<store::TempDir> directory_;
};
// NOLINTEND(concurrency-mt-unsafe)

TEST_F(ExitHandlerTest, AMonitorIsAnsweredDuringASlowHandler) {
  ExpectCleanExit([] {
    OpenAfterRegistering(PollMoves);
    node->WaitForMove(node->SplitShard(0).value(), kTimeout).value();
    PollMoves();
  });
}

TEST_F(ExitHandlerTest, AHandlerCanJoinAThreadThatWrites) {
  ExpectCleanExit([] { OpenAfterRegistering([] { std::thread(Put).join(); }); });
  ExpectStored();
}

TEST_F(ExitHandlerTest, AHandlerCanWriteAndCloseTheStore) {
  ExpectCleanExit([] {
    OpenAfterRegistering([] {
      Put();
      node->Stop(kTimeout);
      DECREE_CHECK(node->client().Get("k").error() == Errc::kShuttingDown);
      delete node;
    });
  });
  ExpectStored();
}

TEST_F(ExitHandlerTest, OpenAndBackupFailOnceRocksDbIsGone) {
  ExpectCleanExit([] {
    OpenAfterRegistering([] {
      DECREE_CHECK(Open("other").error() == Errc::kShuttingDown);
      DECREE_CHECK(node->Backup(Path("backup")).error() == Errc::kShuttingDown);
      const Status read = Backup::Open(Path("earlier")).value().ForEach(0, [](const auto&) {});
      DECREE_CHECK(read.error() == Errc::kShuttingDown);
    });
    Put();
    node->Backup(Path("earlier")).value();
  });
}

// Workers and read threads do this after a split or a move, and they run during such a handler.
TEST_F(ExitHandlerTest, ADatabaseCanBeReleasedOnceRocksDbIsGone) {
  ExpectCleanExit([] {
    static std::shared_ptr<store::RocksDatabase> database;
    static std::unique_ptr<store::RowView> reader;
    OpenAfterRegistering([] {
      const auto running = database->NewFilterPass();
      database->CancelCompaction();
      database.reset();
      reader.reset();
    });
    static const auto* const shared =
        new auto(std::make_shared<store::RocksShared>(store::RocksSharedOptions{}));
    database = store::OpenRocksDatabase(Path("rows"), /*create=*/true, *shared).value();
    reader = store::OpenRocksReadOnly(Path("rows")).value();
  });
}

TEST_F(ExitHandlerTest, TheExitingThreadKeepsItsDecodingBuffers) {
  ExpectCleanExit([] {
    const auto decode = [] {
      const DecodedPayload payload(std::make_shared<const std::string>());
      DECREE_CHECK(payload.batch() == nullptr);
    };
    decode();
    std::atexit(decode);
  });
}

}  // namespace
}  // namespace decree
