#include "kv/dial/frame_link.h"

#include <gtest/gtest.h>

#include "server/net/asio.h"

namespace decree::net {
namespace {

// It pauses after each frame. As if another thread had answered meanwhile, the pause is over by the
// time that the link asks again.
class BrieflyPausingOwner : public FrameLink::Owner {
 public:
  void OnFrame(const Frame& /*frame*/) override {
    ++frames;
    paused_ = true;
  }
  bool MayRead() override { return !std::exchange(paused_, false); }
  void OnClosed(const std::string& reason) override { ADD_FAILURE() << reason; }

  int frames = 0;

 private:
  bool paused_ = false;
};

TEST(FrameLinkTest, BufferedFramesAreHandledWithoutFurtherInputAfterAPause) {
  asio::io_context io;
  tcp::acceptor listener(io, {asio::ip::address_v4::loopback(), 0});
  tcp::socket client(io);
  client.connect(listener.local_endpoint());
  std::string bytes;
  for (int i = 0; i < 3; ++i) AppendFrame(bytes, 1, "x");
  asio::write(client, asio::buffer(bytes));
  const auto owner = std::make_shared<BrieflyPausingOwner>();
  Outbox outbox(1024);
  const auto link = std::make_shared<FrameLink>(Wire(listener.accept()), owner, outbox);
  link->Start("hello");
  while (owner->frames == 0) io.run_one();
  link->Resume();
  EXPECT_EQ(owner->frames, 3);
  link->Close();
  io.run();
}

class RecordingOwner : public FrameLink::Owner {
 public:
  void OnFrame(const Frame& /*frame*/) override {}
  void OnClosed(const std::string& reason) override { why = reason; }

  std::string why;
};

// The link and this program compile Asio differently, as the link and a node do.
TEST(FrameLinkTest, TheEndOfTheStreamIsRecognized) {
  asio::io_context io;
  tcp::acceptor listener(io, {asio::ip::address_v4::loopback(), 0});
  tcp::socket client(io);
  client.connect(listener.local_endpoint());
  client.shutdown(tcp::socket::shutdown_send);
  const auto owner = std::make_shared<RecordingOwner>();
  Outbox outbox(1024);
  std::make_shared<FrameLink>(Wire(listener.accept()), owner, outbox)->Start("hello");
  io.run();
  EXPECT_EQ(owner->why, "closed by the remote side");
}

}  // namespace
}  // namespace decree::net
