// Three programs that form a cluster with bootstrap_expect: two in C++ and one in C.
#include <gmock/gmock.h>

#include <array>
#include <future>

#include "decree/c.h"
#include "decree/node.h"
#include "tests/store/temp_dir.h"
#include "tests/support/reserved_port.h"

namespace decree {
namespace {

using ::testing::HasSubstr;

class BootstrapExpectTest : public ::testing::Test {
 protected:
  BootstrapExpectTest() {
    for (const auto& port : ports_) join_.push_back(port.address());
    std::ranges::sort(join_);  // the first one founds the cluster
  }
  ~BootstrapExpectTest() override {
    decree_close(db_);
    decree_error_free(error_);
  }

  Result<std::unique_ptr<Node>> Open(std::size_t index, std::chrono::milliseconds timeout) {
    NodeOptions options;
    options.dirs = {dir_.Sub(std::to_string(index))};
    options.listen = join_[index];
    options.join = join_;
    options.join_timeout = timeout;
    options.bootstrap_expect = 3;
    options.shards = 4;
    options.workers = 1;
    return Node::Open(options);
  }
  int OpenInC(const char* timeout, decree_error_t** error) {
    const std::string listen = "listen=" + join_[2];
    const std::string join = "join=" + join_[0] + "," + join_[1];
    const char* const settings[] = {listen.c_str(), join.c_str(), "bootstrap_expect=3",
                                    "workers=1",    timeout,      nullptr};
    return decree_open(dir_.Sub("2").c_str(), settings, &db_, error);
  }

  store::TempDir dir_;
  std::array<test::ReservedPort, 3> ports_;
  std::vector<std::string> join_;
  decree_t* db_ = nullptr;
  decree_error_t* error_ = nullptr;
};

TEST_F(BootstrapExpectTest, OpenTimesOutAloneAndLaterFormsAClusterThatSurvivesItsFirstNode) {
  constexpr std::chrono::seconds kLong{60};
  const auto alone = Open(0, std::chrono::milliseconds(100));
  ASSERT_FALSE(alone);
  EXPECT_EQ(alone.error(), Errc::kUnavailable);
  EXPECT_THAT(alone.error().detail(), HasSubstr(join_[1] + ", " + join_[2]));
  ASSERT_EQ(OpenInC("join_timeout=100ms", &error_), DECREE_UNAVAILABLE);
  EXPECT_THAT(decree_error_message(error_), HasSubstr("found 1 of 3 expected nodes"));

  auto second = std::async(std::launch::async, [&] { return Open(1, kLong); });
  auto third = std::async(std::launch::async, [&] { return OpenInC("join_timeout=60s", nullptr); });
  auto first = Open(0, kLong);
  ASSERT_TRUE(first) << first.error();
  ASSERT_TRUE((*first)->client().Put("k", "v", {.timeout = kLong}));
  first->reset();
  const auto survivor = second.get();
  ASSERT_TRUE(survivor) << survivor.error();
  ASSERT_EQ(third.get(), DECREE_OK);
  EXPECT_EQ((*survivor)->client().Get("k", {.timeout = kLong}).value().value, "v");
}

}  // namespace
}  // namespace decree
